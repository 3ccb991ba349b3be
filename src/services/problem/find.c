// SPDX-License-Identifier: ISC
#include "services/problem/find.h"

#include "lib/host/os_release.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_clock.h"
#include "node/membership/gossip.h"
#include "node/membership/joins.h"
#include "node/membership/time.h"
#include "node/pool/shared_settings.h"
#include "node/vms/pool_cpu.h"
#include "pool/admission/admission.h"
#include "pool/admission/words.h"
#include "ppn_version.h"
#include "services/backup/destination/repository.h"
#include "services/backup/protection/escrow.h"
#include "services/backup/schedule/schedule.h"
#include "services/devices/api/device_locks.h"
#include "services/devices/people/access.h"
#include "services/failover/route_what_if.h"
#include "services/https/authority.h"
#include "services/https/devices.h"
#include "services/monitor/alerts.h"
#include "services/upgrade/feed_view.h"
#include "services/upgrade/upgrade.h"
#include "services/zone/zone.h"

/* Gossip has proven that these keys are cloned. After a restart, a clone is detected again once
 * both machines send. */
static void add_clones(const struct node_flows *flows, struct problem_list *list)
{
    struct ppn_node_id clones[NODE_CLONES_MAX];
    struct node_member member;
    char print[PPN_FINGERPRINT_TEXT];
    for (uint32_t i = 0, count = node_gossip_clones(flows->gossip, clones); i < count; i++) {
        struct problem_subject node = node_problem_subject(flows->pool, &clones[i]);
        ppn_fingerprint(&clones[i], print);
        if (node_member_by_id(flows->pool, &clones[i], &member))
            PROBLEM_ADD(list, CLONE, &node, print)->advice.next = PPN_STEP(REVOKE, print);
    }
}

static void add_clocks(const struct node_flows *flows, struct problem_list *list)
{
    const struct node_pool *pool = flows->pool;
    struct node_clock_off off[NODE_CLOCKS_OFF_MAX];
    char ahead[NODE_CLOCKS_AHEAD_TEXT];
    for (uint32_t i = 0, count = node_time_off(flows->time, off); i < count; i++) {
        struct problem_subject node =
            node_problem_subject(pool, off[i].own ? &pool->identity.id : &off[i].id);
        node_clocks_ahead_text(off[i].ahead_ms, ahead);
        PROBLEM_ADD_ROW(list, off[i].certain ? PROBLEM_CLOCK_OFF : PROBLEM_CLOCKS_DIFFER, &node,
                        ahead, pool->name);
    }
}

static void add_locked_devices(const struct node_flows *flows, struct problem_list *list)
{
    struct node_device device;
    struct person person;
    for (uint32_t cursor = 0; node_device_next(flows->pool, &cursor, &device);) {
        if (!node_device_sees_page(flows->pool, &device) || !node_device_locked(flows, &device))
            continue;
        struct problem_subject subject =
            problem_subject(&device.id, sizeof(device.id), device.name);
        if (device.person == 0 || (people_find(flows->shared, device.person, &person) &&
                                   people_may_operate_any(flows->shared, &person)))
            PROBLEM_ADD(list, DEVICE_LOCKED, &subject);
    }
}

static void add_http_devices(const struct node_flows *flows, const struct problem_subject *pool,
                             struct problem_list *list)
{
    static const struct {
        enum https_device_state state;
        enum problem_row row;
        const char *reason;
    } cases[] = {{HTTPS_DEVICE_NOT_YET, PROBLEM_HTTP_NOT_YET, "not-yet"},
                 {HTTPS_DEVICE_UNTRUSTED_NODE, PROBLEM_HTTP_UNTRUSTED_NODE, "untrusted-node"},
                 {HTTPS_DEVICE_NO_ROOT, PROBLEM_HTTP_NO_ROOT, "no-root"},
                 {HTTPS_DEVICE_NAME_TAKEN, PROBLEM_HTTP_NAME_TAKEN, "name-taken"}};
    struct problem_names names[HTTPS_DEVICE_STATES] = {};
    struct node_device device;
    if (!https_allows_http(flows))
        return;

    for (uint32_t cursor = 0; node_device_next(flows->pool, &cursor, &device);) {
        if (https_device_has_page(&device))
            problem_names_add(&names[https_device_state(flows, &device)], device.name);
    }
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct problem_names *found = &names[cases[i].state];
        if (found->count > 0)
            PROBLEM_ADD_ROW(list, cases[i].row, pool, found->text, PROBLEM_NUMBER(found->count),
                            cases[i].reason);
    }
}

static void read_joins(const struct node_flows *flows, struct problem_pool *facts,
                       char words[static ADMISSION_WORDS_TEXT])
{
    const struct node_join *join = node_joins_at(flows->joins, 0);
    if (join == NULL)
        return;
    const struct admission_request *request = &join->request;
    admission_words(admission_crypto_sodium(), &flows->pool->network, &request->node,
                    request->wg_key, words);
    facts->joins = node_joins_count(flows->joins);
    facts->joiner = problem_subject(&request->node, sizeof(request->node), request->name);
    facts->joiner_words = words;
}

/* If a release is approved, a node that knows of no failure cannot be sure that an earlier failure
 * is over. */
static void read_upgrade(const struct node_flows *flows, struct problem_pool *facts)
{
    const struct upgrade_failure *failure = node_upgrade_failure(flows->upgrade);
    uint64_t approval = node_upgrade_approved(flows->upgrade)->approval;
    facts->upgrade.unknown = approval != 0 && failure->approval == 0;
    if (approval == 0 || failure->approval != approval)
        return;
    facts->upgrade.node = node_problem_subject(flows->pool, &failure->node);
    facts->upgrade.cause = failure->cause;
    facts->upgrade.approved_unix_ms = node_upgrade_approved(flows->upgrade)->time_unix_ms;
}

static void read_feed(const struct node_flows *flows, struct problem_pool *facts)
{
    struct feed_view view;
    feed_view(flows->upgrade, &view);
    facts->feed.fault = view.fault;
    facts->feed.cause = view.cause;
    facts->feed.node = node_problem_subject(flows->pool, &view.duty.last.member);
    facts->feed.has_none = view.state == FEED_NONE;
    facts->feed.downloading = view.state == FEED_DOWNLOADING;
    facts->feed.silent_days = view.silent_days;
    if (view.state != FEED_READY)
        return;
    facts->feed.version = ppn_json_text(view.feed->release, "version");
    facts->feed.release = ppn_json_text(view.feed->release, "sha256");
    facts->feed.built_unix_s = ppn_json_count(view.feed->release, "built");
}

static void read_settings(const struct node_flows *flows, struct problem_pool *facts)
{
    struct node_alerts_summary alerts = node_alerts_summary(flows->alerts);
    facts->settings.count = node_shared_count(flows->shared);
    facts->settings.limit = NODE_SHARED_ORDINARY_MAX;
    facts->channels = alerts.channels;
    facts->failed_alert.node = alerts.failed.node;
    facts->failed_alert.channel = alerts.failed.channel;
    facts->failed_alert.error = alerts.failed.error;
    facts->exposed_channel = alerts.exposed;
    facts->alerts_office_only = alerts.office_only;
}

static void evaluate_what_if(const struct node_flows *flows, struct problem_list *list)
{
    struct node_what_if_verdict verdict;
    if (!node_what_if(flows, &verdict) || verdict.result == NODE_WHAT_IF_SAFE ||
        verdict.result == NODE_WHAT_IF_UNKNOWN)
        return;
    struct problem_what_if facts = {.node = node_problem_subject(flows->pool, &verdict.node_id),
                                    .report = {verdict.sentence, verdict.fix, verdict.advice},
                                    .code = verdict.code};
    problem_evaluate_what_if(list, &facts);
}

static void read_phrase(const struct node_flows *flows, struct problem_pool *facts,
                        char destination[static RESTIC_LOCATION_MAX + 1])
{
    struct restic_repository repo;
    for (uint32_t cursor = 0; node_repository_next(flows->backups, &cursor, &repo);) {
        enum node_escrow_state state =
            node_escrow_state(flows->backups, &repo, &facts->phrase.cause);
        if (state == NODE_ESCROW_NEEDED)
            facts->phrase.enter_on = flows->pool->name;

        if (state == NODE_ESCROW_FAILED) {
            (void)ppn_text_copy(destination, RESTIC_LOCATION_MAX + 1, repo.location.text);
            facts->phrase.destination = destination;
            return;
        }
    }
}

static void read_cpus(const struct vm_cpu_pool *cpus, struct problem_pool *facts)
{
    enum ppn_cpu_type type = vm_cpu_default_type(cpus, cpus->newest);
    if (type == PPN_CPU_DEFAULT)
        return;

    facts->cpu.type = ppn_field_by_key(&ppn_vm_config_fields, "cpu_type")->words[type];
    facts->cpu.limited_by = vm_cpu_pool_limit(cpus);
}

void node_problems_find(const struct node_flows *flows, bool full, struct problem_list *list)
{
    const struct node_pool *pool = flows->pool;
    bool is_member = pool->phase == NODE_MEMBER;
    char words[ADMISSION_WORDS_TEXT];
    char destination[RESTIC_LOCATION_MAX + 1];
    struct schedule_notice notice;
    struct vm_cpu_pool cpus = node_pool_cpu(pool);
    struct problem_pool facts = {.subject = problem_subject(NULL, 0, pool->network_name),
                                 .now_unix_ms = os_clock_wall().unix_ms,
                                 .version = PPN_VERSION,
                                 .interface = pool->options.interface,
                                 .on_os = host_runs_os(),
                                 .operates =
                                     is_member && node_member_operates(pool, &pool->identity.id),
                                 .trusted = node_shared_trusted(pool, &pool->identity.id),
                                 .no_recovery = is_member && node_lacks_recovery_key(pool->log),
                                 .prune_failure = node_schedule_prune_failure(flows->schedule)};
    if (node_schedule_notice(flows->schedule, NULL, &notice))
        facts.retention =
            (struct problem_retention){{notice.text, notice.fix, notice.advice}, notice.asked_ms};
    if (is_member)
        facts.age_ms = facts.now_unix_ms - admission_record_at(pool->log, 0).time_unix_ms;
    read_joins(flows, &facts, words);
    read_upgrade(flows, &facts);
    read_feed(flows, &facts);
    read_phrase(flows, &facts, destination);
    read_settings(flows, &facts);
    read_cpus(&cpus, &facts);
    facts.zone.name = node_zone_name(flows);
    node_problems_find_in_log(pool, &facts.subject, list);
    add_clones(flows, list);
    add_clocks(flows, list);
    add_locked_devices(flows, list);
    add_http_devices(flows, &facts.subject, list);
    node_problems_find_here(flows, full, list);
    node_problems_find_in_pcs(flows, &facts.subject, list);
    node_problems_find_in_links(flows, list);
    node_problems_find_in_retries(flows, list);
    node_problems_find_in_conflicts(flows, &facts.subject, list);
    node_problems_find_in_members(flows, full, &facts, list);
    node_problems_find_in_destinations(flows, &facts, list);
    problem_evaluate_pool(list, &facts);
    if (full)
        evaluate_what_if(flows, list);
}
