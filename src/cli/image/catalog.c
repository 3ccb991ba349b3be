// SPDX-License-Identifier: ISC
#include "cli/image/catalog.h"

#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/image/published.h"
#include "lib/base/json.h"
#include "lib/base/name.h"
#include "lib/input/text.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"

static bool are_names(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = json_string_value(json_array_get(list, i));
        if (name == NULL || !ppn_image_name_valid(name))
            return false;
    }
    return json_is_array(list);
}

static bool is_web_url(const char *url)
{
    return url != NULL && (input_begins(input_string(url), "https://") ||
                           input_begins(input_string(url), "http://"));
}

static bool are_urls(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (!is_web_url(json_string_value(json_array_get(list, i))))
            return false;
    }
    return json_is_array(list);
}

/* Describes what is wrong with a catalog entry, or returns NULL if it is valid. */
static const char *fault_of(json_t *entry, json_error_t *why)
{
    const char *name = NULL, *url = NULL, *checksums = NULL, *sha256 = NULL, *description = NULL;
    const char *cpu_type = NULL;
    json_t *aliases = NULL, *mirrors = NULL;
    if (json_unpack_ex(entry, why, JSON_STRICT, "{s:s,s:s,s?s,s?s,s?s,s?o,s?o,s?s}", "name", &name,
                       "url", &url, "checksums", &checksums, "sha256", &sha256, "description",
                       &description, "aliases", &aliases, "mirrors", &mirrors, "cpu_type",
                       &cpu_type) != 0)
        return why->text;
    if (!ppn_image_name_valid(name))
        return "a name must have 1 to 63 characters from a-z, 0-9, '-' and '.'";
    if (aliases != NULL && !are_names(aliases))
        return "write \"aliases\" as a list of names, like [\"debian\"]";
    if (!is_web_url(url))
        return "\"url\" must begin with https:// or http://";
    if (mirrors != NULL && !are_urls(mirrors))
        return "write \"mirrors\" as a list of URLs that begin with https:// or http://";
    if ((checksums == NULL) == (sha256 == NULL))
        return "give either \"checksums\" or \"sha256\"";
    if (checksums != NULL && checksums[0] == '\0')
        return "\"checksums\" must name a file, like \"SHA256SUMS\"";
    if (sha256 != NULL && !cli_is_checksum(input_string(sha256)))
        return "\"sha256\" must have 64 hexadecimal digits";
    return NULL;
}

static enum ppn_error add_entries(json_t *catalog, const json_t *entries,
                                  struct ppn_failure *failure)
{
    json_error_t why;
    if (!json_is_array(entries))
        return ppn_fail(failure, PPN_ERROR_INVALID, "write it as {\"images\": [...]}");
    for (size_t i = 0; i < json_array_size(entries); i++) {
        json_t *entry = json_array_get(entries, i);
        const char *fault = fault_of(entry, &why);
        if (fault == NULL && ppn_json_item(entries, "name", cli_text(entry, "name")) != entry)
            fault = "an earlier image has the same name; rename one";
        if (fault != NULL)
            return ppn_fail(failure, PPN_ERROR_INVALID, "image %zu (%.63s): %s", i + 1,
                            cli_text(entry, "name"), fault);
    }
    for (size_t i = 0; i < json_array_size(entries); i++) {
        json_t *entry = json_array_get(entries, i);
        if (ppn_json_item(catalog, "name", cli_text(entry, "name")) == NULL &&
            json_array_append(catalog, entry) != 0)
            return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    return PPN_OK;
}

enum ppn_error cli_catalog_read(json_t *catalog, struct ppn_slice file, struct ppn_failure *failure)
{
    json_error_t why;
    size_t capacity = INPUT_TEXT_GROWTH * file.size + 1;
    char *text = malloc(capacity);
    if (text == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    struct ppn_writer writer = ppn_writer(text, capacity);
    struct ppn_failure cause;
    if (input_text(file, &writer, &cause) != PPN_OK) {
        free(text);
        return ppn_fail(failure, cause.code, "it %s", cause.text);
    }
    bool empty = input_trim(ppn_written(&writer)).size == 0;
    json_t *root = json_loadb(text, writer.size, JSON_REJECT_DUPLICATES, &why);
    free(text);
    if (empty)
        return PPN_OK;
    if (root == NULL) /* jansson quotes the text "near" the fault, which may be a password */
        return ppn_fail(failure, PPN_ERROR_INVALID, "line %d is not valid JSON: %.*s", why.line,
                        (int)input_find(input_string(why.text), " near "), why.text);
    enum ppn_error error = add_entries(catalog, json_object_get(root, "images"), failure);
    json_decref(root);
    return error;
}

static bool load_file(json_t *catalog, const char *path, struct ppn_failure *failure)
{
    struct ppn_failure fault;
    uint8_t *bytes = NULL;
    size_t size = 0;
    if (os_file_read(path, CLI_CATALOG_FILE_MAX, &bytes, &size, &fault) != PPN_OK) {
        (void)ppn_fail(failure, fault.code, "the image catalog: %s", fault.text);
        return false;
    }
    enum ppn_error error = cli_catalog_read(catalog, ppn_slice(bytes, size), &fault);
    free(bytes);
    if (error != PPN_OK)
        (void)ppn_fail(failure, error, "%s: %s", path, fault.text);
    return error == PPN_OK;
}

static bool find_shipped(char path[static OS_PROGRAM_MAX])
{
    return os_process_own_file("../share/ppn/images.json", path) && os_file_exists(path);
}

json_t *cli_catalog_load(struct ppn_failure *failure)
{
    char shipped[OS_PATH_MAX];
    const char *chosen = getenv("PPN_IMAGE_CATALOG");
    json_t *catalog = json_array();
    bool fine = true;
    if (chosen != NULL && chosen[0] != '\0') {
        fine = load_file(catalog, chosen, failure);
    } else {
        if (os_file_exists(CLI_CATALOG_OWNERS_FILE))
            fine = load_file(catalog, CLI_CATALOG_OWNERS_FILE, failure);
        if (fine && find_shipped(shipped))
            fine = load_file(catalog, shipped, failure);
    }
    if (fine)
        return catalog;
    json_decref(catalog);
    return NULL;
}

/* Normalizes a typed name as cli_catalog_find describes. Returns false if it is too long for a
 * name. */
static bool plain_form(const char *typed, char name[static PPN_NAME_MAX + 1])
{
    static const char latest[] = ":latest";
    struct ppn_slice text = input_string(typed);
    if (input_find(text, latest) + strlen(latest) == text.size)
        text.size -= strlen(latest);
    bool fits = input_copy(name, PPN_NAME_MAX + 1, text);
    for (char *c = name; *c != '\0'; c++)
        *c = (char)(*c == ':' || *c == '/' ? '-' : input_lower((uint8_t)*c));
    return fits;
}

const json_t *cli_catalog_find(const json_t *catalog, const char *typed)
{
    char name[PPN_NAME_MAX + 1];
    if (!plain_form(typed, name))
        return NULL;
    const json_t *found = ppn_json_item(catalog, "name", name);
    for (size_t i = 0; found == NULL && i < json_array_size(catalog); i++) {
        const json_t *aliases = json_object_get(json_array_get(catalog, i), "aliases");
        for (size_t k = 0; k < json_array_size(aliases); k++) {
            if (strcmp(json_string_value(json_array_get(aliases, k)), name) == 0)
                found = json_array_get(catalog, i);
        }
    }
    return found;
}

/* Returns the length of the two names' longest common subsequence. */
static size_t shared_letters(const char *typed, const char *name)
{
    size_t row[PPN_NAME_MAX + 1] = {0}, size = strlen(name);
    for (; *typed != '\0'; typed++) {
        size_t diagonal = 0;
        for (size_t k = 1; k <= size; k++) {
            size_t above = row[k];
            if (*typed == name[k - 1])
                row[k] = diagonal + 1;
            else if (row[k - 1] > above)
                row[k] = row[k - 1];
            diagonal = above;
        }
    }
    return row[size];
}

const char *cli_catalog_nearest(const json_t *catalog, const char *typed)
{
    char plain[PPN_NAME_MAX + 1];
    const char *nearest = NULL;
    (void)plain_form(typed, plain);
    size_t best = strlen(plain) * 2 / 3;
    for (size_t i = 0; i < json_array_size(catalog); i++) {
        const char *name = cli_text(json_array_get(catalog, i), "name");
        size_t shared = shared_letters(plain, name);
        if (shared > best) {
            best = shared;
            nearest = name;
        }
    }
    return nearest;
}
