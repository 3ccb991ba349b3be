// SPDX-License-Identifier: ISC
#include "cli/vm/decrypt_disk.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/image/big_file.h"
#include "cli/image/disk_helper.h"
#include "lib/model/vm_fields.h"
#include "vm/secret/vm_handover.h"

enum {
    NAME_BYTES = 64,
    EMPTY_DISK_MAX = 1024 * 1024, /* the tables of an empty qcow2 of 4 TiB */
    CHECK_FOUND_LEAKS = 3         /* an exit code of qemu-img; a power cut leaves leaks */
};

struct decryption {
    struct decrypt_source *source;
    const struct vm_key *key;
    const struct export_file *output;
    char secret[NAME_BYTES]; /* the argument of --object, filled by `run` */
    struct disk_helper helper;
};

static json_t *file_node(int fd, uint64_t start, uint64_t size)
{
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof(name), UNPACK_FD_PREFIX "%d", fd);
    json_t *file =
        json_pack("{s:s, s:s, s:s}", "driver", "file", "locking", "off", "filename", name);
    if (start == 0)
        return file;
    return json_pack("{s:s, s:I, s:o*, s:o}", "driver", "raw", "offset", (json_int_t)start, "size",
                     size > 0 ? json_integer((json_int_t)size) : NULL, "file", file);
}

/* The backing file is always specified, because the name in the image's header is not trusted. */
static json_t *qcow2_node(json_t *file, json_t *backing)
{
    return json_pack("{s:s, s:o, s:o}", "driver", "qcow2", "file", file, "backing", backing);
}

/* Turns a block node into a "json:" file name, which the caller frees, or NULL. Releases `node`. */
static char *name_of(json_t *node)
{
    char *text = node != NULL ? json_dumps(node, JSON_COMPACT) : NULL, *name = NULL;
    if (text != NULL && asprintf(&name, "json:%s", text) < 0)
        name = NULL;
    free(text);
    json_decref(node);
    return name;
}

/* Names the decrypted disk for qemu-img. Sizes are rounded up to sectors, which a tar pads. */
static char *clear_name(const struct decrypt_source *source)
{
    json_t *node = json_null();
    for (uint32_t i = 0; i < source->layer_count; i++) {
        const struct decrypt_layer *layer = &source->layers[i];
        uint64_t size = (layer->size + EXPORT_BLOCK - 1) / EXPORT_BLOCK * EXPORT_BLOCK;
        node = qcow2_node(file_node(layer->fd, layer->start, size), node);
    }
    node = json_pack("{s:s, s:s, s:o}", "driver", "luks", "key-secret", "key", "file", node);
    return name_of(qcow2_node(node, json_null()));
}

/* Shows the progress of qemu-img. Returns true if the output's disk fills up meanwhile. */
static bool follow(struct decryption *decryption)
{
    struct disk_helper *helper = &decryption->helper;
    struct cli_progress *progress = &decryption->source->file.work.progress;
    char number[sizeof("100")];
    size_t size = sizeof(number); /* digits read after '(', or the maximum while outside a number */
    for (int byte; (byte = getc(helper->out)) != EOF;) {
        if (byte == '(') {
            size = 0;
        } else if (byte >= '0' && byte <= '9' && size + 1 < sizeof(number)) {
            number[size++] = (char)byte;
        } else if (size < sizeof(number)) {
            number[size] = '\0';
            size = sizeof(number);
            if (!progress->cli->json)
                cli_progress_bytes(progress, helper->input_bytes / 100 * strtoul(number, NULL, 10),
                                   helper->input_bytes, "Decrypting");
            if (cli_file_free_space(decryption->output->fd) == 0)
                return true;
        }
    }
    return false;
}

static bool no_space(const struct decryption *decryption)
{
    return DISK_FAIL(&decryption->source->file.work,
                     "%.200s does not fit on its disk; name a file on another disk",
                     decryption->output->path);
}

static bool explain(struct decryption *decryption)
{
    struct disk_work *work = &decryption->source->file.work;
    const char *said = decryption->helper.said, *cause = said;
    for (const char *after; (after = strstr(cause, "}': ")) != NULL;)
        cause = after + strlen("}': ");
    if (strstr(said, "No space left") != NULL || strstr(said, "quota exceeded") != NULL ||
        strstr(said, "File too large") != NULL)
        return no_space(decryption);
    if (strstr(said, "Invalid password") != NULL)
        return DISK_FAIL(work,
                         "the recovery phrase is correct, but the VM's key does not open the disk: "
                         "the disk belongs to another VM, or its LUKS header is damaged");
    if (strncmp(said, "cannot ", strlen("cannot ")) == 0)
        return DISK_FAIL(work, "%s", said);
    return DISK_FAIL(work, "its disk is damaged; try another export or replica (%.160s)", cause);
}

/* Runs qemu-img with the key. `target` is the only file that it may write, or -1. */
static bool run(struct decryption *decryption, const char *const *argv, int target)
{
    struct decrypt_source *source = decryption->source;
    struct disk_helper *helper = &decryption->helper;
    struct ppn_failure failure;
    int fds[DECRYPT_LAYERS_MAX + 2];
    if (vm_handover_key(decryption->key, VM_KEY_LUKS, 0, &fds[0], &failure) != PPN_OK)
        return DISK_FAIL(&source->file.work, "%s", failure.text);
    (void)snprintf(decryption->secret, sizeof(decryption->secret),
                   "secret,id=key,file=" UNPACK_FD_PREFIX "%d", fds[0]);
    *helper = (struct disk_helper){.argv = argv, .input = -1, .fds = fds, .fd_count = 1};
    for (uint32_t i = 0; i < source->layer_count; i++) {
        fds[helper->fd_count++] = source->layers[i].fd;
        helper->input_bytes += source->layers[i].size;
    }
    if (target >= 0) {
        fds[helper->fd_count++] = target;
        helper->output_bytes = cli_file_free_space(decryption->output->fd) + EMPTY_DISK_MAX;
    }
    bool started = disk_helper_start(&source->file.work, helper);
    (void)close(fds[0]);
    helper->fds = NULL;
    if (!started)
        return false;
    bool full = follow(decryption);
    int code = disk_helper_end(helper, full);
    if (full)
        return no_space(decryption);
    return code == 0 || (code == CHECK_FOUND_LEAKS && target < 0) || explain(decryption);
}

/* qemu-img cannot create an image at an offset in a file, so the empty disk is created in memory
 * and then copied to that offset. */
static bool create(struct decryption *decryption, uint64_t start)
{
    static uint8_t bytes[EMPTY_DISK_MAX];
    struct disk_work *work = &decryption->source->file.work;
    char name[NAME_BYTES], size[NAME_BYTES];
    int fd = memfd_create("disk", MFD_CLOEXEC);
    if (fd < 0)
        return DISK_FAIL(work, "%s", strerror(errno));
    (void)snprintf(name, sizeof(name), UNPACK_FD_PREFIX "%d", fd);
    (void)snprintf(size, sizeof(size), "%" PRIu64,
                   ppn_vm_disk_rounded(&decryption->source->file.manifest.config));
    const char *const argv[] = {"qemu-img", "create",     "-q", "-f", "qcow2",
                                "-o",       "compat=1.1", name, size, NULL};
    bool made = run(decryption, argv, fd);
    ssize_t got = pread(fd, bytes, sizeof(bytes), 0);
    (void)close(fd);
    return made &&
           ((got > 0 && pwrite(decryption->output->fd, bytes, (size_t)got, (off_t)start) == got) ||
            no_space(decryption));
}

bool decrypt_disk(struct decrypt_source *source, const struct vm_key *key,
                  const struct export_file *output, uint64_t start)
{
    struct decryption decryption = {.source = source, .key = key, .output = output};
    char *from = clear_name(source);
    char *to = name_of(qcow2_node(file_node(output->fd, start, 0), json_null()));
    const char *const check[] = {"qemu-img",        "check", "-q", "--object",
                                 decryption.secret, from,    NULL};
    const char *const convert[] = {
        "qemu-img", "convert", "-p", "--object", decryption.secret, "-n", "--target-is-zero", "-O",
        "qcow2",    from,      to,   NULL};
    bool ok = (from != NULL && to != NULL) || DISK_FAIL(&source->file.work, "out of memory");
    ok = ok && run(&decryption, check, -1) && create(&decryption, start) &&
         run(&decryption, convert, output->fd);
    free(from);
    free(to);
    return ok;
}
