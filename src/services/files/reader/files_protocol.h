// SPDX-License-Identifier: ISC
#pragma once

/* How ppn-node talks to ppn-files, which reads the file systems of one VM with libguestfs.
 *
 *   ppn-files FOLDER plain|encrypted [OFFSET+SIZE...]
 *
 * For a VM with data disks, the last arguments give the range of each disk in the image.
 *
 * FOLDER is empty, is stored in memory, and belongs to the program's user. The program removes it
 * once its QEMU runs. If it cannot get that far, it prints why and ends. Otherwise it answers one
 * request after the other, until it is killed.
 *
 * `ppn cp -r` runs it as `ppn-files unpack`. */

#include <stdint.h>

enum { FILES_FIXED_ARGUMENTS = 3 };

enum {
    FILES_FD_REQUESTS = 3, /* a SOCK_SEQPACKET */
    FILES_FD_DISK,         /* a socket with an NBD server at its other end */
    FILES_FD_KEY,          /* for an encrypted disk: a pipe with the LUKS passphrase */
    FILES_FD_PLUGIN,       /* ppn-ntfs.so, whose folder the program's user may be unable to reach */
    FILES_FD_KERNEL /* the file that SUPERMIN_KERNEL names; passed if only root may read it */
};

enum {
    FILES_PATH_MAX = 4096,
    FILES_PACKET_MAX = 64 * 1024,
    FILES_SEARCH_MAX = 80,         /* bytes, as in each parameter of the API */
    FILES_UNREADABLE_MAX = 100000, /* the most that are named; further ones are only counted */
    FILES_LISTED_MAX = 10000       /* the most entries of one folder */
};

/* A folder is downloaded as an archive, and a file always as it is. A check lists what a download
 * would omit. FILES_PUT_BACK always gives a tar, with paths relative to the app's data. Its
 * failures name no file. */
enum files_verb { FILES_LIST, FILES_CHECK, FILES_DOWNLOAD_TAR, FILES_DOWNLOAD_ZIP, FILES_PUT_BACK };

/* The runner of apps keeps its recipe here (docs/internals/apps.md). */
#define FILES_RECIPE "/var/lib/ppn-app/recipe"

struct files_request {
    uint32_t verb;
    uint32_t skip;      /* how many unreadable entries an archive may omit */
    uint32_t recursive; /* if not 0, a listing searches all folders below its path */
    char search[FILES_SEARCH_MAX + 1];
    char prefix[FILES_SEARCH_MAX + 1]; /* where /srv/NAME now is below the app's data, or "" */
    char path[FILES_PATH_MAX];         /* as the guest spells it */
};

/* An answer is a series of packets. The first byte of each is FILES_DATA, except in the last one,
 * where it is an enum ppn_error followed by the failure's text. An empty data packet means that the
 * work continues. */
enum { FILES_DATA = 0xff };
