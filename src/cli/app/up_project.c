// SPDX-License-Identifier: ISC
#include "cli/app/up_project.h"

#include <string.h>

#include "cli/app/up_guest.h"

/* Returns the rest of the next line that begins with `key`, or NULL. Start with *at = 0. */
static const char *next_value(const json_t *lines, const char *key, size_t *at)
{
    while (*at < json_array_size(lines)) {
        const char *line = json_string_value(json_array_get(lines, (*at)++));
        if (strncmp(line, key, strlen(key)) == 0)
            return line + strlen(key);
    }
    return NULL;
}

static const char *first_value(const json_t *lines, const char *key)
{
    const char *value = next_value(lines, key, &(size_t){});
    return value != NULL ? value : "";
}

/* An update may change an image's tag, digest or registry, so only the last part of its path
 * counts. */
static struct ppn_slice image_name(const char *image)
{
    const char *slash = strrchr(image, '/'), *name = slash != NULL ? slash + 1 : image;
    name += strspn(name, "\"'");
    return ppn_slice(name, strcspn(name, ":@\"'"));
}

struct overlap {
    uint32_t shared, missing;
};

/* Counts the images of `side` that `other` has too, and those that it does not have. */
static struct overlap compare_images(const json_t *lines, const char *side, const char *other)
{
    struct overlap overlap = {};
    const char *image, *candidate;
    for (size_t i = 0; (image = next_value(lines, side, &i)) != NULL;) {
        bool found = false;
        for (size_t k = 0; !found && (candidate = next_value(lines, other, &k)) != NULL;)
            found = ppn_slice_equal(image_name(image), image_name(candidate));
        overlap.shared += found;
        overlap.missing += !found;
    }
    return overlap;
}

static bool is_same_file(const char *before, const char *now)
{
    struct stat a, b;
    if (before[0] != '/' || now[0] != '/')
        return false;
    return strcmp(before, now) == 0 || (stat(before, &a) == 0 && stat(now, &b) == 0 &&
                                        a.st_dev == b.st_dev && a.st_ino == b.st_ino);
}

static bool is_same_project(const json_t *lines, const char *origin, bool named)
{
    const char *old_name = first_value(lines, "old-name "),
               *new_name = first_value(lines, "new-name "), *before = first_value(lines, "origin ");
    struct stat status;
    if (old_name[0] != '\0' && new_name[0] != '\0' &&
        (strcmp(old_name, UP_COMPOSE_RECIPE) != 0 || strcmp(new_name, UP_COMPOSE_RECIPE) != 0))
        return strcmp(old_name, new_name) == 0;
    if (is_same_file(before, origin))
        return true;
    /* Both files exist, and only their names have led to one VM. */
    if (!named && before[0] == '/' && stat(before, &status) == 0)
        return false;

    struct overlap old = compare_images(lines, "old-image ", "new-image "),
                   new = compare_images(lines, "new-image ", "old-image ");
    bool piped_again = named && strcmp(before, "-") == 0 && strcmp(origin, "-") == 0;
    return old.missing == 0 || new.missing == 0 || (piped_again && old.shared > 0);
}

int up_project_compare(struct cli *cli, const json_t *vm, const struct up_source *source,
                       const struct up_files *files, bool named, struct up_project_match *match)
{
    json_auto_t *lines = json_array();
    int code = up_guest_identify(cli, vm, files, lines);
    *match = (struct up_project_match){
        .same_file = is_same_file(first_value(lines, "origin "), source->origin),
        .same_project = is_same_project(lines, source->origin, named)};
    return code;
}
