// SPDX-License-Identifier: ISC
#include "cli/node/report_collect.h"

#include <limits.h>
#include <time.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/node/doctor_hardware.h"
#include "lib/base/json.h"
#include "lib/os/os_child.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "ppn_version.h"
#include "services/report/report.h"

#define LOG_LINES "500"

enum {
    CALL_S = 10,
    ASKING_S = 45, /* no request to a machine starts after this time */
    MACHINES_MAX = 16,
    LOG_MAX = 1024 * 1024,
    SELFTEST_MAX = 1024 * 1024
};

static void note_missing(json_t *node, const char *part, const char *cause)
{
    if (json_object_get(node, "missing") == NULL)
        (void)ppn_json_put(node, "missing", json_array());
    (void)json_array_append_new(json_object_get(node, "missing"),
                                json_sprintf("%s: %s", part, cause));
}

/* Copies one field of a route's answer into the node. A machine that does not answer gets no
 * further requests. */
static void ask(struct cli *cli, json_t *node, const char *route, const char *field,
                struct ppn_instant deadline)
{
    char target[API_TARGET_MAX], *text = NULL;
    struct api_client_failure failure = {0};
    struct api_client_call call = {.method = API_GET, .target = target};
    if (cli_flag(node, "silent") || ppn_due(deadline, os_clock_monotonic()) ||
        !cli_target(target, sizeof(target), "nodes", cli_text(node, "id"), route)) {
        note_missing(node, field, "there was no time left to ask");
        return;
    }

    enum ppn_error error = api_client_do(cli_api(cli), &call, &text, &failure);
    if (error != PPN_OK) {
        (void)ppn_json_put(node, "silent", json_boolean(error == PPN_ERROR_TIMEOUT));
        note_missing(node, field, failure.failure.text);
        return;
    }

    json_auto_t *answer = json_loads(text, 0, NULL);
    (void)json_object_set(node, field, json_object_get(answer, field));
    free(text);
}

/* The logs come first, because they matter most if time runs out. */
static void ask_machines(struct cli *cli, json_t *nodes, struct ppn_instant deadline)
{
    static const struct {
        const char *route, *field;
    } parts[] = {
        {"/journal?lines=" LOG_LINES, "lines"}, {"/hardware", "hardware"}, {"/checks", "findings"}};

    for (size_t part = 0; part < sizeof(parts) / sizeof(parts[0]); part++) {
        for (size_t i = 0, asked = 0; i < json_array_size(nodes); i++) {
            json_t *node = json_array_get(nodes, i);
            if (cli_flag(node, "self") ||
                (ppn_json_is(node, "state", "alive") && ++asked < MACHINES_MAX))
                ask(cli, node, parts[part].route, parts[part].field, deadline);
            else
                note_missing(node, parts[part].field, "the machine was not asked");
        }
    }
}

/* ---- without the daemon ---- */

static void read_journal(json_t *node)
{
    static const char *const argv[] = {"journalctl",
                                       "--unit=ppn-node.service",
                                       ("--lines=" LOG_LINES),
                                       "--output=short-iso",
                                       "--no-hostname",
                                       "--quiet",
                                       NULL};
    struct os_child_result result = {0};
    struct os_child_config config = {.argv = argv,
                                     .environment = (const char *const *)environ,
                                     .output_max = LOG_MAX,
                                     .timeout = ppn_seconds(CALL_S)};
    bool has_log = os_child_run_sync(&config, &result, NULL) == PPN_OK && result.out.size > 0;

    json_t *lines = json_array();
    const char *text = has_log ? (const char *)result.out.data : "";
    for (const char *end = NULL; (end = strchr(text, '\n')) != NULL; text = end + 1)
        (void)json_array_append_new(lines, json_stringn_nocheck(text, (size_t)(end - text)));
    (void)ppn_json_put(node, "lines", lines);

    if (!has_log)
        note_missing(node, "lines", "the journal is empty, or only root can read it");
    os_child_result_free(&result);
}

static json_t *this_machine_alone(const struct cli *cli)
{
    char name[HOST_NAME_MAX + 1] = "";
    (void)gethostname(name, sizeof(name) - 1);
    json_t *node = json_pack("{so* sb}", "name", json_string(name), "self", true);

    json_auto_t *report = cli_hardware_report(cli);
    (void)json_object_set(node, "hardware", json_object_get(report, "hardware"));
    read_journal(node);
    note_missing(node, "findings", "ppn-node does not answer, or is not a member of a pool");
    return json_pack("[o]", node);
}

/* ---- the report ---- */

static json_t *read_selftest(const char *state_dir)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    if (os_path_join(path, sizeof(path), state_dir, "selftest.json") != PPN_OK ||
        os_file_read(path, SELFTEST_MAX, &bytes, &size, NULL) != PPN_OK)
        return NULL;

    json_t *result = json_loadb((const char *)bytes, size, 0, NULL);
    free(bytes);
    return result;
}

/* Returns the list `key` of the answer. If the daemon did not return its status, no request is
 * sent. */
static json_t *fetch_list(struct cli *cli, const json_t *status, const char *target,
                          const char *key)
{
    json_auto_t *answer = status != NULL ? cli_fetch(cli, target) : NULL;
    return json_incref(json_object_get(answer, key));
}

static json_t *fetch_people_and_teams(struct cli *cli, const json_t *status)
{
    json_auto_t *answer = status != NULL ? cli_fetch(cli, "/v1/people") : NULL;
    json_t *people = json_incref(json_object_get(answer, "people"));
    (void)json_array_extend(people, json_object_get(answer, "teams"));
    return people;
}

/* The report hides the names of office PCs like those of devices. */
static json_t *fetch_devices_and_pcs(struct cli *cli, const json_t *status)
{
    json_auto_t *pcs = fetch_list(cli, status, "/v1/pcs", "pcs");
    json_t *devices = fetch_list(cli, status, "/v1/devices", "devices");
    (void)json_array_extend(devices, pcs);
    return devices;
}

json_t *cli_report_collect(struct cli *cli, const char *state_dir)
{
    struct ppn_instant deadline = ppn_after(os_clock_monotonic(), ppn_seconds(ASKING_S));
    api_client_timeout(cli_api(cli), CALL_S);
    json_auto_t *status = cli_fetch(cli, "/v1/status");
    json_auto_t *nodes = fetch_list(cli, status, "/v1/nodes", "nodes");
    json_auto_t *vms = fetch_list(cli, status, "/v1/vms", "vms");
    json_auto_t *people = fetch_people_and_teams(cli, status);
    json_auto_t *devices = fetch_devices_and_pcs(cli, status);
    json_auto_t *images = fetch_list(cli, status, "/v1/images", "images");
    json_auto_t *trash = fetch_list(cli, status, "/v1/trash", "vms");
    json_auto_t *selftest = read_selftest(state_dir);

    ask_machines(cli, nodes, deadline);
    json_auto_t *alone = json_array_size(nodes) == 0 ? this_machine_alone(cli) : NULL;

    json_t *report = json_pack("{si ss sI}", "schema", API_SCHEMA, "ppn_version", PPN_VERSION,
                               "created_unix_ms", (json_int_t)time(NULL) * 1000);
    struct report_sources sources = {.status = status,
                                     .selftest = selftest,
                                     .vms = vms,
                                     .nodes = alone != NULL ? alone : nodes,
                                     .people = people,
                                     .devices = devices,
                                     .images = images,
                                     .trash = trash};
    if (json_object_update_new(report, report_make(&sources)) == 0)
        return report;
    json_decref(report);
    return NULL;
}
