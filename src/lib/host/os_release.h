// SPDX-License-Identifier: ISC
#pragma once

/* The release of PPN OS that this machine runs, and the manifest that describes a release. */

#include "lib/base/slice.h"
#include "lib/host/facts.h"

enum {
    HOST_MANIFEST_MAX = 4096,
    HOST_OS_VERSION_MAX = 31,
    HOST_TAR_HEADER = 512,
    HOST_TAR_SIZE_AT = 124,
    HOST_RELEASE_HEAD = HOST_TAR_HEADER + HOST_MANIFEST_MAX
};
#define HOST_RELEASE_MAX_BYTES (UINT64_C(2) << 30)

struct host_os_release {
    uint64_t format;
    char version[HOST_OS_VERSION_MAX + 1];
    uint64_t built_unix_s, packages_unix_s;
    /* the hash of the release's file; zero in the manifest inside that file */
    struct ppn_hash hash;
    struct ppn_hash uki, kernel; /* the hashes as the firmware measures them */
};

/* The folder in which PPN OS describes itself and listens: /run/ppn-os. In a lab it is `ppn-os`
 * beside the daemon's socket, so that each node has its own. */
void host_os_folder(const char *socket, char folder[static HOST_PATH_MAX]);

/* Reads the manifest from the first HOST_RELEASE_HEAD bytes of a release's file. */
enum ppn_error host_os_release_head(struct ppn_slice head, struct host_os_release *release,
                                    struct ppn_failure *failure) PPN_CHECK;

/* Returns false and zeroes *release if the machine does not run PPN OS. */
bool host_os_release(const char *folder, struct host_os_release *release);

/* Finds out, once at the program's start, whether the node with this socket runs on PPN OS. Users
 * of PPN OS have no shell. */
void host_os_detect(const char *socket);
bool host_runs_os(void);
