// SPDX-License-Identifier: ISC
#include "node/pool/labels.h"

#include <string.h>

#include "pool/admission/admission.h"
#include "node/pool/pool.h"
#include "pool/wire/facts.h"

static bool has(const struct admission_labels *given, const char *key)
{
    for (uint32_t i = 0; i < given->count; i++) {
        if (strcmp(given->items[i].key, key) == 0)
            return true;
    }
    return false;
}

void node_labels_lay(struct ppn_profile *profile, const struct admission_labels *given)
{
    struct ppn_label own[PPN_LABELS_MAX];
    uint32_t own_count = profile->label_count, count = given->count;
    memcpy(own, profile->labels, sizeof(own));
    memcpy(profile->labels, given->items, count * sizeof(*own));
    for (uint32_t i = 0; i < own_count && count < PPN_LABELS_MAX; i++) {
        if (!has(given, own[i].key))
            profile->labels[count++] = own[i];
    }
    profile->label_count = count;
}

void node_labels_given(const struct node_pool *pool, const struct ppn_node_id *id,
                       struct admission_labels *given)
{
    const struct admission *log = pool->log;
    const struct admission_member *member = admission_member_by_id(log, id);
    given->count = 0;
    if (member != NULL)
        admission_member_labels(log, member, given);
}

void node_labels_of(const struct node_pool *pool, const struct ppn_node_id *id,
                    struct ppn_profile *profile)
{
    struct admission_labels given;
    node_labels_given(pool, id, &given);
    node_labels_lay(profile, &given);
}

enum ppn_error node_labels_set(const struct node_pool *pool, struct wire_settings *settings,
                               const char *key, const char *value, struct ppn_failure *failure)
{
    struct admission_labels given;
    uint32_t at = 0;
    node_labels_given(pool, &pool->identity.id, &given);
    for (uint32_t i = 0; i < given.count; i++) {
        if (strcmp(given.items[i].key, key) == 0)
            return ppn_fail(failure, PPN_ERROR_REFUSED,
                            "an admin gave this node %s=%s when it was admitted; the machine "
                            "cannot change that label",
                            key, given.items[i].value);
    }
    while (at < settings->label_count && strcmp(settings->labels[at].key, key) != 0)
        at++;
    if (value == NULL) {
        if (at < settings->label_count)
            settings->labels[at] = settings->labels[--settings->label_count];
    } else if (at == PPN_LABELS_MAX) {
        return ppn_fail(failure, PPN_ERROR_FULL, "a node can have at most %d labels",
                        PPN_LABELS_MAX);
    } else {
        (void)ppn_text_copy(settings->labels[at].key, sizeof(settings->labels[at].key), key);
        (void)ppn_text_copy(settings->labels[at].value, sizeof(settings->labels[at].value), value);
        settings->label_count += at == settings->label_count;
    }
    if (!wire_labels_fit(settings->labels, settings->label_count))
        return ppn_fail(
            failure, PPN_ERROR_TOO_BIG,
            "the labels are too long in total (the limit is %d bytes); use shorter ones",
            WIRE_LABELS_BYTES_MAX);
    return PPN_OK;
}

/* Returns NULL if the list does not have the label. */
static const char *vlans_label(const struct ppn_label *labels, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (strcmp(labels[i].key, PPN_VLANS_LABEL) == 0)
            return labels[i].value;
    return NULL;
}

/* Whether the label is still there once the labels of the machine's admission have been added. */
static bool publishes_vlans(const struct node_pool *pool, const struct wire_settings *settings)
{
    struct ppn_profile profile = {.label_count = settings->label_count};

    memcpy(profile.labels, settings->labels, settings->label_count * sizeof(*profile.labels));
    node_labels_of(pool, &pool->identity.id, &profile);
    return vlans_label(profile.labels, profile.label_count) != NULL;
}

enum ppn_error node_labels_set_vlans(const struct node_pool *pool, struct wire_settings *settings,
                                     const struct ppn_vlans *vlans, struct ppn_failure *failure)
{
    const struct admission_member *self = admission_member_by_id(pool->log, &pool->identity.id);
    if (vlans->count > 0 && self != NULL && (self->rights & PPN_RIGHT_RENTED) != 0)
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "%s is rented, so it is not on your LAN and cannot carry a VLAN",
                        pool->name);

    /* The owner may have used this key for something else, and VMs may be placed by its value. */
    const char *configured = vlans_label(pool->options.labels, pool->options.label_count);
    const char *set = vlans_label(settings->labels, settings->label_count);
    const char *old = set != NULL ? set : configured;
    if (old != NULL && old[0] != '\0' && ppn_vlans_parse(old).count == 0)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "%s has the label vlans=%s, which is not a list of VLANs such as 20+30; "
                        "remove that label there first, because PPN stores the VLANs in it",
                        pool->name, old);

    /* Only an empty label overrides the one in the configuration file. */
    bool removes = vlans->count == 0 && configured == NULL;
    char text[PPN_VLANS_TEXT];
    ppn_vlans_text(vlans, text);
    enum ppn_error error =
        node_labels_set(pool, settings, PPN_VLANS_LABEL, removes ? NULL : text, failure);
    if (error == PPN_OK && vlans->count > 0 && !publishes_vlans(pool, settings))
        error = PPN_ERROR_FULL;
    if (error == PPN_ERROR_FULL || error == PPN_ERROR_TOO_BIG)
        return ppn_fail(failure, error,
                        "%s has no space left for the label that stores its VLANs; remove one of "
                        "its other labels first",
                        pool->name);
    return error;
}
