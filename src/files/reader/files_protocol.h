// SPDX-License-Identifier: ISC
#pragma once

/* How ppn-node talks to ppn-files, which reads the file systems of one disk with libguestfs.
 *
 *   ppn-files FOLDER plain|encrypted
 *
 * FOLDER is empty, lies in memory, and belongs to the program's user. The program removes it once
 * its QEMU runs. If it cannot get that far, it prints why and ends. Otherwise it answers one request
 * after the other, until it is killed. */

#include <stdint.h>

enum {
    FILES_FD_REQUESTS = 3, /* a SOCK_SEQPACKET */
    FILES_FD_DISK,         /* a socket with an NBD server at its other end */
    FILES_FD_KEY           /* for an encrypted disk: a pipe with the LUKS passphrase */
};

enum {
    FILES_PATH_MAX = 4096,
    FILES_PACKET_MAX = 64 * 1024,
    FILES_LISTED_MAX = 10000 /* entries of one folder */
};

/* A folder is downloaded as an archive, and a file always as it is. */
enum files_verb { FILES_LIST, FILES_DOWNLOAD_TAR, FILES_DOWNLOAD_ZIP };

struct files_request {
    uint32_t verb;
    char path[FILES_PATH_MAX]; /* as the guest spells it */
};

/* An answer is a series of packets. The first byte of each is FILES_DATA, or in the last one an enum
 * ppn_error, which the text of the failure follows. */
enum { FILES_DATA = 0xff };
