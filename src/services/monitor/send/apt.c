// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "services/monitor/send/jobs.h"
#include "services/monitor/send/updates.h"

enum { APT_S = 300, APT_OUTPUT_MAX = 8 << 20 };

struct lists {
    const char *folder;
    int64_t newest_unix_ms;
};

/* apt gives the Release file of each source the time at which it was published. */
static bool note_age(void *context, const char *name)
{
    struct lists *lists = context;
    char path[OS_PATH_MAX];
    struct stat status;
    if (strstr(name, "Release") != NULL &&
        os_path_join(path, sizeof(path), lists->folder, name) == PPN_OK &&
        stat(path, &status) == 0 && status.st_mtime * 1000 > lists->newest_unix_ms)
        lists->newest_unix_ms = status.st_mtime * 1000;
    return true;
}

static enum ppn_error ask_apt(struct metrics_updates *updates, struct ppn_failure *failure)
{
    const char *const argv[] = {"apt-get", "--simulate", "dist-upgrade", NULL};
    struct os_child_config config = {.argv = argv,
                                     .environment = (const char *const *)environ,
                                     .output_max = APT_OUTPUT_MAX,
                                     .timeout = ppn_seconds(APT_S)};
    struct os_child_result result = {0};
    enum ppn_error error = os_child_run_sync(&config, &result, failure);
    if (error == PPN_OK && (!os_child_ok(&result) || result.truncated))
        error = ppn_fail(failure, PPN_ERROR_IO, "%s", result.text);
    *updates = alert_updates_count(result.out);
    os_child_result_free(&result);
    return error;
}

enum ppn_error alert_check_updates(const char *folder, const char *path,
                                   struct ppn_failure *failure)
{
    struct lists lists = {folder, 0};
    struct metrics_updates updates = {0};
    enum ppn_error error = PPN_OK;
    /* Without package lists, apt finds nothing to upgrade, which must not be reported as up to
     * date. */
    if (os_directory_each(folder, note_age, &lists, NULL) == PPN_OK && lists.newest_unix_ms > 0)
        error = ask_apt(&updates, failure);
    if (error != PPN_OK || lists.newest_unix_ms == 0) {
        (void)unlink(path);
        return error;
    }
    updates.lists_unix_ms = lists.newest_unix_ms;
    json_t *report = alert_updates_report(&updates);
    char *text = json_dumps(report, JSON_COMPACT);
    error = text != NULL ? os_file_replace(path, ppn_slice(text, strlen(text)), 0644, failure)
                         : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    free(text);
    json_decref(report);
    return error;
}
