// SPDX-License-Identifier: ISC
#include "pool/admission/explain.h"

#include <stdio.h>
#include <string.h>

#include "pool/admission/passkeys.h"
#include "pool/admission/releases.h"
#include "pool/admission/state.h"
#include "lib/base/assert.h"

static void short_key(const uint8_t bytes[static 32], char text[static PPN_FINGERPRINT_TEXT])
{
    struct ppn_node_id id;
    memcpy(id.bytes, bytes, sizeof id.bytes);
    ppn_fingerprint(&id, text);
}

/* "founder (1f2e-...)" for a key whose name the log knows, else "key 1f2e-...". */
static void key_words(const struct admission *log, const struct admission_key *key,
                      char text[static 128])
{
    char print[PPN_FINGERPRINT_TEXT];
    struct ppn_node_id node = admission_key_node(key);
    const struct admission_admin *admin = admission_admin_by_key(log, key);
    const struct admission_member *member = admission_member_by_id(log, &node);
    short_key(key->bytes, print);
    if (admin != NULL && admin->name[0] != '\0')
        snprintf(text, 128, "admin %s (%s)", admin->name, print);
    else if (admin != NULL)
        snprintf(text, 128, "admin key %s", print);
    else if (member != NULL)
        snprintf(text, 128, "node %s (%s)", member->name, print);
    else
        snprintf(text, 128, "key %s", print);
}

static void describe_revoke(const struct admission *log, const struct admission_revoke *revoke,
                            char text[static 320])
{
    char who[128];
    struct admission_invite_state invite;
    struct ppn_hash entry;
    uint32_t index;
    bool closes = admission_invite_by_key(log, &revoke->subject, &invite);
    memcpy(entry.bytes, revoke->subject.bytes, sizeof entry.bytes);
    if (closes)
        short_key(revoke->subject.bytes, who);
    else if (admission_item_find(log, &entry, &index) && log->items[index].kind == ADMISSION_DEVICE)
        snprintf(who, sizeof who, "the device %s", log->facts[log->items[index].facts - 1].name);
    else
        key_words(log, &revoke->subject, who);
    snprintf(text, 320, "%s %s%s%s", closes ? "closes invite" : "revokes", who,
             revoke->reason[0] ? ": " : "", revoke->reason);
}

static void describe_admit(const struct admission_admit *act, char text[static 320])
{
    char print[PPN_FINGERPRINT_TEXT], before[PPN_FINGERPRINT_TEXT], rights[PPN_RIGHTS_TEXT];
    bool again = !ppn_node_id_is_zero(&act->replaces);
    short_key(act->node.bytes, print);
    short_key(act->replaces.bytes, before);
    snprintf(text, 320, "admits node %s (%s) with the permissions %s%s%s", act->name, print,
             ppn_rights_text(act->rights, rights), again ? ", replacing " : "",
             again ? before : "");
}

static void describe_rights(const struct admission *log, const struct admission_rights *act,
                            char text[static 320])
{
    char rights[PPN_RIGHTS_TEXT], who[128];
    struct admission_key node = admission_node_key(&act->node);
    struct ppn_hash entry;
    uint32_t index;
    const uint8_t *release = admission_release_in(&act->node);
    if (release != NULL) {
        ppn_hex(release, ADMISSION_RELEASE_SIZE, who);
        if (who[strspn(who, "0")] == '\0')
            snprintf(text, 320, "withdraws the approved release of PPN OS");
        else
            snprintf(text, 320, "approves the release of PPN OS whose SHA-256 begins with %s", who);
        return;
    }
    if (admission_is_feed_key_mark(&act->node)) {
        ppn_hex(act->node.bytes + PPN_ID_SIZE - ADMISSION_RELEASE_SIZE, ADMISSION_RELEASE_SIZE, who);
        snprintf(text, 320, "trusts the feed's key and address whose SHA-256 begins with %s", who);
        return;
    }
    memcpy(entry.bytes, act->node.bytes, sizeof entry.bytes);
    if (admission_item_find(log, &entry, &index) && log->items[index].kind == ADMISSION_DEVICE) {
        snprintf(text, 320, "sets what the device %s may do in the web UI: %s",
                 log->facts[log->items[index].facts - 1].name,
                 admission_may_name(admission_may_of(act->rights)));
        return;
    }
    for (uint32_t i = 0; i < log->device_count; i++) {
        const struct admission_item *device = &log->items[log->devices[i]];
        struct ppn_node_id id = admission_key_node(&log->identities[device->subject].key);
        if (admission_passkey_is_of(&act->node, &id)) {
            snprintf(text, 320, "adds the passkey of the device %s",
                     log->facts[device->facts - 1].name);
            return;
        }
    }
    key_words(log, &node, who);
    snprintf(text, 320, "sets the permissions of %s: %s", who,
             ppn_rights_text(act->rights, rights));
}

static void describe_vm(const struct admission *log, const struct admission_vm *vm,
                        char text[static 320])
{
    char id[PPN_UUID_TEXT], home[128], to[128] = "nobody";
    struct admission_key key = admission_node_key(&vm->home);
    ppn_request_id_text(&vm->id, id);
    key_words(log, &key, home);
    key = admission_node_key(&vm->to);
    if (!ppn_node_id_is_zero(&vm->to))
        key_words(log, &key, to);
    snprintf(text, 320, "says that the VM %s of %.100s belongs to %.100s", id, home, to);
}

static void describe_admin_remove(const struct admission *log,
                                  const struct admission_admin_remove *act, char text[static 320])
{
    char who[128];
    key_words(log, &act->key, who);
    if (act->has_trust_until)
        snprintf(text, 320, "removes %s and voids what it did after its entry %llu", who,
                 (unsigned long long)act->trust_until);
    else
        snprintf(text, 320, "removes %s", who);
}

static void describe_device(const struct admission *log, const struct admission_device *act,
                            char text[static 320])
{
    char who[128];
    struct admission_device device = *act;
    bool personal = admission_device_person(log, &device) != 0;
    struct admission_key node = admission_node_key(&device.node);
    key_words(log, &node, who);
    snprintf(text, 320, "adds the device %s%s at %s", act->name, personal ? " of a person" : "",
             admission_device_is_vpn(&device) ? "the VPN" : who);
}

static void describe_act(const struct admission *log, const struct admission_entry *entry,
                         char text[static 320])
{
    char print[PPN_FINGERPRINT_TEXT];
    switch (entry->kind) {
    case ADMISSION_GENESIS:
        snprintf(text, 320, "creates the pool %s with %u root key%s", entry->as.genesis.network,
                 entry->as.genesis.root_count, entry->as.genesis.root_count == 1 ? "" : "s");
        return;
    case ADMISSION_ADMIT:
        describe_admit(&entry->as.admit, text);
        return;
    case ADMISSION_DENY:
        short_key(entry->as.deny.node.bytes, print);
        snprintf(text, 320, "denies node %s%s%s", print, entry->as.deny.reason[0] ? ": " : "",
                 entry->as.deny.reason);
        return;
    case ADMISSION_REVOKE:
        describe_revoke(log, &entry->as.revoke, text);
        return;
    case ADMISSION_INVITE:
        short_key(entry->as.invite.key.bytes, print);
        snprintf(text, 320, "allows %u admission%s by invite %s", entry->as.invite.uses,
                 entry->as.invite.uses == 1 ? "" : "s", print);
        return;
    case ADMISSION_REDEEM:
        short_key(entry->as.redeem.node.bytes, print);
        snprintf(text, 320, "admits node %s (%s) by an invite", entry->as.redeem.name, print);
        return;
    case ADMISSION_ADMIN_ADD:
        short_key(entry->as.admin_add.key.bytes, print);
        snprintf(text, 320, "makes %s (%s) an admin%s", entry->as.admin_add.name, print,
                 (entry->as.admin_add.powers & ADMISSION_POWER_ROOT) != 0 ? " and a root key" : "");
        return;
    case ADMISSION_ADMIN_REMOVE:
        describe_admin_remove(log, &entry->as.admin_remove, text);
        return;
    case ADMISSION_REKEY:
        snprintf(text, 320, "changes its own WireGuard key");
        return;
    case ADMISSION_POLICY:
        snprintf(text, 320, "sets the quorums: admit %u, revoke %u, admins %u, root %u; version %u",
                 entry->as.policy.admit, entry->as.policy.revoke, entry->as.policy.admin,
                 entry->as.policy.root, entry->as.policy.version);
        return;
    case ADMISSION_SEAL:
        snprintf(text, 320, "seals the log, number %llu",
                 (unsigned long long)entry->as.seal_of.number);
        return;
    case ADMISSION_RECOVER:
        snprintf(text, 320, "replaces the root keys with %u new one%s",
                 entry->as.recover.root_count, entry->as.recover.root_count == 1 ? "" : "s");
        return;
    case ADMISSION_RIGHTS:
        describe_rights(log, &entry->as.rights, text);
        return;
    case ADMISSION_DEVICE:
        describe_device(log, &entry->as.device, text);
        return;
    case ADMISSION_VM:
        describe_vm(log, &entry->as.vm, text);
        return;
    }
    PPN_UNREACHABLE();
}

void admission_describe_entry(const struct admission *log, const struct admission_entry *entry,
                              char text[static ADMISSION_TEXT_MAX])
{
    describe_act(log, entry, text);
}

void admission_describe(const struct admission *log, uint32_t index,
                        char text[static ADMISSION_TEXT_MAX])
{
    struct admission_entry entry;
    char act[320], who[128];
    admission_decode(log, index, &entry);
    describe_act(log, &entry, act);
    key_words(log, &entry.author, who);
    snprintf(text, ADMISSION_TEXT_MAX, "%s, by %s", act, who);
}

static const char *void_reason(enum admission_void why)
{
    switch (why) {
    case ADMISSION_VOID_NOT:
        return "in force";
    case ADMISSION_VOID_REMOVED:
        return "void: its author was removed by somebody who had not seen this entry";
    case ADMISSION_VOID_FORKED:
        return "void: its author signed two different entries with one number";
    case ADMISSION_VOID_UNTRUSTED:
        return "void: it comes after the last entry of its author that is still trusted";
    case ADMISSION_VOID_RECOVERED:
        return "void: a recovery overrules it";
    case ADMISSION_VOID_ROOT:
        return "void: it removes a root key, and too few root keys signed it";
    case ADMISSION_VOID_BACKDATED:
        return "void: its author was removed, and a later seal does not include it";
    case ADMISSION_VOID_CHAIN:
        return "void: the key that authorised its author has lost its own power";
    case ADMISSION_VOID_DENIED:
        return "void: an admin denied the node at the same time or before";
    case ADMISSION_VOID_REVOKED:
        return "ended: it was revoked";
    case ADMISSION_VOID_ADDRESS:
        return "void: its address belongs to another machine or device";
    case ADMISSION_VOID_WG_KEY:
        return "void: its WireGuard key belongs to another machine or device";
    case ADMISSION_VOID_INVITE:
        return "void: the invite is closed or not in force";
    case ADMISSION_VOID_USED_UP:
        return "void: the invite was used up by others";
    case ADMISSION_VOID_WITNESS:
        return "void: the node that signed it was not a member";
    case ADMISSION_VOID_RIGHTS:
        return "void: the node that signed it may not handle all VMs, or is rented";
    case ADMISSION_VOID_CONFLICT:
        return "void: another entry has the same number or base";
    }
    return "void";
}

void admission_explain(const struct admission *log, uint32_t index,
                       char text[static ADMISSION_TEXT_MAX])
{
    PPN_ASSERT(index < log->count);
    const struct admission_item *item = &log->items[index];
    const char *reason = void_reason((enum admission_void)item->why);
    if (item->by == 0) {
        snprintf(text, ADMISSION_TEXT_MAX, "%s", reason);
        return;
    }
    char print[PPN_FINGERPRINT_TEXT];
    short_key(log->items[item->by - 1].id.bytes, print);
    snprintf(text, ADMISSION_TEXT_MAX, "%s (entry %s)", reason, print);
}

static void add_line(const struct admission *log, struct admission_audit *audit, uint32_t index,
                     const char *prefix)
{
    char act[ADMISSION_TEXT_MAX], state[ADMISSION_TEXT_MAX];
    for (uint32_t i = 0; i < audit->count; i++) {
        if (audit->lines[i].index == index)
            return;
    }
    if (audit->count == ADMISSION_AUDIT_LINES_MAX) {
        audit->truncated = true;
        return;
    }
    admission_describe(log, index, act);
    admission_explain(log, index, state);
    audit->lines[audit->count].index = index;
    audit->lines[audit->count].time_unix_ms = log->items[index].time_unix_ms;
    snprintf(audit->lines[audit->count].text, ADMISSION_TEXT_MAX, "%s%.340s; %.150s", prefix, act,
             state);
    audit->count++;
}

/* Adds the entries that gave the author its power, back to the genesis. */
static void add_authority(const struct admission *log, struct admission_audit *audit,
                          uint32_t index)
{
    for (uint32_t depth = 0; depth < ADMISSION_AUDIT_LINES_MAX; depth++) {
        uint32_t author = log->items[index].author, found = UINT32_MAX;
        for (uint32_t i = 0; i < log->control_count; i++) {
            const struct admission_control *control = &log->control[i];
            const struct admission_item *item = &log->items[control->index];
            bool gives = admission_names_root(control, author) ||
                         (item->kind == ADMISSION_ADMIN_ADD && item->subject == author);
            if (gives && control->index != index && admission_before(log, control->index, index))
                found = control->index;
        }
        if (log->items[index].kind == ADMISSION_REDEEM && log->items[index].facts != 0)
            found = log->facts[log->items[index].facts - 1].invite;
        if (found == UINT32_MAX)
            return;
        add_line(log, audit, found, "  on the authority of: ");
        index = found;
    }
}

enum ppn_error admission_audit_node(const struct admission *log, const struct ppn_node_id *node,
                                    struct admission_audit *audit)
{
    struct admission_key key = admission_node_key(node);
    uint32_t identity;
    audit->count = 0;
    audit->truncated = false;
    if (!admission_identity_find(log, &key, &identity) ||
        log->identities[identity].first_about == 0)
        return PPN_ERROR_NOT_FOUND;
    for (uint32_t at = log->identities[identity].first_about; at != 0;
         at = log->items[at - 1].next_of_subject) {
        add_line(log, audit, at - 1, "");
        add_authority(log, audit, at - 1);
    }
    return PPN_OK;
}

const char *admission_last_name(const struct admission *log, const struct ppn_node_id *node)
{
    struct admission_key key = admission_node_key(node);
    const char *name = NULL;
    uint32_t identity;
    if (!admission_identity_find(log, &key, &identity))
        return NULL;
    for (uint32_t at = log->identities[identity].first_about; at != 0;
         at = log->items[at - 1].next_of_subject) {
        const struct admission_item *item = &log->items[at - 1];
        if (item->kind == ADMISSION_ADMIT || item->kind == ADMISSION_REDEEM)
            name = log->facts[item->facts - 1].name;
    }
    return name;
}
