// SPDX-License-Identifier: ISC
#include "vm/job/vm_img.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/image/image_qcow2_decode.h"
#include "lib/model/qcow2_cache.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "lib/unpack/protocol.h"
#include "pool/keys/vm_key.h"
#include "vm/qemu/vm_output.h"

enum { FD_CONFINE = 3, FD_LOCK, FD_OUTPUT, FD_FIRST_LAYER };
enum { FD_KEY = FD_FIRST_LAYER + VM_IMG_LAYERS_MAX, FD_OLD_KEY = FD_KEY - 1 };
_Static_assert(FD_KEY + 1 - FD_CONFINE <= OS_CHILD_FDS_MAX, "all fit");

/* A compromised qemu-img could ignore SIGTERM, so it gets SIGKILL when the daemon ends. The PATH
 * prefers the real program to a wrapper script, which could start nothing while confined. */
static const char *const prefix[] = {"setpriv",
                                     "--pdeathsig=KILL",
                                     "prlimit",
                                     "--as=4294967296",
                                     "--core=0",
                                     "--",
                                     "env",
                                     "PATH=/usr/bin:/usr/local/bin",
                                     "MALLOC_ARENA_MAX=1",
                                     "LD_PRELOAD=/proc/self/fd/3",
                                     "qemu-img"};
static const char output_name[] = UNPACK_FD_PREFIX "5";
static const char secret_option[] =
    "--object=secret,id=" VM_IMG_SECRET ",file=" UNPACK_FD_PREFIX "18";
static const char old_secret_option[] =
    "--object=secret,id=" VM_IMG_OLD_SECRET ",file=" UNPACK_FD_PREFIX "17";
enum { PREFIX_COUNT = sizeof(prefix) / sizeof(prefix[0]) };
_Static_assert(FD_CONFINE == 3 && FD_OUTPUT == 5 && FD_KEY == 18, "as in the texts above");

struct vm_img {
    struct os_child *child;
    vm_img_done_fn *done;
    void *context;
};

enum ppn_error vm_img_add_file(struct os_child_config *child, const char *path, int flags,
                               int child_fd, struct ppn_failure *failure)
{
    int fd = open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return os_fail(failure, "%s", path);
    child->fds[child->fd_count++] = (struct os_child_fd){fd, child_fd};
    return PPN_OK;
}

static enum ppn_error add_layer(struct os_child_config *child, const struct vm_img_layer *layer,
                                int child_fd, struct ppn_failure *failure)
{
    if (layer->fd <= 0)
        return vm_img_add_file(child, layer->path, layer->writable ? O_RDWR : O_RDONLY, child_fd,
                               failure);
    int fd = fcntl(layer->fd, F_DUPFD_CLOEXEC, 0);
    if (fd < 0)
        return os_fail(failure, "%s", layer->path);
    child->fds[child->fd_count++] = (struct os_child_fd){fd, child_fd};
    return PPN_OK;
}

static int last_file(const struct os_child_config *child)
{
    return child->fds[child->fd_count - 1].fd;
}

static enum ppn_error add_lock(struct os_child_config *child, const char *directory,
                               struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    if (os_path_join(path, sizeof(path), directory, "lock"))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path of the VM's folder is too long");
    enum ppn_error error = vm_img_add_file(child, path, O_RDONLY | O_CREAT, FD_LOCK, failure);
    if (error || flock(last_file(child), LOCK_EX | LOCK_NB) == 0)
        return error;
    if (errno == EWOULDBLOCK)
        return ppn_fail(failure, PPN_ERROR_BUSY, "another process of this VM is still running");
    return os_fail(failure, "%s", path);
}

/* Refuses a qcow2 header that names an external data file. No option of qemu-img overrides that,
 * and the name could be that of one of the other descriptors. */
static enum ppn_error check_header(int fd, const char *path, struct ppn_failure *failure)
{
    uint8_t header[QCOW2_HEADER_WITH_FEATURES];
    ssize_t size = pread(fd, header, sizeof(header), 0);
    if (size < 0)
        return os_fail(failure, "%s", path);
    if (size < (ssize_t)sizeof(header) ||
        qcow2_decode_header(ppn_slice(header, sizeof(header))).features.data_file)
        return ppn_fail(failure, PPN_ERROR_CORRUPT,
                        "%s is truncated, or names an external data file, which PPN never writes",
                        path);
    return PPN_OK;
}

/* A repair opens the file without its snapshots. Bitmaps, or any other "autoclear" feature, make it
 * rewrite the header in that state, which deletes all snapshots. */
static enum ppn_error check_repair(int fd, const char *path, struct ppn_failure *failure)
{
    uint8_t header[QCOW2_V3_HEADER] = {0};
    if (pread(fd, header, sizeof(header), 0) < 0)
        return os_fail(failure, "%s", path);
    if (!qcow2_decode_header(ppn_slice(header, sizeof(header))).has_autoclear)
        return PPN_OK;

    return ppn_fail(failure, PPN_ERROR_CONFLICT,
                    "%s has bitmaps, so a repair would delete its snapshots", path);
}

static enum ppn_error add_files(struct os_child_config *child, const struct vm_img_config *config,
                                struct ppn_failure *failure)
{
    char confine[OS_PROGRAM_MAX];
    os_process_helper("ppn-confine.so", PPN_HELPERS_FROM_SBIN, confine);
    if (vm_img_add_file(child, confine, O_RDONLY, FD_CONFINE, NULL))
        return ppn_fail(failure, PPN_ERROR_IO, "ppn-confine.so is missing; install PPN again");
    enum ppn_error error = config->directory ? add_lock(child, config->directory, failure) : PPN_OK;
    for (uint32_t i = 0; !error && i < config->layer_count; i++) {
        const struct vm_img_layer *layer = &config->layers[i];
        error = add_layer(child, layer, FD_FIRST_LAYER + (int)i, failure);
        if (!error && layer->format == IMAGE_QCOW2)
            error = check_header(last_file(child), layer->path, failure);
        if (!error && layer->format == IMAGE_QCOW2 && layer->writable &&
            strcmp(config->arguments[0], "check") == 0)
            error = check_repair(last_file(child), layer->path, failure);
    }
    return error;
}

/* The key goes through a pipe, so that it is in no file and can be read only once. */
static enum ppn_error add_key(struct os_child_config *child, const struct vm_key *key, int child_fd,
                              struct ppn_failure *failure)
{
    char text[KEYS_TEXT];
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0)
        return os_fail(failure, "pipe");
    child->fds[child->fd_count++] = (struct os_child_fd){ends[0], child_fd};
    vm_key_text(key, VM_KEY_LUKS, text);
    bool ok = write(ends[1], text, KEYS_TEXT - 1) == KEYS_TEXT - 1;
    sodium_memzero(text, sizeof(text));
    close(ends[1]);
    return ok ? PPN_OK : ppn_fail(failure, PPN_ERROR_IO, "the key cannot be written to a pipe");
}

static json_t *file_node(uint32_t fd)
{
    return json_pack("{s:s, s:o}", "driver", "file", "filename",
                     json_sprintf(UNPACK_FD_PREFIX "%u", fd));
}

json_t *vm_img_layer_file(uint32_t layer)
{
    return file_node(FD_FIRST_LAYER + layer);
}

static json_t *layers_node(const struct vm_img_config *config)
{
    json_t *node = json_null();
    for (uint32_t i = config->layer_count; node && i-- > 0;) {
        json_t *below = node;
        enum image_format format = config->layers[i].format;
        node = json_pack("{s:s, s:o, s:O*}", "driver", image_format_name(format), "file",
                         vm_img_layer_file(i), "backing", format == IMAGE_QCOW2 ? below : NULL);
        json_decref(below);
    }

    /* Other commands keep the default, because QEMU searches a cache of tiny clusters slowly. */
    if (strcmp(config->arguments[0], "snapshot") == 0)
        (void)json_object_update_new(
            node, json_pack("{s:i, s:i}", "l2-cache-size", PPN_QCOW2_L2_CACHE_BYTES,
                            "refcount-cache-size", PPN_QCOW2_REFCOUNT_CACHE_BYTES));
    return node;
}

static json_t *qcow2_in(json_t *file)
{
    return json_pack("{s:s, s:o, s:n}", "driver", "qcow2", "file", file, "backing");
}

static json_t *volume_in(json_t *container, const char *secret)
{
    return json_pack("{s:s, s:s, s:o}", "driver", "luks", "key-secret", secret, "file", container);
}

json_t *vm_img_clear(json_t *container, const char *secret)
{
    return qcow2_in(volume_in(container, secret));
}

json_t *vm_img_output_clear(void)
{
    return vm_img_clear(qcow2_in(file_node(FD_OUTPUT)), VM_IMG_SECRET);
}

char *vm_img_name(json_t *node)
{
    char *text = node ? json_dumps(node, JSON_COMPACT) : NULL, *name = NULL;
    if (text && asprintf(&name, "json:%s", text) < 0)
        name = NULL;
    free(text);
    json_decref(node);
    return name;
}

/* Replaces a placeholder such as VM_IMG_DISK. The caller frees the result. Returns NULL if memory
 * runs out. */
static char *expand(const struct vm_img_config *config, const char *argument)
{
    if (strcmp(argument, VM_IMG_DISK) == 0)
        return vm_img_name(layers_node(config));
    if (strcmp(argument, VM_IMG_CLEAR) == 0)
        return vm_img_name(vm_img_clear(layers_node(config), VM_IMG_SECRET));
    if (strcmp(argument, VM_IMG_OUTPUT_CLEAR) == 0)
        return vm_img_name(vm_img_output_clear());
    if (strcmp(argument, VM_IMG_OUTPUT_VOLUME) == 0)
        return vm_img_name(volume_in(qcow2_in(file_node(FD_OUTPUT)), VM_IMG_SECRET));
    return strdup(strcmp(argument, VM_IMG_OUTPUT) == 0 ? output_name : argument);
}

/* Skips what qemu-img prints before the cause of an error: its name, the long "json:" file name,
 * and a line about the incomplete output, which it tries to delete and cannot while it is
 * confined. */
static const char *cause_in(const char *words)
{
    const char *deletion = strstr(words, UNPACK_FD_PREFIX "5 is not a regular file");
    const char *next = deletion ? strchr(deletion, '\n') : NULL;
    if (next && next[1])
        words = next + 1;
    if (strncmp(words, "qemu-img: ", strlen("qemu-img: ")) == 0)
        words += strlen("qemu-img: ");
    const char *after_name = strstr(words, "}': ");
    return after_name ? after_name + strlen("}': ") : words;
}

static void on_end(void *context, const struct os_child_result *result)
{
    struct vm_img img = *(struct vm_img *)context;
    struct ppn_failure failure = {0};
    const char *words = result->err.size > 0 ? (const char *)result->err.data : result->text;
    /* qemu-img exits with 0 even if it could not write its last tables. */
    bool unflushed = strstr(words, "Failed to flush") != NULL;
    free(context);
    if (!os_child_ok(result) || unflushed)
        (void)vm_output_fail(&failure,
                             result->error == PPN_ERROR_TIMEOUT ? result->error : PPN_ERROR_IO,
                             "qemu-img", cause_in(words));
    img.done(img.context, result->exit_code, result->out.data ? result->out : ppn_slice("", 0),
             failure.code ? &failure : NULL);
}

/* Returns false if memory runs out. The caller frees `words` in either case. */
static bool fill_argv(const char **argv, char **words, const struct vm_img_config *config)
{
    size_t count = PREFIX_COUNT;
    memcpy((void *)argv, (const void *)prefix, sizeof(prefix));
    for (size_t i = 0; config->arguments[i]; i++) {
        PPN_ASSERT(i < VM_IMG_ARGUMENTS_MAX);
        argv[count++] = words[i] = expand(config, config->arguments[i]);
        if (!words[i])
            return false;
        if (i == 0 && config->key)
            argv[count++] = secret_option;
        if (i == 0 && config->old_key)
            argv[count++] = old_secret_option;
    }
    return true;
}

enum ppn_error vm_img_run(const struct vm_img_config *config, struct vm_img **out,
                          struct ppn_failure *failure)
{
    PPN_ASSERT(config->layer_count + (config->old_key != NULL) <= VM_IMG_LAYERS_MAX);
    PPN_ASSERT(config->done);
    const char *argv[PREFIX_COUNT + VM_IMG_ARGUMENTS_MAX + 3] = {0};
    char *words[VM_IMG_ARGUMENTS_MAX] = {0};
    struct os_child_config child = {
        .argv = argv,
        .ends_with_us = true,
        .stall = config->timeout.ns > 0 ? config->timeout : ppn_seconds(OS_STALL_WINDOW_S)};
    os_child_as_nobody(&child);
    struct vm_img *img = calloc(1, sizeof(*img));
    if (!img)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *img = (struct vm_img){.done = config->done, .context = config->context};
    enum ppn_error error = fill_argv(argv, words, config)
                               ? add_files(&child, config, failure)
                               : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (!error && config->key)
        error = add_key(&child, config->key, FD_KEY, failure);
    if (!error && config->old_key)
        error = add_key(&child, config->old_key, FD_OLD_KEY, failure);
    uint32_t own = child.fd_count;
    if (config->output_fd > 0)
        child.fds[child.fd_count++] = (struct os_child_fd){config->output_fd, FD_OUTPUT};
    if (!error)
        error = os_child_spawn(config->loop, &child, on_end, img, &img->child, failure);
    for (uint32_t i = 0; i < own; i++)
        close(child.fds[i].fd);
    for (size_t i = 0; i < VM_IMG_ARGUMENTS_MAX; i++)
        free(words[i]);
    if (error)
        free(img);
    else
        *out = img;
    return error;
}

void vm_img_cancel(struct vm_img *img)
{
    if (img)
        os_child_kill(img->child);
    free(img);
}
