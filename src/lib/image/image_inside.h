// SPDX-License-Identifier: ISC
#pragma once

/* The internals of the image store, for its own files only. */

#include "lib/image/image_patch.h"
#include "lib/image/image_store.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_worker.h"

enum { IMAGE_FILE_NAME_MAX = 80, IMAGE_HEX_MAX = 2 * PPN_HASH_SIZE + 1 };

/* There is one entry per name; an image without a name has one entry with "". */
struct image_store {
    struct os_loop *loop;
    struct os_worker *worker; /* its own: hashing takes minutes, and VMs must not wait for it */
    struct os_worker *writer; /* one thread, for names.json and all files that arrive */
    struct image_save *saving, *unsaved; /* image_save.c */
    struct os_closure save_soon;
    int confine_fd;
    char directory[IMAGE_PATH_MAX + 1];
    uint32_t count;
    struct image images[PPN_IMAGES_MAX];
    uint64_t next_import;
    struct image_check *checks; /* under way */
    struct image_part *parts;   /* open */
    struct os_timer sweep;
    bool closing;
    struct ppn_hash marked_last; /* see mark_next */
    image_stored_fn *on_stored;
    void *on_stored_context;
};

/* "SHA256.qcow2" or "SHA256.raw". */
void image_file_name(const struct ppn_hash *hash, enum image_format format, char *name);
/* Adds or finds the image and gives it the name, if any. It keeps the table sorted but does not
 * write names.json. */
enum ppn_error image_table_add(struct image_store *store, const struct ppn_hash *hash,
                               const struct image_facts *facts, const char *name);
/* Marks an image without a name as fetched for a VM. It is removed when no VM uses it. */
void image_mark_for_vm(struct image_store *store, const struct ppn_hash *hash);
void image_mark_firmware(struct image_store *store, const struct ppn_hash *hash,
                         enum ppn_firmware firmware);
enum ppn_error image_names_load(struct image_store *store, struct ppn_failure *failure);
/* The content and the path of names.json. The caller frees the text. NULL: out of memory. */
char *image_names_text(const struct image_store *store, char path[static IMAGE_PATH_MAX + 1]);
/* The table has changed. `removed` has the paths of an image that left it, or is NULL. */
enum ppn_error image_save(struct image_store *store, const struct image_paths *removed,
                          struct ppn_failure *failure);
/* The function of save_soon. While the store closes, it saves at once. */
void image_save_start(void *store);

/* Removes partial files that nobody wrote to for a day. */
void image_parts_sweep(struct image_store *store);

enum image_check_kind {
    IMAGE_CHECK_UPLOAD,  /* refused if it is cut off or cannot boot */
    IMAGE_CHECK_FETCHED, /* must have a safe header */
    IMAGE_CHECK_STORED   /* only its firmware is found; the caller gives hash and facts */
};

/* Turns a temporary file into a stored image. One job of the worker checks, syncs and
 * renames the file. Then the loop enters it into the table. */
struct image_check {
    enum image_check_kind kind;
    struct image_import_options options;
    struct image_store *store;
    struct image_check *next;
    char path[IMAGE_PATH_MAX + 1]; /* the temporary file; renamed on success, kept on error */
    int fd;                        /* of that file; the check closes it */
    char name[PPN_NAME_MAX + 1];
    /* On success `failure` is NULL and the image is in the table. The check is freed after the
     * call. */
    void (*done)(void *context, const struct image *image, const struct ppn_failure *failure);
    void *context;

    struct os_worker *worker; /* copies: a job does not touch the store */
    int confine_fd;
    char directory[IMAGE_PATH_MAX + 1];
    bool working;   /* a job of the worker is under way */
    bool abandoned; /* the store was closed; the check is freed when that job ends */
    struct ppn_hash hash;
    struct image_facts facts;
    struct ppn_failure failure;
    bool differed;   /* the stored file was damaged, or there was none */
    bool classified; /* facts.firmware is what the disk shows */
};

/* Takes ownership of the check. The loop calls `done` later; if the worker's queue is full, `done`
 * is called at once. */
void image_check_start(struct image_check *check);
/* Ends all checks with CANCELLED when the store closes. */
void image_check_cancel_all(struct image_store *store);
