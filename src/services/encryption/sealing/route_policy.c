// SPDX-License-Identifier: ISC

/* /v1/sealing, with its machines and releases. */

#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/base/json.h"
#include "lib/base/step.h"
#include "node/api/sealed.h"
#include "services/encryption/sealing/policy.h"
#include "services/upgrade/upgrade.h"

/* ---- the list ---- */

static const struct attest_release *release_on(const struct node_flows *flows,
                                               const struct ppn_node_id *node)
{
    const struct attest_boot *boot = node_sealing_boot(flows->keys, node);
    return boot != NULL ? attest_release_of(node_sealing_policy(flows->keys), boot) : NULL;
}

static json_t *machine_json(const struct node_flows *flows, const struct ppn_node_id *id)
{
    static const struct node_sealing_state gone = {
        false, true, "gone", "it is no longer a member", "remove it from this list", {0}};
    const struct attest_release *release = release_on(flows, id);
    char scratch[PPN_FINGERPRINT_TEXT];
    struct node_member member;
    const struct node_sealing_state state =
        node_member_by_id(flows->pool, id, &member) ? node_sealing_state(flows->keys, id) : gone;
    json_t *json =
        json_pack("{ss so sb ss ss ss so*}", "name", node_member_name(flows->pool, id, scratch),
                  "id", ppn_json_hex(id->bytes, PPN_HASH_SIZE), "pinned", state.pinned, "state",
                  state.word, "cause", state.cause, "fix", state.fix, "release",
                  release != NULL ? ppn_json_hex(release->file.bytes, PPN_HASH_SIZE) : NULL);
    return ppn_advice_add(json, &state.advice);
}

static json_t *machines_json(const struct node_flows *flows, const struct attest_policy *policy)
{
    json_t *list = json_array();
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(flows->pool, &cursor, &member);)
        (void)json_array_append_new(list, machine_json(flows, &member.id));
    for (uint32_t i = 0; i < policy->pin_count; i++) {
        if (!node_member_by_id(flows->pool, &policy->pins[i].node, &member))
            (void)json_array_append_new(list, machine_json(flows, &policy->pins[i].node));
    }
    return list;
}

static json_t *releases_json(const struct node_flows *flows, const struct attest_policy *policy)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    json_t *list = json_array();
    for (uint32_t i = 0; i < policy->release_count; i++) {
        json_t *nodes = json_array();
        for (uint32_t k = 0; k < policy->pin_count; k++) {
            const struct ppn_node_id *node = &policy->pins[k].node;
            if (release_on(flows, node) == &policy->releases[i])
                (void)json_array_append_new(
                    nodes, json_string(node_member_name(flows->pool, node, scratch)));
        }
        (void)json_array_append_new(
            list,
            json_pack("{so so}", "sha256",
                      ppn_json_hex(policy->releases[i].file.bytes, PPN_HASH_SIZE), "nodes", nodes));
    }
    return list;
}

static void show(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct attest_policy *policy = node_sealing_policy(flows->keys);
    api_reply_json(call->request,
                   json_pack("{sb sb sb so so so}", "on", policy->pin_count > 0, "self_sealed",
                             node_keys_sealed(flows->keys, NULL), "authority",
                             node_request_is_sealed(flows, call->request), "machines",
                             machines_json(flows, policy), "releases", releases_json(flows, policy),
                             "devices", sealing_devices_json(flows)));
}

const struct node_action node_action_sealing = {.no_vm = true, .run = show};

/* ---- machines ---- */

/* Searches the pins rather than the members, because a machine that was revoked keeps its pin. */
static bool find_pinned(const struct node_call *call, const struct attest_policy *policy,
                        struct ppn_node_id *node)
{
    const char *named = api_request_segment(call->request, 0);
    char scratch[PPN_FINGERPRINT_TEXT], id[PPN_HEX_MAX];
    for (uint32_t i = 0; i < policy->pin_count; i++) {
        *node = policy->pins[i].node;
        ppn_hex(node->bytes, sizeof(node->bytes), id);
        if (strcmp(named, id) == 0 ||
            strcmp(named, node_member_name(call->flows->pool, node, scratch)) == 0)
            return true;
    }
    api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(SHOW_SEALING),
                   "no machine %s was sealed; see {next}", named);
    return false;
}

static void remove_machine(const struct node_call *call)
{
    struct attest_policy policy;
    struct ppn_node_id node;
    if (!sealing_edit(call, &policy) || !find_pinned(call, &policy, &node))
        return;
    attest_unpin(&policy, &node);
    if (ppn_node_id_equal(&node, &call->flows->pool->identity.id))
        api_reply_error(call->request, PPN_ERROR_CONFLICT,
                        "%s cannot remove itself; use another sealed machine, or its device",
                        call->flows->pool->name);
    else
        sealing_store(call, &policy);
}

const struct node_action node_action_sealing_remove = {.no_vm = true, .run = remove_machine};

/* A changed TPM or boot loader cannot be accepted here. It needs the recovery phrase, so that the
 * owner inspects the machine in person. */
static void accept_firmware(const struct node_call *call)
{
    struct attest_policy policy;
    struct ppn_node_id node;
    if (!sealing_edit(call, &policy) || !find_pinned(call, &policy, &node))
        return;
    const struct attest_boot *boot = node_sealing_boot(call->flows->keys, &node);
    const struct node_sealing_state state = node_sealing_state(call->flows->keys, &node);
    if (boot != NULL && attest_evaluate(&policy, &node, boot) >= ATTEST_OTHER_FIRMWARE &&
        attest_pin(&policy, &node, boot) == PPN_OK)
        sealing_store(call, &policy);
    else
        api_reply_with(call->request, PPN_ERROR_CONFLICT, state.advice,
                       "only changed firmware can be accepted, but %s. Next: %s", state.cause,
                       state.fix);
}

const struct node_action node_action_sealing_accept = {.no_vm = true, .run = accept_firmware};

/* ---- releases ---- */

/* The log, and so `ppn upgrade`, has only the first digits of a hash. */
static bool read_release(const struct node_call *call, struct ppn_hash *hash)
{
    const char *text = api_request_segment(call->request, 0);
    *hash = (struct ppn_hash){{0}};
    if (ppn_unhex(text, hash->bytes, PPN_HASH_SIZE) == PPN_OK ||
        ppn_unhex(text, hash->bytes, ADMISSION_RELEASE_SIZE) == PPN_OK)
        return true;
    api_reply_error(call->request, PPN_ERROR_INVALID,
                    "name the release by the SHA-256 of its file, or its first 48 digits");
    return false;
}

static void approve(const struct node_call *call)
{
    struct attest_policy policy;
    struct ppn_failure failure;
    struct ppn_hash hash;
    if (!sealing_edit(call, &policy) || !read_release(call, &hash))
        return;
    if (upgrade_policy_add(call->flows->upgrade, &policy, &hash, &failure) == PPN_OK)
        sealing_store(call, &policy);
    else
        api_reply_failure(call->request, &failure);
}

const struct node_action node_action_sealing_approve = {.no_vm = true, .run = approve};

static void withdraw(const struct node_call *call)
{
    struct attest_policy policy;
    struct ppn_hash hash;
    if (!sealing_edit(call, &policy) || !read_release(call, &hash))
        return;
    if (upgrade_policy_remove(call->flows->upgrade, &policy, &hash))
        sealing_store(call, &policy);
    else
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(SHOW_SEALING),
                       "no such release is approved for sealed machines; see {next}");
}

const struct node_action node_action_sealing_withdraw = {.no_vm = true, .run = withdraw};
