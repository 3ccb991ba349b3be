// SPDX-License-Identifier: ISC
#include "lib/host/rsync_filter.h"

#include <fnmatch.h>

#include "lib/base/name.h"
#include "lib/base/text.h"

void host_rsync_add(struct host_rsync_filter *filter, const char *rule)
{
    if (rule != NULL && rule[0] != '\0' && filter->count < HOST_RSYNC_RULES_MAX)
        filter->rules[filter->count++] = rule;
}

/* A pattern with a final slash matches only folders, and one without a leading slash matches the
 * end of a path. Two stars match across slashes. Unlike in rsync, a single star in such a pattern
 * does too. */
static bool matches(const char *rule, const char *path, bool is_folder)
{
    char pattern[HOST_RSYNC_PATH_MAX];
    size_t size = strlen(rule);
    if (size == 0 || !ppn_text_copy(pattern, sizeof(pattern), rule))
        return false;

    if (pattern[size - 1] == '/' && !is_folder)
        return false;
    if (pattern[size - 1] == '/')
        pattern[size - 1] = '\0';

    int flags = strstr(pattern, "**") != NULL ? 0 : FNM_PATHNAME;
    if (pattern[0] == '/')
        return fnmatch(pattern, path, flags) == 0;
    for (const char *slash = path; slash != NULL; slash = strchr(slash + 1, '/')) {
        if (fnmatch(pattern, slash + 1, flags) == 0)
            return true;
    }
    return false;
}

/* The first rule that matches decides. */
static bool excludes_entry(const struct host_rsync_filter *filter, const char *path, bool is_folder)
{
    for (uint64_t i = 0; i < filter->count; i++) {
        const char *rule = filter->rules[i];
        bool includes = ppn_begins(rule, "+ ");
        if (matches(includes || ppn_begins(rule, "- ") ? rule + 2 : rule, path, is_folder))
            return !includes;
    }
    return false;
}

/* rsync does not enter a folder that is excluded, whatever the rules say about its content. */
bool host_rsync_excludes(const struct host_rsync_filter *filter, const char *file)
{
    char path[HOST_RSYNC_PATH_MAX];
    if (file[0] != '/' || !ppn_text_copy(path, sizeof(path), file))
        return false;

    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (excludes_entry(filter, path, true))
            return true;
        *slash = '/';
    }
    return excludes_entry(filter, path, false);
}
