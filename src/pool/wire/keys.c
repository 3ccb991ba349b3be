// SPDX-License-Identifier: ISC
#include "pool/wire/keys.h"

#include <string.h>

#include "pool/wire/codec.h"

enum {
    KEYS_MAJOR = 1,
    SHARE_SIZE = 1 + 2 * WIRE_SIZE_BIN32 + 2 + KEYS_BOX_SIZE,
    /* The most bytes that one member adds to the file or to a message. */
    MEMBER_SIZE = 4 * WIRE_SIZE_BIN32 + 3 * WIRE_SIZE_UINT + SHARE_SIZE + 8,
    /* No field of these two structs grows by more than an eighth when it is encoded. */
    REST_SIZE = 1024 + (sizeof(struct keys_history) + sizeof(struct keys_attestation)) * 9 / 8
};

_Static_assert(REST_SIZE + KEYS_MEMBERS_MAX * MEMBER_SIZE <= WIRE_KEYS_MAX, "all members fit");

static const struct wire_scan_limits limits = {.bytes_max = (size_t)2 * WIRE_KEYS_MAX,
                                               .items_max = 32 * KEYS_MEMBERS_MAX,
                                               .depth_max = WIRE_DEPTH_MAX,
                                               .minimal = true};

#define BYTES(c, value) wire_bytes((c), (value).bytes, sizeof((value).bytes))

static void share_fields(struct wire_codec *c, struct keys_share *share)
{
    wire_tuple(c, 3);
    BYTES(c, share->helper);
    BYTES(c, share->point);
    wire_bytes(c, share->box, sizeof(share->box));
    wire_end(c);
}

/* These fields are signed, so no later version can append a field. */
static void settings_fields(struct wire_codec *c, struct keys_settings *settings)
{
    wire_tuple(c, 6);
    wire_u64(c, &settings->revision);
    wire_bytes(c, settings->pool.box, KEYS_SIZE);
    wire_bytes(c, settings->pool.sign, KEYS_SIZE);
    wire_bool(c, &settings->by_default);
    wire_list(c, &settings->named_count, KEYS_NAMED_MAX);
    for (uint32_t i = 0; i < settings->named_count; i++)
        BYTES(c, settings->named[i]);
    wire_end(c);
    BYTES(c, settings->signature);
    wire_end(c);
}

static void history_fields(struct wire_codec *c, struct keys_history *history)
{
    wire_tuple(c, 2);
    wire_list(c, &history->count, KEYS_HISTORY_MAX);
    for (uint32_t i = 0; i < history->count; i++) {
        struct keys_earlier *earlier = &history->keys[i];
        wire_tuple(c, 4);
        wire_bytes(c, earlier->pool.box, KEYS_SIZE);
        wire_bytes(c, earlier->pool.sign, KEYS_SIZE);
        wire_bytes(c, earlier->box, sizeof(earlier->box));
        BYTES(c, earlier->signature);
        wire_end(c);
    }
    wire_end(c);
    BYTES(c, history->signature);
    wire_end(c);
}

static void policy_fields(struct wire_codec *c, struct attest_policy *policy)
{
    wire_tuple(c, 3);
    wire_list(c, &policy->pin_count, ATTEST_MACHINES_MAX);
    for (uint32_t i = 0; i < policy->pin_count; i++) {
        struct attest_pin *pin = &policy->pins[i];
        wire_tuple(c, 6);
        BYTES(c, pin->node);
        BYTES(c, pin->key);
        BYTES(c, pin->firmware);
        BYTES(c, pin->option_roms);
        BYTES(c, pin->loader);
        BYTES(c, pin->state);
        wire_end(c);
    }
    wire_end(c);
    wire_list(c, &policy->release_count, ATTEST_RELEASES_MAX);
    for (uint32_t i = 0; i < policy->release_count; i++) {
        wire_tuple(c, 3);
        BYTES(c, policy->releases[i].file);
        BYTES(c, policy->releases[i].uki);
        BYTES(c, policy->releases[i].kernel);
        wire_end(c);
    }
    wire_end(c);
    wire_list(c, &policy->device_count, ATTEST_DEVICES_MAX);
    for (uint32_t i = 0; i < policy->device_count; i++)
        BYTES(c, policy->devices[i]);
    wire_end(c);
    wire_end(c);
}

void wire_evidence_fields(struct wire_codec *c, struct attest_evidence *evidence)
{
    struct attest_boot *boot = &evidence->boot;
    struct ppn_slice quote = ppn_slice(evidence->quote, evidence->quote_size);
    wire_array(c, 8);
    BYTES(c, boot->key);
    BYTES(c, boot->firmware);
    BYTES(c, boot->option_roms);
    BYTES(c, boot->command_line);
    BYTES(c, boot->extensions);
    BYTES(c, boot->state);
    wire_list(c, &boot->event_count, ATTEST_EVENTS_MAX);
    for (uint32_t i = 0; i < boot->event_count; i++)
        BYTES(c, boot->events[i]);
    wire_end(c);
    wire_bin(c, &quote, 1, ATTEST_QUOTE_MAX);
    wire_end(c);
    if (wire_reads(c) && c->error == PPN_OK) {
        memcpy(evidence->quote, quote.data, quote.size);
        evidence->quote_size = (uint32_t)quote.size;
    }
}

static void attestation_fields(struct wire_codec *c, struct keys_attestation *attestation)
{
    wire_array(c, 6);
    policy_fields(c, &attestation->policy);
    wire_u64(c, &attestation->challenge);
    wire_bool(c, &attestation->wants_quote);
    attestation->has_evidence = wire_present(c, attestation->has_evidence);
    if (attestation->has_evidence)
        wire_evidence_fields(c, &attestation->evidence);
    BYTES(c, attestation->recipient);
    share_fields(c, &attestation->delivered_key);
    wire_end(c);
}

static void news_fields(struct wire_codec *c, struct keys_status *status)
{
    wire_array(c, 7);
    settings_fields(c, &status->settings);
    wire_u64(c, &status->session);
    BYTES(c, status->pass);
    BYTES(c, status->release);
    BYTES(c, status->earlier);
    wire_list(c, &status->has_count, KEYS_MEMBERS_MAX);
    for (uint32_t i = 0; i < status->has_count; i++)
        wire_u64(c, &status->has[i]);
    wire_end(c);
    wire_list(c, &status->verdict_count, KEYS_MEMBERS_MAX);
    for (uint32_t i = 0; i < status->verdict_count; i++) {
        wire_array(c, 3);
        BYTES(c, status->verdicts[i].member);
        wire_u64(c, &status->verdicts[i].session);
        wire_bool(c, &status->verdicts[i].home);
        wire_end(c);
    }
    wire_end(c);
    wire_end(c);
}

static void message_fields(struct wire_codec *c, struct keys_message *message)
{
    wire_message(c, KEYS_MAJOR, 11);
    news_fields(c, &message->status);
    wire_range(c, &message->session_ms, 0, KEYS_SESSION_MS_MAX);
    wire_range(c, &message->fingerprint, 0, KEYS_FINGERPRINT_MAX);
    BYTES(c, message->ask_key);
    BYTES(c, message->ask);
    BYTES(c, message->answered);
    BYTES(c, message->answer);
    wire_list(c, &message->sent_count, KEYS_MEMBERS_MAX);
    for (uint32_t i = 0; i < message->sent_count; i++) {
        wire_array(c, 2);
        BYTES(c, message->sent_shares[i].helper);
        share_fields(c, &message->sent_shares[i].share);
        wire_end(c);
    }
    wire_end(c);
    if (wire_more(c))
        history_fields(c, &message->history);
    message->attests = wire_more(c) && wire_present(c, message->attests);
    if (message->attests)
        attestation_fields(c, &message->attestation);
    wire_end(c);
}

enum ppn_error wire_keys_encode(const struct keys_message *message, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    message_fields(&c, (struct keys_message *)message);
    return wire_finish(&c);
}

enum ppn_error wire_keys_decode(struct ppn_slice bytes, struct keys_message *message)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(message, 0, sizeof(*message));
    message_fields(&c, message);
    return wire_finish(&c);
}

static void kept_fields(struct wire_codec *c, struct keys_stored_member *kept)
{
    wire_array(c, 10);
    BYTES(c, kept->id);
    BYTES(c, kept->first);
    wire_bool(c, &kept->rented);
    wire_bool(c, &kept->was_home);
    wire_bytes(c, kept->address, sizeof(kept->address));
    wire_range(c, &kept->fingerprint, 0, KEYS_FINGERPRINT_MAX);
    wire_range(c, &kept->wrong_fingerprint, 0, KEYS_FINGERPRINT_MAX);
    wire_range(c, &kept->wrong_count, 0, KEYS_GUESSES_MAX);
    BYTES(c, kept->release);
    share_fields(c, &kept->share);
    wire_end(c);
}

static void stored_fields(struct wire_codec *c, struct keys_stored *stored)
{
    wire_message(c, KEYS_MAJOR, 13);
    BYTES(c, stored->network);
    BYTES(c, stored->self);
    BYTES(c, stored->first);
    settings_fields(c, &stored->settings);
    BYTES(c, stored->release);
    BYTES(c, stored->earlier);
    wire_bool(c, &stored->used);
    wire_bool(c, &stored->stale);
    wire_list(c, &stored->count, KEYS_MEMBERS_MAX);
    for (uint32_t i = 0; i < stored->count; i++)
        kept_fields(c, &stored->members[i]);
    wire_end(c);
    if (wire_more(c)) {
        history_fields(c, &stored->history);
        policy_fields(c, &stored->policy);
        wire_bool(c, &stored->confirmed);
    }
    wire_end(c);
}

enum ppn_error wire_keys_stored_encode(const struct keys_stored *stored, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    stored_fields(&c, (struct keys_stored *)stored);
    return wire_finish(&c);
}

static bool has_twins(const struct keys_stored *stored)
{
    for (uint32_t i = 0; i < stored->count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            if (ppn_node_id_equal(&stored->members[i].id, &stored->members[j].id))
                return true;
        }
    }
    return false;
}

enum ppn_error wire_keys_stored_decode(struct ppn_slice bytes, struct keys_stored *stored)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(stored, 0, sizeof(*stored));
    stored_fields(&c, stored);
    if (has_twins(stored))
        wire_fail(&c, PPN_ERROR_INVALID);
    return wire_finish(&c);
}
