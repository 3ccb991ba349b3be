// SPDX-License-Identifier: ISC
#include "cli/app/up_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "lib/input/text.h"
#include "services/app/core/compose_ignore.h"

enum { MODE_PLAIN = S_IFREG | 0644, MODE_PROGRAM = S_IFREG | 0755, MODE_FOLDER = S_IFDIR | 0755 };
enum { DISK_BLOCK = 4096 };

/* After the first error, which is printed, nothing more is added. */
struct listing {
    const struct up_source *source;
    struct up_files *files;
    FILE *manifest;
    json_t *names; /* the set of names in the tar, because a project's paths may overlap */
    int code;
    const struct up_document *document;
    uint32_t line; /* the line in the document */
    size_t summarized;
};

/* A file or folder that a document names. */
struct tree {
    const char *from, *to; /* `to` is the path in the guest, or NULL in a Compose project */
    bool is_data;
    struct ppn_slice ignored; /* its .dockerignore */
};

static void *allocated(void *memory)
{
    if (memory == NULL) {
        (void)fputs("ppn up: out of memory; nothing was done\n", stderr);
        exit(CLI_FAILED);
    }
    return memory;
}

struct up_file *up_files_add(struct up_files *files, const char *folder, const char *name,
                             struct ppn_slice text)
{
    if (files->count == files->capacity) {
        files->capacity = 2 * files->capacity + 1;
        files->all = allocated(reallocarray(files->all, files->capacity, sizeof(*files->all)));
    }
    struct up_file *file = &files->all[files->count++];
    *file = (struct up_file){
        .status = {.st_mode = MODE_PLAIN, .st_size = (off_t)text.size, .st_mtime = time(NULL)},
        .text = allocated(malloc(text.size + 1))};
    (void)input_copy(file->text, text.size + 1, text);
    if (asprintf(&file->name, "%s%s", folder, name) < 0)
        (void)allocated(NULL);
    return file;
}

static void refuse(struct listing *listing, const char *path, const char *cause)
{
    if (listing->code == CLI_OK)
        listing->code = up_error_at(listing->document, listing->line, path, cause);
}

/* Returns NULL if the file is already listed. */
static struct up_file *add_once(struct listing *listing, const char *name, struct ppn_slice text)
{
    if (json_object_get(listing->names, name) != NULL)
        return NULL;
    (void)json_object_set_new_nocheck(listing->names, name, json_null());
    return up_files_add(listing->files, "", name, text);
}

/* `fd` is that of a regular file, or -1. */
static void add_to_manifest(struct listing *listing, const struct up_file *file, char type, int fd)
{
    static uint8_t bytes[64 * 1024];
    uint8_t sum[crypto_hash_sha256_BYTES];
    char hex[2 * sizeof(sum) + 1];
    crypto_hash_sha256_state hash;
    ssize_t got = 0;
    (void)crypto_hash_sha256_init(&hash);
    if (fd < 0)
        (void)crypto_hash_sha256_update(&hash, (const uint8_t *)file->text,
                                        (size_t)file->status.st_size);
    while (fd >= 0 && (got = read(fd, bytes, sizeof(bytes))) > 0)
        (void)crypto_hash_sha256_update(&hash, bytes, (size_t)got);
    if (got < 0)
        refuse(listing, file->from, "cannot be read; check its disk");
    (void)crypto_hash_sha256_final(&hash, sum);
    (void)fprintf(listing->manifest, "%c %s %04o:%u:%u %s\n", type,
                  sodium_bin2hex(hex, sizeof(hex), sum, sizeof(sum)),
                  file->status.st_mode & ALLPERMS, file->status.st_uid, file->status.st_gid,
                  strchr(file->name, '/'));
    listing->files->lines++;
}

static void add_text(struct listing *listing, const char *folder, const char *path, mode_t mode,
                     struct ppn_slice text)
{
    char name[PATH_MAX];
    (void)snprintf(name, sizeof(name), "files%s%s", folder, path);
    struct up_file *file = add_once(listing, name, text);
    if (file != NULL) {
        file->status.st_mode = mode;
        add_to_manifest(listing, file, 'f', -1);
    }
}

/* Adds a summary of the files that were added since the last call. If there is no path, they are
 * left out of the summary. */
static void summarize(struct listing *listing, const char *path, bool is_data)
{
    json_int_t count = 0, bytes = 0;
    bool shown = path != NULL && listing->summarized < listing->files->count;
    for (; listing->summarized < listing->files->count; listing->summarized++) {
        const struct stat *status = &listing->files->all[listing->summarized].status;
        count += !S_ISDIR(status->st_mode);
        bytes += status->st_size;
    }
    if (shown)
        (void)json_array_append_new(listing->files->summary,
                                    json_pack("{s:s, s:I, s:I, s:b}", "path", path, "files", count,
                                              "bytes", bytes, "data", is_data));
}

/* ---- folders ---- */

static const char *below(const char *folder, const char *path)
{
    size_t size = strcmp(folder, ".") != 0 || strcmp(path, ".") == 0 ? strlen(folder) : 0;
    return path + size + (path[size] == '/');
}

static void name_in_tar(const struct tree *tree, const char *path, char name[static PATH_MAX])
{
    const char *rest = below(tree->to != NULL ? tree->from : ".", path);
    (void)snprintf(name, PATH_MAX, "%s%s%s%s", tree->is_data ? "data" : "files",
                   tree->to != NULL ? tree->to : UP_COMPOSE_FOLDER, rest[0] != '\0' ? "/" : "",
                   rest);
}

/* A Compose project keeps owners, modes and links, because containers depend on them. A recipe's
 * files belong to root, and the guest's existing folders stay unchanged. */
static void add_entry(struct listing *listing, const struct tree *tree, const char *path, int fd,
                      struct stat status)
{
    char name[PATH_MAX], target[PATH_MAX] = "";
    bool is_folder = S_ISDIR(status.st_mode), is_top = strcmp(path, tree->from) == 0;
    if (S_ISLNK(status.st_mode) && readlinkat(fd, "", target, sizeof(target) - 1) < 0)
        refuse(listing, path, "cannot be read; check its disk");
    name_in_tar(tree, path, name);
    struct up_file *file =
        is_folder && tree->to != NULL ? NULL : add_once(listing, name, input_string(target));
    if (file == NULL)
        return;
    if (tree->to != NULL) {
        status.st_mode = (status.st_mode & S_IXUSR) != 0 ? MODE_PROGRAM : MODE_PLAIN;
        status.st_uid = status.st_gid = 0;
    }
    file->status = status;
    if (S_ISREG(status.st_mode)) {
        file->document = listing->document;
        file->from = allocated(strdup(path));
    } else {
        file->status.st_size = (off_t)strlen(target);
    }
    if (S_ISREG(status.st_mode) && !tree->is_data)
        add_to_manifest(listing, file, 'f', fd);
    else if (!tree->is_data || is_top)
        add_to_manifest(listing, file, (char)(tree->is_data ? 'D' : is_folder ? 'd' : 'l'), -1);
    file->line = is_folder && is_top && !tree->is_data ? 0 : listing->files->lines;
}

static bool is_data_folder(const struct listing *listing, const char *path)
{
    const struct app_compose *compose = &listing->source->compose;
    for (size_t i = 0; i < compose->file_count; i++) {
        if (compose->files[i].use == APP_COMPOSE_WRITABLE &&
            strcmp(compose->files[i].path, path) == 0)
            return true;
    }
    return false;
}

static bool is_within_limits(struct listing *listing, const struct tree *tree, const char *path)
{
    struct ppn_failure why = {0};
    if (listing->files->count >= UP_FILES_MAX)
        (void)ppn_fail(&why, PPN_ERROR_FULL,
                       "exceeds the limit: ppn up sends at most %d files and folders. Leave some "
                       "out with .dockerignore, or copy them with ppn cp",
                       UP_FILES_MAX);
    else if (strlen(path) > APP_IGNORE_PATH_MAX)
        (void)ppn_fail(&why, PPN_ERROR_TOO_BIG, "is a path of more than %d bytes; shorten it",
                       APP_IGNORE_PATH_MAX);
    else if (!tree->is_data && strchr(path, '\n') != NULL &&
             app_ignore_match(tree->ignored, below(tree->from, path)) == APP_IGNORE_NONE)
        (void)ppn_fail(&why, PPN_ERROR_INVALID, "has a line break in its name; rename it");
    if (why.code != PPN_OK)
        refuse(listing, path, why.text);
    return listing->code == CLI_OK;
}

static void add_path(struct listing *listing, const struct tree *tree, const char *path,
                     bool is_ignored);

/* Closes `fd` first, so that deep folders need no more descriptors. */
static void add_children(struct listing *listing, const struct tree *tree, const char *folder,
                         int fd)
{
    struct dirent **entries = NULL;
    int count = scandirat(fd, ".", &entries, NULL, alphasort);
    (void)close(fd);
    if (count < 0)
        refuse(listing, folder, "cannot be listed; run this with sudo");
    for (int i = 0; i < count; i++) {
        char joined[APP_IGNORE_PATH_MAX + NAME_MAX + 2];
        const char *path = strcmp(folder, ".") == 0 ? joined + 2 : joined;
        (void)snprintf(joined, sizeof(joined), "%s/%s", folder, entries[i]->d_name);
        if (!app_is_among(entries[i]->d_name, tree->is_data ? ". .." : ". .. .git") &&
            is_within_limits(listing, tree, path)) {
            enum app_ignore ignore = app_ignore_match(tree->ignored, below(tree->from, path));
            if (ignore != APP_IGNORE_ALL)
                add_path(listing, tree, path, ignore == APP_IGNORE_ITSELF);
        }
        free(entries[i]);
    }
    free((void *)entries);
}

static void add_path(struct listing *listing, const struct tree *tree, const char *path,
                     bool is_ignored)
{
    struct stat status;
    struct ppn_failure why;
    bool is_top = strcmp(path, tree->from) == 0;
    int fd = up_open_beside(listing->document, path, !is_top && tree->to == NULL, &status, &why);
    if (fd < 0) {
        if (!is_ignored)
            refuse(listing, path, why.text);
        return;
    }
    bool is_folder = S_ISDIR(status.st_mode);
    /* Each data folder is a separate tree, even if it is inside another tree. */
    bool is_apart = is_folder && !(is_top && tree->is_data) && tree->to == NULL &&
                    is_data_folder(listing, path);
    if (!is_ignored && !is_folder && !S_ISREG(status.st_mode) && !S_ISLNK(status.st_mode))
        (void)up_error_at(listing->document, listing->line, path,
                          "is a socket, a pipe or a device, and is skipped");
    else if (!is_ignored && !is_apart)
        add_entry(listing, tree, path, fd, status);
    if (is_folder && !is_apart)
        add_children(listing, tree, path, fd);
    else
        (void)close(fd);
}

/* ---- Compose ---- */

/* Converts the text to UTF-8 without a byte order mark, because the container engine cannot read
 * anything else in some of its files. The result is valid until the next call. */
static struct ppn_slice as_utf8(struct listing *listing, const char *name, const char *bytes,
                                size_t size)
{
    static char text[APP_YAML_FILE_MAX * INPUT_TEXT_GROWTH];
    struct ppn_writer out = ppn_writer(text, sizeof(text));
    struct ppn_failure cause, why;
    if (input_text(ppn_slice(bytes, size), &out, &cause) != PPN_OK) {
        (void)ppn_fail(&why, cause.code, "it %s", cause.text);
        refuse(listing, name, why.text);
    }
    return ppn_written(&out);
}

static void add_compose_text(struct listing *listing, const char *name, const char *bytes,
                             size_t size)
{
    add_text(listing, UP_COMPOSE_FOLDER "/", name, MODE_PLAIN, as_utf8(listing, name, bytes, size));
    summarize(listing, name, false);
}

/* Returns 0 if the file is missing. Any other failure is reported later, when the file is
 * opened. */
static mode_t type_of(const struct listing *listing, const char *path)
{
    struct stat status;
    struct ppn_failure why;
    int fd = up_open_beside(listing->document, path, true, &status, &why);
    if (fd < 0)
        return why.code == PPN_ERROR_NOT_FOUND ? 0 : S_IFREG;
    (void)close(fd);
    return status.st_mode;
}

/* The builder needs its Dockerfile and the .dockerignore file, even if the patterns exclude
 * them. */
static void add_context(struct listing *listing, const struct app_compose_file *file)
{
    char path[2 * APP_PATH_MAX];
    struct tree tree = {.from = file->path};
    struct up_text patterns = {0};
    struct ppn_failure why;
    bool is_top = strcmp(file->path, ".") == 0;
    if (is_data_folder(listing, file->path))
        return;
    (void)snprintf(path, sizeof(path), "%s.dockerignore", file->dockerfile);
    if (file->dockerfile[0] == '\0' || type_of(listing, path) == 0)
        (void)snprintf(path, sizeof(path), "%s%s.dockerignore", is_top ? "" : file->path,
                       is_top ? "" : "/");
    if (!up_read_beside(listing->document, path, &patterns, &why) &&
        why.code != PPN_ERROR_NOT_FOUND)
        refuse(listing, path, why.text);
    tree.ignored = as_utf8(listing, path, patterns.bytes, patterns.size);
    add_path(listing, &tree, file->path, false);
    tree = (struct tree){.from = "."};
    if (patterns.bytes != NULL)
        add_path(listing, &tree, path, false);
    if (file->dockerfile[0] != '\0' && type_of(listing, file->dockerfile) != 0)
        add_path(listing, &tree, file->dockerfile, false);
    else if (file->dockerfile[0] != '\0' && listing->code == CLI_OK)
        (void)up_error_at(listing->document, file->line, file->dockerfile,
                          "is missing, so the build may fail");
    free(patterns.bytes);
}

/* It counts as a data folder, so the guest creates it only if nothing is at that path. */
static void add_empty_folder(struct listing *listing, const char *parent, const char *path)
{
    char name[PATH_MAX];
    (void)snprintf(name, sizeof(name), "data%s/%s", parent, path);
    struct up_file *file = add_once(listing, name, input_string(""));
    if (file == NULL)
        return;
    file->status.st_mode = MODE_FOLDER;
    add_to_manifest(listing, file, 'D', -1);
    file->line = listing->files->lines;
    summarize(listing, NULL, true);
}

static void add_compose_file(struct listing *listing, const struct app_compose_file *file)
{
    struct tree tree = {.from = file->path};
    mode_t type = type_of(listing, file->path);
    listing->line = file->line;
    tree.is_data = file->use == APP_COMPOSE_WRITABLE && S_ISDIR(type);
    if (strcmp(file->path, UP_COMPOSE_NAME) == 0 ||
        (strcmp(file->path, ".env") == 0 && listing->source->env.bytes != NULL))
        return;
    if (file->use == APP_COMPOSE_CONTEXT)
        add_context(listing, file);
    else if (file->use == APP_COMPOSE_NEEDED || (file->use == APP_COMPOSE_WRITABLE && type != 0))
        add_path(listing, &tree, file->path, false);
    else if (file->use == APP_COMPOSE_WRITABLE && strchr(basename(file->path), '.') != NULL)
        (void)up_error_at(listing->document, file->line, file->path,
                          "is missing, so the container engine creates a folder with that name");
    /* Whatever the VM stores at a writable path is treated as data. */
    bool is_missing = file->use == APP_COMPOSE_WRITABLE && type == 0;
    bool is_top = strcmp(file->path, ".") == 0;
    if (is_missing && file->must_exist && !is_top) {
        add_empty_folder(listing, UP_COMPOSE_FOLDER, file->path);
    } else if (is_missing) {
        (void)fprintf(listing->manifest, "D none - " UP_COMPOSE_FOLDER "%s%s\n", is_top ? "" : "/",
                      is_top ? "" : file->path);
        listing->files->lines++;
    }
    summarize(listing, file->path, tree.is_data);
}

static void add_compose(struct listing *listing)
{
    const struct up_source *source = listing->source;
    char names[APP_COMPOSE_DOCUMENTS_MAX * (APP_PATH_MAX + 1)] = "";
    listing->document = source->compose_files;
    for (size_t i = 0; i < source->compose_count; i++) {
        const struct up_document *file = &source->compose_files[i];
        const char *name = i == 0 ? UP_COMPOSE_NAME : file->path;
        add_compose_text(listing, name, file->text.bytes, file->text.size);
        (void)snprintf(strchr(names, '\0'), sizeof(names) - strlen(names), "%s%.240s",
                       i > 0 ? ":" : "", name);
    }
    if (source->env.bytes != NULL)
        add_compose_text(listing, ".env", source->env.bytes, source->env.size);
    for (size_t i = 0; i < source->compose.file_count; i++) {
        if (source->env_files[i].bytes != NULL)
            add_compose_text(listing, source->compose.files[i].path, source->env_files[i].bytes,
                             source->env_files[i].size);
    }
    for (size_t i = 0; i < source->compose.file_count && listing->code == CLI_OK; i++) {
        const struct app_compose_file *file = &source->compose.files[i];
        if (file->use == APP_COMPOSE_IN_VM)
            add_empty_folder(listing, "", file->path);
        else
            add_compose_file(listing, file);
    }
    add_text(listing, "/etc/compose/", "files", MODE_PLAIN, input_string(names));
    add_text(listing, "/etc/compose/", "external", MODE_PLAIN,
             input_string(source->compose.external));
    (void)up_files_add(listing->files, "", "compose", input_string(""));
}

int up_files_list(struct up_files *files, const struct up_source *source)
{
    struct up_text manifest;
    struct listing listing = {source, files,
                              allocated(open_memstream(&manifest.bytes, &manifest.size)),
                              json_object(), .document = &source->recipe_file};
    files->free_bytes = UINT64_MAX;
    files->summary = json_array();
    files->removed = json_array();
    for (size_t i = 0; i < source->recipe.file_count; i++) {
        const struct app_file *file = &source->recipe.files[i];
        listing.line = file->line;
        if (file->text != NULL)
            add_text(&listing, "", file->path,
                     strncmp(file->text, "#!", 2) == 0 ? MODE_PROGRAM : MODE_PLAIN,
                     input_string(file->text));
        else
            add_path(&listing, &(struct tree){.from = file->from, .to = file->path}, file->from,
                     false);
        summarize(&listing, file->text == NULL && !source->is_compose ? file->from : NULL, false);
    }
    if (source->is_compose)
        add_compose(&listing);
    if (ferror(listing.manifest) != 0 || fclose(listing.manifest) != 0)
        (void)allocated(NULL);
    (void)up_files_add(files, "", "manifest", ppn_slice(manifest.bytes, manifest.size));
    files->wanted = memset(allocated(malloc(files->lines + 1)), true, files->lines + 1);
    free(manifest.bytes);
    json_decref(listing.names);
    return listing.code;
}

int up_files_check_space(const struct up_files *files)
{
    char needed[CLI_TEXT_MAX], available[CLI_TEXT_MAX];
    uint64_t bytes = 0;
    for (size_t i = 0; i < files->count; i++) {
        if (files->wanted[files->all[i].line])
            bytes += ((uint64_t)files->all[i].status.st_size / DISK_BLOCK + 1) * DISK_BLOCK;
    }
    if (bytes <= files->free_bytes)
        return CLI_OK;
    cli_size_text(bytes, needed);
    cli_size_text(files->free_bytes, available);
    (void)fprintf(stderr,
                  "ppn up: the files need %s, but the VM's disk has space for only %s. Nothing was "
                  "sent. Enlarge the disk with ppn resize, or give a new VM a larger --disk\n",
                  needed, available);
    return CLI_FAILED;
}

void up_files_free(struct up_files *files)
{
    for (size_t i = 0; i < files->count; i++) {
        free(files->all[i].name);
        free(files->all[i].text);
        free(files->all[i].from);
    }
    free(files->all);
    free(files->wanted);
    json_decref(files->summary);
    json_decref(files->removed);
}
