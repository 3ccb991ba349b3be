// SPDX-License-Identifier: ISC
#pragma once

/* The images of this node: STATE/images/SHA256.FORMAT, read-only files named by their content, and
 * names.json, which gives them names and firmware. Blocks of zeros are holes. A file gets its final
 * name only when its bytes are hashed, inspected and synced, so a file with a final name is always
 * complete. The temporary files of imports (incoming-*) are removed at the start. The partial file
 * of a fetch (SHA256.part) is kept for one day, so that the fetch can resume.
 *
 * Call these functions only from the loop's thread; writing, hashing and inspection run in the
 * store's own threads and in a child. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/limits.h"
#include "lib/base/name.h"
#include "lib/base/slice.h"
#include "lib/image/image_format.h"

struct os_loop;
struct image_store;

enum { IMAGE_PATH_MAX = 511 };

struct image {
    char name[PPN_NAME_MAX + 1]; /* "" when only its hash is known */
    struct ppn_hash hash;
    struct image_facts facts;
    uint64_t allocated_bytes; /* of the file, without its holes */
    bool for_vm;       /* fetched for a VM and never named; see image_store_tidy */
    bool has_firmware; /* false: facts.firmware is BIOS until the disk was looked at */
    bool damaged;      /* it is neither sent to members nor used for new VMs */
    bool bad_header;   /* so badly that QEMU must not open it; `facts` has only the format */
};

/* Makes STATE/images (0750), reads names.json and lists the files. A damaged names.json is set
 * aside and logged; the images stay reachable by hash.
 *
 * confine_path names ppn-confine.so. It stays open, so a daemon keeps the module of its own version
 * while an upgrade replaces the file. If it is missing, only the check of a new qcow2 fails. */
enum ppn_error image_store_open(struct os_loop *loop, const char *confine_path,
                                const char *state_dir, struct image_store **store,
                                struct ppn_failure *failure) PPN_CHECK;
/* Running imports are cancelled: their done gets CANCELLED before this returns. NULL is allowed. */
void image_store_close(struct image_store *store);

/* Finds an image by name, or by a unique prefix of its hash (8 or more hexadecimal digits). NULL:
 * none. The pointer is valid until the store changes. */
const struct image *image_store_find(const struct image_store *store, const char *name);
const struct image *image_store_by_hash(const struct image_store *store,
                                        const struct ppn_hash *hash);
/* Sorted by name, then hash. */
const struct image *image_store_list(const struct image_store *store, uint32_t *count);
/* The file's path, IMAGE_PATH_MAX + 1 bytes. */
void image_store_path(const struct image_store *store, const struct image *image, char *path);
const char *image_store_directory(const struct image_store *store);

/* Like image_store_by_hash, but NULL also for a damaged image. */
const struct image *image_store_intact(const struct image_store *store,
                                       const struct ppn_hash *hash);
/* The store does not save this mark. It stays set while the header is bad. */
void image_store_set_damaged(struct image_store *store, const struct ppn_hash *hash, bool damaged);
/* Reads the header of a stored image. It blocks, and may run on any thread. False: it is bad. */
bool image_read_facts(const char *directory, const struct ppn_hash *hash, enum image_format format,
                      struct image_facts *facts);
/* Records that the header has been repaired, or with NULL, that it is bad. */
void image_store_set_facts(struct image_store *store, const struct ppn_hash *hash,
                           const struct image_facts *facts);
/* Sets the one function that is called when an import or a fetch has stored an image. `repaired`:
 * the store had a file of that image, which differed. NULL removes the function. */
typedef void image_stored_fn(void *context, const struct ppn_hash *hash, bool repaired);
void image_store_watch(struct image_store *store, image_stored_fn *on_stored, void *context);

/* Adds a name to an image. If another image has that name, it loses it. */
enum ppn_error image_store_name(struct image_store *store, const struct ppn_hash *hash,
                                const char *name, struct ppn_failure *failure) PPN_CHECK;
/* The firmware belongs to the bytes, so it changes for all names of the image. */
enum ppn_error image_store_set_firmware(struct image_store *store, const struct ppn_hash *hash,
                                        enum ppn_firmware firmware,
                                        struct ppn_failure *failure) PPN_CHECK;
/* BUSY if in_use is true. The caller sets it when the image is still needed, for example as the
 * base of a VM's disk. */
enum ppn_error image_store_remove(struct image_store *store, const struct ppn_hash *hash,
                                  bool in_use, struct ppn_failure *failure) PPN_CHECK;

/* Removes the images that were fetched for VMs and that no VM uses any more (in_use). Otherwise any
 * member that may ask for VMs could fill the disk with them. */
typedef bool image_in_use_fn(void *context, const struct ppn_hash *hash);
void image_store_tidy(struct image_store *store, image_in_use_fn *in_use, void *context);

/* The four functions above change the table at once, and the disk a moment later. `done` comes when
 * all changes so far are durable or have failed, perhaps from inside the call. */
typedef void image_saved_fn(void *context, const struct ppn_failure *failure);
void image_store_saved(struct image_store *store, image_saved_fn *done, void *context);

/* Imports an image from a stream (ppn image add). The bytes go to a temporary file.
 * image_import_finish checks that the file is safe, whole and able to boot. Then it syncs and
 * renames the file and names the image. */
struct image_import;
struct image_import_options {
    bool has_firmware; /* false: a stored image keeps its firmware, and a new one's is found */
    enum ppn_firmware firmware;
    bool boot_unchecked; /* ignore what image_boot_check says */
};
typedef void image_done_fn(void *context, const struct image *image,
                           const struct ppn_failure *failure); /* one of the two is NULL */

/* file_bytes 0: unknown. INVALID for a bad name, TOO_BIG above IMAGE_FILE_MAX. NO_SPACE when only
 * the disk's reserve (lib/model/disk.h) is left. */
enum ppn_error image_import_begin(struct image_store *store, const char *name, uint64_t file_bytes,
                                  struct image_import **import,
                                  struct ppn_failure *failure) PPN_CHECK;
/* Call it before the first write. */
void image_import_set_options(struct image_import *import,
                              const struct image_import_options *options);
/* Queues the bytes. NO_SPACE when earlier bytes that are not zero would have used the reserve.
 * INVALID as soon as the first bytes show a reason to refuse. After an error only
 * image_import_cancel is allowed. */
enum ppn_error image_import_write(struct image_import *import, struct ppn_slice bytes,
                                  struct ppn_failure *failure) PPN_CHECK;
/* True: write nothing more until `room` is called. */
bool image_import_congested(struct image_import *import, void (*room)(void *), void *context);
/* The loop calls `done` once; the handle is invalid after that. If the store has the image already,
 * it adds the name, and repairs the stored file if that differs. */
void image_import_finish(struct image_import *import, image_done_fn *done, void *context);
void image_import_cancel(struct image_import *import);

/* The partial file of a fetch, which the caller writes. file_bytes 0: unknown. BUSY: this part is
 * open already. */
struct image_part;
enum ppn_error image_part_open(struct image_store *store, const struct ppn_hash *hash,
                               uint64_t file_bytes, struct image_part **part,
                               struct ppn_failure *failure) PPN_CHECK;
const char *image_part_path(const struct image_part *part);
/* Call it when the file is complete and its SHA-256 has been checked. It inspects the file, then
 * calls `done` once. On success the handle is freed; after a failure, close the part. The image
 * gets no name: the caller decides whom it believes about that (image_store_name). */
void image_part_finish(struct image_part *part, image_done_fn *done, void *context);
/* keep: the file stays for a later try; otherwise it is removed. A running image_part_finish
 * continues, but does not call `done`. */
void image_part_close(struct image_part *part, bool keep);
