// SPDX-License-Identifier: ISC
#include "services/files/files_child.h"

#include <fcntl.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/model/disk_layout.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "services/files/reader/files_protocol.h"
#include "vm/secret/vm_handover.h"

enum { RANGE_TEXT = 48 };
enum { VARIABLES_MAX = 16 };
enum { OOM_SCORE = 900 }; /* the kernel kills the reader before any guest */

#define KERNEL_VARIABLE "SUPERMIN_KERNEL"

/* Keeps the path of the newest kernel that has modules, which is the one that supermin would use. */
static bool consider_kernel(void *context, const char *version)
{
    char *newest = context, kernel[OS_PATH_MAX], modules[OS_PATH_MAX];
    (void)snprintf(kernel, sizeof(kernel), "/boot/vmlinuz-%s", version);
    (void)snprintf(modules, sizeof(modules), "/lib/modules/%s/modules.dep", version);

    if (strverscmp(kernel, newest) > 0 && os_file_exists(kernel) && os_file_exists(modules))
        (void)ppn_text_copy(newest, OS_PATH_MAX, kernel);
    return true;
}

/* Opens the kernel for the reader if only root may read it, as on Ubuntu. Returns the environment
 * entry that names it, which the caller frees, or NULL if the reader needs no new entry. */
static char *pass_kernel(struct os_child_config *config)
{
    char newest[OS_PATH_MAX] = "", *entry = NULL;
    const char *chosen = getenv(KERNEL_VARIABLE), *path = chosen != NULL ? chosen : newest;
    struct stat file;

    if (chosen == NULL)
        (void)!os_directory_each("/lib/modules", consider_kernel, newest, NULL);
    if (stat(path, &file) != 0 || (file.st_mode & S_IROTH) != 0)
        return NULL;

    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return NULL;

    config->fds[config->fd_count++] = (struct os_child_fd){fd, FILES_FD_KERNEL};
    return chosen == NULL && asprintf(&entry, KERNEL_VARIABLE "=%s", path) > 0 ? entry : NULL;
}

/* The variables of libguestfs and supermin let an administrator choose the reader's kernel. */
static void fill_environment(bool kvm, const char *kernel_entry,
                             const char *list[static VARIABLES_MAX])
{
    static const char *const kept[] = {"PATH=", "LIBGUESTFS_", "SUPERMIN_"};
    size_t count = 0;
    if (kernel_entry != NULL)
        list[count++] = kernel_entry;
    if (!kvm)
        list[count++] = "LIBGUESTFS_BACKEND_SETTINGS=force_tcg";
    for (char **one = environ; *one != NULL && count < VARIABLES_MAX - 1; one++) {
        for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++) {
            if (strncmp(*one, kept[i], strlen(kept[i])) == 0)
                list[count++] = *one;
        }
    }
    list[count] = NULL;
}

static void choose_user(bool kvm, struct os_child_config *config)
{
    const struct passwd *account = getpwnam("ppn-files");
    struct stat device;
    config->set_user = config->drop_bounding_set = os_process_is_root();
    config->uid = !config->set_user ? getuid() : account != NULL ? account->pw_uid : OS_NOBODY;
    config->gid = account != NULL ? account->pw_gid : OS_NOBODY;
    if (kvm && stat("/dev/kvm", &device) == 0 && device.st_gid != 0)
        config->groups[config->group_count++] = device.st_gid;
}

/* Adds the child's end to `config`, and returns the daemon's end, or -1. */
static int add_socket(struct os_child_config *config, int type, int child_fd)
{
    int pair[2];
    if (socketpair(AF_UNIX, type | SOCK_CLOEXEC, 0, pair) != 0)
        return -1;
    config->fds[config->fd_count++] = (struct os_child_fd){pair[1], child_fd};
    return pair[0];
}

static enum ppn_error prepare(struct files_child *child, const struct vm_key *key,
                              struct os_child_config *config, struct ppn_failure *failure)
{
    int passphrase;
    (void)ppn_text_copy(child->folder, sizeof(child->folder), FILES_CHILD_FOLDER);
    if (mkdtemp(child->folder) == NULL)
        child->folder[0] = '\0';
    else if (chown(child->folder, config->uid, (gid_t)-1) == 0)
        child->requests = add_socket(config, SOCK_SEQPACKET, FILES_FD_REQUESTS);
    if (child->requests >= 0)
        child->disk = add_socket(config, SOCK_STREAM, FILES_FD_DISK);
    if (child->disk < 0)
        return os_fail(failure, "the file reader cannot start");
    if (key == NULL)
        return PPN_OK;
    if (vm_handover_key(key, VM_KEY_LUKS, config->set_user ? config->uid : 0, &passphrase,
                        failure) != PPN_OK)
        return failure->code;
    config->fds[config->fd_count++] = (struct os_child_fd){passphrase, FILES_FD_KEY};
    return PPN_OK;
}

static void name_disks(const struct ppn_demand *demand, char texts[][RANGE_TEXT], const char **argv)
{
    struct ppn_disk_layout layout = ppn_disks_layout(demand);

    for (uint32_t i = 0; layout.count > 1 && i < layout.count; i++) {
        (void)snprintf(texts[i], RANGE_TEXT, "%" PRIu64 "+%" PRIu64, layout.disks[i].offset,
                       layout.disks[i].bytes);
        argv[i] = texts[i];
    }
}

enum ppn_error files_child_start(struct files_child *child, const struct node_pool *pool,
                                 const struct ppn_demand *demand, const struct vm_key *key,
                                 os_child_exit_fn *on_exit, void *context,
                                 struct ppn_failure *failure)
{
    char program[OS_PROGRAM_MAX], plugin[OS_PROGRAM_MAX];
    const char *environment[VARIABLES_MAX];
    char ranges[PPN_DISKS_MAX][RANGE_TEXT];
    const char *argv[FILES_FIXED_ARGUMENTS + PPN_DISKS_MAX + 1] = {
        program, child->folder, key != NULL ? "encrypted" : "plain", NULL};
    bool kvm = pool->profile.isolation_max >= PPN_ISOLATION_KVM;
    struct os_child_config config = {.argv = argv,
                                     .environment = environment,
                                     .no_new_privileges = true,
                                     .ends_with_us = true,
                                     .oom_score_adj = OOM_SCORE};
    name_disks(demand, ranges, argv + FILES_FIXED_ARGUMENTS);
    os_process_helper("ppn-files", PPN_HELPERS_FROM_SBIN, program);
    os_process_helper("ppn-ntfs.so", PPN_HELPERS_FROM_SBIN, plugin);
    int fd = os_file_exists(program) ? open(plugin, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "ppn-files or ppn-ntfs.so is missing; install PPN again");
    config.fds[config.fd_count++] = (struct os_child_fd){fd, FILES_FD_PLUGIN};
    char *kernel_entry = pass_kernel(&config);
    fill_environment(kvm, kernel_entry, environment);
    choose_user(kvm, &config);
    enum ppn_error error = prepare(child, key, &config, failure);
    if (error == PPN_OK)
        error = os_child_spawn(pool->loop, &config, on_exit, context, &child->process, failure);
    for (uint32_t i = 0; i < config.fd_count; i++)
        close(config.fds[i].fd);
    free(kernel_entry);
    return error;
}

void files_child_explain(const struct node_pool *pool, const struct os_child_result *result,
                         struct ppn_failure *failure)
{
    const char *words = result->err.size > 0 ? (const char *)result->err.data : result->text;
    (void)ppn_fail(failure, PPN_ERROR_IO, "the file reader failed on %s: %.*s", pool->name,
                   (int)strcspn(words, "\n"), words);
}

void files_child_end(struct files_child *child)
{
    os_child_kill(child->process);
    if (child->requests >= 0)
        close(child->requests);
    if (child->disk >= 0)
        close(child->disk);
    enum ppn_error left = child->folder[0] != '\0' ? os_delete(child->folder, NULL) : PPN_OK;
    (void)left;
    *child = FILES_CHILD_NONE;
}
