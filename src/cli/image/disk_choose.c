// SPDX-License-Identifier: ISC
#include "cli/image/disk_choose.h"

#include <curl/curl.h>
#include <stdlib.h>
#include <strings.h>

#include "cli/image/disk_companion.h"
#include "lib/image/image_format.h"

void disk_list_add(struct disk_list *list, const char *name)
{
    size_t size = strlen(list->text);
    if (size + strlen(name) + 2 <= DISK_LIST_MAX)
        (void)sprintf(list->text + size, "%s%s", list->count > 0 ? ", " : "", name);
    else if (size <= DISK_LIST_MAX && !disk_name_ends(list->text, "..."))
        (void)sprintf(list->text + size, ", ...");
    list->count++;
}

static const char *base_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash != NULL ? slash + 1 : path;
}

bool disk_is_listed(const struct disk_file *file, const char *ending)
{
    return disk_name_ends(file->name, ending) && strncmp(base_name(file->name), "._", 2) != 0;
}

static bool is_chosen(const struct disk_work *work, const char *path)
{
    return work->choice != NULL &&
           (strcmp(work->choice, path) == 0 || strcmp(work->choice, base_name(path)) == 0);
}

void disk_ask_for_choice(struct disk_work *work, const struct disk_list *disks)
{
    work->curable = true;
    if (work->choice != NULL)
        disk_report(work, "%s %s does not name one of its disks: %s", disk_choice_option(work),
                    work->choice, disks->text);
    else if (strcmp(work->progress.cli->command->name, "import") == 0)
        disk_report(
            work,
            "it holds %zu disks: %s. To import only one, choose it with --entry NAME. To keep "
            "them all, import the "
            "VM's OVF file, or the system disk's file with --data-disk-from FILE for each "
            "other disk",
            disks->count, disks->text);
    else
        disk_report(work, "it holds %zu disks: %s. An image is one disk; choose it with %s NAME",
                    disks->count, disks->text, disk_choice_option(work));
}

bool disk_ovf_add(struct disk_work *work, struct disk_ovf *ovf, const char *href, uint64_t bytes)
{
    if (ovf->count == UNPACK_OVF_FILES_MAX)
        return DISK_FAIL(work, "it is over the limit of %d disks", UNPACK_OVF_FILES_MAX);
    ovf->bytes[ovf->count] = bytes;
    ovf->capacities[ovf->count] = 0;
    (void)snprintf(ovf->disks[ovf->count++], UNPACK_NAME_MAX + 1, "%.*s", UNPACK_NAME_MAX, href);
    return true;
}

/* An image holds one disk, but a VM can have several disks. */
static bool takes_all(const struct disk_work *work, const struct disk_ovf *ovf)
{
    return work->streams && work->choice == NULL && work->data_disk_count == 0 &&
           !work->ovf.several_vms && ovf->count > 1;
}

bool disk_ovf_is_unambiguous(struct disk_work *work, const struct disk_ovf *ovf)
{
    struct disk_list disks = {0};
    if (takes_all(work, ovf) && ovf->count > PPN_DISKS_MAX)
        return DISK_FAIL(work,
                         "it has %zu disks, and a VM can have at most %d; export it with fewer, or "
                         "choose one with --entry NAME",
                         ovf->count, PPN_DISKS_MAX);
    if (ovf->count < 2 || work->choice != NULL || takes_all(work, ovf))
        return true;
    for (size_t i = 0; i < ovf->count; i++)
        disk_list_add(&disks, ovf->disks[i]);
    disk_ask_for_choice(work, &disks);
    return false;
}

/* An OVF names its files by URL. Only some exporters percent-encode them, so both are tried. */
static const struct disk_file *find_by_url(const struct disk_files *files,
                                           const struct disk_file *by, const char *name)
{
    const struct disk_file *file = disk_files_find(files, by->name, name);
    char *decoded = file == NULL ? curl_easy_unescape(NULL, name, 0, NULL) : NULL;
    if (decoded != NULL)
        file = disk_files_find(files, by->name, decoded);
    curl_free(decoded);
    return file;
}

static const struct disk_file *find_named(struct disk_work *work, const struct disk_files *files,
                                          const struct disk_file *by, const char *name)
{
    const struct disk_file *file = find_by_url(files, by, name);
    if (file == NULL)
        disk_report(work,
                    "%s names \"%s\", which is not in the archive; it may be cut off: download or "
                    "export it again",
                    by->name, name);
    return file;
}

enum role { OTHER, DISK, EXTENT, INSTALLER };

/* Hashes each file in `due` once at most, because a manifest with repeats could run for days. */
static bool check_manifest(struct disk_work *work, const struct disk_files *files,
                           const struct disk_file *manifest, bool *due)
{
    struct ppn_slice text;
    struct disk_digest wanted;
    struct ppn_failure failure;
    enum ppn_error error = PPN_OK;
    if (!disk_read_text(work, manifest, &text))
        return false;
    bool good = true;
    for (struct ppn_slice rest = text;
         good && (error = disk_manifest_next(&rest, &wanted, &failure)) == PPN_OK;) {
        char found[DISK_DIGEST_HEX_MAX + 1];
        if (files->loose && find_by_url(files, manifest, wanted.name) == NULL)
            continue;

        const struct disk_file *file = find_named(work, files, manifest, wanted.name);
        if (file != NULL && !due[file - files->at])
            continue;
        good = file != NULL && disk_digest(work, file, strlen(wanted.hex), found) &&
               (strcasecmp(found, wanted.hex) == 0 ||
                DISK_FAIL(work,
                          "it is damaged: %s does not have the checksum in the manifest %s; "
                          "download or export it again",
                          file->name, manifest->name));
        if (good)
            due[file - files->at] = false;
    }
    free((void *)text.data);
    return good && (error == PPN_ERROR_NOT_FOUND || DISK_FAIL(work, "%s", failure.text));
}

static bool mark_by_ovf(struct disk_work *work, const struct disk_files *files,
                        const struct disk_ovf *ovf, enum role *roles)
{
    for (size_t i = 0; i < ovf->count; i++) {
        const struct disk_file *file = find_named(work, files, ovf->file, ovf->disks[i]);
        if (file == NULL)
            return false;
        roles[file - files->at] = DISK;
    }
    return true;
}

/* A descriptor that cannot be read is refused later, if it is the chosen one. */
static void mark_extents(struct disk_work *work, const struct disk_files *files,
                         const struct disk_file *descriptor, enum role *roles)
{
    struct disk_extents *extents = malloc(sizeof(*extents));
    struct ppn_slice text;
    if (extents != NULL && descriptor->size <= DISK_TEXT_MAX &&
        disk_read_descriptor(work, descriptor, &text)) {
        (void)!disk_vmdk_extents(text, extents, NULL);
        for (size_t i = 0; i < extents->count; i++) {
            const struct disk_file *file =
                disk_files_find(files, descriptor->name, extents->at[i].name);
            if (file != NULL && file != descriptor)
                roles[file - files->at] = EXTENT;
        }
        free((void *)text.data);
    }
    free(extents);
}

static enum role role_of(const struct disk_file *file, const struct disk_probe *probe)
{
    if (probe->kind == DISK_ISO)
        return INSTALLER;
    if (probe->kind == DISK_FOREIGN || probe->kind == DISK_VMDK_PART ||
        disk_companion_of(file->name, &probe->sample) != NULL ||
        strncmp(base_name(file->name), "._", 2) == 0)
        return OTHER;
    if (probe->kind == DISK_RAW && disk_has_boot_signature(&probe->sample))
        return DISK;
    if (probe->kind == DISK_RAW || disk_kind_is_packed(probe->kind)) /* skips changelog.gz */
        return disk_name_is_like_disk(file->name) ? DISK : OTHER;
    return DISK;
}

bool disk_file_is_disk(const struct disk_file *file, const struct disk_probe *probe)
{
    return role_of(file, probe) == DISK;
}

static bool mark_by_content(struct disk_work *work, const struct disk_files *files,
                            enum role *roles)
{
    struct disk_probe probe;
    for (size_t i = 0; i < files->count; i++) {
        if (!disk_probe(work, &files->at[i], &probe))
            return false;
        if (roles[i] == OTHER)
            roles[i] = role_of(&files->at[i], &probe);
        if (probe.kind == DISK_VMDK_DESCRIPTOR)
            mark_extents(work, files, &files->at[i], roles);
    }
    return true;
}

static const struct disk_file *pick(struct disk_work *work, const struct disk_files *files,
                                    const enum role *roles)
{
    struct disk_list disks = {0}, all = {0};
    const struct disk_file *disk = NULL, *chosen = NULL;
    size_t matches = 0;
    for (size_t i = 0; i < files->count; i++) {
        disk_list_add(&all, files->at[i].name);
        if (roles[i] == DISK) {
            disk = &files->at[i];
            disk_list_add(&disks, disk->name);
        }
        if (is_chosen(work, files->at[i].name)) {
            chosen = &files->at[i];
            matches++;
        }
    }
    if (matches == 1) {
        work->choice = NULL;
        return chosen;
    }
    if (disks.count == 1)
        return disk;
    if (disks.count > 1) {
        disk_ask_for_choice(work, &disks);
        return NULL;
    }
    for (size_t i = 0; i < files->count; i++) {
        if (files->count == 1 || roles[i] == INSTALLER) /* an ISO, or the only file */
            return &files->at[i];
    }
    work->curable = all.count > 0;
    disk_report(work, "it holds no disk, only: %s; if one of these is a disk, name it with %s",
                all.count > 0 ? all.text : "folders or links", disk_choice_option(work));
    return NULL;
}

/* Hashes only the files of the chosen disk: a tiny archive can hold terabytes of sparse files. */
static bool check_manifests(struct disk_work *work, const struct disk_files *files,
                            const struct disk_file *ovf, const struct disk_file *disk)
{
    enum role roles[UNPACK_FILES_MAX] = {OTHER};
    bool due[UNPACK_FILES_MAX];
    uint64_t bytes = 0;
    mark_extents(work, files, disk, roles);
    for (size_t i = 0; i < files->count; i++) {
        due[i] = &files->at[i] == ovf || &files->at[i] == disk || roles[i] == EXTENT;
        bytes += due[i] ? files->at[i].size : 0;
    }
    if (bytes > IMAGE_VIRTUAL_MAX)
        return DISK_FAIL(work, "it unpacks to more than the limit of 4 TiB");
    for (size_t i = 0; i < files->count && !work->dry_run; i++) {
        const struct disk_file *file = &files->at[i];
        if (disk_is_listed(file, ".mf") && !check_manifest(work, files, file, due))
            return false;
    }
    return true;
}

static bool add_data_disk(struct disk_work *work, struct disk_files *files,
                          const struct disk_file *file)
{
    struct disk_work *disk = malloc(sizeof(*disk));
    if (disk == NULL)
        return DISK_FAIL(work, "out of memory");

    *disk = (struct disk_work){.progress.cli = work->progress.cli,
                               .source = work->source,
                               .file = *file,
                               .archive = files,
                               .streams = true,
                               .unchecked = true};
    files->sharers++;
    work->data_disks[work->data_disk_count++] = disk;
    return true;
}

/* Returns the first disk. The import plan chooses the system disk, once all of them are open. */
static const struct disk_file *pick_all(struct disk_work *work, struct disk_files *files,
                                        const struct disk_ovf *ovf, enum role *roles)
{
    for (size_t i = 1; i < ovf->count; i++) {
        const struct disk_file *file = find_named(work, files, ovf->file, ovf->disks[i]);
        if (file == NULL || !check_manifests(work, files, ovf->file, file) ||
            !add_data_disk(work, files, file))
            return NULL;
        roles[file - files->at] = OTHER;
    }
    return find_named(work, files, ovf->file, ovf->disks[0]);
}

const struct disk_file *disk_choose(struct disk_work *work, struct disk_files *files,
                                    const struct disk_ovf *ovf)
{
    enum role roles[UNPACK_FILES_MAX] = {OTHER};
    struct disk_list left = {0};
    if (!mark_by_ovf(work, files, ovf, roles) || !mark_by_content(work, files, roles))
        return NULL;
    const struct disk_file *disk =
        takes_all(work, ovf) ? pick_all(work, files, ovf, roles) : pick(work, files, roles);
    if (disk == NULL || (ovf->file != NULL && !check_manifests(work, files, ovf->file, disk)))
        return NULL;
    for (size_t i = 0; i < files->count; i++) {
        const struct disk_file *file = &files->at[i];
        if (file == disk || (roles[i] != DISK && roles[i] != INSTALLER))
            continue;
        if (work->left_out != NULL)
            (void)json_array_append_new(work->left_out, json_string_nocheck(file->name));
        else
            disk_list_add(&left, file->name);
    }
    if (left.count > 0)
        disk_report(work, "using %s, and skipping %s", disk->name, left.text);
    return disk;
}
