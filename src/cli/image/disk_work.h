// SPDX-License-Identifier: ISC
#pragma once

/* The state of one `ppn image add` while it converts a file into a disk that a node accepts, and
 * the files that this needs. Temporary files have no name, so none outlives the command. A function
 * that returns false or -1 has printed the reason. */

#include <limits.h>

#include "cli/common/cli_print.h"
#include "cli/image/disk_kind.h"
#include "cli/image/disk_text.h"
#include "cli/image/ovf_vm.h"
#include "lib/model/vm.h"
#include "lib/unpack/protocol.h"

enum { DISK_MESSAGE_MAX = 8192 };

struct disk_file {
    char name[UNPACK_NAME_MAX + 1]; /* its path in an archive, or "" if it is not in an archive */
    int fd;
    uint64_t size;
    uint64_t start; /* where it begins in `fd`: a file of a plain tar is read in place */
    bool sampled;   /* `fd` has only what disk_probe reads */
};

/* The files of an archive. It owns their descriptors. */
struct disk_files {
    struct disk_file packed; /* the archive itself */
    enum disk_kind packing;
    bool loose; /* not an archive, but an OVF and its disks, without its NVRAM or ISO files */
    size_t chosen, count;
    size_t sharers; /* number of further owners, each of which calls disk_files_free */
    struct disk_file at[UNPACK_FILES_MAX];
};

struct disk_work {
    struct cli_progress progress;
    const char *source;         /* what the user gave, for messages */
    const char *path;           /* the path of `file`; NULL once it is a temporary file */
    const char *choice;         /* the value of --disk until that disk is found, otherwise NULL */
    struct disk_file file;      /* the current file; its descriptor is borrowed */
    struct disk_files *archive; /* the archive that holds `file`, or NULL */
    bool streams;               /* a packed raw disk stays packed, for disk_stream.h */
    bool dry_run;               /* no disk will be sent, so its checksum is not verified */
    struct ovf_vm ovf;
    bool unchecked;              /* --no-boot-check */
    char folder[PATH_MAX];       /* for temporary files; chosen on first use */
    char said[DISK_MESSAGE_MAX]; /* the last message */
    bool full;                   /* the last failure was caused by a full disk */
    bool curable;                /* the same file may work with more free space, or with --disk */

    /* For `ppn import`: the VM's other disks, which this work owns. */
    struct disk_work *data_disks[PPN_DATA_DISKS_MAX];
    size_t data_disk_count;
    enum disk_kind kind; /* the format of such a disk, once it is unpacked */
    json_t *left_out;    /* if not NULL, collects the names of the skipped disks and ISOs */
};

/* The first and last bytes of a file, and the kind that they show (disk_kind.h). */
struct disk_probe {
    struct disk_sample sample;
    enum disk_kind kind;
    uint8_t head[DISK_HEAD_MAX], tail[DISK_SECTOR];
};

/* Prints "ppn image: SOURCE: [ENTRY: ]TEXT" without control characters. */
void disk_report(struct disk_work *work, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
#define DISK_FAIL(...) (disk_report(__VA_ARGS__), false)

/* The option that gives `choice`. In `ppn import`, --disk is a size. */
const char *disk_choice_option(const struct disk_work *work);

bool disk_probe(struct disk_work *work, const struct disk_file *file, struct disk_probe *probe);

/* Reads an entire file of at most DISK_TEXT_MAX bytes. The caller frees text->data. */
bool disk_read_text(struct disk_work *work, const struct disk_file *file, struct ppn_slice *text);

/* The same for a VMDK descriptor, with the names in the encoding of the files beside it. */
bool disk_read_descriptor(struct disk_work *work, const struct disk_file *file,
                          struct ppn_slice *text);

/* Computes a SHA-1, SHA-256 or SHA-512 digest. `digits`, its length in hexadecimal, selects
 * which. */
bool disk_digest(struct disk_work *work, const struct disk_file *file, size_t digits,
                 char hex[static DISK_DIGEST_HEX_MAX + 1]);

/* Creates a temporary file in TMPDIR or, if that is not set, in the default folder with the most
 * free space. For `ppn import`, it is a scratch file (lib/unpack/scratch_file.h). */
int disk_temporary(struct disk_work *work);
/* Reports how much temporary space unpacking needs. Returns false if that much is not available. */
bool disk_announce_space(struct disk_work *work, uint64_t bytes);
/* Explains `error`, the errno from creating or writing a temporary file. */
void disk_report_unwritable(struct disk_work *work, int error);

/* Finds the file `name` in the folder of the archive's entry `beside`, or returns NULL. A zip does
 * not state its code page, so a name that differs only in non-ASCII characters matches too, if it
 * is the only such name. */
const struct disk_file *disk_files_find(const struct disk_files *files, const char *beside,
                                        const char *name);
void disk_files_free(struct disk_files *files);
