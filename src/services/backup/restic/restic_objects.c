// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_objects.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/hash.h"
#include "lib/base/number.h"
#include "lib/input/text.h"
#include "lib/os/os_file.h"
#include "services/backup/restic/restic_child.h"

#define UPLOAD RESTIC_QUARANTINE "/upload"

enum {
    PACK_FOLDERS = 256,
    SECTOR_BYTES = 4096,
    SERVER_HOLE_BYTES = 64 * 1024, /* skipped after a read error on a server */
    SFTP_SIZE_WORD = 4,
    RCLONE_NO_FOLDER = 3, /* an exit code */
    PATH_TEXT = RESTIC_LOCATION_MAX + 2 * RESTIC_OBJECT_PATH,
    SCRIPT_TEXT = 8192
};

static const char *const folders[] = {"snapshots", "index", "data"};

void restic_object_path(const struct restic_object *object, char path[static RESTIC_OBJECT_PATH])
{
    char id[RESTIC_ID_TEXT];

    ppn_hex(object->id.bytes, sizeof(object->id.bytes), id);
    if (object->type == RESTIC_PACK_FILE)
        (void)snprintf(path, RESTIC_OBJECT_PATH, "data/%.2s/%s", id, id);
    else
        (void)snprintf(path, RESTIC_OBJECT_PATH, "%s/%s", folders[object->type], id);
}

/* The file that passes an object to or from a server. Jobs run concurrently, so each has its own. */
static const char *local_copy(void)
{
    static char path[sizeof(RESTIC_DOWNLOADS "/-2147483648.object")];

    (void)snprintf(path, sizeof(path), RESTIC_DOWNLOADS "/%d.object", (int)getpid());
    return path;
}

static bool is_sftp(const struct restic_job *job)
{
    return job->repo.location.kind == RESTIC_SFTP;
}

/* The name of `path` for system calls, or for rclone. */
static char *full_path(const struct restic_job *job, const char *path, char full[static PATH_TEXT])
{
    const struct restic_location *location = &job->repo.location;

    if (job->folder >= 0)
        (void)snprintf(full, PATH_TEXT, "/proc/self/fd/%d/%.95s", job->folder, path);
    else if (restic_location_is_view(location))
        (void)snprintf(full, PATH_TEXT, ":combine:%s/%.95s", location->path + 1, path);
    else
        (void)snprintf(full, PATH_TEXT, ":%s:%s/%.95s", location->kind == RESTIC_S3 ? "s3" : "smb",
                       location->path + strspn(location->path, "/"), path);
    return full;
}

static enum ppn_error cannot(struct restic_job *job, const char *verb, const char *path,
                             const char *cause)
{
    return ppn_fail(&job->failure, PPN_ERROR_IO, "cannot %s %.18s in %.80s: %s", verb, path,
                    job->repo.location.text, cause);
}

/* Runs a transfer that changes `path`. */
static enum ppn_error change(struct restic_job *job, const struct restic_transfer *transfer,
                             const char *path)
{
    struct os_child_result result;
    if (restic_child_transfer(job, transfer, &result) != PPN_OK)
        return job->failure.code;

    bool done = os_child_ok(&result);
    os_child_result_free(&result);
    if (done)
        return PPN_OK;
    /* The schedule treats a full server and an absent one differently, and a refusal has advice. */
    if (job->transfer.code != PPN_ERROR_NO_SPACE && job->transfer.code != PPN_ERROR_UNREACHABLE &&
        job->transfer.code != PPN_ERROR_REFUSED)
        return cannot(job, "write", path, job->words);

    job->failure = job->transfer;
    return job->failure.code;
}

/* Whether a system call in a folder failed because of a bad sector or corrupt metadata. A disk that was
 * unplugged gives the same errors, so they count only while the file "config" is still readable from
 * the medium. If this returns false, the job has failed. */
static bool is_damage(struct restic_job *job, const char *path, int error)
{
    if (error != EIO && error != EUCLEAN && error != EBADMSG) {
        (void)cannot(job, "read", path, strerror(error));
        return false;
    }

    uint8_t byte;
    int fd = openat(job->folder, "config", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0)
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    bool attached = fd >= 0 && read(fd, &byte, 1) == 1;
    os_close(&fd);

    if (!attached)
        (void)ppn_fail(&job->failure, PPN_ERROR_UNREACHABLE,
                       "%s is no longer readable. Check the disk and its cable",
                       job->repo.location.text);
    return attached;
}

/* ---- listing ---- */

struct listing {
    struct restic_job *job;
    struct restic_bytes *objects;
    enum restic_object_type type;
    bool incomplete;
};

static void add(const struct listing *listing, const struct restic_object *object)
{
    if (listing->objects->size / sizeof(*object) < RESTIC_OBJECTS_MAX)
        memcpy(restic_bytes_grow(listing->objects, sizeof(*object)), object, sizeof(*object));
    else
        (void)cannot(listing->job, "list", folders[listing->type], "it has too many files");
}

bool restic_object_parse(struct ppn_slice line, unsigned size_word, struct restic_object *object)
{
    char id[RESTIC_ID_TEXT], size[sizeof("999999999999999")];
    if (line.size < sizeof(id))
        return false;

    uint8_t before = line.data[line.size - sizeof(id)];
    if ((before != '/' && before != ' ') ||
        !input_copy(id, sizeof(id), input_after(line, line.size - sizeof(id) + 1)))
        return false;

    struct ppn_slice word = input_word(&line);
    for (unsigned i = 0; i < size_word; i++)
        word = input_word(&line);
    if (word.size == 0 || !input_only(word, INPUT_DIGITS) || !input_copy(size, sizeof(size), word))
        return false;

    object->size = strtoull(size, NULL, 10);
    return restic_id_valid(id) && ppn_unhex(id, object->id.bytes, sizeof(object->id)) == PPN_OK;
}

bool restic_object_find(struct restic_job *job, struct restic_object *object, bool *unreadable)
{
    char path[RESTIC_OBJECT_PATH];
    struct stat about;

    restic_object_path(object, path);
    if (fstatat(job->folder, path, &about, 0) != 0) {
        *unreadable |= errno != ENOENT && is_damage(job, path, errno);
        return false;
    }

    object->size = (uint64_t)about.st_size;
    return true;
}

static void add_name(struct listing *listing, const char *name)
{
    struct restic_object object = {.type = listing->type};

    if (ppn_unhex(name, object.id.bytes, sizeof(object.id)) == PPN_OK &&
        restic_object_find(listing->job, &object, &listing->incomplete))
        add(listing, &object);
}

/* os_directory_each would hide the errno, which distinguishes damage from other failures. */
static void list_folder(struct listing *listing, const char *folder)
{
    char full[PATH_TEXT];
    DIR *directory = opendir(full_path(listing->job, folder, full));
    int error = directory == NULL ? errno : 0;

    while (directory != NULL && listing->job->failure.code == PPN_OK) {
        errno = 0;
        const struct dirent *entry = readdir(directory);
        if (entry == NULL) {
            error = errno;
            break;
        }
        add_name(listing, entry->d_name);
    }

    if (directory != NULL)
        (void)closedir(directory);
    if (error != 0 && error != ENOENT)
        listing->incomplete |= is_damage(listing->job, folder, error);
}

static void list_server(const struct listing *listing, const char *script)
{
    struct restic_job *job = listing->job;
    const char *folder = folders[listing->type];
    char full[PATH_TEXT];
    const char *const rclone[] = {"lsf",         "--recursive",   "--files-only",
                                  "--format=sp", "--separator= ", full_path(job, folder, full),
                                  NULL};
    struct os_child_result result;
    if (restic_child_transfer(job, &(struct restic_transfer){script, rclone, 0}, &result) != PPN_OK)
        return;

    if (result.truncated || (!os_child_ok(&result) && result.exit_code != RCLONE_NO_FOLDER))
        (void)cannot(job, "list", folder, job->words);

    for (struct ppn_slice rest = result.out; rest.size > 0;) {
        struct restic_object object = {.type = listing->type};
        if (restic_object_parse(input_line(&rest), is_sftp(job) ? SFTP_SIZE_WORD : 0, &object))
            add(listing, &object);
    }
    os_child_result_free(&result);
}

/* A copied repository may not have its empty folders. The dash makes sftp continue after such a
 * folder. */
static void list_type(struct listing *listing)
{
    bool nested = listing->type == RESTIC_PACK_FILE;
    char script[SCRIPT_TEXT], folder[sizeof("snapshots/ff")];
    size_t used = 0;

    for (unsigned i = 0; i < (nested ? PACK_FOLDERS : 1U); i++) {
        if (nested)
            (void)snprintf(folder, sizeof(folder), "data/%02x", (uint8_t)i);
        else
            (void)ppn_text_copy(folder, sizeof(folder), folders[listing->type]);

        if (listing->job->folder >= 0)
            list_folder(listing, folder);
        used += (size_t)snprintf(script + used, sizeof(script) - used, "%sls -lnf %s\n",
                                 nested ? "-" : "", folder);
    }

    if (listing->job->folder < 0)
        list_server(listing, script);
}

enum ppn_error restic_objects_list(struct restic_job *job, enum restic_object_type last,
                                   struct restic_bytes *objects, bool *incomplete)
{
    struct listing listing = {job, objects, RESTIC_SNAPSHOT_FILE, false};

    for (; job->failure.code == PPN_OK && listing.type <= last; listing.type++)
        list_type(&listing);

    *incomplete = listing.incomplete;
    return job->failure.code;
}

/* ---- reading ---- */

/* Reads without readahead, so that a bad sector hides no good ones. Returns 0 or the last errno. */
static int read_sectors(int fd, uint64_t offset, const struct restic_bytes *bytes)
{
    int error = 0;

    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    for (size_t done = 0, part; done < bytes->size; done += part) {
        part = ppn_min(bytes->size - done, SECTOR_BYTES - (offset + done) % SECTOR_BYTES);
        if (pread(fd, bytes->data + done, part, (off_t)(offset + done)) < 0)
            error = errno;
    }
    return error;
}

/* A sector counts as unreadable only if it fails twice, and the disk still responds after each
 * failure. */
static enum ppn_error read_folder(struct restic_job *job, const char *path, uint64_t offset,
                                  struct restic_bytes *bytes)
{
    int fd = openat(job->folder, path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0)
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);

    /* A read that reaches a bad sector is short, and sets no errno. */
    ssize_t size = fd >= 0 ? pread(fd, bytes->data, bytes->size, (off_t)offset) : -1;
    if (size != (ssize_t)bytes->size && is_damage(job, path, size < 0 ? errno : EIO)) {
        memset(bytes->data, 0, bytes->size);
        int error = fd >= 0 ? read_sectors(fd, offset, bytes) : 0;
        if (error != 0)
            (void)is_damage(job, path, error);
    }

    if (fd >= 0)
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    os_close(&fd);
    return job->failure.code;
}

/* Only the server's own report of a read error counts. sftp and rclone give it only as text. */
static bool is_media_error(struct ppn_slice errors)
{
    static const char *const signs[] = {"\" : Failure", "reported an I/O error", "{Bad CRC}",
                                        "{Data Error}"};

    for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++)
        if (input_find(errors, signs[i]) < errors.size)
            return true;
    return false;
}

/* Appends the rest of the object to the local copy. After a read error it leaves a hole, and resumes. */
static enum ppn_error download(struct restic_job *job, const char *path, int fd, off_t size)
{
    char script[SCRIPT_TEXT], full[PATH_TEXT], offset[48];
    const char *const rclone[] = {"cat", "--no-traverse", offset, full_path(job, path, full), NULL};
    struct restic_transfer transfer = {script, rclone, is_sftp(job) ? 0 : fd};

    for (off_t done = 0; done < size;) {
        struct os_child_result result;
        (void)snprintf(offset, sizeof(offset), "--offset=%lld", (long long)done);
        (void)snprintf(script, sizeof(script), "reget %s %s\n", path, local_copy());
        if (restic_child_transfer(job, &transfer, &result) != PPN_OK)
            return job->failure.code;

        bool ended = os_child_ok(&result), hole = is_media_error(result.err);
        off_t arrived = lseek(fd, 0, SEEK_END);
        os_child_result_free(&result);
        if (ended && !hole)
            return arrived == size ? PPN_OK : cannot(job, "read", path, "its size has changed");
        if (!hole)
            return cannot(job, "read", path, job->words);

        done = (arrived > done ? arrived : done) + SERVER_HOLE_BYTES;
        if (ftruncate(fd, done) != 0)
            return restic_local_failure(job, "download a file of the backups");
    }
    return PPN_OK;
}

static enum ppn_error read_path(struct restic_job *job, const char *path, uint64_t size,
                                struct restic_bytes *bytes)
{
    bytes->size = 0;
    if (size > RESTIC_FILE_MAX)
        return cannot(job, "read", path, "it is too large");

    (void)restic_bytes_grow(bytes, size);
    if (job->folder >= 0)
        return read_folder(job, path, 0, bytes);

    int fd = open(local_copy(), O_RDWR | O_APPEND | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    enum ppn_error error = fd >= 0 ? download(job, path, fd, (off_t)size) : PPN_OK;
    if (error == PPN_OK && (fd < 0 || pread(fd, bytes->data, size, 0) != (ssize_t)size))
        error = restic_local_failure(job, "download a file of the backups");

    (void)unlink(local_copy());
    os_close(&fd);
    return error;
}

enum ppn_error restic_object_read(struct restic_job *job, const struct restic_object *object,
                                  struct restic_bytes *bytes)
{
    char path[RESTIC_OBJECT_PATH];

    restic_object_path(object, path);
    return read_path(job, path, object->size, bytes);
}

enum ppn_error restic_object_read_blob(struct restic_job *job, const struct restic_object *pack,
                                       const struct restic_blob *blob, struct restic_bytes *bytes)
{
    char path[RESTIC_OBJECT_PATH];

    restic_object_path(pack, path);
    bytes->size = 0;
    (void)restic_bytes_grow(bytes, blob->size);
    return read_folder(job, path, blob->offset, bytes);
}

/* ---- writing ---- */

static enum ppn_error move(struct restic_job *job, const char *from, const char *to)
{
    char parent[RESTIC_OBJECT_PATH], script[SCRIPT_TEXT], source[PATH_TEXT], target[PATH_TEXT];
    const char *const rclone[] = {job->append_only ? "copyto" : "moveto", "--no-check-dest",
                                  full_path(job, from, source), full_path(job, to, target), NULL};

    (void)snprintf(parent, sizeof(parent), "%.*s", (int)(strrchr(to, '/') - to), to);
    (void)snprintf(script, sizeof(script), "-mkdir %s\nrename %s %s\n", parent, from, to);
    if (job->folder < 0)
        return change(job, &(struct restic_transfer){script, rclone, 0}, to);

    (void)mkdirat(job->folder, parent, 0700);
    if (rename(source, target) != 0)
        return cannot(job, "write", to, strerror(errno));

    /* Some mounted shares cannot sync a folder. */
    (void)!os_directory_sync(full_path(job, parent, target), NULL);
    return PPN_OK;
}

enum ppn_error restic_object_quarantine(struct restic_job *job, const struct restic_object *object)
{
    char from[RESTIC_OBJECT_PATH], to[RESTIC_OBJECT_PATH];

    restic_object_path(object, from);
    (void)snprintf(to, sizeof(to), RESTIC_QUARANTINE "/%s-%.64s", folders[object->type],
                   strrchr(from, '/') + 1);
    return move(job, from, to);
}

/* Returns 0 or an errno. */
static int write_file(int folder, const char *path, struct ppn_slice bytes)
{
    int fd = openat(folder, path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    int error = fd >= 0 && os_write_all(fd, bytes.data, bytes.size) && fsync(fd) == 0 ? 0 : errno;

    os_close(&fd);
    if (error != 0)
        (void)unlinkat(folder, path, 0);
    return error;
}

static enum ppn_error upload(struct restic_job *job, const char *path, struct ppn_slice bytes)
{
    char script[SCRIPT_TEXT], local[PATH_TEXT], full[PATH_TEXT];
    const char *const rclone[] = {"copyto", "--no-check-dest", local, full_path(job, path, full),
                                  NULL};

    if (job->folder >= 0) {
        bool has_folder = mkdirat(job->folder, RESTIC_QUARANTINE, 0700) == 0 || errno == EEXIST;
        int error = has_folder ? write_file(job->folder, path, bytes) : errno;
        return error == 0 ? PPN_OK : cannot(job, "write", "a file", strerror(error));
    }

    (void)snprintf(script, sizeof(script), "-mkdir %.*s\nput -f %s %s\n",
                   (int)(strrchr(path, '/') - path), path, local_copy(), path);
    (void)snprintf(local, sizeof(local), RESTIC_WORK "/%s", local_copy());
    errno = write_file(job->work, local_copy(), bytes);
    return errno != 0 ? restic_local_failure(job, "upload a file of the backups")
                      : change(job, &(struct restic_transfer){script, rclone, 0}, "a file");
}

enum ppn_error restic_objects_probe(struct restic_job *job)
{
    char full[PATH_TEXT];
    const char *const rclone[] = {"deletefile", full_path(job, UPLOAD, full), NULL};
    struct os_child_result result;
    if (job->probed || job->repo.location.kind != RESTIC_S3)
        return PPN_OK;

    if (upload(job, UPLOAD, input_string("PPN")) != PPN_OK ||
        restic_child_transfer(job, &(struct restic_transfer){"", rclone, 0}, &result) != PPN_OK)
        return job->failure.code;

    job->append_only = input_find(result.err, "AccessDenied") < result.err.size;
    job->probed = job->append_only || os_child_ok(&result);
    os_child_result_free(&result);
    return job->probed ? PPN_OK : cannot(job, "write", "a file", job->words);
}

/* Several machines may add objects to a server at once, but each has one backup of a VM at a time. So
 * this name is never shared, and the VM's next backup overwrites what a failure leaves behind. */
static void name_upload(const struct restic_job *job, char path[static RESTIC_OBJECT_PATH])
{
    struct restic_snapshot next = {};
    (void)restic_snapshot_read(json_object_get(job->order, "next"), &next);
    struct ppn_hash_key machine = {ppn_hash64((struct ppn_hash_key){}, input_string(job->node)), 0};

    (void)snprintf(path, RESTIC_OBJECT_PATH, "data/upload-%016" PRIx64,
                   ppn_hash64(machine, ppn_slice(next.vm.bytes, sizeof(next.vm.bytes))));
}

enum ppn_error restic_object_write(struct restic_job *job, enum restic_object_type type,
                                   struct ppn_slice bytes, bool replaces)
{
    struct restic_object object = {.id = restic_hash(bytes), .type = type};
    struct restic_bytes again = {0};
    char path[RESTIC_OBJECT_PATH], first[RESTIC_OBJECT_PATH] = UPLOAD;

    /* A bucket needs no temporary name, since its uploads are atomic. */
    restic_object_path(&object, path);
    if (!replaces && job->repo.location.kind == RESTIC_S3)
        memcpy(first, path, sizeof(first));
    else if (!replaces && job->folder < 0)
        name_upload(job, first);

    enum ppn_error error = upload(job, first, bytes);
    if (error == PPN_OK)
        error = read_path(job, first, bytes.size, &again);
    if (error == PPN_OK && !restic_hash_is(restic_slice(&again), &object.id))
        error = cannot(job, "write", "a file", "the data read back differs");
    free(again.data);

    if (error == PPN_OK && replaces)
        error = restic_object_quarantine(job, &object);
    return error != PPN_OK || strcmp(first, path) == 0 ? error : move(job, first, path);
}
