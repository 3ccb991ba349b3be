// SPDX-License-Identifier: ISC
#include "vm/host/state/vm_conversion_files.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/name.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_overwrite.h"
#include "vm/disk/vm_pack.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/guest/vm_legacy.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/qemu/vm_tpm.h"
#include "vm/qemu/vm_tpm_recode.h"
#include "vm/scrub/table/scrub_table.h"
#include "vm/secret/vm_seed_crypt.h"

enum { FOLDER_MODE = 0700, FILE_MODE = 0600 };

struct path {
    char text[OS_PATH_MAX];
};

/* The path of a VM's folder has at most VM_PATH_MAX bytes, so the result always fits. */
static struct path path_of(const char *directory, const char *name)
{
    struct path path;
    if (os_path_join(path.text, sizeof(path.text), directory, name))
        path.text[0] = '\0';
    return path;
}

void vm_conversion_discard(const char *directory)
{
    (void)!os_directory_remove(directory, VM_CONVERSION_NEW, NULL);
    (void)rmdir(path_of(directory, VM_CONVERSION_OLD).text);
}

enum ppn_error vm_conversion_open_folders(const char *directory, struct ppn_failure *failure)
{
    struct path old = path_of(directory, VM_CONVERSION_OLD);
    enum ppn_error error = os_directory_remove(directory, VM_CONVERSION_NEW, failure);
    if (error)
        return error;
    /* The folder must be empty, since files that a person has put there would be wiped. */
    if (rmdir(old.text) != 0 && errno != ENOENT)
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "%s is in the way; move it elsewhere",
                        old.text);
    error = os_directory_make(old.text, FOLDER_MODE, failure);
    return error ? error
                 : os_directory_make(path_of(directory, VM_CONVERSION_NEW).text, FOLDER_MODE,
                                     failure);
}

/* ---- the new files ---- */

struct encrypting {
    const char *directory, *scratch;
    struct path new;
    const struct vm_key *old_key, *key;
    struct ppn_failure *failure;
    enum ppn_error error;
};

static enum ppn_error encrypt_tpm(const struct encrypting *encrypting, const char *name,
                                  uint8_t *state, size_t size)
{
    uint8_t *ciphertext = NULL;
    size_t ciphertext_size = 0;
    enum ppn_error error =
        vm_tpm_recode(encrypting->scratch, ppn_slice(state, size), encrypting->old_key,
                      encrypting->key, &ciphertext, &ciphertext_size, encrypting->failure);
    if (!error)
        error =
            os_file_replace(path_of(encrypting->new.text, name).text,
                            ppn_slice(ciphertext, ciphertext_size), FILE_MODE, encrypting->failure);
    sodium_memzero(state, size);
    free(state);
    free(ciphertext);
    return error;
}

static bool is_tpm_of_snapshot(const char *name)
{
    struct ppn_request_id id;
    char expected[VM_SNAPSHOT_TAG];
    if (!vm_snapshots_firmware_id(name, &id))
        return false;
    vm_snapshot_firmware_file(&id, VM_FIRMWARE_STATE_TPM, expected);
    return strcmp(name, expected) == 0;
}

/* A damaged TPM state of a snapshot becomes an empty file, since a revert skips both alike. */
static bool encrypt_snapshot_tpm(void *context, const char *name)
{
    struct encrypting *encrypting = context;
    uint8_t *state = NULL;
    size_t size = 0;
    if (!is_tpm_of_snapshot(name))
        return true;
    encrypting->error = vm_firmware_state_read_copy(encrypting->directory, VM_FIRMWARE_STATE_TPM,
                                                    name, &state, &size, encrypting->failure);
    if (encrypting->error == PPN_ERROR_CORRUPT)
        encrypting->error = os_file_replace(path_of(encrypting->new.text, name).text,
                                            ppn_slice("", 0), FILE_MODE, encrypting->failure);
    else if (!encrypting->error)
        encrypting->error = encrypt_tpm(encrypting, name, state, size);
    return !encrypting->error;
}

static enum ppn_error encrypt_tpms(struct encrypting *encrypting)
{
    uint8_t *state = NULL;
    size_t size = 0;
    enum ppn_error error = vm_firmware_state_read(encrypting->directory, VM_FIRMWARE_STATE_TPM,
                                                  &state, &size, encrypting->failure);
    if (!error)
        error = encrypt_tpm(encrypting, VM_TPM_STATE, state, size);
    if (!error)
        error = os_directory_each(encrypting->directory, encrypt_snapshot_tpm, encrypting,
                                  encrypting->failure);
    return error ? error : encrypting->error;
}

/* Updates held_bytes, which may be larger on the new disk. An unreadable list is left alone. */
static enum ppn_error renew_list(const struct encrypting *encrypting)
{
    struct vm_snapshots list;
    if (vm_snapshots_read(encrypting->directory, &list, NULL) || list.count == 0)
        return PPN_OK;
    list.held_bytes = vm_layer_used_bytes(encrypting->new.text, 0);
    char *text = vm_snapshots_text(&list);
    if (!text)
        return ppn_fail(encrypting->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error =
        os_file_replace(path_of(encrypting->new.text, VM_SNAPSHOTS_FILE).text,
                        ppn_slice(text, strlen(text)), FILE_MODE, encrypting->failure);
    free(text);
    return error;
}

static enum ppn_error sync_file(const char *path, struct ppn_failure *failure)
{
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    enum ppn_error error = fd >= 0 && fsync(fd) == 0 ? PPN_OK : os_fail(failure, "%s", path);
    os_close(&fd);
    return error;
}

enum ppn_error vm_conversion_encrypt_files(const char *directory, const char *scratch,
                                           const struct vm_key *old_key, const struct vm_key *key,
                                           bool tpm, struct ppn_failure *failure)
{
    struct encrypting encrypting = {.directory = directory,
                                    .scratch = scratch,
                                    .new = path_of(directory, VM_CONVERSION_NEW),
                                    .old_key = old_key,
                                    .key = key,
                                    .failure = failure};
    enum ppn_error error =
        vm_seed_encrypt_file(directory, old_key, key, VM_CONVERSION_NEW "/" VM_SEED_FILE, failure);
    if (!error && tpm)
        error = encrypt_tpms(&encrypting);
    if (!error)
        error = renew_list(&encrypting);
    if (!error)
        error = sync_file(path_of(encrypting.new.text, "disk.qcow2").text, failure);
    if (!error)
        error = os_directory_sync(encrypting.new.text, failure);
    return error ? error : os_directory_sync(directory, failure);
}

/* ---- the renames ---- */

struct replacing {
    const char *directory;
    struct path new, old;
    struct ppn_failure *failure;
    enum ppn_error error;
};

/* A missing file is not an error, because an interrupted run has already moved it. */
static bool move_file(struct replacing *replacing, struct path from, struct path to)
{
    if (rename(from.text, to.text) != 0 && errno != ENOENT)
        replacing->error = os_fail(replacing->failure, "%s", to.text);
    return !replacing->error;
}

static bool set_aside(struct replacing *replacing, const char *name)
{
    return move_file(replacing, path_of(replacing->directory, name),
                     path_of(replacing->old.text, name));
}

/* Sets aside the old files that no new file replaces. */
static bool set_aside_rest(void *context, const char *name)
{
    static const char *const names[] = {"console.log", VM_LEGACY_SEED, VM_TPM_LAST, VM_TPM_FOLDER,
                                        VM_PACK_FILE};
    bool plain = strncmp(name, VM_INCREMENT_PREFIX, strlen(VM_INCREMENT_PREFIX)) == 0 ||
                 strncmp(name, SCRUB_FILE_PREFIX, strlen(SCRUB_FILE_PREFIX)) == 0;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        plain |= strcmp(name, names[i]) == 0;
    return !plain || set_aside(context, name);
}

/* While the new file is still in its subfolder, the VM's file of that name is the old one. */
static bool replace_one(void *context, const char *name)
{
    struct replacing *replacing = context;
    return set_aside(replacing, name) && move_file(replacing, path_of(replacing->new.text, name),
                                                   path_of(replacing->directory, name));
}

enum ppn_error vm_conversion_replace(const char *directory, struct ppn_failure *failure)
{
    struct replacing replacing = {.directory = directory,
                                  .new = path_of(directory, VM_CONVERSION_NEW),
                                  .old = path_of(directory, VM_CONVERSION_OLD),
                                  .failure = failure};
    if (!os_file_exists(replacing.new.text))
        return os_directory_sync(directory, failure);
    enum ppn_error error = os_directory_make(replacing.old.text, FOLDER_MODE, failure);
    if (!error && move_file(&replacing, path_of(directory, VM_TPM_WORKING),
                            path_of(replacing.old.text, "tpm.working")))
        error = os_directory_each(directory, set_aside_rest, &replacing, failure);
    if (!error && !replacing.error)
        error = os_directory_each(replacing.new.text, replace_one, &replacing, failure);
    if (error || replacing.error)
        return error ? error : replacing.error;
    if (rmdir(replacing.new.text) != 0)
        return os_fail(failure, "%s", replacing.new.text);
    error = os_directory_sync(replacing.old.text, failure);
    return error ? error : os_directory_sync(directory, failure);
}

/* ---- the old files ---- */

static bool take_name(void *context, const char *name)
{
    struct vm_wipe *wipe = context;
    (void)ppn_text_copy(wipe->name, sizeof(wipe->name), name);
    return false;
}

/* A file that has a hard link (a backup) or a reader (which may be sending it) is not wiped. The
 * kernel grants a lease only to a file's owner, and only if nobody else has the file open. The
 * lease's signal is SIGURG, because SIGIO would kill this process. */
static bool is_ours_alone(int fd)
{
    struct stat about;
    return fstat(fd, &about) == 0 && S_ISREG(about.st_mode) && about.st_nlink == 1 &&
           fchown(fd, geteuid(), (gid_t)-1) == 0 && fcntl(fd, F_SETSIG, SIGURG) == 0 &&
           fcntl(fd, F_SETLEASE, F_WRLCK) == 0 && fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

void vm_conversion_wipe(const char *directory, struct vm_wipe *wipe)
{
    struct path old = path_of(directory, VM_CONVERSION_OLD);
    if (!wipe->name[0])
        (void)!os_directory_each(old.text, take_name, wipe, NULL);
    if (!wipe->name[0]) {
        (void)rmdir(old.text);
        (void)!os_directory_sync(directory, NULL);
        wipe->done = true;
        return;
    }
    int fd =
        open(path_of(old.text, wipe->name).text, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    bool folder = fd < 0 && errno == EISDIR; /* swtpm's folder, whose state was moved out */
    bool ok =
        fd >= 0 && is_ours_alone(fd) && vm_overwrite_step(fd, &wipe->offset, &wipe->wiped_bytes);
    os_close(&fd);
    if (ok && wipe->offset != VM_OVERWRITE_END)
        return;
    wipe->skipped |= !ok && !folder;
    if (os_directory_remove(old.text, wipe->name, NULL))
        wipe->skipped = wipe->done = true; /* otherwise every call would find the file again */
    wipe->name[0] = '\0';
    wipe->offset = 0;
}
