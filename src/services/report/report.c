// SPDX-License-Identifier: ISC
#include "services/report/report.h"

#include <stdio.h>

#include "lib/base/json.h"
#include "services/report/core/redact.h"

#define CODE_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.,_+~-"

enum { KEY_MAX = 32, CODE_MAX = 64 };

/* The fields to copy, separated by spaces. A `plain` field is a number, a flag, or a code or
 * version that PPN has chosen, or a list of those. If a user or a guest can choose a value, it is
 * `text`. */
struct fields {
    const char *plain, *text;
};

static const struct fields of_status = {
    "version phase phase_code mesh admin no_recovery cordoned udp_blocked uptime_ms nodes_alive "
    "nodes_suspect nodes_dead joins_waiting log_entries problems_left_out",
    "network name"};
static const struct fields of_node = {
    "self state version arch features rights relay runs_vms kvm isolation_max ovmf swtpm "
    "clear_swap cpus vcpus_reserved memory_total_bytes memory_available_bytes "
    "memory_reserved_bytes disk_total_bytes disk_free_bytes disk_failed vm_count load_per_mille "
    "link power battery_percent lid_closed throttled cordoned unsteady seen_ms_ago round_trip_us",
    "name id address state_detail path"};
static const struct fields of_os = {"release packages_unix_ms", ""};
static const struct fields of_vm = {
    "state ready memory_bytes vcpus disk_bytes data_disks thin firmware tpm windows encrypted "
    "sealed locked lan isolation machine_type cpu_type cpu_profile restart_elsewhere sync "
    "sync_state copy_state copy_unix_ms backup_unix_ms disk_corrupt repairs health",
    "name id node copy_node ipv4 ipv6 cpu_model reason copy_note backup_note"};
static const struct fields of_problem = {"code problem_code severity cause_code", ""};
static const struct fields of_problem_text = {"", "text"};
static const struct fields of_subject = {"type", "name"};
static const struct fields of_selftest = {"version started finished passed", ""};
static const struct fields of_step = {"step result cause_code", "node text"};
static const struct fields of_tested_machine = {
    "kvm kernel_wireguard large_packets large_packets_tested flush_ms", "node"};

/* ---- fields ---- */

static bool is_plain_item(const json_t *value)
{
    size_t size = json_string_length(value);
    if (json_is_string(value))
        return size <= CODE_MAX && strspn(json_string_value(value), CODE_LETTERS) == size;
    return json_is_number(value) || json_is_boolean(value);
}

static bool is_plain(const json_t *value)
{
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (!is_plain_item(json_array_get(value, i)))
            return false;
    }
    return json_is_array(value) || is_plain_item(value);
}

/* Returns NULL unless the value is a string. */
static json_t *redacted(struct report_redactor *redactor, const json_t *value)
{
    char text[REPORT_TEXT_MAX];
    if (!json_is_string(value))
        return NULL;
    return json_string(report_redact(redactor, json_string_value(value), text));
}

static bool next_key(const char **keys, char key[static KEY_MAX])
{
    int size = (int)strcspn(*keys, " ");
    (void)snprintf(key, KEY_MAX, "%.*s", size, *keys);
    *keys += size + ((*keys)[size] == ' ');
    return size > 0;
}

static json_t *copy(struct report_redactor *redactor, const json_t *from, struct fields fields)
{
    json_t *to = json_object();
    char key[KEY_MAX];

    while (next_key(&fields.text, key))
        (void)ppn_json_put(to, key, redacted(redactor, json_object_get(from, key)));
    while (next_key(&fields.plain, key)) {
        if (is_plain(json_object_get(from, key)))
            (void)json_object_set(to, key, json_object_get(from, key));
    }
    return to;
}

static json_t *copy_each(struct report_redactor *redactor, const json_t *list, struct fields fields)
{
    json_t *copies = json_array();
    for (size_t i = 0; i < json_array_size(list); i++)
        (void)json_array_append_new(copies, copy(redactor, json_array_get(list, i), fields));
    return copies;
}

static json_t *redact_each(struct report_redactor *redactor, const json_t *texts)
{
    json_t *copies = json_array();
    for (size_t i = 0; i < json_array_size(texts); i++)
        (void)json_array_append_new(copies, redacted(redactor, json_array_get(texts, i)));
    return copies;
}

/* ---- the parts ---- */

static void add_problem(struct report_redactor *redactor, json_t *list, const json_t *problem)
{
    json_t *entry = copy(redactor, problem, of_problem);
    (void)ppn_json_put(entry, "subject",
                       copy(redactor, json_object_get(problem, "subject"), of_subject));

    /* The guest writes the text of this problem. */
    if (!ppn_json_is(problem, "code", "app-problem"))
        (void)json_object_update_new(entry, copy(redactor, problem, of_problem_text));
    (void)json_array_append_new(list, entry);
}

static json_t *problems_of_pool(struct report_redactor *redactor, const json_t *status)
{
    static const char *const lists[] = {"problems", "implied_problems"};
    json_t *problems = json_array();
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        const json_t *list = json_object_get(status, lists[i]);
        for (size_t j = 0; j < json_array_size(list); j++)
            add_problem(redactor, problems, json_array_get(list, j));
    }
    return problems;
}

/* A machine's checks repeat the problems of the pool, so only the problems of the machine itself
 * are kept. */
static json_t *problems_of_machine(struct report_redactor *redactor, const json_t *node)
{
    const json_t *findings = json_object_get(node, "findings");
    json_t *problems = json_array();
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        const json_t *subject = json_object_get(finding, "subject");
        if (!ppn_json_is(finding, "severity", "ok") && ppn_json_is(subject, "type", "node") &&
            ppn_json_is(subject, "name", ppn_json_text(node, "name")))
            add_problem(redactor, problems, finding);
    }
    return problems;
}

/* The hardware is copied unchanged, because lib/host/hardware.c reads only what is safe to share. */
static json_t *machine(struct report_redactor *redactor, const json_t *node)
{
    const json_t *os = json_object_get(node, "os");
    json_t *entry = copy(redactor, node, of_node);

    if (os != NULL)
        (void)ppn_json_put(entry, "os", copy(redactor, os, of_os));
    (void)json_object_set(entry, "hardware", json_object_get(node, "hardware"));
    (void)ppn_json_put(entry, "problems", problems_of_machine(redactor, node));
    (void)ppn_json_put(entry, "missing", redact_each(redactor, json_object_get(node, "missing")));
    (void)ppn_json_put(entry, "log", redact_each(redactor, json_object_get(node, "lines")));
    return entry;
}

static json_t *selftest(struct report_redactor *redactor, const json_t *result)
{
    json_t *entry = copy(redactor, result, of_selftest);

    (void)ppn_json_put(entry, "steps",
                       copy_each(redactor, json_object_get(result, "steps"), of_step));
    (void)ppn_json_put(entry, "machines",
                       copy_each(redactor, json_object_get(result, "machines"), of_tested_machine));
    return entry;
}

/* ---- names ---- */

static void add_names(struct report_redactor *redactor, enum report_kind kind, const json_t *list,
                      const char *key)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        report_add_name(redactor, kind, ppn_json_text(json_array_get(list, i), key));
}

static void add_all_names(struct report_redactor *redactor, const struct report_sources *sources)
{
    report_add_name(redactor, REPORT_POOL, ppn_json_text(sources->status, "network"));
    add_names(redactor, REPORT_NODE, sources->nodes, "name");
    report_add_name(redactor, REPORT_NODE, ppn_json_text(sources->status, "name"));
    add_names(redactor, REPORT_NODE, json_object_get(sources->selftest, "steps"), "node");
    add_names(redactor, REPORT_NODE, json_object_get(sources->selftest, "machines"), "node");
    add_names(redactor, REPORT_VM, sources->vms, "name");
    add_names(redactor, REPORT_VM, sources->trash, "name");
    add_names(redactor, REPORT_PERSON, sources->people, "name");
    add_names(redactor, REPORT_DEVICE, sources->devices, "name");
    add_names(redactor, REPORT_NAME, sources->images, "name");
    add_names(redactor, REPORT_NAME, sources->vms, "group");

    for (size_t i = 0; i < json_array_size(sources->nodes); i++) {
        const json_t *lines = json_object_get(json_array_get(sources->nodes, i), "lines");
        for (size_t j = 0; j < json_array_size(lines); j++) {
            const char *line = json_string_value(json_array_get(lines, j));
            report_add_logged_names(redactor, line != NULL ? line : "");
        }
    }
}

json_t *report_make(const struct report_sources *sources)
{
    struct report_redactor *redactor = report_redactor_new();
    if (redactor == NULL)
        return NULL;
    add_all_names(redactor, sources);

    json_t *report = json_object(), *machines = json_array();
    (void)ppn_json_put(report, "status", copy(redactor, sources->status, of_status));
    (void)ppn_json_put(report, "problems", problems_of_pool(redactor, sources->status));
    if (json_is_object(sources->selftest))
        (void)ppn_json_put(report, "selftest", selftest(redactor, sources->selftest));
    (void)ppn_json_put(report, "vms", copy_each(redactor, sources->vms, of_vm));

    for (size_t i = 0; i < json_array_size(sources->nodes); i++)
        (void)json_array_append_new(machines, machine(redactor, json_array_get(sources->nodes, i)));
    (void)ppn_json_put(report, "machines", machines);

    free(redactor);
    return report;
}
