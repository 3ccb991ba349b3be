// SPDX-License-Identifier: ISC
#pragma once

/* Classifies a failure from the messages of restic (0.14 to 0.18), ssh and the server. No I/O. */

#include "services/backup/restic/restic_repository.h"

/* restic reaches the job's work folder by this path, since it may not enter the parent folder. */
#define RESTIC_WORK "/proc/self/fd/3"

#define RESTIC_SSH_PENALTY "If logins have just failed, wait a minute"

enum { RESTIC_WORDS_MAX = 150 };

struct restic_output {
    const struct restic_repository *repo;
    const char *node;   /* the name of this machine */
    const char *errors; /* restic's standard error */
    const char *ssh;    /* the log of ssh, or "" */
    const char *login;  /* the text that the SFTP account prints at login, or "" */
};

/* Fills `failure` with an error of services/backup/destination/restic.h, or with NOT_FOUND if there is no repository.
 * `words` gets the quoted part of its text: printable, and without the repository's secrets. */
enum ppn_error restic_error_explain(const struct restic_output *said,
                                    char words[static RESTIC_WORDS_MAX + 1],
                                    struct ppn_failure *failure);

/* restic retries a failed transfer for up to 15 minutes. Returns true if this line announces a
 * retry that is not worth waiting for. That is the case if the server has refused, or if the
 * transfer has failed several times and `long_running` is false. */
bool restic_error_is_final(const struct restic_repository *repo, struct ppn_slice line,
                           bool long_running);

/* Whether this line says that a file of the repository is damaged. */
bool restic_error_is_damage(const struct restic_repository *repo, struct ppn_slice line);

/* Whether the account may have answered with text instead of SFTP, so that `login` is needed. */
bool restic_error_wants_login(const char *errors, const char *ssh);

/* On a busy machine, restic can exit before it has passed on why rclone failed to start. It has not
 * opened the repository then, so it is safe to run it again. */
bool restic_error_lost_cause(const char *words);
