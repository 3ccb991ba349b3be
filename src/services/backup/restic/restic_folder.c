// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "lib/os/os_space.h"
#include "services/backup/core/backup_cover.h"

enum { FIRST_PERSON = 1000, LAST_PERSON = 59999, DEPTH_MAX = 2 };

#define USB_MOUNTS "/media/ppn-usb/"
#define WRITABLE   "ppn-node may write only to disks below /media, /mnt and /srv"

/* The service's /tmp and /var/tmp are mounts of folders that systemd deletes when it stops. */
static bool is_in_private_tmp(int fd)
{
    struct statx about;
    if (statx(fd, "", AT_EMPTY_PATH, STATX_MNT_ID, &about) != 0)
        return false;
    FILE *mounts = fopen("/proc/self/mountinfo", "re");
    char *line = NULL;
    size_t capacity = 0;
    bool found = false;
    while (mounts != NULL && !found && getline(&line, &capacity, mounts) > 0)
        found = strtoull(line, NULL, 10) == about.stx_mnt_id &&
                strstr(line, "/systemd-private-") != NULL;
    free(line);
    if (mounts != NULL)
        (void)fclose(mounts);
    return found;
}

static bool is_below(const struct restic_job *job, const char *folder)
{
    return strncmp(job->repo.location.path, folder, strlen(folder)) == 0;
}

/* Whether the folder is on a system disk. That includes a mount point on which nothing is
 * mounted. */
static bool is_on_system_disk(const struct restic_job *job, int fd)
{
    const char *const paths[] = {"/",     "/usr",     "/var",
                                 "/home", "/tmp",     "/run",
                                 "/dev",  "/dev/shm", restic_job_text(job, "work")};
    struct stat folder, other;
    if (fstat(fd, &folder) != 0)
        return true;
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
        if (stat(paths[i], &other) == 0 && other.st_dev == folder.st_dev)
            return true;
    return false;
}

/* Names the file system in the answer, so that a deleted repository can be distinguished from
 * another disk at the same mount point. Only some types derive their ID from their UUID. For the
 * others, the evidence is that the destination's own folder exists on the disk. */
static void identify_disk(const struct restic_job *job, int fd)
{
    struct stat own, parent;
    struct statfs about;
    if (fstatfs(fd, &about) != 0 || fstat(fd, &own) != 0 || fstatat(fd, "..", &parent, 0) != 0)
        return;

    bool is_unique = (about.f_type == EXT4_SUPER_MAGIC || about.f_type == BTRFS_SUPER_MAGIC ||
                      about.f_type == TMPFS_MAGIC) &&
                     !ppn_all_zero((const uint8_t *)&about.f_fsid, sizeof(about.f_fsid));
    if (is_unique)
        (void)ppn_json_put(job->answer, "disk", ppn_json_hex(&about.f_fsid, sizeof(about.f_fsid)));
    else if (is_below(job, USB_MOUNTS) ? !is_on_system_disk(job, fd)
                                       : fd == job->folder && own.st_dev == parent.st_dev)
        (void)ppn_json_put(job->answer, "disk", ppn_json_hex(&about.f_type, sizeof(about.f_type)));
}

static bool has_repository(int fd)
{
    struct stat about;
    return fstatat(fd, "config", &about, AT_SYMLINK_NOFOLLOW) == 0 &&
           fstatat(fd, "snapshots", &about, AT_SYMLINK_NOFOLLOW) == 0;
}

/* A folder on the system disk is allowed if it only holds downloaded backups, which cannot fill the
 * disk as long as no new ones are stored. A known destination that used to be on another disk does
 * not qualify, because in that case its disk is simply not mounted. */
static bool is_download(const struct restic_job *job, int fd)
{
    bool is_new = job->repo.repository[0] == '\0' && !restic_job_flag(job, "create") &&
                  !restic_job_flag(job, "known");
    return fd == job->folder && (is_new || job->repo.found_on_system_disk) && has_repository(fd);
}

static enum ppn_error check_disk(struct restic_job *job, int fd, bool create)
{
    if (is_in_private_tmp(fd))
        return ppn_fail(&job->failure, PPN_ERROR_INVALID, "%s is a temporary folder: " WRITABLE,
                        job->repo.location.text);
    /* Any member can name a folder, which this process would create as root and give to restic's
     * user. */
    if ((job->repo.system_disk || is_download(job, fd)) && restic_job_flag(job, "sealed") &&
        is_on_system_disk(job, fd))
        return ppn_fail(&job->failure, PPN_ERROR_REFUSED,
                        "%s is on the system disk of a sealed machine: use a USB disk, or another "
                        "machine",
                        job->repo.location.text);
    if (job->repo.system_disk || !is_on_system_disk(job, fd))
        return PPN_OK;
    if (is_download(job, fd) && strcmp(restic_job_text(job, "verb"), "store") == 0)
        return ppn_fail_with(&job->failure, PPN_ERROR_REFUSED, PPN_NEXT(ALLOW_SYSTEM_DISK),
                             RESTIC_DOWNLOAD_READ_ONLY, job->repo.location.text);
    if (is_download(job, fd)) {
        (void)json_object_set_new(job->answer, "found_on_system_disk", json_true());
        return PPN_OK;
    }
#define NOT_MOUNTED "no disk is mounted for %s, so it is on that machine's own disk: mount the disk"
    if (!create)
        return ppn_fail(&job->failure, PPN_ERROR_UNREACHABLE, NOT_MOUNTED, job->repo.location.text);
    return ppn_fail_with(&job->failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(ALLOW_SYSTEM_DISK),
                         NOT_MOUNTED ", or add {next} if you mean that", job->repo.location.text);
}

/* The message points to a missing mount only if the existing part of the path is not on the backup
 * disk. */
static enum ppn_error explain_missing(struct restic_job *job)
{
    const char *repo = job->repo.location.text, *path = job->repo.location.path;
    char above[RESTIC_LOCATION_MAX + 1];
    int fd = -1;
    (void)ppn_text_copy(above, sizeof(above), path);
    for (char *slash; fd < 0 && (slash = strrchr(above, '/')) != NULL;) {
        *slash = '\0';
        fd = open(above, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    }
    bool on_its_disk = fd >= 0 && (job->repo.system_disk || job->repo.found_on_system_disk ||
                                   !is_on_system_disk(job, fd));
    if (on_its_disk)
        identify_disk(job, fd);
    os_close(&fd);
    if (strstr(path, USB_MOUNTS) != NULL && (!on_its_disk || strstr(above, USB_MOUNTS) == NULL))
        return ppn_fail(&job->failure, PPN_ERROR_UNREACHABLE,
                        "the disk of %s is not plugged in, or cannot be read", repo);
    if (!on_its_disk)
        return ppn_fail(&job->failure, PPN_ERROR_UNREACHABLE,
                        "%s does not exist; is its disk mounted?", repo);
    const char *name = path + strlen(above) + 1;
    return ppn_fail_with(
        &job->failure, PPN_ERROR_UNREACHABLE, PPN_CAUSE(NO_REPOSITORY),
        "%s does not exist: %s has no folder %.*s. %s", repo, above, (int)strcspn(name, "/"), name,
        job->repo.repository[0] != '\0'
            ? "Was it renamed, or is this another disk?"
            : "Check the spelling; for a new destination, PPN creates only the last folder");
}

static enum ppn_error cannot_use(struct restic_job *job)
{
    const char *repo = job->repo.location.text;
    if (errno == EROFS &&
        (is_below(job, "/media/") || is_below(job, "/mnt/") || is_below(job, "/srv/")))
        return ppn_fail_with(
            &job->failure, PPN_ERROR_READ_ONLY, PPN_NEXT(KERNEL_LOG, job->node),
            "%s is read-only: check how its disk is mounted, and see {next} for errors", repo);
    if (errno == EROFS)
        return ppn_fail(&job->failure, PPN_ERROR_READ_ONLY, "%s is read-only: " WRITABLE, repo);
    /* systemd hides the home folders from the service. */
    if (errno == ENOENT && (is_below(job, "/home/") || is_below(job, "/root/")))
        return ppn_fail(&job->failure, PPN_ERROR_UNREACHABLE, "%s is in a home folder: " WRITABLE,
                        repo);
    if (errno == ENOENT)
        return explain_missing(job);
    return ppn_fail(&job->failure, PPN_ERROR_UNREACHABLE, "%s cannot be used: %s", repo,
                    strerror(errno));
}

static enum ppn_error make_folder(struct restic_job *job)
{
    char above[RESTIC_LOCATION_MAX + 1];
    const char *path = job->repo.location.path, *name = strrchr(path, '/') + 1;
    (void)snprintf(above, sizeof(above), "%.*s", (int)(name - path), path);
    int parent = open(above, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (parent < 0)
        return cannot_use(job);
    enum ppn_error error = check_disk(job, parent, true);
    if (error == PPN_OK && mkdirat(parent, name, 0700) == 0 && fsync(parent) == 0)
        job->folder = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (error == PPN_OK && job->folder < 0)
        error = cannot_use(job);
    close(parent);
    return error;
}

static const char *const parts[] = {"config", "keys", "locks", "index", "snapshots", "data"};
enum { PARTS = sizeof(parts) / sizeof(parts[0]), DATA = PARTS - 1 };

/* Finds files that are not restic's. An interrupted init leaves restic's folders without "config". */
static bool find_foreign_file(void *context, const char *name)
{
    bool *found = context;
    *found = strcmp(name, "lost+found") != 0;
    for (size_t i = 0; i < PARTS; i++)
        *found = *found && strcmp(name, parts[i]) != 0;
    return !*found;
}

static enum ppn_error check_content(struct restic_job *job, bool create)
{
    const char *repo = job->repo.location.text;
    char path[sizeof("/proc/self/fd/") + 10];
    bool stranger = false;
    identify_disk(job, job->folder);
    if (has_repository(job->folder))
        return PPN_OK;
    /* A disk that was pulled out while it was mounted gives other errors. */
    if (!create)
        return ppn_fail_with(&job->failure, PPN_ERROR_UNREACHABLE,
                             errno == ENOENT ? PPN_CAUSE(NO_REPOSITORY) : (struct ppn_advice){0},
                             "%s has no repository; is the right disk mounted?", repo);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", job->folder);
    if (os_directory_each(path, find_foreign_file, &stranger, NULL) != PPN_OK || stranger)
        return ppn_fail(&job->failure, PPN_ERROR_EXISTS,
                        "%s contains other files: name a new folder in it, such as ppn", repo);
    return PPN_OK;
}

/* Gives a tree to `user`, following no link. Returns true if any owner was changed. */
static bool hand_over(int parent, const char *name, uid_t user, int depth)
{
    struct stat about;
    int fd = openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool known = fstat(fd, &about) == 0, folder = known && S_ISDIR(about.st_mode);
    bool changed = known && about.st_uid != user &&
                   (folder || (S_ISREG(about.st_mode) && about.st_nlink == 1)) &&
                   fchownat(fd, "", user, (gid_t)-1, AT_EMPTY_PATH) == 0;
    int inside = folder && depth < DEPTH_MAX ? openat(fd, ".", O_RDONLY | O_CLOEXEC) : -1;
    DIR *entries = inside >= 0 ? fdopendir(inside) : NULL;
    for (const struct dirent *entry; entries != NULL && (entry = readdir(entries)) != NULL;)
        if (entry->d_name[0] != '.' && hand_over(inside, entry->d_name, user, depth + 1))
            changed = true;
    if (entries != NULL)
        closedir(entries);
    close(fd);
    return changed;
}

/* A login user's folder keeps its owner, and restic runs with that uid, because FAT, exFAT and NTFS
 * have one owner for all files. Any other folder is given to restic's user, even if the disk came
 * from another machine or root ran restic there. */
static enum ppn_error choose_user(struct restic_job *job, uid_t *user)
{
    struct stat about;
    if (fstat(job->folder, &about) != 0)
        return cannot_use(job);
    if (about.st_uid >= FIRST_PERSON && about.st_uid <= LAST_PERSON)
        *user = about.st_uid;
    bool changed = about.st_uid != *user;
    if (changed && fchown(job->folder, *user, (gid_t)-1) != 0 && errno == EROFS)
        return cannot_use(job);
    if (fstat(job->folder, &about) != 0)
        return cannot_use(job);
    if (about.st_uid == 0)
        return ppn_fail(&job->failure, PPN_ERROR_PERMISSION,
                        "%s belongs to root and cannot change its owner, as on FAT: mount the disk "
                        "with -o uid=%u",
                        job->repo.location.text, (unsigned)*user);
    *user = about.st_uid;
    for (size_t i = 0; i < PARTS; i++)
        if ((i != DATA || changed) && hand_over(job->folder, parts[i], *user, 0))
            changed = true;
    return PPN_OK;
}

/* A listing works on a read-only or full disk, but the next backup would not. After an error, ext4
 * refuses changes although its mount is not flagged, so only an attempt is reliable. */
static void describe_folder(const struct restic_job *job)
{
    if (strcmp(restic_job_text(job, "verb"), "list") != 0)
        return;

    char *real = realpath(job->repo.location.path, NULL);
    if (real != NULL)
        (void)json_object_set_new(job->answer, "real_path", json_string(real));
    free(real);
    if (fchown(job->folder, (uid_t)-1, (gid_t)-1) != 0 && errno == EROFS)
        (void)json_object_set_new(job->answer, "read_only", json_true());
    else if (backup_folder_is_full(os_space_of(job->folder).free_bytes))
        (void)json_object_set_new(job->answer, "full", json_true());
}

enum ppn_error restic_folder_open(struct restic_job *job, bool create, uid_t *user)
{
    enum ppn_error error;
    job->folder = open(job->repo.location.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (job->folder >= 0)
        error = check_disk(job, job->folder, create);
    else
        error = errno == ENOENT && create ? make_folder(job) : cannot_use(job);
    if (error == PPN_OK)
        error = check_content(job, create);
    if (error == PPN_OK)
        describe_folder(job);
    return error == PPN_OK && os_process_is_root() ? choose_user(job, user) : error;
}
