// SPDX-License-Identifier: ISC
/* The start of a job: it does everything that needs root, drops root privileges, and cleans the
 * work folder. */

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <netdb.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "services/backup/restic/restic_child.h"
#include "services/backup/restic/restic_folder.h"

enum { NICENESS = 10, DAY_S = 86400, CONNECT_S = 15, OPEN_FOLDERS = 8 };

#define PREPARE "prepare its folder for backups"

static bool remove_if_unused(void *context, const char *name)
{
    char path[OS_PATH_MAX];
    struct stat about;
    if (os_path_join(path, sizeof(path), context, name) == PPN_OK && lstat(path, &about) == 0 &&
        about.st_mtime < time(NULL) - (time_t)RESTIC_UNUSED_DAYS * DAY_S) {
        enum ppn_error left = os_directory_remove(context, name, NULL);
        (void)left;
    }
    return true;
}

static void remove_unused(const char *folder)
{
    char path[OS_PATH_MAX];
    (void)ppn_text_copy(path, sizeof(path), folder);
    enum ppn_error left = os_directory_each(path, remove_if_unused, path, NULL);
    (void)left;
}

/* Opens the repository's work folder. It belongs to restic's user, so root does nothing inside it. */
static enum ppn_error open_work(struct restic_job *job, uid_t user)
{
    const char *all = restic_job_text(job, "work");
    char key[RESTIC_REPOSITORY_KEY_TEXT], path[OS_PATH_MAX];
    struct stat about;
    restic_repository_key(job->repo.location.text, key);
    if (os_path_join(path, sizeof(path), all, key) != PPN_OK)
        return ppn_fail(&job->failure, PPN_ERROR_TOO_BIG, "the state directory's path is too long");
    if (lstat(path, &about) == 0 && about.st_uid != user && about.st_uid != 0 &&
        os_directory_remove(all, key, &job->failure) != PPN_OK)
        return job->failure.code;
    (void)mkdir(path, 0700);
    job->work = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (job->work < 0 || fchown(job->work, user, (gid_t)-1) != 0 ||
        futimens(job->work, NULL) != 0 || fchdir(job->work) != 0)
        return restic_local_failure(job, PREPARE);
    remove_unused(all);
    return PPN_OK;
}

static enum ppn_error open_files(struct restic_job *job)
{
    static const char *const keys[RESTIC_FIRMWARE] = {"pack", "output", "disk"};
    for (enum restic_file file = 0; file < RESTIC_FILES; file++) {
        const char *key =
            file < RESTIC_FIRMWARE
                ? keys[file]
                : vm_firmware_state_kind((enum vm_firmware_state)(file - RESTIC_FIRMWARE))->name;
        const char *path = restic_job_text(job, key);
        bool made = file >= RESTIC_OUTPUT;
        if (path[0] == '\0')
            continue;
        /* An existing disk is kept, so that its restore can resume. */
        if (made && file != RESTIC_DISK && os_file_remove(path, &job->failure) != PPN_OK)
            return job->failure.code;
        job->files[file] = open(
            path, (made ? O_RDWR | O_CREAT : O_RDONLY | O_NONBLOCK) | O_NOFOLLOW | O_CLOEXEC, 0600);
        if (job->files[file] < 0)
            return restic_local_failure(job, "open the files of the backup");
    }
    return PPN_OK;
}

/* The group is never that of a login user, so that no such user can read restic's memory or
 * environment. */
static enum ppn_error give_up_root(struct restic_job *job, uid_t user, gid_t group)
{
    pid_t daemon = getppid();
    if (os_process_is_root() && !os_process_set_user(user, group, NULL, 0))
        return restic_local_failure(job, "run restic as a separate user");
    os_process_harden();
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || !os_process_end_with(daemon, SIGKILL))
        return restic_local_failure(job, "run restic as a separate user");
    (void)setpriority(PRIO_PROCESS, 0, NICENESS);
    return PPN_OK;
}

/* Replaces the file atomically, because a list job may read it at the same time. */
static bool keep_file(const char *name, const char *before, const char *content)
{
    char text[INPUT_CERTIFICATE_MAX + 2], old[sizeof(text)], part[64];
    size_t length = (size_t)snprintf(text, sizeof(text), "%s%s", before, content);
    while (length > 0 && text[length - 1] == '\n')
        text[--length] = '\0';
    if (os_file_read_text(name, old, sizeof(old)) == PPN_OK && strcmp(old, text) == 0)
        return true;
    (void)snprintf(part, sizeof(part), "tmp/%s.%d", name, (int)getpid());
    FILE *file = fopen(part, "we");
    if (file == NULL)
        return false;
    (void)fprintf(file, "%s\n", text);
    return fclose(file) == 0 && rename(part, name) == 0;
}

static uint64_t cache_bytes;

static int count_file(const char *, const struct stat *about, int kind, struct FTW *)
{
    cache_bytes += kind == FTW_F ? (uint64_t)about->st_size : 0;
    return 0;
}

void restic_job_tidy(const struct restic_job *job)
{
    enum ppn_error left =
        fchdir(job->work) == 0 ? os_directory_remove(".", "scratch", NULL) : PPN_OK;
    (void)left;
}

static bool remove_download(void *, const char *name)
{
    pid_t owner = (pid_t)strtol(name, NULL, 10);

    if (owner <= 0 || owner == getpid() || kill(owner, 0) != 0)
        (void)!os_directory_remove(RESTIC_DOWNLOADS, name, NULL);
    return true;
}

void restic_remove_downloads(void)
{
    (void)!os_directory_each(RESTIC_DOWNLOADS, remove_download, NULL, NULL);
}

static enum ppn_error wait_and_tidy(struct restic_job *job)
{
    /* restic inherits the lock, so this also waits for the restic of a job that was killed. */
    if (flock(job->work, LOCK_EX) != 0)
        return restic_local_failure(job, PREPARE);
    remove_unused("vms");
    remove_unused("tmp");
    (void)nftw("cache", count_file, OPEN_FOLDERS, FTW_PHYS);
    if (cache_bytes >> 20 > RESTIC_CACHE_MAX_MIB &&
        os_directory_remove(".", "cache", &job->failure) != PPN_OK)
        return job->failure.code;
    return os_directory_remove(".", "scratch", &job->failure);
}

/* Tries to connect first, because newer versions of restic retry a silent server for 15 minutes. */
static enum ppn_error check_server(struct restic_job *job)
{
    const struct restic_location *location = &job->repo.location;
    const struct timeval timeout = {.tv_sec = CONNECT_S};
    struct addrinfo *all = NULL;
    char port[sizeof("65535")];
    (void)snprintf(port, sizeof(port), "%u", (unsigned)location->port);
    int code =
        getaddrinfo(location->host, port, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &all);
    const char *why = gai_strerror(code);
    for (const struct addrinfo *one = all; one != NULL && why != NULL; one = one->ai_next) {
        int fd = socket(one->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        bool answers = fd >= 0 &&
                       setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
                       connect(fd, one->ai_addr, one->ai_addrlen) == 0;
        why = answers ? NULL : errno == EINPROGRESS ? "no answer" : strerror(errno);
        os_close(&fd);
    }
    if (all != NULL)
        freeaddrinfo(all);
    return why == NULL
               ? PPN_OK
               : ppn_fail(&job->failure, PPN_ERROR_UNREACHABLE, "%s cannot be reached from %s: %s",
                          location->text, job->node, why);
}

static bool only_reads(const struct restic_job *job)
{
    static const char *const verbs[] = {"prepare", "boxes", "list", "describe",
                                        "fetch",   "check", "serve"};

    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
        if (strcmp(verbs[i], restic_job_text(job, "verb")) == 0)
            return !restic_job_flag(job, "create");
    return false;
}

enum ppn_error restic_job_enter(struct restic_job *job, bool alone)
{
    const struct restic_repository *repo = &job->repo;
    const struct passwd *account = getpwnam("ppn-backup");
    gid_t group = account != NULL ? account->pw_gid : OS_NOBODY;
    uid_t user = !os_process_is_root() ? getuid() : account != NULL ? account->pw_uid : OS_NOBODY;
    bool create = json_is_true(json_object_get(job->order, "create"));
    if (restic_location_is_view(&repo->location) && !only_reads(job))
        return ppn_fail(&job->failure, PPN_ERROR_READ_ONLY, RESTIC_VIEW_READ_ONLY,
                        repo->location.text);
    if (restic_location_check_host(&repo->location, false, &job->failure) != PPN_OK)
        return job->failure.code;
    /* Without keys, restic would look for credentials elsewhere, such as a cloud metadata service. */
    if (repo->location.kind == RESTIC_S3 &&
        (repo->s3_key_id[0] == '\0' || repo->s3_secret[0] == '\0'))
        return ppn_fail(&job->failure, PPN_ERROR_INVALID, "S3 needs a key ID and its secret");
    if ((repo->location.kind == RESTIC_FOLDER &&
         strcmp(restic_job_text(job, "verb"), "unpack") != 0 &&
         strcmp(restic_job_text(job, "verb"), "forward") != 0 &&
         restic_folder_open(job, create, &user) != PPN_OK) ||
        open_work(job, user) != PPN_OK || open_files(job) != PPN_OK ||
        give_up_root(job, user, group) != PPN_OK || (alone && wait_and_tidy(job) != PPN_OK))
        return job->failure.code;
    restic_remove_downloads();
    if ((mkdir("tmp", 0700) != 0 && errno != EEXIST) ||
        (mkdir("vms", 0700) != 0 && errno != EEXIST))
        return restic_local_failure(job, PREPARE);
    if (repo->ca[0] != '\0' && !keep_file("ca.pem", "", repo->ca))
        return restic_local_failure(job, PREPARE);
    if (repo->location.kind == RESTIC_SFTP &&
        (!restic_child_hold_ssh_key(repo->ssh_key) ||
         !keep_file("known-hosts", "server ", repo->host_key)))
        return restic_local_failure(job, PREPARE);
    if (repo->location.kind == RESTIC_SMB && restic_child_obscure(job) != PPN_OK)
        return job->failure.code;
    return repo->location.kind == RESTIC_S3 || repo->location.kind == RESTIC_SMB ? check_server(job)
                                                                                 : PPN_OK;
}
