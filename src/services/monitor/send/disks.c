// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "services/monitor/send/jobs.h"
#include "services/monitor/send/smart.h"

enum { SMARTCTL_S = 60, DEVICE_MAX = 32, TEXT_MAX = 64 };

struct check {
    const char *block;
    const json_t *before;
    json_t *rows;
    bool missing; /* smartctl is not installed */
};

static bool begins(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static bool read_file(const struct check *check, const char *name, const char *file,
                      char text[static TEXT_MAX])
{
    char path[OS_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s/%s", check->block, name, file);
    return os_file_read_text(path, text, TEXT_MAX) == PPN_OK;
}

static bool file_begins(const struct check *check, const char *name, const char *file,
                        const char *start)
{
    char text[TEXT_MAX];
    return read_file(check, name, file, text) && begins(text, start);
}

/* Returns the device type for smartctl, whose own probing may wake the disk. Any query through a
 * USB bridge may also wake it, so for such a disk this returns NULL, and the disk is skipped. */
static const char *type_of(const struct check *check, const char *name)
{
    char path[OS_PATH_MAX];
    if (begins(name, "nvme"))
        return file_begins(check, name, "hidden", "1") ? NULL : "nvme";
    if (!begins(name, "sd") || os_path_join(path, sizeof(path), check->block, name) != PPN_OK)
        return NULL;
    char *real = realpath(path, NULL);
    bool usb = real == NULL || strstr(real, "/usb") != NULL;
    free(real);
    if (usb)
        return NULL;
    return file_begins(check, name, "device/vendor", "ATA") ? "sat" : "scsi";
}

static json_t *query_smart(struct check *check, const char *name, const char *type)
{
    static const char asleep[] = "{\"smartctl\":{\"exit_status\":3}}";
    _Static_assert(ALERT_SMART_ASLEEP == 3, "as in the text above and the argument below");
    char device[DEVICE_MAX + 8];
    struct os_child_result result = {0};
    /* Even opening the device would wake a disk that the kernel has suspended. */
    if (file_begins(check, name, "device/power/runtime_status", "suspended"))
        return alert_smart_row(name, ppn_slice(asleep, strlen(asleep)), check->before);
    (void)snprintf(device, sizeof(device), "/dev/%s", name);
    const char *const argv[] = {"smartctl",
                                "--json=c",
                                "--nocheck=standby,3",
                                "--info",
                                "--health",
                                "--attributes",
                                "--log=devstat,7",
                                "--device",
                                type,
                                device,
                                NULL};
    struct os_child_config config = {.argv = argv,
                                     .environment = (const char *const *)environ,
                                     .timeout = ppn_seconds(SMARTCTL_S)};
    enum ppn_error error = os_child_run_sync(&config, &result, NULL);
    if (error == PPN_ERROR_NOT_FOUND || result.error == PPN_ERROR_NOT_FOUND)
        check->missing = true;
    json_t *row = alert_smart_row(name, result.out, check->before);
    os_child_result_free(&result);
    return row;
}

/* An eMMC has no SMART. SD cards, and the eMMC's hardware partitions for booting, are skipped. */
static void add_emmc(const struct check *check, const char *name)
{
    char model[TEXT_MAX], life[TEXT_MAX], reserve[TEXT_MAX];
    if (strstr(name, "boot") == NULL && read_file(check, name, "device/name", model) &&
        read_file(check, name, "device/life_time", life) &&
        read_file(check, name, "device/pre_eol_info", reserve))
        (void)json_array_append_new(check->rows, alert_emmc_row(name, model, life, reserve));
}

static bool add_disk(void *context, const char *name)
{
    struct check *check = context;
    const char *type = strlen(name) <= DEVICE_MAX ? type_of(check, name) : NULL;
    if (type != NULL)
        (void)json_array_append_new(check->rows, query_smart(check, name, type));
    else if (begins(name, "mmcblk"))
        add_emmc(check, name);
    return json_array_size(check->rows) < ALERT_DISKS_MAX;
}

json_t *alert_ask_disks(const char *block, const json_t *before, struct ppn_failure *failure)
{
    json_auto_t *rows = json_array();
    struct check check = {block, before, rows, false};
    if (os_directory_each(block, add_disk, &check, failure) != PPN_OK)
        return NULL;
    return json_pack("{s:i,s:b,s:O}", "version", 1, "smartctl", !check.missing, "disks", rows);
}

enum ppn_error alert_check_disks(const char *block, const char *path, struct ppn_failure *failure)
{
    json_t *before = json_load_file(path, 0, NULL);
    json_t *report = alert_ask_disks(block, before, failure);
    enum ppn_error error = failure->code;
    char *text = json_dumps(report, JSON_COMPACT);
    if (error == PPN_OK)
        error = text != NULL ? os_file_replace(path, ppn_slice(text, strlen(text)), 0644, failure)
                             : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    free(text);
    json_decref(report);
    json_decref(before);
    return error;
}
