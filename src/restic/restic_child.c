// SPDX-License-Identifier: ISC
#include "restic/restic_child.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/disk.h"
#include "os/os_file.h"

enum {
    FD_WORK = 3, /* as in RESTIC_WORK */
    FD_FOLDER = 4,
    QUICK_S = 5 * 60,
    LONG_S = 48 * 3600,
    LOCK_PAUSE_S = 10,
    LOCK_TRIES = 200, /* restic calls the lock of another machine stale after 30 minutes */
    EXIT_UNREAD = 3,
    OUTPUT_MAX = 512 * 1024 * 1024, /* the names of all pieces of the largest disk */
    OPTIONS_MAX = 8,
    VARIABLES_MAX = 16,
    VARIABLE_MAX = 1024,
    SSH_LOG_PATH = 32,
    SSH_LOG_MAX = 8192,
    WORDS_MAX = 110
};

/* The first that is found decides. */
static const struct {
    const char *words;
    enum ppn_error error;
} meanings[] = {
    {"already locked", PPN_ERROR_BUSY},
    {"wrong password", PPN_ERROR_UNAUTHORIZED},
    {"Permission denied (", PPN_ERROR_UNAUTHORIZED},
    {"Host key verification failed", PPN_ERROR_UNAUTHORIZED},
    {"Access Denied", PPN_ERROR_UNAUTHORIZED},
    {"Access Key Id", PPN_ERROR_UNAUTHORIZED},
    {"request signature", PPN_ERROR_UNAUTHORIZED},
    {"no space left", PPN_ERROR_NO_SPACE},
    {"quota", PPN_ERROR_NO_SPACE},
    {"SSH_FX_FAILURE", PPN_ERROR_NO_SPACE}, /* all that SFTP has for a full disk */
    {"ssh: ", PPN_ERROR_UNREACHABLE},
    {"ssh command exited", PPN_ERROR_UNREACHABLE},
    {"sftp session", PPN_ERROR_UNREACHABLE},
    {"connection lost", PPN_ERROR_UNREACHABLE},
    {"dial tcp", PPN_ERROR_UNREACHABLE},
    {"x509", PPN_ERROR_UNREACHABLE},
    {"Is there a repository", PPN_ERROR_NOT_FOUND},
    {"ciphertext verification failed", PPN_ERROR_CORRUPT},
    {"invalid data returned", PPN_ERROR_CORRUPT},
    {"not found in ", PPN_ERROR_CORRUPT},
    {"is damaged", PPN_ERROR_CORRUPT},
    {"unknown blob", PPN_ERROR_CORRUPT},
    {"<data/", PPN_ERROR_CORRUPT},
};

static enum ppn_error judge(const char *words)
{
    for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]); i++)
        if (strcasestr(words, meanings[i].words) != NULL)
            return meanings[i].error;
    return PPN_ERROR_IO;
}

/* The line that says most, printable and short. A server could repeat a secret. */
static void pick_words(const struct restic_place *place, const char *all,
                       char words[static WORDS_MAX + 1])
{
    static const char *const starts[] = {"Host key verification", "Permission denied (", "ssh: con",
                                         "ssh: Could", "Fatal: "};
    const char *line = NULL;
    for (size_t i = 0; line == NULL && i < sizeof(starts) / sizeof(starts[0]); i++)
        line = strstr(all, starts[i]);
    if (line == NULL)
        line = all;
    if (strncmp(line, "Fatal: ", strlen("Fatal: ")) == 0)
        line += strlen("Fatal: ");
    if (strstr(line, place->password) != NULL ||
        (place->s3_secret[0] != '\0' && strstr(line, place->s3_secret) != NULL))
        line = "its words are left out, since they hold a secret";
    size_t length = strcspn(line, "\r\n");
    /* The cause stands last. */
    if (length > WORDS_MAX) {
        line += length - WORDS_MAX;
        length = WORDS_MAX;
    }
    for (size_t i = 0; i < length; i++)
        words[i] = (char)(line[i] >= ' ' && line[i] <= '~' ? line[i] : '?');
    words[length] = '\0';
}

/* restic 0.14 sometimes loses the last words of ssh, so ssh writes them into a file. */
static void ssh_log_path(const char *up, char path[static SSH_LOG_PATH])
{
    (void)snprintf(path, SSH_LOG_PATH, "%stmp/ssh.%d", up, (int)getpid());
}

static enum ppn_error explain(struct restic_job *job, const struct os_child_result *result,
                              const char *ssh_words)
{
    struct ppn_failure *failure = &job->failure;
    const char *place = job->place.location.text;
    const char *all = result->err.size > 0 ? (const char *)result->err.data : result->text;
    if (judge(ssh_words) != PPN_ERROR_IO)
        all = ssh_words;
    enum ppn_error error = judge(all);
    char words[WORDS_MAX + 1];
    pick_words(&job->place, all, words);
    if (result->error == PPN_ERROR_NOT_FOUND)
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "restic is not installed on %s: run sudo apt install restic there",
                        job->node);
    if (result->error == PPN_ERROR_TIMEOUT)
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE, "%s does not answer in time", place);
    if (result->exit_code == EXIT_UNREAD && error != PPN_ERROR_NO_SPACE)
        return ppn_fail(failure, PPN_ERROR_STALE, "restic could not read a piece: %s", words);
    if (strstr(all, "wrong password") != NULL)
        return ppn_fail(failure, error, "wrong password for %s; see its printed page", place);
    if (error == PPN_ERROR_BUSY)
        return ppn_fail(failure, error, "another restic keeps %s locked; try again later", place);
    if (error == PPN_ERROR_UNAUTHORIZED)
        return ppn_fail(failure, error, "%s refuses the password or the keys: %s", place, words);
    if (error == PPN_ERROR_NO_SPACE)
        return ppn_fail(failure, error, "%s is full: make room there, or keep fewer backups",
                        place);
    if (error == PPN_ERROR_UNREACHABLE)
        return ppn_fail(failure, error, "%s cannot be reached from %s: %s", place, job->node,
                        words);
    if (error == PPN_ERROR_NOT_FOUND)
        return ppn_fail(failure, error, "%s has no repository; is its disk mounted? (%s)", place,
                        words);
    if (error == PPN_ERROR_CORRUPT)
        return ppn_fail(failure, error, "the repository %s is damaged: %s", place, words);
    return ppn_fail(failure, error, "restic failed at %s: %s", place, words);
}

struct environment {
    const char *list[VARIABLES_MAX + 1];
    char texts[VARIABLES_MAX][VARIABLE_MAX];
    size_t count;
};

static void set(struct environment *environment, const char *name, const char *value)
{
    char *text = environment->texts[environment->count];
    if (value == NULL || value[0] == '\0')
        return;
    (void)snprintf(text, VARIABLE_MAX, "%s=%s", name, value);
    environment->list[environment->count++] = text;
}

static void fill_environment(const struct restic_place *place, struct environment *environment)
{
    const struct restic_location *location = &place->location;
    char sftp[sizeof("sftp:server:") + RESTIC_LOCATION_MAX];
    /* The command for ssh names the real server. */
    (void)snprintf(sftp, sizeof(sftp), "sftp:server:%s", location->path);
    set(environment, "RESTIC_REPOSITORY",
        location->kind == RESTIC_FOLDER ? "/proc/self/fd/4/."
        : location->kind == RESTIC_SFTP ? sftp
                                        : location->text);
    set(environment, "RESTIC_PASSWORD", place->password);
    set(environment, "AWS_ACCESS_KEY_ID", place->s3_key_id);
    set(environment, "AWS_SECRET_ACCESS_KEY", place->s3_secret);
    set(environment, "AWS_DEFAULT_REGION", place->s3_region);
    set(environment, "PATH", getenv("PATH"));
    set(environment, "HOME", RESTIC_WORK "/tmp");
    set(environment, "TMPDIR", RESTIC_WORK "/tmp");
    set(environment, "TZ", "UTC");
    /* restic takes buffers for each CPU, and Go lets the heap double. */
    set(environment, "GOMAXPROCS", "2");
    set(environment, "GOGC", "50");
    set(environment, "GOMEMLIMIT", "384MiB");
}

/* ssh closes all descriptors, so it finds its files from the current folder. */
static void ssh_command(const struct restic_location *location, const char *up,
                        char option[static VARIABLE_MAX])
{
    char log[SSH_LOG_PATH];
    ssh_log_path(up, log);
    (void)snprintf(option, VARIABLE_MAX,
                   "--option=sftp.command=ssh -F none -E %s -i %sssh-key -oIdentitiesOnly=yes "
                   "-oBatchMode=yes -oUserKnownHostsFile=%sknown-hosts -oGlobalKnownHostsFile=none "
                   "-oHostKeyAlias=server -oStrictHostKeyChecking=yes -oUpdateHostKeys=no "
                   "-oConnectTimeout=20 -oServerAliveInterval=15 -oServerAliveCountMax=8 "
                   "-p %u -l %s %s -s sftp",
                   log, up, up, (unsigned)location->port, location->user, location->host);
}

static enum ppn_error run_once(struct restic_job *job, const struct restic_call *call,
                               struct os_child_result *result)
{
    struct environment environment = {0};
    const char *up = call->in_tree ? "../../" : "";
    char ssh[VARIABLE_MAX], log[SSH_LOG_PATH], ssh_words[SSH_LOG_MAX];
    size_t count = 0, used = 0;
    while (call->arguments[count] != NULL)
        count++;
    const char **argv = (const char **)calloc(count + OPTIONS_MAX, sizeof(*argv));
    if (argv == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    argv[used++] = "restic";
    argv[used++] = job->folder >= 0 ? "--no-cache" : "--cache-dir=" RESTIC_WORK "/cache";
    if (job->place.location.kind == RESTIC_SFTP) {
        ssh_command(&job->place.location, up, ssh);
        argv[used++] = ssh;
    }
    memcpy((void *)(argv + used), (const void *)call->arguments, count * sizeof(*argv));
    fill_environment(&job->place, &environment);
    struct os_child_config child = {
        .argv = argv,
        .environment = environment.list,
        .directory = ".",
        .output_max = OUTPUT_MAX,
        .fds = {{job->work, FD_WORK}, {job->folder, FD_FOLDER}},
        .fd_count = job->folder >= 0 ? 2 : 1,
        .ends_with_us = true,
        .timeout = ppn_seconds(call->patience == RESTIC_QUICK ? QUICK_S : LONG_S)};
    enum ppn_error error = os_child_run_sync(&child, result, &job->failure);
    free((void *)argv);
    ssh_log_path(up, log);
    if (os_file_read_text(log, ssh_words, sizeof(ssh_words)) != PPN_OK)
        ssh_words[0] = '\0';
    (void)unlink(log);
    if (error != PPN_OK && error != PPN_ERROR_NOT_FOUND)
        return error;
    if (error != PPN_OK)
        result->error = error;
    error = os_child_ok(result) ? PPN_OK : explain(job, result, ssh_words);
    if (error != PPN_OK)
        os_child_result_free(result);
    return error;
}

/* `restic unlock` removes only the locks of processes that are gone. */
enum ppn_error restic_child_run(struct restic_job *job, const struct restic_call *call,
                                struct os_child_result *result)
{
    const struct restic_call unlock = {(const char *const[]){"unlock", NULL}, RESTIC_QUICK,
                                       call->in_tree};
    struct os_child_result own;
    enum ppn_error error = run_once(job, call, &own);
    for (unsigned tries = 0; error == PPN_ERROR_BUSY && tries < LOCK_TRIES; tries++) {
        if (tries > 0)
            sleep(LOCK_PAUSE_S);
        error = run_once(job, &unlock, &own);
        if (error != PPN_OK)
            return error;
        os_child_result_free(&own);
        error = run_once(job, call, &own);
    }
    if (error != PPN_OK)
        return error;
    job->failure = (struct ppn_failure){0};
    if (result != NULL)
        *result = own;
    else
        os_child_result_free(&own);
    return PPN_OK;
}

static int by_time(const void *one, const void *other)
{
    const struct restic_snapshot *a = one, *b = other;
    return a->unix_ms != b->unix_ms ? (a->unix_ms > b->unix_ms) - (a->unix_ms < b->unix_ms)
                                    : strcmp(a->id, b->id);
}

enum ppn_error restic_child_list(struct restic_job *job, struct restic_snapshot **snapshots,
                                 size_t *count)
{
    const char *const arguments[] = {"snapshots", "--no-lock", "--json", "--host=ppn", NULL};
    struct os_child_result result;
    *snapshots = NULL;
    *count = 0;
    if (restic_child_run(job, &(struct restic_call){.arguments = arguments}, &result) != PPN_OK)
        return job->failure.code;
    json_t *list =
        json_loadb((const char *)result.out.data, result.out.size, JSON_DECODE_ANY, NULL);
    os_child_result_free(&result);
    if (list != NULL)
        *snapshots = calloc(json_array_size(list) + 1, sizeof(**snapshots));
    for (size_t i = 0; *snapshots != NULL && i < json_array_size(list); i++)
        *count += restic_snapshot_read(json_array_get(list, i), &(*snapshots)[*count]);
    json_decref(list);
    if (*snapshots == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_IO, "restic's list of %s cannot be read",
                        job->place.location.text);
    qsort(*snapshots, *count, sizeof(**snapshots), by_time);
    return PPN_OK;
}

void restic_progress(uint64_t done_bytes, uint64_t total_bytes)
{
    const uint64_t both[] = {done_bytes, total_bytes};
    ssize_t written = pwrite(RESTIC_PROGRESS_FD, both, sizeof(both), 0);
    (void)written;
}

enum ppn_error restic_local_failure(struct restic_job *job, const char *what)
{
    enum ppn_error error = os_errno(errno);
    if (error == PPN_ERROR_NO_SPACE)
        return ppn_fail(&job->failure, error,
                        "the disk of %s is too full to %s: make room there, and try again",
                        job->node, what);
    return ppn_fail(&job->failure, PPN_ERROR_IO, "%s cannot %s: %s", job->node, what,
                    strerror(errno));
}

uint64_t restic_spare_bytes(int fd)
{
    struct statvfs disk;
    return fstatvfs(fd, &disk) != 0 ? 0
                                    : ppn_disk_spare((uint64_t)disk.f_blocks * disk.f_frsize,
                                                     (uint64_t)disk.f_bavail * disk.f_frsize);
}
