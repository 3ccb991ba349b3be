// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_child.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/step.h"
#include "lib/input/text.h"
#include "lib/model/disk.h"
#include "lib/model/space.h"
#include "lib/os/os_file.h"
#include "lib/os/os_stall.h"
#include "services/backup/restic/restic_pieces.h"
#include "services/backup/s3/s3_address.h"

enum {
    FD_WORK = 3, /* as in RESTIC_WORK */
    FD_FOLDER = 4,
    FD_SSH_KEY = 3, /* in the child that has the key */
    QUICK_S = 5 * 60,
    LOCK_PAUSE_S = 10,
    LOCK_TRIES = 200, /* restic treats another machine's lock as stale after 30 minutes */
    EXIT_UNREAD = 3,
    OUTPUT_MAX = 512 * 1024 * 1024, /* enough for the names of all pieces of the largest disk */
    OPTIONS_MAX = 8,
    VARIABLES_MAX = 32,
    VARIABLE_MAX = 1024,
    SSH_LOG_PATH = 32,
    SSH_LOG_MAX = 8192,
    LOGIN_S = 30,
    UNLOCK_S = 10 /* how long an interrupted restic gets to remove its lock */
};

#define SSH_OPTION "--option=sftp.command="

/* restic 0.14 sometimes loses ssh's last error message, so ssh logs to a file. */
static void ssh_log_path(const char *up, char path[static SSH_LOG_PATH])
{
    (void)snprintf(path, SSH_LOG_PATH, "%stmp/ssh.%d", up, (int)getpid());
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

static char obscured_password[VARIABLE_MAX / 2];

enum ppn_error restic_child_obscure(struct restic_job *job)
{
    struct os_child_result result;
    struct os_child_config child = {
        .argv = (const char *const[]){"rclone", "--config=/dev/null", "obscure", "-", NULL},
        .input = input_string(job->repo.smb_password),
        .ends_with_us = true,
        .timeout = ppn_seconds(QUICK_S)};
    if (child.input.size == 0)
        return PPN_OK;
    enum ppn_error error = os_child_run_sync(&child, &result, &job->failure);
    if (error == PPN_OK) {
        error = os_child_ok(&result) ? PPN_OK : PPN_ERROR_UNSUPPORTED;
        (void)input_copy(obscured_password, sizeof(obscured_password), input_trim(result.out));
        os_child_result_free(&result);
    }
    return error == PPN_OK
               ? PPN_OK
               : ppn_fail_with(&job->failure, PPN_ERROR_UNSUPPORTED,
                               PPN_NEXT(INSTALL, "rclone", job->node),
                               "rclone cannot be started on %s: run {next} there", job->node);
}

/* restic starts rclone, which speaks SMB. rclone's own retries are turned off, so that restic sees
 * each error at once. */
static void describe_share(const struct restic_repository *repo, struct environment *environment)
{
    const char *backslash = strchr(repo->smb_user, '\\'), *host = repo->location.host;
    char text[VARIABLE_MAX / 2];
    (void)snprintf(text, sizeof(text), "rclone::smb:%s", repo->location.path + 1);
    set(environment, "RESTIC_REPOSITORY", text);
    (void)snprintf(text, sizeof(text), strchr(host, ':') != NULL ? "[%s]" : "%s", host);
    set(environment, "RCLONE_SMB_HOST", text);
    (void)snprintf(text, sizeof(text), "%u", (unsigned)repo->location.port);
    set(environment, "RCLONE_SMB_PORT", text);
    (void)snprintf(text, sizeof(text), "%.*s",
                   backslash != NULL ? (int)(backslash - repo->smb_user) : 0, repo->smb_user);
    set(environment, "RCLONE_SMB_DOMAIN", text);
    set(environment, "RCLONE_SMB_USER", backslash != NULL ? backslash + 1 : repo->smb_user);
    set(environment, "RCLONE_SMB_PASS", obscured_password);
    set(environment, "RCLONE_CONFIG", "/dev/null");
    set(environment, "RCLONE_LOW_LEVEL_RETRIES", "1");
}

static void describe_bucket(const struct restic_repository *repo, struct environment *environment);

/* restic knows nothing of versions, so it reads a view through rclone, which refuses to write there.
 * rclone 1.60 finds a file's version only if its remote starts at the bucket, so the backend "combine"
 * adds the folder. The final slash saves a listing of the whole repository at each start. */
static void describe_view(const struct restic_repository *repo, struct environment *environment)
{
    const char *path = repo->location.path + 1;
    int bucket = (int)strcspn(path, "/");
    char text[VARIABLE_MAX - sizeof("RCLONE_COMBINE_UPSTREAMS=")];

    (void)snprintf(text, sizeof(text), "%.*s=:s3:%.*s", bucket, path, bucket, path);
    set(environment, "RCLONE_COMBINE_UPSTREAMS", text);
    (void)snprintf(text, sizeof(text), "rclone::combine:%s/", path);
    set(environment, "RESTIC_REPOSITORY", text);
    set(environment, "RCLONE_S3_VERSION_AT", repo->location.as_of);
    describe_bucket(repo, environment);
}

static void describe_s3(const struct restic_repository *repo, struct environment *environment)
{
    char text[sizeof("s3:") + S3_URL_TEXT] = "s3:";

    (void)s3_url_for_restic(repo->location.text + strlen("s3:"), repo->s3_region,
                            text + strlen("s3:"));
    set(environment, "RESTIC_REPOSITORY", text);
}

static void fill_environment(const struct restic_repository *repo, struct environment *environment)
{
    const struct restic_location *location = &repo->location;
    char sftp[sizeof("sftp:server:") + RESTIC_LOCATION_MAX];
    /* "server" is a placeholder: the ssh command names the real host. */
    (void)snprintf(sftp, sizeof(sftp), "sftp:server:%s", location->path);
    if (location->kind == RESTIC_SMB)
        describe_share(repo, environment);
    else if (restic_location_is_view(location))
        describe_view(repo, environment);
    else if (location->kind == RESTIC_S3)
        describe_s3(repo, environment);
    else
        set(environment, "RESTIC_REPOSITORY",
            location->kind == RESTIC_FOLDER ? "/proc/self/fd/4/." : sftp);
    set(environment, "RESTIC_PASSWORD", repo->password);
    set(environment, "AWS_ACCESS_KEY_ID", repo->s3_key_id);
    set(environment, "AWS_SECRET_ACCESS_KEY", repo->s3_secret);
    set(environment, "AWS_DEFAULT_REGION", repo->s3_region);
    /* Unlike --cacert this adds to the system's authorities, so the server may switch to a publicly
     * trusted certificate. */
    set(environment, "SSL_CERT_FILE", repo->ca[0] != '\0' ? RESTIC_WORK "/ca.pem" : NULL);
    set(environment, "PATH", getenv("PATH"));
    set(environment, "HOME", RESTIC_WORK "/tmp");
    set(environment, "TMPDIR", RESTIC_WORK "/tmp");
    set(environment, "TZ", "UTC");
    /* One thread takes the least CPU time and buffers, and leaves the other core to the guests. */
    set(environment, "GOMAXPROCS", "1");
    set(environment, "GOGC", "200");
    set(environment, "GOMEMLIMIT", "384MiB");
}

static pid_t ssh_key_pid;

/* ssh reads its key from a path, and closes all descriptors that it inherits. It cannot open this
 * process's through /proc either, because this one is hardened. So an idle child holds the file. */
bool restic_child_hold_ssh_key(const char *key)
{
    int fd = memfd_create("ssh-key", MFD_CLOEXEC);
    struct os_child_config idler = {.argv = (const char *const[]){"sleep", "infinity", NULL},
                                    .fds = {{OS_CHILD_DEV_NULL, STDIN_FILENO},
                                            {OS_CHILD_DEV_NULL, STDOUT_FILENO},
                                            {OS_CHILD_DEV_NULL, STDERR_FILENO},
                                            {fd, FD_SSH_KEY}},
                                    .fd_count = 4,
                                    .ends_with_us = true};

    if (fd >= 0 && fchmod(fd, 0600) == 0 && dprintf(fd, "%s\n", key) > 0)
        ssh_key_pid = os_child_start(&idler, NULL);
    os_close(&fd);
    return ssh_key_pid > 0;
}

/* ssh closes all descriptors, so it finds its files from the current folder. restic splits the
 * command at blanks and at backslashes, except between quotes. */
static void ssh_command(const struct restic_location *location, const char *up,
                        char option[static VARIABLE_MAX])
{
    char log[SSH_LOG_PATH];
    ssh_log_path(up, log);
    (void)snprintf(option, VARIABLE_MAX,
                   SSH_OPTION
                   "ssh -F none -E %s -i /proc/%d/fd/%d -oIdentitiesOnly=yes "
                   "-oBatchMode=yes -oUserKnownHostsFile=%sknown-hosts -oGlobalKnownHostsFile=none "
                   "-oHostKeyAlias=server -oStrictHostKeyChecking=yes -oUpdateHostKeys=no "
                   "-oConnectTimeout=20 -oServerAliveInterval=15 -oServerAliveCountMax=8 "
                   "-p %u -l '%s' %s -s sftp",
                   log, (int)ssh_key_pid, FD_SSH_KEY, up, (unsigned)location->port, location->user,
                   location->host);
}

/* Logs in again to capture what the account prints instead of speaking SFTP; restic hides that. */
static void read_login(char *option, char login[static SSH_LOG_MAX])
{
    const char *argv[VARIABLE_MAX / 2] = {NULL};
    struct os_child_result result;
    char *rest = option + strlen(SSH_OPTION);
    for (size_t i = 0; (argv[i] = strtok_r(rest, " '", &rest)) != NULL; i++)
        ;
    struct os_child_config child = {
        .argv = argv, .directory = ".", .ends_with_us = true, .timeout = ppn_seconds(LOGIN_S)};
    if (os_child_run_sync(&child, &result, NULL) != PPN_OK)
        return;
    (void)input_copy(login, SSH_LOG_MAX, result.out);
    os_child_result_free(&result);
}

struct watch {
    const struct restic_repository *repo;
    bool long_running, interrupted;
    size_t examined; /* bytes of stderr already examined */
};

static bool is_final(void *context, struct ppn_slice errors)
{
    struct watch *watch = context;
    struct ppn_slice rest = input_after(errors, watch->examined);
    while (!watch->interrupted && memchr(rest.data, '\n', rest.size) != NULL)
        watch->interrupted =
            restic_error_is_final(watch->repo, input_line(&rest), watch->long_running);
    watch->examined = errors.size - rest.size;
    return watch->interrupted;
}

void restic_add_suspect(const struct restic_job *job, const char *name)
{
    if (json_object_get(job->answer, "suspects") == NULL)
        (void)json_object_set_new(job->answer, "suspects", json_object());

    json_t *suspects = json_object_get(job->answer, "suspects");
    if (json_object_size(suspects) < RESTIC_SUSPECTS_MAX)
        (void)json_object_set_new(suspects, name, json_true());
}

void restic_add_suspects(const struct restic_job *job, const char *errors)
{
    char path[RESTIC_PIECE_PATH];

    while ((errors = restic_piece_mentioned(errors, path)) != NULL)
        restic_add_suspect(job, strrchr(path, '/') + 1);
}

void restic_report_damage(const struct restic_job *job)
{
    char *text = json_dumps(json_object_get(job->answer, "suspects"), JSON_COMPACT);
    const char *report = text != NULL ? text : "{}";

    (void)!pwrite(RESTIC_PROGRESS_FD, report, strlen(report), RESTIC_DAMAGE_OFFSET);
    free(text);
}

static enum ppn_error explain(struct restic_job *job, const struct os_child_result *result,
                              const struct watch *watch, struct restic_output *said)
{
    struct ppn_failure *failure = &job->failure;
    if (result->error == PPN_ERROR_NOT_FOUND)
        return ppn_fail_with(failure, PPN_ERROR_UNSUPPORTED, PPN_NEXT(INSTALL, "restic", job->node),
                             "restic is not installed on %s: run {next} there", job->node);
    if (result->error == PPN_ERROR_TIMEOUT && result->err.size == 0)
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE, "%s does not answer in time",
                        job->repo.location.text);
    /* Output after an interruption is only about the interruption, so it is ignored. */
    char *errors = strndup(result->err.size > 0 ? (const char *)result->err.data : result->text,
                           watch->interrupted ? watch->examined : SIZE_MAX);
    if (errors == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    said->errors = errors;
    enum ppn_error error = restic_error_explain(said, job->words, failure);
    if (error == PPN_ERROR_CORRUPT)
        restic_add_suspects(job, errors);
    free(errors);
    if (result->error == PPN_ERROR_TIMEOUT)
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE, "%s does not answer in time: %s",
                        job->repo.location.text, job->words);
    if (result->exit_code == EXIT_UNREAD && error != PPN_ERROR_NO_SPACE &&
        error != PPN_ERROR_READ_ONLY)
        return ppn_fail(failure, PPN_ERROR_STALE, "restic could not read a piece: %s", job->words);
    return error;
}

static enum ppn_error run_once(struct restic_job *job, const struct restic_call *call,
                               struct os_child_result *result)
{
    struct environment environment = {0};
    const char *up = call->in_tree ? "../../" : "";
    char ssh[VARIABLE_MAX], log[SSH_LOG_PATH], ssh_words[SSH_LOG_MAX], login[SSH_LOG_MAX] = "";
    struct restic_output said = {&job->repo, job->node, "", ssh_words, login};
    struct watch watch = {.repo = &job->repo, .long_running = call->duration == RESTIC_LONG};
    size_t count = 0, used = 0;
    while (call->arguments[count] != NULL)
        count++;
    const char **argv = (const char **)calloc(count + OPTIONS_MAX, sizeof(*argv));
    if (argv == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    argv[used++] = "restic";
    argv[used++] = job->folder >= 0 ? "--no-cache" : "--cache-dir=" RESTIC_WORK "/cache";
    if (job->repo.location.kind == RESTIC_SFTP) {
        ssh_command(&job->repo.location, up, ssh);
        argv[used++] = ssh;
    }
    memcpy((void *)(argv + used), (const void *)call->arguments, count * sizeof(*argv));
    fill_environment(&job->repo, &environment);
    struct os_child_config child = {
        .argv = argv,
        .environment = environment.list,
        .directory = ".",
        .output_max = OUTPUT_MAX,
        .fds = {{job->work, FD_WORK}, {job->folder, FD_FOLDER}},
        .fd_count = job->folder >= 0 ? 2 : 1,
        .ends_with_us = true,
        .interrupts = is_final,
        .context = &watch,
        .grace = ppn_seconds(UNLOCK_S),
        .stall = ppn_seconds(call->duration == RESTIC_QUICK ? QUICK_S : OS_STALL_WINDOW_S)};
    if (call->output > 0)
        child.fds[child.fd_count++] = (struct os_child_fd){call->output, STDOUT_FILENO};
    enum ppn_error error = os_child_run_sync(&child, result, &job->failure);
    free((void *)argv);
    ssh_log_path(up, log);
    if (os_file_read_text(log, ssh_words, sizeof(ssh_words)) != PPN_OK)
        ssh_words[0] = '\0';
    if (job->repo.location.kind == RESTIC_SFTP && result->err.size > 0 &&
        restic_error_wants_login((const char *)result->err.data, ssh_words))
        read_login(ssh, login);
    (void)unlink(log);
    if (error != PPN_OK && error != PPN_ERROR_NOT_FOUND)
        return error;
    if (error != PPN_OK)
        result->error = error;
    error =
        os_child_ok(result) && !watch.interrupted ? PPN_OK : explain(job, result, &watch, &said);
    if (error != PPN_OK)
        os_child_result_free(result);
    return error;
}

/* `restic unlock` removes only the locks of processes that are gone. */
enum ppn_error restic_child_run(struct restic_job *job, const struct restic_call *call,
                                struct os_child_result *result)
{
    const struct restic_call unlock = {(const char *const[]){"unlock", NULL}, RESTIC_QUICK,
                                       call->in_tree, 0};
    struct os_child_result own;
    enum ppn_error error = run_once(job, call, &own);
    if (error == PPN_ERROR_IO && restic_error_lost_cause(job->words))
        error = run_once(job, call, &own);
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

/* The region is part of most providers' host names, as in s3.REGION.amazonaws.com. */
static void describe_bucket(const struct restic_repository *repo, struct environment *environment)
{
    char text[S3_URL_TEXT], region[PPN_NAME_MAX + 1] = "", more;

    (void)s3_endpoint(repo->location.text + strlen("s3:"), repo->s3_region, text);
    if (sscanf(repo->location.host, "s3%*[.-]%31[^.].%*[^.].%c", region, &more) != 2)
        region[0] = '\0';

    set(environment, "RCLONE_S3_ENDPOINT", text);
    set(environment, "RCLONE_S3_REGION", repo->s3_region[0] != '\0' ? repo->s3_region : region);
    set(environment, "RCLONE_S3_PROVIDER", "Other");
    set(environment, "RCLONE_S3_ACCESS_KEY_ID", repo->s3_key_id);
    set(environment, "RCLONE_S3_SECRET_ACCESS_KEY", repo->s3_secret);
    set(environment, "RCLONE_S3_NO_CHECK_BUCKET", "true");
    set(environment, "AWS_EC2_METADATA_DISABLED", "true");
    set(environment, "RCLONE_CONFIG", "/dev/null");
    set(environment, "RCLONE_LOW_LEVEL_RETRIES", "3");
}

/* Returns the commands, preceded by one that changes to the repository's folder. Returns NULL if
 * memory runs out. */
static char *sftp_script(const char *path, const char *commands)
{
    char escaped[2 * RESTIC_LOCATION_MAX + 1], *end = escaped, *script;
    const char *start = path[0] == '/' ? "" : "./";

    for (; *path != '\0'; path++) {
        if (strchr(" \"'\\#*?[", *path) != NULL)
            *end++ = '\\';
        *end++ = *path;
    }
    *end = '\0';

    return asprintf(&script, "@cd %s%s\n%s", start, escaped, commands) >= 0 ? script : NULL;
}

static void quote_transfer(struct restic_job *job, const struct os_child_result *result)
{
    struct ppn_slice last = input_string(result->text);
    char line[VARIABLE_MAX], log[SSH_LOG_PATH], ssh[SSH_LOG_MAX];

    for (struct ppn_slice rest = input_trim(result->err); rest.size > 0;)
        last = input_line(&rest);
    (void)input_copy(line, sizeof(line), last);

    ssh_log_path("", log);
    if (os_file_read_text(log, ssh, sizeof(ssh)) != PPN_OK)
        ssh[0] = '\0';
    (void)unlink(log);
    job->transfer = (struct ppn_failure){};
    (void)restic_error_explain(&(struct restic_output){&job->repo, job->node, line, ssh, ""},
                               job->words, &job->transfer);
}

/* The transfers of a job share one SSH login, because servers limit the rate of logins. */
enum ppn_error restic_child_transfer(struct restic_job *job, const struct restic_transfer *transfer,
                                     struct os_child_result *result)
{
    struct environment environment = {0};
    char option[VARIABLE_MAX], ssh[2 * VARIABLE_MAX];
    const char *const sftp[] = {"sftp", "-b", "-", "-D", ssh, NULL};
    const char *rclone[2 * OPTIONS_MAX] = {"rclone", "--quiet", "--retries=1",
                                           "--log-format=", "--use-server-modtime"};
    bool is_sftp = job->repo.location.kind == RESTIC_SFTP;
    char *script = sftp_script(job->repo.location.path, transfer->sftp);
    if (script == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory");

    size_t used = 0;
    while (rclone[used] != NULL)
        used++;
    for (size_t i = 0; i < OPTIONS_MAX && transfer->rclone[i] != NULL; i++)
        rclone[used++] = transfer->rclone[i];
    ssh_command(&job->repo.location, "", option);
    (void)snprintf(ssh, sizeof(ssh),
                   "ssh -oControlMaster=auto -oControlPersist=10 -oControlPath=tmp/login.%d%s",
                   (int)getpid(), option + strlen(SSH_OPTION "ssh"));
    fill_environment(&job->repo, &environment);
    if (job->repo.location.kind == RESTIC_S3 && !restic_location_is_view(&job->repo.location))
        describe_bucket(&job->repo, &environment);

    struct os_child_config child = {
        .argv = is_sftp ? sftp : rclone,
        .environment = environment.list,
        .directory = ".",
        .input = input_string(is_sftp ? script : ""),
        .output_max = OUTPUT_MAX,
        .fds = {{job->work, FD_WORK}, {transfer->output, STDOUT_FILENO}},
        .fd_count = is_sftp                ? 0
                    : transfer->output > 0 ? 2
                                           : 1,
        .ends_with_us = true,
        .stall = ppn_seconds(OS_STALL_WINDOW_S)};
    enum ppn_error error = os_child_run_sync(&child, result, &job->failure);
    free(script);
    if (error == PPN_OK)
        quote_transfer(job, result);
    return error;
}

static int by_time(const void *one, const void *other)
{
    const struct restic_snapshot *a = one, *b = other;
    return a->unix_ms != b->unix_ms ? (a->unix_ms > b->unix_ms) - (a->unix_ms < b->unix_ms)
                                    : strcmp(a->id, b->id);
}

/* restic omits a snapshot that it cannot read, and only warns about it. In a bucket, this is
 * reported as a loss (loss.h) instead of a suspicion, because a repair would withdraw the advice to
 * restore from an earlier state. */
static void note_unreadable(const struct restic_job *job, struct ppn_slice warnings)
{
    while (warnings.size > 0) {
        struct ppn_slice line = input_line(&warnings);
        bool is_suspect =
            job->repo.location.kind != RESTIC_S3 && restic_error_is_damage(&job->repo, line);

        for (struct ppn_slice word; (word = input_word(&line)).size > 0;) {
            char text[RESTIC_ID_TEXT + 2];
            (void)input_copy(text, sizeof(text), word);
            char *id = text + (text[0] == '"');
            if (strspn(id, "0123456789abcdef") < RESTIC_QUOTED_ID)
                continue;

            id[RESTIC_QUOTED_ID] = '\0';
            restic_note_damaged_snapshot(job, id);
            if (is_suspect)
                restic_add_suspect(job, id);
        }
    }
}

void restic_note_damaged_snapshot(const struct restic_job *job, const char *id)
{
    (void)json_object_update_missing_new(job->answer, json_pack("{s[]}", "damaged_snapshots"));
    (void)json_array_append_new(json_object_get(job->answer, "damaged_snapshots"),
                                json_stringn(id, RESTIC_QUOTED_ID));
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
    note_unreadable(job, result.err);
    os_child_result_free(&result);
    if (list != NULL)
        *snapshots = calloc(json_array_size(list) + 1, sizeof(**snapshots));
    for (size_t i = 0; *snapshots != NULL && i < json_array_size(list); i++)
        *count += restic_snapshot_read(json_array_get(list, i), &(*snapshots)[*count]);
    json_decref(list);
    if (*snapshots == NULL)
        return ppn_fail(&job->failure, PPN_ERROR_IO, "restic's list of %s cannot be read",
                        job->repo.location.text);
    qsort(*snapshots, *count, sizeof(**snapshots), by_time);
    return PPN_OK;
}

void restic_progress(uint64_t done_bytes, uint64_t total_bytes)
{
    const uint64_t both[] = {done_bytes, total_bytes};
    ssize_t written = pwrite(RESTIC_PROGRESS_FD, both, sizeof(both), 0);
    (void)written;
}

void restic_report_waiting(bool waiting)
{
    const uint8_t idle = !waiting;
    (void)!pwrite(RESTIC_PROGRESS_FD, &idle, sizeof(idle), RESTIC_IDLE_OFFSET);
}

enum ppn_error restic_local_failure(struct restic_job *job, const char *what)
{
    enum ppn_error error = os_errno(errno);
    if (error == PPN_ERROR_NO_SPACE)
        return ppn_fail_with(
            &job->failure, error, ppn_space_advice(job->node),
            "the disk of %s is too full to %s: free some space, and try again; see {next}",
            job->node, what);
    return ppn_fail(&job->failure, PPN_ERROR_IO, "%s cannot %s: %s", job->node, what,
                    strerror(errno));
}

enum ppn_error restic_job_damaged(struct restic_job *job, const char *why)
{
    struct ppn_advice advice = PPN_NEXT(VERIFY_BACKUPS);
    bool has_rest = !job->accept_damage && json_object_get(job->answer, "manifest") != NULL;
    if (has_rest)
        advice.other = PPN_NEXT(RESTORE_READABLE).next;
    restic_report_damage(job);
    return ppn_fail_with(&job->failure, PPN_ERROR_CORRUPT, advice,
                         has_rest
                             ? "the backup %.8s in %.60s is damaged: %.60s. Find an intact one "
                               "with {next}, or use {other}"
                             : "the backup %.8s in %.60s is damaged: %.90s. Find an intact one "
                               "with {next}",
                         restic_job_text(job, "snapshot"), job->repo.location.text, why);
}

enum ppn_error restic_job_cut_off(struct restic_job *job)
{
    return ppn_fail(&job->failure, PPN_ERROR_CLOSED,
                    "the transfer of the backup from %s was interrupted; try again",
                    job->repo.location.text);
}

static uint64_t space_figure(const struct restic_job *job, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(json_object_get(job->order, "space"), key));
}

uint64_t restic_spare_bytes(const struct restic_job *job, enum ppn_work work)
{
    struct ppn_disk_figures figures = os_space_of(job->work);

    figures.reserved_bytes = space_figure(job, "all");
    return ppn_disk_allowance(work, figures);
}

struct os_space_use restic_fetch_use(const struct restic_job *job)
{
    return (struct os_space_use){.work = (enum ppn_work)space_figure(job, "work"),
                                 .for_vm = true,
                                 .reserved_bytes = space_figure(job, "others")};
}
