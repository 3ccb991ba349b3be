// SPDX-License-Identifier: ISC
#include "cli/app/up_source.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "lib/input/name.h"
#include "lib/input/text.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "services/app/core/compose_list.h"

#define SHIPPED "../share/ppn/recipes"
#define ENDING  ".yaml"

int up_error(const char *path, uint32_t line, const char *format, ...)
{
    char cause[PATH_MAX], text[2 * PATH_MAX], number[CLI_TEXT_MAX] = "";
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(cause, sizeof(cause), format, arguments);
    va_end(arguments);
    if (line > 0)
        (void)snprintf(number, sizeof(number), ", line %u", line);
    (void)snprintf(text, sizeof(text), "%.1000s%s: %s",
                   strcmp(path, "-") == 0 ? "standard input" : path, number, cause);
    cli_clean(text);
    (void)fprintf(stderr, "ppn up: %s\n", text);
    return CLI_USAGE;
}

static int print_error(const char *path, const struct app_mistake *mistake)
{
    return up_error(path, mistake->line, "%s", mistake->why.text);
}

int up_error_at(const struct up_document *document, uint32_t line, const char *path,
                const char *cause)
{
    return up_error(document[line / APP_COMPOSE_LINE_OFFSET].path, line % APP_COMPOSE_LINE_OFFSET,
                    "%s%s%s", path, path[0] != '\0' ? " " : "", cause);
}

static bool contains_path(const char *folder, const char *path)
{
    char real[PATH_MAX];
    size_t size = strcmp(folder, "/") == 0 ? 0 : strlen(folder);
    return path != NULL && realpath(path, real) != NULL && strncmp(real, folder, size) == 0 &&
           (real[size] == '\0' || real[size] == '/');
}

/* A downloaded file often ends up in a home folder, and must not be able to send the keys stored
 * there. Under sudo, HOME is not the home of the folder's owner. */
static bool contains_home(const char *folder)
{
    struct stat status;
    const struct passwd *owner = stat(folder, &status) == 0 ? getpwuid(status.st_uid) : NULL;
    return contains_path(folder, getenv("HOME")) ||
           (owner != NULL && contains_path(folder, owner->pw_dir));
}

/* Checks the file's type before opening it, because opening a device or a pipe has side effects. */
static enum ppn_error open_beneath(const char *folder, const char *path, int *fd,
                                   struct stat *status)
{
    enum ppn_error error = os_file_open_beneath(folder, path, O_PATH | O_NOFOLLOW, 0, fd, NULL);
    if (error != PPN_OK || fstat(*fd, status) != 0)
        return error != PPN_OK ? error : PPN_ERROR_IO;
    if (!S_ISREG(status->st_mode))
        return PPN_OK;
    (void)close(*fd);
    return os_file_open_beneath(folder, path, O_RDONLY | O_NONBLOCK, 0, fd, NULL);
}

int up_open_beside(const struct up_document *document, const char *path, bool any_type,
                   struct stat *status, struct ppn_failure *failure)
{
    int fd = -1;
    enum ppn_error error = open_beneath(document->folder, path, &fd, status);
    if (document->folder[0] == '\0')
        (void)ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                       "did not come with this file; put both into one folder on a machine of the "
                       "pool, and run ppn up there");
    else if (error == PPN_ERROR_NOT_FOUND)
        (void)ppn_fail(failure, error, "is missing; put it into the folder of this file");
    else if (error != PPN_OK ? errno == ELOOP : !any_type && S_ISLNK(status->st_mode))
        (void)ppn_fail(
            failure, PPN_ERROR_INVALID,
            "is a symbolic link, or its path contains one; replace the link with the file itself");
    else if (error != PPN_OK)
        (void)ppn_fail(failure, error, "cannot be read: %s%s", strerror(errno),
                       errno == EACCES ? "; run this with sudo" : "");
    else if (document->in_home)
        (void)ppn_fail(failure, PPN_ERROR_REFUSED,
                       "is not sent from a home folder, which may contain keys; move this file and "
                       "everything it needs into a separate folder");
    else if (!any_type && !S_ISREG(status->st_mode) && !S_ISDIR(status->st_mode))
        (void)ppn_fail(failure, PPN_ERROR_INVALID, "is neither a file nor a folder; remove it");
    else
        return fd;
    os_close(&fd);
    return -1;
}

bool up_read_beside(const struct up_document *document, const char *path, struct up_text *text,
                    struct ppn_failure *failure)
{
    struct stat status;
    *failure = (struct ppn_failure){0};
    int fd = up_open_beside(document, path, false, &status, failure);
    if (fd < 0)
        return false;
    if (S_ISDIR(status.st_mode)) /* some people name their Python environment .env */
        (void)ppn_fail(failure, PPN_ERROR_NOT_FOUND, "is a folder; name a file");
    else if (status.st_size > APP_YAML_FILE_MAX)
        (void)ppn_fail(failure, PPN_ERROR_TOO_BIG, "is too large: the limit is %d KiB",
                       APP_YAML_FILE_MAX / 1024);
    else
        *text = (struct up_text){malloc((size_t)status.st_size + 1), (size_t)status.st_size};
    if (failure->code == PPN_OK &&
        (text->bytes == NULL || read(fd, text->bytes, text->size + 1) != status.st_size)) {
        (void)ppn_fail(failure, PPN_ERROR_IO, "cannot be read, or is being changed; try again");
        text->size = 0;
    }
    (void)close(fd);
    return failure->code == PPN_OK;
}

static int load(struct up_document *document, const char *path)
{
    char copy[PATH_MAX];
    (void)ppn_text_copy(document->path, sizeof(document->path), path);
    (void)ppn_text_copy(copy, sizeof(copy), path);
    if (!cli_read_file(path, APP_YAML_FILE_MAX, &document->text.bytes, &document->text.size))
        return CLI_FAILED;
    /* /dev/stdin and /dev/fd/N are not in a folder with the user's other files. */
    if (strcmp(path, "-") == 0 || realpath(dirname(copy), document->folder) == NULL ||
        strcmp(document->folder, "/dev") == 0 || strncmp(document->folder, "/proc/", 6) == 0)
        document->folder[0] = '\0';
    document->in_home = contains_home(document->folder);
    return app_yaml_load(&document->yaml, ppn_slice(document->text.bytes, document->text.size))
               ? CLI_OK
               : print_error(document->path, &document->yaml.mistake);
}

static bool find_shipped(const char *name, char path[static OS_PROGRAM_MAX])
{
    char relative[sizeof(SHIPPED "/" ENDING) + PPN_NAME_MAX];
    return ppn_name_valid(name) &&
           snprintf(relative, sizeof(relative), SHIPPED "/%s" ENDING, name) > 0 &&
           os_process_own_file(relative, path) && os_file_exists(path);
}

static int read_recipe(struct up_source *source)
{
    struct up_document *file = &source->recipe_file;
    if (!app_recipe_read(&file->yaml, &source->recipe))
        return print_error(file->path, &file->yaml.mistake);
    (void)ppn_text_copy(source->vm_name, sizeof(source->vm_name), source->recipe.name);
    return CLI_OK;
}

/* ---- Compose ---- */

static int parse_env(struct app_env *env, const char *path, struct up_text text)
{
    struct app_mistake mistake;
    if (strcmp(path, "-") == 0)
        path =
            /* The web UI sends this file on standard input, which would mean nothing to its
             * user. */
            ".env";
    if (!app_env_read(env, ppn_slice(text.bytes, text.size), &mistake))
        return print_error(path, &mistake);
    if (env->warning.why.code != PPN_OK)
        (void)print_error(path, &env->warning);
    return CLI_OK;
}

static int read_env(struct up_source *source, const char *env_path, struct app_env *env)
{
    struct ppn_failure why;
    if (env_path != NULL &&
        !cli_read_file(env_path, APP_ENV_FILE_MAX, &source->env.bytes, &source->env.size))
        return CLI_FAILED;
    if (env_path == NULL && !up_read_beside(source->compose_files, ".env", &source->env, &why) &&
        why.code != PPN_ERROR_NOT_FOUND)
        return up_error_at(source->compose_files, 0, ".env", why.text);
    return parse_env(env, env_path != NULL ? env_path : ".env", source->env);
}

/* Compose also expands variables in these files, using .env and the earlier files. */
static int read_env_files(struct up_source *source, const struct app_env *outer)
{
    struct app_env *envs[APP_FILES_MAX] = {0};
    int code = CLI_OK;
    for (size_t i = 0; code == CLI_OK && i < source->compose.file_count; i++) {
        const struct app_compose_file *file = &source->compose.files[i];
        struct ppn_failure why;
        if ((file->use != APP_COMPOSE_ENV && file->use != APP_COMPOSE_OPTIONAL_ENV) ||
            (strcmp(file->path, ".env") == 0 && source->env.bytes != NULL))
            continue;
        envs[i] = calloc(1, sizeof(*envs[i]));
        if (envs[i] == NULL) {
            code = up_error(file->path, 0, "out of memory");
        } else if (up_read_beside(source->compose_files, file->path, &source->env_files[i], &why)) {
            envs[i]->outer = outer;
            outer = envs[i];
            code = parse_env(envs[i], file->path, source->env_files[i]);
        } else if (why.code != PPN_ERROR_NOT_FOUND || file->use == APP_COMPOSE_ENV) {
            code = up_error_at(source->compose_files, file->line, file->path, why.text);
        }
    }
    for (size_t i = 0; i < APP_FILES_MAX; i++)
        free(envs[i]);
    return code;
}

static int read_override(struct up_source *source, const char *path, bool required)
{
    struct ppn_failure why;
    struct up_document *file = &source->compose_files[source->compose_count];
    (void)ppn_text_copy(file->path, sizeof(file->path), path);
    if (strcmp(path, UP_COMPOSE_NAME) == 0)
        return up_error(".env", 0, "%s must come first in COMPOSE_FILE", path);
    if (!up_read_beside(source->compose_files, file->path, &file->text, &why))
        return required || why.code != PPN_ERROR_NOT_FOUND
                   ? up_error_at(source->compose_files, 0, path, why.text)
                   : CLI_OK;
    file[-1].yaml.override = &file->yaml;
    source->compose_count++;
    /* A template may have only comments. */
    return app_yaml_load(&file->yaml, ppn_slice(file->text.bytes, file->text.size)) ||
                   file->yaml.is_empty
               ? CLI_OK
               : print_error(path, &file->yaml.mistake);
}

/* Reads the override files that "docker compose up" would merge with this file. This applies only
 * if this is the file that Compose would choose in its folder. */
static int read_overrides(struct up_source *source, const struct app_env *env)
{
    static const char *const usual[] = {"compose.override.yml", "compose.override.yaml",
                                        "docker-compose.override.yml",
                                        "docker-compose.override.yaml"};
    const char *path = source->compose_files->path, *slash = strrchr(path, '/'),
               *name = slash != NULL ? slash + 1 : path;
    struct app_compose_list list;
    struct ppn_failure why;
    int code = CLI_OK;
    if (!app_compose_list_read(env, source->compose_files->folder[0] != '\0' ? name : NULL, &list,
                               &why))
        return up_error(".env", 0, "%s", why.text);
    for (size_t i = 0; code == CLI_OK && i < list.count; i++)
        code = read_override(source, list.overrides[i], true);
    if (list.listed == APP_COMPOSE_UNLISTED) {
        (void)up_error(path, 0,
                       "COMPOSE_FILE in .env is not used, because it does not begin with %s", name);
    } else if (list.listed == APP_COMPOSE_NO_LIST &&
               app_is_among(name,
                            "compose.yaml compose.yml docker-compose.yaml docker-compose.yml")) {
        for (size_t i = 0;
             code == CLI_OK && source->compose_count == 1 && i < sizeof(usual) / sizeof(usual[0]);
             i++)
            code = read_override(source, usual[i], false);
    }
    return code;
}

/* Compose itself uses the folder's name, but two downloads are often in the same folder. Returns ""
 * if the file is in no folder. */
static const char *name_of_file(const struct up_document *file, char stem[static NAME_MAX + 1])
{
    const char *slash = strrchr(file->path, '/');
    if (file->folder[0] == '\0')
        return "";
    (void)ppn_text_copy(stem, NAME_MAX + 1, slash != NULL ? slash + 1 : file->path);
    char *dot = strrchr(stem, '.');
    *(dot != NULL ? dot : strchr(stem, '\0')) = '\0';
    bool usual = strcmp(stem, "compose") == 0 || strcmp(stem, "docker-compose") == 0;
    return usual ? strrchr(file->folder, '/') : stem;
}

/* Replaces each byte outside ASCII with '-'. Returns false if there is none. */
static bool keep_only_ascii(char *text)
{
    bool replaced = false;
    for (; *text != '\0'; text++) {
        replaced |= (uint8_t)*text > INT8_MAX;
        *text = (uint8_t)*text > INT8_MAX ? '-' : *text;
    }
    return replaced;
}

/* Digits that are left over from a name in another script say nothing about the project. */
static void name_vm(struct up_source *source, const struct app_env *env)
{
    char stem[NAME_MAX + 1], text[PATH_MAX] = "", unset[APP_ENV_NAME_SHOWN] = "";
    struct ppn_writer out = ppn_writer(text, sizeof(text) - 1);
    const char *in_file = source->compose.name[0] != '\0'
                              ? source->compose.name
                              : name_of_file(source->compose_files, stem);
    (void)app_env_expand(env, input_string("$COMPOSE_PROJECT_NAME"), &out, unset, NULL);
    if (text[0] == '\0' || strcmp(text, UP_COMPOSE_RECIPE) == 0) /* its value if it is not set */
        (void)ppn_text_copy(text, sizeof(text), in_file[0] != '\0' ? in_file : UP_COMPOSE_RECIPE);
    input_suggest_name(text, source->vm_name);
    if (keep_only_ascii(text) && strpbrk(source->vm_name, INPUT_LETTERS) == NULL)
        source->vm_name[0] = '\0';

    const char *const earlier[] = {source->compose.name, name_of_file(source->compose_files, stem),
                                   UP_COMPOSE_RECIPE};
    for (size_t i = 0; source->earlier_vm_name[0] == '\0'; i++) {
        (void)ppn_text_copy(text, sizeof(text), earlier[i]);
        (void)keep_only_ascii(text);
        input_suggest_name(text, source->earlier_vm_name);
    }
}

/* Links are not resolved, because a script may reach each new version through the same link. */
static void find_origin(struct up_source *source)
{
    const struct up_document *file = source->compose_files;
    char *here = get_current_dir_name();
    bool relative = file->path[0] != '/' && here != NULL;
    if (strcmp(file->path, "-") == 0)
        (void)ppn_text_copy(source->origin, sizeof(source->origin), "-");
    else if (file->folder[0] != '\0' &&
             snprintf(source->origin, sizeof(source->origin), "%s%s%s", relative ? here : "",
                      relative ? "/" : "", file->path) >= (int)sizeof(source->origin))
        source->origin[0] = '\0';
    free(here);
}

static int read_compose(struct up_source *source, const char *env_path)
{
    static struct app_env env;
    struct up_document *file = source->compose_files;
    struct app_compose *compose = &source->compose;
    struct app_recipe *recipe = &source->recipe;
    char shipped[OS_PROGRAM_MAX];
    int code = read_env(source, env_path, &env);
    if (code == CLI_OK)
        code = read_overrides(source, &env);
    if (code != CLI_OK)
        return code;
    if (!app_compose_read(&file->yaml, &env, compose))
        return up_error_at(file, file->yaml.mistake.line, "", file->yaml.mistake.why.text);
    code = read_env_files(source, &env);
    if (code != CLI_OK)
        return code;
    for (size_t i = 0; i < compose->warning_count; i++)
        (void)up_error_at(file, compose->warnings[i].line, "", compose->warnings[i].why.text);
    if (!find_shipped(UP_COMPOSE_RECIPE, shipped))
        return up_error(file->path, 0,
                        "the recipe for Compose files is missing; install PPN again");
    code = load(&source->recipe_file, shipped);
    if (code == CLI_OK)
        code = read_recipe(source);
    if (code != CLI_OK)
        return code;
    recipe->cpus = compose->cpus > recipe->cpus ? compose->cpus : recipe->cpus;
    recipe->web = compose->web;
    recipe->address = compose->address;
    recipe->port_count = compose->port_count;
    memcpy(recipe->ports, compose->ports, sizeof(recipe->ports));
    name_vm(source, &env);
    find_origin(source);
    return CLI_OK;
}

int up_source_read(struct up_source *source, const char *typed, const char *env_path)
{
    char shipped[OS_PROGRAM_MAX];
    bool is_shipped = find_shipped(typed, shipped);
    if (is_shipped && strcmp(typed, UP_COMPOSE_RECIPE) == 0)
        return up_error(typed, 0, "name your Compose file: ppn up compose.yaml");
    /* The web UI passes such names on, so they must never refer to a file on this machine. */
    if (!is_shipped && ppn_name_valid(typed)) {
        (void)up_error(typed, 0,
                       "there is no such recipe; see ppn up --list. To use a file, write ./%s",
                       typed);
        return CLI_NOT_FOUND;
    }
    int code = load(&source->recipe_file, is_shipped ? shipped : typed);
    if (code != CLI_OK)
        return code;
    source->is_compose = app_is_compose(&source->recipe_file.yaml);
    if (!source->is_compose)
        return env_path == NULL
                   ? read_recipe(source)
                   : up_error(typed, 0, "an .env file applies only to a Compose file; use --set");
    source->compose_files[source->compose_count++] = source->recipe_file;
    source->recipe_file = (struct up_document){0};
    return read_compose(source, env_path);
}

void up_source_free(struct up_source *source)
{
    app_yaml_free(&source->recipe_file.yaml);
    free(source->recipe_file.text.bytes);
    for (size_t i = 0; i < APP_COMPOSE_DOCUMENTS_MAX; i++) {
        app_yaml_free(&source->compose_files[i].yaml);
        free(source->compose_files[i].text.bytes);
    }
    for (size_t i = 0; i < APP_FILES_MAX; i++)
        free(source->env_files[i].bytes);
    free(source->env.bytes);
    memset(source, 0, sizeof(*source));
}

/* ---- the list ---- */

static json_t *recipe_json(const struct app_recipe *recipe)
{
    json_t *settings = json_array();
    for (const struct app_setting *one = recipe->settings;
         one < recipe->settings + recipe->setting_count; one++)
        (void)json_array_append_new(settings, json_pack("{s:s, s:s, s:s*, s:b}", "name", one->name,
                                                        "ask", one->ask, "default",
                                                        one->default_value, "secret", one->secret));
    return json_pack("{s:s, s:s, s:s, s:s, s:i, s:I, s:I, s:s, s:b, s:b, s:o}", "name",
                     recipe->name, "title", recipe->title, "description", recipe->description,
                     "system", recipe->system, "vcpus", recipe->cpus, "memory_bytes",
                     (json_int_t)recipe->memory_bytes, "disk_bytes", (json_int_t)recipe->disk_bytes,
                     "address", recipe->address, "web", recipe->web != 0, "compose",
                     strcmp(recipe->name, UP_COMPOSE_RECIPE) == 0, "settings", settings);
}

static void print_list(const struct cli *cli, const json_t *recipes)
{
    static const char *const heads[] = {"NAME", "WHAT"};
    struct cli_table table;
    cli_table_init(&table, heads, 2);
    for (size_t i = 0; i < json_array_size(recipes); i++) {
        const json_t *recipe = json_array_get(recipes, i);
        cli_cell(&table, CLI_BOLD, "%s%s", cli_text(recipe, "name"),
                 cli_flag(recipe, "compose") ? ENDING : "");
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(recipe, "title"));
    }
    cli_table_print(cli, &table, stdout);
}

int up_source_list(struct cli *cli)
{
    static struct up_source source;
    char pattern[OS_PROGRAM_MAX];
    glob_t found = {0};
    json_auto_t *recipes = json_array();
    int code = CLI_OK;
    if (os_process_own_file(SHIPPED "/*" ENDING, pattern))
        (void)glob(pattern, 0, NULL, &found);
    for (size_t i = 0; code == CLI_OK && i < found.gl_pathc; i++) {
        code = load(&source.recipe_file, found.gl_pathv[i]);
        if (code == CLI_OK)
            code = read_recipe(&source);
        if (code == CLI_OK)
            (void)json_array_append_new(recipes, recipe_json(&source.recipe));
        up_source_free(&source);
    }
    globfree(&found);
    if (code == CLI_OK && cli->json)
        cli_print_json(json_pack("{s:i, s:O}", "schema", 1, "recipes", recipes));
    else if (code == CLI_OK)
        print_list(cli, recipes);
    return code;
}
