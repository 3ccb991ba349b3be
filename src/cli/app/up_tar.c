// SPDX-License-Identifier: ISC
#include "cli/app/up_tar.h"

#include <stdlib.h>
#include <string.h>
#include <tar.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/vm/export_file.h"
#include "lib/input/text.h"
#include "lib/os/os_process.h"

enum { SHORT_NAME_MAX = 99, GNU_LONG_NAME = 'L', GNU_LONG_TARGET = 'K' };

static const char zeros[2 * EXPORT_BLOCK];

static void add_string(struct up_files *files, const char *folder, const char *name,
                       const char *text)
{
    (void)up_files_add(files, folder, name, input_string(text));
}

static int add_lines(struct up_files *files, const char *name, const char *const *lines,
                     size_t count)
{
    static char text[APP_YAML_FILE_MAX];
    struct ppn_writer out = ppn_writer(text, sizeof(text));
    for (size_t i = 0; i < count; i++) {
        ppn_write(&out, input_string(lines[i]));
        ppn_write_u8(&out, '\n');
    }
    (void)up_files_add(files, "", name, ppn_written(&out));
    return out.overflow ? up_error(name, 0, "they are larger than %zu KiB", sizeof(text) / 1024)
                        : CLI_OK;
}

static int add_runner(struct up_files *files)
{
    char path[OS_PROGRAM_MAX] = "", *bytes;
    size_t size;
    (void)os_process_own_file("../share/ppn/ppn-app", path);
    if (!cli_read_file(path, APP_YAML_FILE_MAX, &bytes, &size))
        return CLI_FAILED;
    (void)up_files_add(files, "", "ppn-app", ppn_slice(bytes, size));
    free(bytes);
    return CLI_OK;
}

/* Recipes put secrets into the lines of $PPN_LOGINS. */
static bool is_password(const char *text)
{
    const char *at = text;
    while ((uint8_t)*at >= ' ' && *at != 0x7f)
        at++;
    return at > text && *at == '\0';
}

static int add_settings(struct up_files *files, const struct up_source *source,
                        const json_t *values)
{
    const struct app_recipe *recipe = &source->recipe;
    const char *secrets[APP_SETTINGS_MAX];
    size_t count = 0;
    for (const struct app_setting *one = recipe->settings;
         one < recipe->settings + recipe->setting_count; one++) {
        bool given = json_object_get(values, one->name) != NULL;
        if (given && one->secret && !is_password(cli_text(values, one->name)))
            return up_error_at(&source->recipe_file, 0, one->name,
                               "is a secret; give it one line of text, without tabs");
        if (given)
            add_string(files, "settings/", one->name, cli_text(values, one->name));
        if (one->default_value != NULL)
            add_string(files, "defaults/", one->name, one->default_value);
        if (one->secret)
            secrets[count++] = one->name;
    }
    return add_lines(files, "secrets", secrets, count);
}

int up_tar_prepare(struct up_files *files, const struct up_source *source, const json_t *values,
                   const char *domain)
{
    const struct up_text *text = &source->recipe_file.text;
    const struct app_recipe *recipe = &source->recipe;
    char web[CLI_TEXT_MAX];
    int code = up_files_list(files, source);
    (void)up_files_add(files, "", "recipe.yaml", ppn_slice(text->bytes, text->size));
    add_string(files, "", "name", recipe->name);
    (void)snprintf(web, sizeof(web), "%u", recipe->web);
    if (recipe->web != 0)
        add_string(files, "", "web", web);
    if (recipe->data[0] != '\0')
        add_string(files, "", "data-folder", recipe->data);
    if (source->origin[0] != '\0')
        add_string(files, "", "origin", source->origin);
    if (domain != NULL)
        add_string(files, "", "domain", domain);
    for (size_t i = 0; i < APP_SCRIPTS; i++) {
        if (recipe->scripts[i][0] != '\0')
            add_string(files, "scripts/", app_script_names[i], recipe->scripts[i]);
    }
    if (code == CLI_OK)
        code = add_lines(files, "packages", recipe->packages, recipe->package_count);
    if (code == CLI_OK)
        code = add_settings(files, source, values);
    return code == CLI_OK ? add_runner(files) : code;
}

/* ---- writing; libarchive would load ICU at each start of ppn ---- */

static void write_padded(FILE *tar, const char *bytes, size_t size)
{
    (void)fwrite(bytes, 1, size, tar);
    (void)fwrite(zeros, 1, -size % EXPORT_BLOCK, tar);
}

static void write_if_long(FILE *tar, char type, const char *name)
{
    char header[EXPORT_BLOCK];
    if (strlen(name) <= SHORT_NAME_MAX)
        return;
    (void)export_tar_entry("././@LongLink", type,
                           &(struct stat){.st_size = (off_t)strlen(name) + 1}, "", header);
    write_padded(tar, header, sizeof(header));
    write_padded(tar, name, strlen(name) + 1);
}

/* A database that is copied while it runs would arrive damaged. */
static int write_content(FILE *tar, const struct up_file *file)
{
    static char bytes[128 * EXPORT_BLOCK];
    struct stat now;
    struct ppn_failure why;
    size_t left = (size_t)file->status.st_size;
    int fd = up_open_beside(file->document, file->from, false, &now, &why);
    if (fd < 0)
        return up_error_at(file->document, 0, file->from, why.text);
    for (ssize_t got;
         left > 0 && (got = read(fd, bytes, left < sizeof(bytes) ? left : sizeof(bytes))) > 0;
         left -= (size_t)got)
        (void)fwrite(bytes, 1, (size_t)got, tar);
    (void)fwrite(zeros, 1, -(size_t)file->status.st_size % EXPORT_BLOCK, tar);
    bool same = left == 0 && fstat(fd, &now) == 0 && now.st_size == file->status.st_size &&
                now.st_mtime == file->status.st_mtime &&
                now.st_mtim.tv_nsec == file->status.st_mtim.tv_nsec;
    (void)close(fd);
    return same ? CLI_OK
                : up_error_at(file->document, 0, file->from,
                              "is being changed, or cannot be read; stop what writes to it, and "
                              "repeat this command");
}

int up_tar_write(const struct up_files *files, FILE *tar)
{
    for (const struct up_file *file = files->all; file < files->all + files->count; file++) {
        char header[EXPORT_BLOCK];
        struct stat status = file->status;
        bool is_link = S_ISLNK(status.st_mode);
        const char *target = is_link ? file->text : "";
        if (!files->wanted[file->line])
            continue;
        status.st_size = is_link ? 0 : status.st_size;
        write_if_long(tar, GNU_LONG_TARGET, target);
        write_if_long(tar, GNU_LONG_NAME, file->name);
        (void)export_tar_entry(file->name,
                               (char)(is_link                   ? SYMTYPE
                                      : S_ISDIR(status.st_mode) ? DIRTYPE
                                                                : REGTYPE),
                               &status, target, header);
        write_padded(tar, header, sizeof(header));
        if (file->from == NULL)
            write_padded(tar, file->text, (size_t)status.st_size);
        else if (write_content(tar, file) != CLI_OK)
            return CLI_FAILED;
    }
    write_padded(tar, zeros, sizeof(zeros));
    return fflush(tar) == 0 ? CLI_OK : CLI_FAILED;
}
