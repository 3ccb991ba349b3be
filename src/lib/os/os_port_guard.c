// SPDX-License-Identifier: ISC
#include "lib/os/os_port_guard.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/bpf.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/os/os_file.h"

enum {
    CODE_MAX = 2 * OS_PORT_RANGES_MAX + 16,
    PROGRAMS_MAX = 64, /* the kernel's limit for one group */
    RESERVED_TEXT_MAX = 4096,
    RANGE_TEXT_MAX = 12 /* ",65535-65535" */
};

static const char reserved_file[] = "/proc/sys/net/ipv4/ip_local_reserved_ports";
static const char program_name[] = "ppn_ports";

static int bpf(enum bpf_cmd command, union bpf_attr *arguments)
{
    return (int)syscall(SYS_bpf, command, arguments, sizeof(*arguments));
}

#define CODE(operation, to, from, jump, value)                                                     \
    {                                                                                              \
        .code = (operation), .dst_reg = (to), .src_reg = (from), .off = (jump), .imm = (value)     \
    }

/* bind() is refused when the port is in a range, the caller is neither root nor `user`, and the
 * socket belongs to the network namespace with this cookie. */
static uint32_t write_code(const struct os_port_range *ranges, uint32_t count, uid_t user,
                           uint64_t cookie, struct bpf_insn code[static CODE_MAX])
{
    const struct bpf_insn port[] = {
        CODE(BPF_ALU64 | BPF_MOV | BPF_X, BPF_REG_6, BPF_REG_1, 0, 0),
        CODE(BPF_LDX | BPF_MEM | BPF_W, BPF_REG_7, BPF_REG_6,
             offsetof(struct bpf_sock_addr, user_port), 0),
        CODE(BPF_ALU | BPF_END | BPF_TO_BE, BPF_REG_7, 0, 0, 16),
    };
    const struct bpf_insn rest[] = {
        CODE(BPF_JMP | BPF_JA, 0, 0, 11, 0), /* in no range: to "allowed" */
        CODE(BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_get_current_uid_gid),
        CODE(BPF_ALU | BPF_MOV | BPF_X, BPF_REG_0, BPF_REG_0, 0, 0), /* keep only the uid */
        CODE(BPF_JMP | BPF_JEQ | BPF_K, BPF_REG_0, 0, 8, 0),
        CODE(BPF_JMP | BPF_JEQ | BPF_K, BPF_REG_0, 0, 7, (int32_t)user),
        CODE(BPF_ALU64 | BPF_MOV | BPF_X, BPF_REG_1, BPF_REG_6, 0, 0),
        CODE(BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_get_netns_cookie),
        CODE(BPF_LD | BPF_IMM | BPF_DW, BPF_REG_1, 0, 0, (int32_t)(uint32_t)cookie),
        CODE(0, 0, 0, 0, (int32_t)(uint32_t)(cookie >> 32)),
        CODE(BPF_JMP | BPF_JNE | BPF_X, BPF_REG_0, BPF_REG_1, 2, 0),
        CODE(BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, 0), /* refused */
        CODE(BPF_JMP | BPF_EXIT, 0, 0, 0, 0),
        CODE(BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, 1), /* allowed */
        CODE(BPF_JMP | BPF_EXIT, 0, 0, 0, 0),
    };
    uint32_t size = sizeof(port) / sizeof(*port);
    memcpy(code, port, sizeof(port));
    for (uint32_t i = 0; i < count; i++) {
        int16_t to_user = (int16_t)(2 * (count - i) - 1);
        code[size++] =
            (struct bpf_insn)CODE(BPF_JMP | BPF_JLT | BPF_K, BPF_REG_7, 0, 1, ranges[i].first);
        code[size++] =
            (struct bpf_insn)CODE(BPF_JMP | BPF_JLE | BPF_K, BPF_REG_7, 0, to_user, ranges[i].last);
    }
    memcpy(code + size, rest, sizeof(rest));
    return size + sizeof(rest) / sizeof(*rest);
}

static int load(enum bpf_attach_type type, const struct bpf_insn *code, uint32_t size)
{
    union bpf_attr arguments;
    memset(&arguments, 0, sizeof(arguments));
    arguments.prog_type = BPF_PROG_TYPE_CGROUP_SOCK_ADDR;
    arguments.expected_attach_type = type;
    arguments.insns = (uintptr_t)code;
    arguments.insn_cnt = size;
    arguments.license = (uintptr_t) "ISC";
    memcpy(arguments.prog_name, program_name, sizeof(program_name));
    return bpf(BPF_PROG_LOAD, &arguments);
}

static int attach(enum bpf_cmd command, int group, enum bpf_attach_type type, int program)
{
    union bpf_attr arguments;
    memset(&arguments, 0, sizeof(arguments));
    arguments.target_fd = (uint32_t)group;
    arguments.attach_bpf_fd = (uint32_t)program;
    arguments.attach_type = type;
    arguments.attach_flags = command == BPF_PROG_ATTACH ? BPF_F_ALLOW_MULTI : 0;
    return bpf(command, &arguments);
}

/* Opens the BPF program with this id if an earlier call loaded it. Otherwise returns -1. */
static int open_ours(uint32_t id)
{
    struct bpf_prog_info info = {0};
    union bpf_attr arguments;
    memset(&arguments, 0, sizeof(arguments));
    arguments.prog_id = id;
    int program = bpf(BPF_PROG_GET_FD_BY_ID, &arguments);
    if (program < 0)
        return -1;
    memset(&arguments, 0, sizeof(arguments));
    arguments.info.bpf_fd = (uint32_t)program;
    arguments.info.info_len = sizeof(info);
    arguments.info.info = (uintptr_t)&info;
    if (bpf(BPF_OBJ_GET_INFO_BY_FD, &arguments) == 0 && strcmp(info.name, program_name) == 0)
        return program;
    (void)close(program);
    return -1;
}

/* Attaches the new program before it detaches the old one, so the ports are always guarded. */
static bool replace(int group, enum bpf_attach_type type, const struct bpf_insn *code,
                    uint32_t size)
{
    uint32_t ids[PROGRAMS_MAX];
    union bpf_attr old;
    memset(&old, 0, sizeof(old));
    old.query.target_fd = (uint32_t)group;
    old.query.attach_type = type;
    old.query.prog_ids = (uintptr_t)ids;
    old.query.prog_cnt = PROGRAMS_MAX;
    if (bpf(BPF_PROG_QUERY, &old) != 0)
        return false;
    if (size > 0) {
        int program = load(type, code, size);
        if (program < 0)
            return false;
        int attached = attach(BPF_PROG_ATTACH, group, type, program), number = errno;
        (void)close(program);
        errno = number;
        if (attached != 0)
            return false;
    }
    for (uint32_t i = 0; i < old.query.prog_cnt; i++) {
        int program = open_ours(ids[i]);
        if (program < 0)
            continue;
        int detached = attach(BPF_PROG_DETACH, group, type, program), number = errno;
        (void)close(program);
        errno = number;
        if (detached != 0)
            return false;
    }
    return true;
}

/* Adds the ranges to the kernel's reserved ports and keeps the existing entries. A freed port also
 * stays reserved. That is harmless, because outgoing connections have thousands of others. */
static enum ppn_error reserve(const struct os_port_range *ranges, uint32_t count,
                              struct ppn_failure *failure)
{
    char text[RESERVED_TEXT_MAX + OS_PORT_RANGES_MAX * RANGE_TEXT_MAX + 1];
    enum ppn_error error = os_file_read_text(reserved_file, text, RESERVED_TEXT_MAX);
    if (error != PPN_OK)
        return ppn_fail(failure, error, "cannot read %s: %s", reserved_file, ppn_error_text(error));
    size_t size = strlen(text);
    for (uint32_t i = 0; i < count; i++)
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%s%u-%u", size > 0 ? "," : "",
                                 ranges[i].first, ranges[i].last);
    return os_file_write_control(reserved_file, text, failure);
}

static enum ppn_error network_cookie(uint64_t *cookie, struct ppn_failure *failure)
{
    socklen_t size = sizeof(*cookie);
    int any = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int got = any < 0 ? -1 : getsockopt(any, SOL_SOCKET, SO_NETNS_COOKIE, cookie, &size);
    os_close(&any);
    return got == 0 ? PPN_OK
                    : ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                               "cannot guard ports: this network has no cookie (%s); it needs "
                               "Linux 5.14",
                               strerror(errno));
}

enum ppn_error os_port_guard(const struct os_port_range *ranges, uint32_t count, uid_t user,
                             struct ppn_failure *failure)
{
    static const enum bpf_attach_type types[] = {BPF_CGROUP_INET4_BIND, BPF_CGROUP_INET6_BIND};
    struct bpf_insn code[CODE_MAX];
    uint64_t cookie = 0;
    uint32_t size = 0;
    bool done = true;
    PPN_ASSERT(count <= OS_PORT_RANGES_MAX);
    enum ppn_error error = network_cookie(&cookie, failure);
    if (error == PPN_OK && count > 0)
        error = reserve(ranges, count, failure);
    if (error != PPN_OK)
        return error;
    if (count > 0)
        size = write_code(ranges, count, user, cookie, code);
    /* The first path exists if cgroup v2 is mounted beside v1. */
    int group = open("/sys/fs/cgroup/unified", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (group < 0)
        group = open("/sys/fs/cgroup", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (size_t i = 0; i < sizeof(types) / sizeof(*types) && done; i++)
        done = group >= 0 && replace(group, types[i], code, size);
    os_close(&group);
    if (done)
        return PPN_OK;
    return ppn_fail(failure, errno == EPERM ? PPN_ERROR_PERMISSION : PPN_ERROR_UNSUPPORTED,
                    "cannot guard ports: %s; it needs root outside of containers, cgroup version 2 "
                    "and a kernel with CONFIG_CGROUP_BPF",
                    strerror(errno));
}
