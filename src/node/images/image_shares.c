// SPDX-License-Identifier: ISC
#include "node/images/image_shares.h"

#include <stdio.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/model/rights.h"
#include "node/pool/pool.h"

enum {
    NAME_ID_DIGITS = 32, /* of the member's id; the value has all of it */
    REFUSAL_KEPT_S = 60  /* a later request waits for a share again */
};

bool image_shares_restrict(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct node_member member;
    if (!node_member_by_id(pool, id, &member))
        return true;
    if ((member.rights & (PPN_RIGHT_RENTED | PPN_RIGHT_OPERATE)) != PPN_RIGHT_RENTED)
        return false;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if ((member.rights & PPN_RIGHT_RENTED) == 0)
            return true;
    return false;
}

/* ---- in memory ---- */

static struct image_share *find(struct image_share_list *list, const struct ppn_node_id *member,
                                const struct ppn_hash *image)
{
    for (struct image_share *at = list->at; at < list->at + IMAGE_SHARES_RECENT_MAX; at++)
        if (ppn_node_id_equal(&at->member, member) && ppn_hash_equal(&at->image, image))
            return at;
    return NULL;
}

static struct image_share *add(struct image_share_list *list, const struct ppn_node_id *member,
                               const struct ppn_hash *image, struct ppn_instant now)
{
    struct image_share *share = &list->at[list->oldest];

    list->oldest = (list->oldest + 1) % IMAGE_SHARES_RECENT_MAX;
    *share = (struct image_share){*member, *image, now};
    return share;
}

/* ---- the settings ---- */

static void write_prefix(const struct ppn_hash *image, char prefix[static NODE_SHARED_NAME_MAX + 1])
{
    char hex[2 * sizeof(image->bytes) + 1];

    ppn_hex(image->bytes, sizeof(image->bytes), hex);
    (void)snprintf(prefix, NODE_SHARED_NAME_MAX + 1, IMAGE_SHARE_PREFIX "%s/", hex);
}

json_t *image_share_setting(const struct ppn_node_id *member, const struct ppn_hash *image,
                            char name[static NODE_SHARED_NAME_MAX + 1])
{
    write_prefix(image, name);
    ppn_hex(member->bytes, NAME_ID_DIGITS / 2, name + strlen(name));
    return json_pack("{so}", "node", ppn_json_hex(member->bytes, sizeof(member->bytes)));
}

/* A machine keeps its shares when it gets a new identity. */
static uint32_t count_settings(const struct image_shares *shares, const struct ppn_node_id *member,
                               const char *prefix)
{
    struct node_shared_entry entry;
    uint32_t count = 0;

    for (uint32_t cursor = 0; node_shared_next(shares->shared, prefix, &cursor, &entry);) {
        const char *hex = json_string_value(json_object_get(entry.value, "node"));
        struct ppn_node_id id;
        count += hex != NULL && ppn_unhex(hex, id.bytes, sizeof(id.bytes)) == PPN_OK &&
                 node_member_was(shares->pool, member, &id);
    }
    return count;
}

static bool has_setting(const struct image_shares *shares, const struct ppn_node_id *member,
                        const struct ppn_hash *image)
{
    char prefix[NODE_SHARED_NAME_MAX + 1];

    write_prefix(image, prefix);
    return count_settings(shares, member, prefix) > 0;
}

/* The limit keeps a member that invents VMs from filling the pool's settings. */
static void write_setting(const struct image_shares *shares, const struct ppn_node_id *member,
                          const struct ppn_hash *image)
{
    char name[NODE_SHARED_NAME_MAX + 1];
    json_auto_t *value = image_share_setting(member, image, name);
    struct ppn_failure failure = PPN_FAILURE(PPN_ERROR_FULL, "too many for one machine");

    if (value != NULL &&
        (count_settings(shares, member, IMAGE_SHARE_PREFIX) >= IMAGE_SHARES_EACH_MAX ||
         node_shared_set(shares->shared, name, value, NODE_SHARED_ALL, NULL, NULL, &failure) !=
             PPN_OK))
        ppn_log(PPN_LOG_WARN, "setting-unsaved", "name=%s cause=\"%s\"", name, failure.text);
}

/* ---- sharing ---- */

bool image_shares_allow(struct image_shares *shares, const struct ppn_node_id *member,
                        const struct ppn_hash *image)
{
    return !image_shares_restrict(shares->pool, member) ||
           find(&shares->own, member, image) != NULL || has_setting(shares, member, image);
}

enum ppn_error image_shares_answer(struct image_shares *shares, const struct ppn_node_id *member,
                                   const struct ppn_hash *image)
{
    const struct ppn_instant now = os_now(shares->pool->loop);
    if (image_shares_allow(shares, member, image))
        return PPN_OK;

    struct image_share *first = find(&shares->refused, member, image);
    if (first == NULL)
        first = add(&shares->refused, member, image, now);
    if (ppn_due(ppn_after(first->added, ppn_seconds(REFUSAL_KEPT_S)), now))
        first->added = now;
    return ppn_due(ppn_after(first->added, ppn_seconds(IMAGE_SHARE_WAIT_S)), now)
               ? PPN_ERROR_NOT_FOUND
               : PPN_ERROR_BUSY;
}

void image_shares_add(struct image_shares *shares, const struct ppn_node_id *member,
                      const struct ppn_hash *image)
{
    const struct node_pool *pool = shares->pool;
    if (ppn_hash_is_zero(image) || ppn_node_id_equal(member, &pool->identity.id) ||
        !image_shares_restrict(pool, member) || has_setting(shares, member, image))
        return;

    if (find(&shares->own, member, image) == NULL)
        (void)add(&shares->own, member, image, os_now(pool->loop));
    if (node_shared_trusted(pool, &pool->identity.id))
        write_setting(shares, member, image);
}

void image_shares_add_vm(struct image_shares *shares, const struct ppn_node_id *member,
                         const struct ppn_demand *demand, const struct ppn_node_id *source)
{
    const bool ours = ppn_node_id_equal(source, &shares->pool->identity.id);

    for (uint32_t i = 0; i < PPN_DEMAND_FILES && !demand->encrypted && !demand->private_only; i++) {
        struct ppn_cd file = ppn_demand_file(demand, i);
        if (ours || image_shares_allow(shares, source, &file.hash))
            image_shares_add(shares, member, &file.hash);
    }
}
