// SPDX-License-Identifier: ISC
#pragma once

/* Downloads a disk over HTTP or HTTPS into the cache (download_cache.h). An interrupted download
 * continues where it stopped, in the same call or a later one, unless the server's file changed.
 * The disk of an encrypted VM goes into a scratch file (lib/unpack/scratch_file.h) instead, which a later
 * call cannot continue. Such a download therefore waits much longer for its server. */

#include "cli/common/cli.h"
#include "cli/image/http.h"
#include "lib/os/os_file.h"

enum {
    CLI_DOWNLOAD_ATTEMPTS = 4, /* most consecutive attempts that receive no new bytes */
    CLI_DOWNLOAD_RETRIES = 65, /* the same while a scratch file waits for its server: an hour */
    CLI_DOWNLOAD_DELAY_MAX_S = 60
};

struct cli_image_request;

struct cli_download {
    int fd; /* the whole file, at offset 0; locked against other downloads of this URL */
    uint64_t size;
    bool scratch;       /* it is a scratch file, and is not in the cache */
    bool reusable;      /* a later download can tell whether the server still has this file */
    bool server_failed; /* after a failure: another mirror may work */
    char path[OS_PATH_MAX];
};

/* Uses the request's `sha256`, `unchecked` and `encrypts`. The download stops as soon as the first
 * bytes show that the file is not a disk or, unless `unchecked`, not a bootable one. Only
 * `ppn import` may set `encrypts`. Progress and errors go to standard error. Returns the exit code;
 * after CLI_OK, call cli_download_close. */
int cli_download(struct cli *cli, const char *url, const struct cli_image_request *request,
                 struct cli_download *download);

/* Deletes the file. With `keep`, a resumable download is kept for the next attempt, and its path is
 * shown. */
void cli_download_close(struct cli_download *download, bool keep);

/* Downloads a file whose checksum and size are known, resuming from the part that is already in
 * `fd`. Sets *status to the last HTTP status, or to 0. */
int cli_download_known(struct cli *cli, const char *url, const char *checksum, uint64_t size,
                       int fd, long *status);

extern const struct cli_command cli_download_command;
