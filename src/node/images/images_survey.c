// SPDX-License-Identifier: ISC
#include "node/images/images_survey.h"

#include <stdlib.h>

#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "pool/wire/peer.h"

enum { LIST_PATIENCE_S = 7, PEERS_MAX = 64 };

struct survey {
    uint32_t open; /* members that have not answered; one more while they are being asked */
    node_image_each_fn *each;
    void (*end)(void *context);
    void *context;
    struct asked {
        struct survey *survey;
        struct ppn_node_id id;
        struct node_exchange exchange;
    } asked[PEERS_MAX];
};

static void end_one(struct survey *survey)
{
    survey->open--;
    if (survey->open > 0)
        return;
    survey->end(survey->context);
    free(survey);
}

static void on_frame(void *context, const struct wire_peer_frame *frame)
{
    static struct wire_image_item items[PPN_IMAGES_MAX];
    struct asked *asked = context;
    struct survey *survey = asked->survey;
    uint32_t count = 0;
    node_exchange_close(&asked->exchange, false, PPN_OK, NULL);
    if (frame->kind == WIRE_PEER_IMAGE_LIST &&
        wire_image_list_decode(frame->images, items, PPN_IMAGES_MAX, &count) == PPN_OK) {
        for (uint32_t i = 0; i < count; i++) {
            struct node_image_found found = {.hash = items[i].hash,
                                             .file_bytes = items[i].size_bytes,
                                             .virtual_bytes = items[i].virtual_bytes,
                                             .has_firmware = items[i].has_firmware,
                                             .firmware = items[i].firmware,
                                             .cd = items[i].cd <= IMAGE_CD_BOOTS ? items[i].cd
                                                                                 : IMAGE_CD_DATA,
                                             .holder = asked->id};
            (void)ppn_text_copy(found.name, sizeof(found.name), items[i].name);
            survey->each(survey->context, &found);
        }
    }
    end_one(survey);
}

static void on_end(void *context, enum ppn_error reason, const char *text)
{
    struct asked *asked = context;
    (void)reason;
    (void)text;
    end_one(asked->survey);
}

void node_images_survey(const struct node_pool *pool, struct node_peers *peers,
                        node_image_each_fn *each, void (*end)(void *context), void *context)
{
    struct survey *survey = calloc(1, sizeof(*survey));
    struct node_member member;
    uint32_t cursor = 0, count = 0;
    if (survey == NULL) {
        end(context);
        return;
    }
    *survey = (struct survey){.open = 1, .each = each, .end = end, .context = context};
    while (count < PEERS_MAX && node_member_next(pool, &cursor, &member)) {
        struct wire_peer_frame frame = {.kind = WIRE_PEER_IMAGE_LIST_WANT};
        struct asked *asked = &survey->asked[count];
        if (ppn_node_id_equal(&member.id, &pool->identity.id) ||
            !node_member_alive(pool, &member.id))
            continue;
        *asked = (struct asked){.survey = survey, .id = member.id};
        asked->exchange =
            (struct node_exchange){.context = asked, .on_frame = on_frame, .on_end = on_end};
        if (node_exchange_open(peers, &member.id, &asked->exchange, ppn_seconds(LIST_PATIENCE_S),
                               &frame) == PPN_OK) {
            survey->open++;
            count++;
        }
    }
    end_one(survey);
}
