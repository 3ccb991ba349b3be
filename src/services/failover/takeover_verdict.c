// SPDX-License-Identifier: ISC
#include "services/failover/takeover_verdict.h"

#include "lib/base/json.h"
#include "lib/model/vm_sync.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_time_text.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "services/failover/leases.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_log.h"

enum { WRITEBACK_MS = 60 * 1000 }; /* Linux writes a file to disk within this time */

struct words {
    const char *code, *doubt;
};

static const struct words verdicts[] = {
    [LEASE_IN_SYNC] = {"in-step", NULL},
    [LEASE_NO_LOG] = {"no-log", "it has no usable write log"},
    [LEASE_NOT_NAMED] = {"no-lease", "no third machine can confirm that it stayed in sync"},
    [LEASE_UNCONFIRMED] = {"unconfirmed", "the witness has not confirmed that it stayed in sync"},
    [LEASE_INTERRUPTED] = {NODE_TAKEOVER_INTERRUPTED,
                           "both other voters have been off since then, and the VM "
                           "may have been thawed in the meantime"},
    [LEASE_FORGOTTEN] = {NODE_TAKEOVER_INTERRUPTED,
                         "its machine came back in the meantime, and may have run "
                         "it from a restored disk"}};
static const struct words log_unread = {"unconfirmed", "its write log has not been read yet"};
static const struct words revoked = {
    NODE_TAKEOVER_INTERRUPTED,
    "its machine was revoked, and may have kept running it without the replica"};
static const struct words misses_commits = {
    "encrypted-windows", "the write log of an encrypted Windows VM can miss what a database saves"};
static const struct words misses_files = {"unflushed",
                                          "the app kept new files in memory for a while"};
static const struct words replay_failed = {NODE_TAKEOVER_REPLAY_FAILED,
                                           "its write log could not be replayed"};

struct node_takeover_verdict node_takeover_verdict(const struct node_flows *flows,
                                                   const struct node_replica *replica,
                                                   bool without_log, struct ppn_instant since)
{
    const struct vm_replica *files =
        vm_replica_find(node_replicas_store(flows->replicas), &replica->vm);
    struct vm_replica_log log = vm_replica_log(files);
    struct node_member source;
    struct lease_verdict_facts facts = {replica->epoch, without_log ? 0 : log.log, since};
    int64_t point_age_ms = os_clock_wall().unix_ms - vm_replica_status(files).origin.data_unix_ms;
    int64_t age_ms = without_log && point_age_ms > replica->age_ms ? point_age_ms : replica->age_ms;
    struct ppn_vm_info listed;
    bool unflushed =
        node_directory_listed(flows->directory, &replica->source, &replica->vm, &listed) &&
        ppn_sync_misses_files(&listed);
    age_ms += unflushed ? WRITEBACK_MS : 0;
    return (struct node_takeover_verdict){
        .lease = log.pending
                     ? LEASE_UNCONFIRMED
                     : node_leases_verdict(flows->leases, &replica->vm, &replica->source, &facts),
        .sync = replica->record->config.protection.sync || without_log,
        .without_log = without_log,
        .log_unread = log.pending,
        .misses_commits = ppn_sync_misses_commits(&replica->record->config.demand),
        .misses_files = unflushed,
        .serves_files = strcmp(replica->record->config.demand.app.address, "smb") == 0,
        .revoked = !node_member_now(flows->pool, &replica->source, &source),
        .certain_unix_ms = replica->data_unix_ms - (age_ms - replica->age_ms),
        .age_ms = age_ms};
}

/* No voter can rule out a thaw, so even the best verdict states the last time up to which no write
 * can be missing. */
static json_t *note_json(const char *doubt, const struct node_takeover_verdict *verdict)
{
    struct os_time_text when = os_time_text_zoned(verdict->certain_unix_ms, OS_TIME_SECOND);
    if (doubt == NULL)
        return json_sprintf("The replica was in sync, so nothing that the VM had saved was lost, "
                            "unless someone thawed the VM after %s%s",
                            when.text,
                            verdict->serves_files
                                ? ". A document saved in the last seconds may appear as a .tmp file"
                                : "");
    return json_sprintf("The replica has everything that the VM saved before %s. Later writes may "
                        "be missing, because %s",
                        when.text, doubt);
}

json_t *node_takeover_verdict_diverged(const json_t *result, const char *old_node)
{
    json_t *corrected = json_deep_copy(result);
    json_auto_t *note = json_sprintf(
        "Correction: the VM kept running on %s without its replica, so the failover missed what it "
        "saved there after %s",
        old_node,
        os_time_text_zoned((int64_t)ppn_json_count(result, "certain_unix_ms"), OS_TIME_SECOND)
            .text);

    (void)json_object_update_new(corrected, json_pack("{sb ss sO sO}", "in_step", false, "verdict",
                                                      "diverged", "note", note, "message", note));
    return corrected;
}

json_t *node_takeover_verdict_add(json_t *json, const struct node_takeover_verdict *verdict)
{
    const struct words *words = verdict->log_unread ? &log_unread : &verdicts[verdict->lease];
    if (verdict->revoked && words->doubt == NULL)
        words = &revoked;
    if (verdict->misses_files && words->doubt == NULL)
        words = &misses_files;
    if (verdict->misses_commits)
        words = &misses_commits;
    if (verdict->without_log)
        words = &replay_failed;
    (void)json_object_update_new(json, json_pack("{sb sI}", "in_step", words->doubt == NULL,
                                                 "certain_unix_ms",
                                                 (json_int_t)verdict->certain_unix_ms));
    if (verdict->sync)
        (void)json_object_update_new(json, json_pack("{ss so}", "verdict", words->code, "note",
                                                     note_json(words->doubt, verdict)));
    return json;
}

json_t *node_takeover_verdict_copy(json_t *json, const json_t *from)
{
    json_t *certain = json_object_get(from, "certain_unix_ms");
    (void)json_object_update_new(
        json, json_pack("{sb sO* ss* ss*}", "in_step", ppn_json_flag(from, "in_step"),
                        "certain_unix_ms", json_is_integer(certain) ? certain : NULL, "verdict",
                        json_string_value(json_object_get(from, "verdict")), "note",
                        json_string_value(json_object_get(from, "note"))));
    return json;
}
