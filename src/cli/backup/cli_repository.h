// SPDX-License-Identifier: ISC
#pragma once

/* Registers a backup repository with the pool, for the commands that name one. */

#include "cli/common/cli.h"
#include "services/backup/restic/restic_repository.h"

struct cli_repository {
    /* As typed. NULL means the only repository or, with `create`, the schedule's repository. */
    const char *text;
    bool create;       /* create the repository if it is missing, and print its recovery sheet */
    bool yes;          /* --yes: trust an SFTP server's host key, and create a missing bucket */
    bool system_disk;  /* --system-disk */
    bool new_keys;     /* --new-keys: replace the S3 or SFTP keys of a known repository */
    bool phrase;       /* --recovery-phrase: ask for a recovery phrase first */
    const char *as_of; /* --as-of: read a view of the repository at this time */
    const char *ca;    /* --ca: the file with the certificate of an S3 server */
    const char *password_file; /* --password-file; "-" is standard input, and NULL prompts */
};

#define CLI_CA_OPTION(repo)                                                                        \
    {"--ca FILE", "certificate to trust for an S3 server that is not publicly trusted",            \
     .text = &(repo)->ca}
#define CLI_NEW_KEYS_OPTION(repo)                                                                  \
    {"--new-keys", "replace the stored keys of a server or the stored password of a share",        \
     .flag = &(repo)->new_keys}
#define CLI_AS_OF_OPTION(repo)                                                                     \
    {"--as-of TIME",                                                                               \
     "read a versioned or locked S3 bucket as it was at a time such as \"2026-01-31 14:00\", "     \
     "before its backups were deleted",                                                            \
     .text = &(repo)->as_of}
#define CLI_PHRASE_OPTION(repo)                                                                    \
    {"--recovery-phrase", "open the backups with the recovery phrase of the pool that made them",  \
     .alias = "paper", .flag = &(repo)->phrase}
#define CLI_PASSWORD_OPTION(repo)                                                                  \
    {"--password-file FILE",                                                                       \
     "read the backup password from FILE, for a destination that another pool created; the "       \
     "password is on that pool's printed recovery sheet",                                          \
     .text = &(repo)->password_file}

/* Finds or registers the repository. The API's routes accept `location` in the field "place".
 * Returns an exit code. */
int cli_repository_resolve(struct cli *cli, const struct cli_repository *repo,
                           char location[static RESTIC_LOCATION_MAX + 1]);

/* Adds an S3 key from the environment or the terminal to a request. Returns false if there is no
 * key. */
bool cli_repository_s3_key(json_t *body);

/* The schedule's repositories, in the order in which it tries them. Empty without a schedule. */
json_t *cli_repository_scheduled(struct cli *cli);

/* Fetches the list of a known repository's backups, silently. The caller frees *text. */
enum ppn_error cli_repository_list(struct cli *cli, const char *location, char **text,
                                   struct api_client_failure *failure);

/* Prints the recovery sheet of a known repository. Returns the exit code. */
int cli_repository_print_sheet(struct cli *cli, const char *location, FILE *out);

/* How long a request that runs restic may take. */
enum { CLI_REPOSITORY_TIMEOUT_S = 20 * 60 };

/* Replaces the alias of a folder, which has the new name of its machine, with its location in
 * `answer`, the list of destinations. */
void cli_repository_unalias(const json_t *answer, struct restic_location *location);
