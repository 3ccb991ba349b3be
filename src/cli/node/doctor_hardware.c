// SPDX-License-Identifier: ISC
#include "cli/node/doctor_hardware.h"

#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "lib/base/json.h"
#include "lib/host/battery.h"
#include "lib/host/hardware.h"
#include "lib/host/sensors.h"
#include "lib/os/os_child.h"
#include "lib/os/os_path.h"
#include "services/monitor/send/jobs.h"
#include "services/monitor/send/smart.h"
#include "services/problem/core/judge.h"
#include "services/problem/json/problem_json.h"

enum { KERNEL_LOG_MAX = 2 * 1024 * 1024, KERNEL_LOG_S = 15, PACKAGES_S = 5, LABEL_WIDTH = 18 };

/* Only root can query the disks, so a member's hourly disk report is tried first. */
static json_t *read_disks(const char *socket, const char *root)
{
    char path[OS_PATH_MAX];
    os_path_beside(path, socket, ALERT_DISKS_FILE);
    json_t *report = json_load_file(path, 0, NULL);
    (void)snprintf(path, sizeof(path), "%s/sys/block", root);
    return report != NULL ? report : alert_ask_disks(path, NULL, NULL);
}

/* The versions of the programs that PPN runs. PPN OS has no dpkg, and its release determines them. */
static json_t *read_packages(void)
{
    static const char *const argv[] = {"dpkg-query",
                                       "--show",
                                       "--showformat=${db:Status-Status} ${Package} ${Version}\n",
                                       "qemu-system-x86",
                                       "ovmf",
                                       "swtpm",
                                       "nftables",
                                       "restic",
                                       "rclone",
                                       "systemd",
                                       "intel-microcode",
                                       "amd64-microcode",
                                       NULL};
    struct os_child_result result = {0};
    struct os_child_config config = {.argv = argv, .timeout = ppn_seconds(PACKAGES_S)};
    json_t *packages = NULL;

    /* The program exits with 1 if a package is unknown, and still lists the others. */
    if (os_child_run_sync(&config, &result, NULL) != PPN_ERROR_TIMEOUT && result.out.size > 0)
        packages = json_array();
    for (const char *line = (const char *)result.out.data; packages != NULL && line != NULL;
         line = strchr(line + 1, '\n')) {
        char name[64], version[64];
        if (sscanf(line, " installed %63s %63s", name, version) == 2)
            (void)json_array_append_new(packages,
                                        json_pack("{ss ss}", "name", name, "version", version));
    }

    os_child_result_free(&result);
    return packages;
}

json_t *cli_hardware_report(const struct cli *cli)
{
    char root[HOST_PATH_MAX];
    struct host_hardware facts;
    struct problem_list list = {0};
    struct problem_subject self = problem_subject(NULL, 0, "this machine");
    struct os_child_result log = {0};
    struct os_child_config journalctl = {.argv = (const char *const[]){"journalctl", "--dmesg",
                                                                       "--quiet", "--output=cat",
                                                                       "--priority=notice", NULL},
                                         .environment = (const char *const *)environ,
                                         .output_max = KERNEL_LOG_MAX,
                                         .timeout = ppn_seconds(KERNEL_LOG_S)};
    bool has_log = os_child_run_sync(&journalctl, &log, NULL) == PPN_OK && log.out.size > 0;
    host_sensors_root(cli->socket, root);
    json_auto_t *smart = read_disks(cli->socket, root);
    json_t *hardware = host_hardware(root, has_log ? (const char *)log.out.data : "",
                                     json_object_get(smart, "disks"), &facts);
    os_child_result_free(&log);
    (void)ppn_json_put(hardware, "packages", read_packages());

    struct alert_disks disks = alert_disks_of(smart);
    struct alert_health health = alert_health_of(&disks);
    if (disks.verdict == ALERT_GOOD && disks.good == 0)
        health.failing = ALERT_UNKNOWN;
    alert_measure_battery(&health.battery, host_worst_battery(root));
    problem_evaluate_hardware(&list, &self, &facts, &health);
    problem_sort(&list);
    json_t *findings = json_array();
    for (uint32_t i = 0; i < list.count; i++) {
        json_auto_t *problem = problem_json(&list.items[i]);
        (void)json_array_append_new(findings, problem_json_finding(problem));
    }
    problem_list_free(&list);
    return json_pack("{si so so}", "schema", API_SCHEMA, "hardware", hardware, "findings",
                     findings);
}

static bool is_size(const char *key)
{
    const char *unit = strrchr(key, '_');
    return unit != NULL && strcmp(unit, "_bytes") == 0;
}

/* "memory_bytes" becomes "memory", since its value gets a unit. */
static void print_key(const char *key, int width)
{
    char words[CLI_CELL_MAX];
    (void)ppn_text_copy(words, sizeof(words), key);
    cli_clean(words);
    if (is_size(words))
        *strrchr(words, '_') = '\0';
    for (char *at = words; (at = strchr(at, '_')) != NULL;)
        *at = ' ';
    (void)printf("%-*s ", width, words);
}

static void print_value(const char *key, const json_t *value)
{
    char text[CLI_CELL_MAX];
    if (json_is_string(value))
        (void)ppn_text_copy(text, sizeof(text), json_string_value(value));
    else if (json_is_boolean(value))
        (void)ppn_text_copy(text, sizeof(text), json_is_true(value) ? "yes" : "no");
    else if (is_size(key))
        cli_size_text((uint64_t)json_integer_value(value), text);
    else
        (void)snprintf(text, sizeof(text), "%lld", (long long)json_integer_value(value));
    cli_clean(text);
    (void)fputs(text, stdout);
}

static void print_line(const char *label, json_t *item)
{
    const char *key = NULL, *comma = "";
    json_t *value = NULL;
    print_key(label, LABEL_WIDTH);
    if (item == NULL)
        (void)fputs("none", stdout);
    else if (!json_is_object(item))
        print_value(label, item);
    json_object_foreach(item, key, value)
    {
        (void)fputs(comma, stdout);
        print_key(key, 0);
        print_value(key, value);
        comma = ", ";
    }
    (void)putchar('\n');
}

void cli_hardware_print(json_t *hardware)
{
    const char *key = NULL;
    json_t *value = NULL;
    json_object_foreach(hardware, key, value)
    {
        print_line(key, json_is_array(value) ? json_array_get(value, 0) : value);
        for (size_t i = 1; i < json_array_size(value); i++)
            print_line(key, json_array_get(value, i));
    }
}
