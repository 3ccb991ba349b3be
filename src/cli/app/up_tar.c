// SPDX-License-Identifier: ISC
#include "cli/app/up_tar.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "cli/common/cli_print.h"
#include "cli/vm/export_file.h"
#include "input/text.h"
#include "os/os_process.h"

#define COMPOSE_NAME "compose.yaml"

enum { NAME_TEXT = 3 * APP_PATH_MAX, MODE_PLAIN = 0644, MODE_PROGRAM = 0755 };

/* After the first error, which is printed, nothing more is added. */
struct packing {
    const struct up_source *source;
    FILE *tar;
    size_t files, bytes;
    int code;
    const struct up_document *document; /* what is being packed, for messages */
    uint32_t line;
};

static void refuse(struct packing *packing, const char *path, const char *cause)
{
    if (packing->code == CLI_OK)
        packing->code = up_tell(packing->document->path, packing->line, "%s %s", path, cause);
}

static void refuse_too_much(struct packing *packing, const char *path)
{
    if (packing->code == CLI_OK)
        packing->code = up_tell(packing->document->path, packing->line,
                                "%s is too much: ppn up sends at most %d MiB in %d files. Move it "
                                "out of this folder, and then copy it into the VM with ppn cp",
                                path, UP_TAR_BYTES_MAX >> 20, UP_TAR_FILES_MAX);
}

static void refuse_failure(struct packing *packing, const char *path, const struct ppn_failure *why)
{
    if (why->code == PPN_ERROR_TOO_BIG)
        refuse_too_much(packing, path);
    else
        refuse(packing, path, why->text);
}

/* The file's name in the tar is `folder` followed by `name`. */
static void add(struct packing *packing, const char *folder, const char *name, unsigned mode,
                struct ppn_slice bytes)
{
    static const char zeros[EXPORT_BLOCK];
    char header[EXPORT_BLOCK], whole[NAME_TEXT];
    (void)snprintf(whole, sizeof(whole), "%s%s", folder, name);
    if (!export_tar_header(whole, mode, bytes.size, header))
        refuse(packing, name, "is too long; shorten it");
    if (packing->code != CLI_OK)
        return;
    (void)fwrite(header, 1, sizeof(header), packing->tar);
    (void)fwrite(bytes.data, 1, bytes.size, packing->tar);
    (void)fwrite(zeros, 1, -bytes.size % EXPORT_BLOCK, packing->tar);
}

static void add_string(struct packing *packing, const char *folder, const char *name,
                       const char *text)
{
    add(packing, folder, name, MODE_PLAIN, input_string(text));
}

static void add_lines(struct packing *packing, const char *name, const char *const *lines,
                      size_t count)
{
    static char text[APP_YAML_FILE_MAX * INPUT_TEXT_GROWTH];
    struct ppn_writer out = ppn_writer(text, sizeof(text));
    for (size_t i = 0; i < count; i++) {
        ppn_write(&out, input_string(lines[i]));
        ppn_write_u8(&out, '\n');
    }
    if (out.overflow)
        refuse_too_much(packing, name);
    add(packing, "", name, MODE_PLAIN, ppn_written(&out));
}

/* The engine reads neither UTF-16 nor a byte order mark in each of its files. */
static void add_compose_text(struct packing *packing, const char *name, const char *bytes,
                             size_t size)
{
    static char text[APP_YAML_FILE_MAX * INPUT_TEXT_GROWTH];
    struct ppn_writer out = ppn_writer(text, sizeof(text));
    input_text(ppn_slice(bytes, size), &out);
    add(packing, "files" UP_COMPOSE_FOLDER "/", name, MODE_PLAIN, ppn_written(&out));
}

/* ---- files beside the document ---- */

/* Whether a Compose file's path is packed by itself, and so not as a part of its folder. */
static bool is_packed_apart(const struct up_source *source, const char *path)
{
    bool named = strcmp(path, COMPOSE_NAME) == 0 || strcmp(path, ".env") == 0;
    for (size_t i = 0; i < source->compose.file_count; i++)
        named = named || strcmp(source->compose.files[i].path, path) == 0;
    return named;
}

/* Both are paths without a slash at the end: `from` below the document, `to` in the tar. */
static void add_found(struct packing *packing, struct up_beside *found, const char *from,
                      const char *to)
{
    bool is_data = strncmp(to, "data/", strlen("data/")) == 0;
    if (++packing->files > UP_TAR_FILES_MAX)
        refuse_too_much(packing, from);
    packing->bytes += found->size;
    if (found->folder == NULL) {
        add(packing, "", to, found->executable ? MODE_PROGRAM : MODE_PLAIN,
            ppn_slice(found->bytes, found->size));
        free(found->bytes);
        return;
    }
    for (struct dirent *entry; packing->code == CLI_OK && (entry = readdir(found->folder));) {
        char joined[NAME_TEXT], path[APP_PATH_MAX + 1], name[NAME_TEXT];
        struct up_beside inner;
        struct ppn_failure why;
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 ||
            (!is_data && strcmp(entry->d_name, ".git") == 0))
            continue;
        (void)snprintf(joined, sizeof(joined), "%s/%s", from, entry->d_name);
        (void)snprintf(name, sizeof(name), "%s/%s", to, entry->d_name);
        const char *cause = app_path_clean(joined, path);
        if (cause != NULL)
            refuse(packing, joined, cause);
        else if (!is_data && packing->document == &packing->source->compose_file &&
                 is_packed_apart(packing->source, path))
            continue;
        else if (up_open_beside(packing->document, path, UP_TAR_BYTES_MAX - packing->bytes, &inner,
                                &why) == PPN_OK)
            add_found(packing, &inner, path, name);
        else
            refuse_failure(packing, path, &why);
    }
    (void)closedir(found->folder);
}

static void add_recipe_file(struct packing *packing, const struct app_file *file)
{
    char to[NAME_TEXT];
    struct up_beside found;
    struct ppn_failure why;
    packing->line = file->line;
    (void)snprintf(to, sizeof(to), "files%s", file->path);
    if (file->text != NULL)
        add(packing, "files", file->path,
            strncmp(file->text, "#!", 2) == 0 ? MODE_PROGRAM : MODE_PLAIN,
            input_string(file->text));
    else if (up_open_beside(packing->document, file->from, UP_TAR_BYTES_MAX - packing->bytes,
                            &found, &why) == PPN_OK)
        add_found(packing, &found, file->from, to);
    else
        refuse_failure(packing, file->from, &why);
}

/* Returns whether it is a folder of data. */
static bool add_compose_file(struct packing *packing, const struct app_compose_file *file)
{
    char to[NAME_TEXT];
    struct up_beside found;
    struct ppn_failure why;
    bool is_env = file->use >= APP_COMPOSE_OPTIONAL_ENV, is_top = strcmp(file->path, ".") == 0;
    packing->line = file->line;
    if (strcmp(file->path, COMPOSE_NAME) == 0 ||
        (strcmp(file->path, ".env") == 0 && packing->source->env != NULL))
        return false;
    enum ppn_error error =
        up_open_beside(packing->document, file->path,
                       is_env ? APP_ENV_FILE_MAX : UP_TAR_BYTES_MAX - packing->bytes, &found, &why);
    if (error == PPN_ERROR_NOT_FOUND && file->use == APP_COMPOSE_WRITABLE) {
        if (strchr(basename(file->path), '.') != NULL)
            (void)up_tell(packing->document->path, file->line,
                          "%s is missing, so the engine makes a folder of that name", file->path);
    } else if (error != PPN_OK) {
        if (error != PPN_ERROR_NOT_FOUND || file->use != APP_COMPOSE_OPTIONAL_ENV)
            refuse_failure(packing, file->path, &why);
    } else if (is_env && found.folder == NULL) {
        add_compose_text(packing, file->path, found.bytes, found.size);
        free(found.bytes);
    } else {
        bool is_data = file->use == APP_COMPOSE_WRITABLE && found.folder != NULL;
        (void)snprintf(to, sizeof(to), "%s" UP_COMPOSE_FOLDER "%s%s", is_data ? "data" : "files",
                       is_top ? "" : "/", is_top ? "" : file->path);
        add_found(packing, &found, file->path, to);
        return is_data;
    }
    return false;
}

static void add_compose(struct packing *packing)
{
    const struct up_source *source = packing->source;
    const char *data[APP_FILES_MAX];
    size_t count = 0;
    packing->document = &source->compose_file;
    add_compose_text(packing, COMPOSE_NAME, source->compose_file.bytes, source->compose_file.size);
    if (source->env != NULL)
        add_compose_text(packing, ".env", source->env, source->env_size);
    for (size_t i = 0; i < source->compose.file_count; i++) {
        if (add_compose_file(packing, &source->compose.files[i]))
            data[count++] = source->compose.files[i].path;
    }
    add_lines(packing, "data-folders", data, count);
}

/* ---- the recipe ---- */

static void add_runner(struct packing *packing)
{
    char path[OS_PROGRAM_MAX] = "", *bytes;
    size_t size;
    (void)os_process_own_file("../share/ppn/ppn-app", path);
    if (!cli_read_file(path, APP_YAML_FILE_MAX, &bytes, &size)) {
        packing->code = CLI_FAILED;
        return;
    }
    add(packing, "", "ppn-app", MODE_PROGRAM, ppn_slice(bytes, size));
    free(bytes);
}

/* Recipes put secrets into the lines of $PPN_LOGINS. */
static bool is_password(const char *text)
{
    const char *at = text;
    while ((uint8_t)*at >= ' ' && *at != 0x7f)
        at++;
    return at > text && *at == '\0';
}

static void add_settings(struct packing *packing, const json_t *values)
{
    const struct app_recipe *recipe = &packing->source->recipe;
    const char *secrets[APP_SETTINGS_MAX];
    size_t count = 0;
    for (const struct app_setting *one = recipe->settings;
         one < recipe->settings + recipe->setting_count; one++) {
        bool given = json_object_get(values, one->name) != NULL;
        if (given && one->secret && !is_password(cli_text(values, one->name)))
            refuse(packing, one->name, "is a secret; give it one line of text, without tabs");
        if (given)
            add_string(packing, "settings/", one->name, cli_text(values, one->name));
        if (one->default_value != NULL)
            add_string(packing, "defaults/", one->name, one->default_value);
        if (one->secret)
            secrets[count++] = one->name;
    }
    add_lines(packing, "secrets", secrets, count);
}

static void add_recipe(struct packing *packing)
{
    const struct up_document *file = &packing->source->recipe_file;
    const struct app_recipe *recipe = &packing->source->recipe;
    char web[CLI_TEXT_MAX];
    add(packing, "", "recipe.yaml", MODE_PLAIN, ppn_slice(file->bytes, file->size));
    add_string(packing, "", "name", recipe->name);
    (void)snprintf(web, sizeof(web), "%u", recipe->web);
    if (recipe->web != 0)
        add_string(packing, "", "web", web);
    add_lines(packing, "packages", recipe->packages, recipe->package_count);
    for (size_t i = 0; i < APP_SCRIPTS; i++) {
        if (recipe->scripts[i][0] != '\0')
            add_string(packing, "scripts/", app_script_names[i], recipe->scripts[i]);
    }
    for (size_t i = 0; i < recipe->file_count; i++)
        add_recipe_file(packing, &recipe->files[i]);
}

int up_tar_make(const struct up_source *source, const json_t *values, const char *domain,
                FILE **tar)
{
    static const char end[2 * EXPORT_BLOCK];
    struct packing packing = {.source = source, .document = &source->recipe_file};
    int fd = memfd_create("recipe", MFD_CLOEXEC);
    packing.tar = fd >= 0 ? fdopen(fd, "w+") : NULL;
    if (packing.tar != NULL) {
        add_runner(&packing);
        add_settings(&packing, values);
        if (domain != NULL)
            add_string(&packing, "", "domain", domain);
        add_recipe(&packing);
        if (source->is_compose)
            add_compose(&packing);
        (void)fwrite(end, 1, sizeof(end), packing.tar);
    }
    if (packing.tar == NULL || fflush(packing.tar) != 0 || ferror(packing.tar) != 0) {
        (void)fputs("ppn up: out of memory\n", stderr);
        packing.code = CLI_FAILED;
    }
    if (packing.code != CLI_OK && packing.tar != NULL)
        (void)fclose(packing.tar);
    *tar = packing.code == CLI_OK ? packing.tar : NULL;
    return packing.code;
}
