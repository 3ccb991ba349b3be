// SPDX-License-Identifier: ISC
#pragma once

/* Runs qemu-img on the disk of a VM. A guest may have taken over the QEMU that wrote that disk. So
 * qemu-img runs as the user nobody under ppn-confine.so, with the files as descriptors. Each layer
 * has an explicit driver and backing, and a header that asks for an external data file is refused.
 *
 * It ends with the daemon. Until it has ended it holds the VM's lock, so that neither QEMU nor the
 * next daemon's qemu-img can start beside it. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/base/time.h"
#include "lib/image/image_format.h"
#include "lib/os/os_loop.h"

enum { VM_IMG_LAYERS_MAX = 12, VM_IMG_ARGUMENTS_MAX = 24 };
enum { VM_IMG_FOUND_LEAKS = 3 }; /* an exit code of `check`; leaked clusters only waste space */

/* Among the arguments, these stand for the layers and for output_fd. */
#define VM_IMG_DISK   "@disk"
#define VM_IMG_OUTPUT "@output"
/* Further placeholders, which need a key (vm_luks.h): the guest's disk in the layers, the guest's
 * disk in output_fd, and the LUKS volume in output_fd. As the target of `convert -n` they need -O
 * qcow2, or -O luks. */
#define VM_IMG_CLEAR         "@clear"
#define VM_IMG_OUTPUT_CLEAR  "@output-clear"
#define VM_IMG_OUTPUT_VOLUME "@output-volume"
/* The ids of the QEMU secret objects that hold the keys. */
#define VM_IMG_SECRET     "key"
#define VM_IMG_OLD_SECRET "old"

/* Builds the `arguments` below inline: VM_IMG_ARGUMENTS("check", VM_IMG_DISK). */
#define VM_IMG_ARGUMENTS(...) ((const char *const[]){__VA_ARGS__, NULL})

struct vm_key;

struct vm_img_layer {
    const char *path; /* must not be a symbolic link */
    enum image_format format;
    bool writable;
    int fd; /* if above 0, the file, which the caller still owns; `path` is then for messages */
};

/* `failure` is NULL if qemu-img exited with 0. Otherwise its code is NO_SPACE, TIMEOUT, or IO with
 * qemu-img's message. exit_code is -1 if a signal ended it. `out` is untrusted, ends with a NUL,
 * and is valid during the call. */
typedef void vm_img_done_fn(void *context, int exit_code, struct ppn_slice out,
                            const struct ppn_failure *failure);

struct vm_img_config {
    struct os_loop *loop;
    /* The arguments after "qemu-img", ending with NULL, such as {"resize", VM_IMG_DISK, "4096",
     * NULL}. Do not pass -f. */
    const char *const *arguments;
    /* the top layer first; the last has no backing file */
    struct vm_img_layer layers[VM_IMG_LAYERS_MAX];
    uint32_t layer_count;
    /* The folder whose lock qemu-img takes. It may be NULL only when reading a snapshot or an
     * unchanging layer with -U, while QEMU may be running. */
    const char *directory;
    /* if above 0, a file open for reading and writing; the caller still owns it */
    int output_fd;
    /* time allowed without progress (os_stall.h); 0 means the default */
    struct ppn_duration timeout;
    const struct vm_key *key; /* read during the call only */
    /* A second key, which uses the slot of the last possible layer. */
    const struct vm_key *old_key;
    vm_img_done_fn *done;
    void *context;
};

struct os_child_config;
struct vm_img;

/* Fails with BUSY if another process has the lock (try again), with CORRUPT if a header is refused,
 * and with CONFLICT for a repair of a file that has bitmaps (vm_img_bitmaps.h). After an error,
 * `done` is not called. Otherwise it is called once, from the loop, and *img is invalid from then
 * on. */
enum ppn_error vm_img_run(const struct vm_img_config *config, struct vm_img **img,
                          struct ppn_failure *failure) PPN_CHECK;
/* Kills qemu-img; `done` is not called. NULL is allowed. */
void vm_img_cancel(struct vm_img *img);

/* For callers that arrange the files other than as layers: QEMU's block options for the file of one
 * layer, and for the guest's disk in output_fd. The result is NULL if memory runs out. */
struct json_t;
struct json_t *vm_img_layer_file(uint32_t layer);
struct json_t *vm_img_output_clear(void);
/* Returns the options for the guest's disk in `container`, with one of the two secrets. It takes
 * ownership of `container`. */
struct json_t *vm_img_clear(struct json_t *container, const char *secret);
/* Turns block options into a "json:" file name, which the caller frees. It takes ownership of
 * `node`, and returns NULL for NULL. */
char *vm_img_name(struct json_t *node);

/* Opens a file without following a link, and hands it to the child as `child_fd`. */
enum ppn_error vm_img_add_file(struct os_child_config *child, const char *path, int flags,
                               int child_fd, struct ppn_failure *failure);
