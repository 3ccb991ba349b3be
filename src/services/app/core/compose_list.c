// SPDX-License-Identifier: ISC
#include "services/app/core/compose_list.h"

#include "services/app/core/compose_reading.h"

struct entries {
    size_t count;
    struct ppn_slice at[APP_COMPOSE_DOCUMENTS_MAX];
};

/* Without a separator, Compose uses a colon on Linux and a semicolon on Windows. Returns false if
 * there are too many entries. */
static bool split(struct ppn_slice rest, struct ppn_slice separator, struct entries *entries)
{
    size_t width = separator.size > 0 ? separator.size : 1;
    while (rest.size > 0) {
        size_t end = 0;
        while (end + width <= rest.size &&
               !(separator.size > 0 ? ppn_slice_equal(ppn_slice(rest.data + end, width), separator)
                                    : input_only(ppn_slice(rest.data + end, 1), ":;")))
            end++;
        bool is_last = end + width > rest.size;
        struct ppn_slice entry = input_trim(ppn_slice(rest.data, is_last ? rest.size : end));
        rest = input_after(rest, is_last ? rest.size : end + width);
        if (entry.size > 0 && entries->count == APP_COMPOSE_DOCUMENTS_MAX)
            return false;
        if (entry.size > 0)
            entries->at[entries->count++] = entry;
    }
    return true;
}

static const char *clean_entry(struct ppn_slice entry, char clean[static APP_PATH_MAX + 1])
{
    char path[COMPOSE_VALUE_MAX];
    return input_copy(path, sizeof(path), entry) ? app_path_clean(path, clean)
                                                 : "is too long; shorten it";
}

static bool refuse(struct ppn_failure *failure, struct ppn_slice entry, const char *cause)
{
    (void)ppn_fail(failure, PPN_ERROR_INVALID, "%.*s in COMPOSE_FILE %s",
                   entry.size < 80 ? (int)entry.size : 80, (const char *)entry.data, cause);
    return false;
}

/* The list does not begin with the user's file, so it must not mention that file among others. */
static bool check_unlisted(const struct entries *entries, const char *name,
                           struct ppn_failure *failure)
{
    for (size_t i = 0; i < entries->count; i++) {
        for (struct ppn_slice rest = entries->at[i]; rest.size > 0;) {
            struct ppn_slice path = input_trim(compose_take_last(&rest, ','));
            if (!ppn_slice_equal(compose_take_last(&path, '/'), input_string(name)))
                continue;
            if (input_has(entries->at[i], ","))
                return refuse(failure, entries->at[i],
                              "is one name to Compose; add the line COMPOSE_PATH_SEPARATOR=,");
            if (entries->count > 1)
                return refuse(failure, entries->at[0],
                              i > 0 ? "comes first; use that file, and PPN merges the others"
                                    : "has a folder in its name; list the files as they are "
                                      "named from that folder");
        }
    }
    return true;
}

static bool add_overrides(const struct entries *entries, struct app_compose_list *list,
                          struct ppn_failure *failure)
{
    for (size_t i = 1; i < entries->count; i++) {
        const char *cause = clean_entry(entries->at[i], list->overrides[list->count++]);
        /* The guest's own list is separated by colons. */
        if (cause == NULL && input_has(entries->at[i], ":"))
            cause = "has a colon; rename the file, or correct COMPOSE_PATH_SEPARATOR";
        if (cause != NULL)
            return refuse(failure, entries->at[i], cause);
    }
    return true;
}

bool app_compose_list_read(const struct app_env *env, const char *name,
                           struct app_compose_list *list, struct ppn_failure *failure)
{
    char first[APP_PATH_MAX + 1];
    struct entries entries = {};
    *list = (struct app_compose_list){};
    if (!split(app_env_value(env, "COMPOSE_FILE"), app_env_value(env, "COMPOSE_PATH_SEPARATOR"),
               &entries)) {
        (void)ppn_fail(failure, PPN_ERROR_TOO_BIG,
                       "COMPOSE_FILE can list at most %d files; merge some of them",
                       APP_COMPOSE_DOCUMENTS_MAX);
        return false;
    }
    if (entries.count == 0)
        return true;

    list->listed = APP_COMPOSE_LISTED;
    if (name == NULL)
        return entries.count == 1 ||
               refuse(failure, entries.at[1],
                      "did not come with the Compose file; merge the files into one and remove "
                      "COMPOSE_FILE, or set the app up from the project's folder");
    if (clean_entry(entries.at[0], first) == NULL && strcmp(first, name) == 0)
        return add_overrides(&entries, list, failure);

    list->listed = APP_COMPOSE_UNLISTED;
    return check_unlisted(&entries, name, failure);
}
