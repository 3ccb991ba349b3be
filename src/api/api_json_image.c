// SPDX-License-Identifier: ISC
#include "api/api_json.h"
#include "api/api_json_maker.h"

json_t *api_json_image(const struct api_image_view *image)
{
    struct maker m = maker();
    if (m.failed)
        return NULL;
    add_text(&m, "name", image->name);
    add_hex(&m, "sha256", image->sha256.bytes, PPN_HASH_SIZE);
    add_u64(&m, "size_bytes", image->size_bytes);
    if (image->virtual_bytes != 0)
        add_u64(&m, "virtual_bytes", image->virtual_bytes);
    add_text(&m, "format", image->format);
    add_text(&m, "firmware", ppn_firmware_name(image->firmware));
    add_bool(&m, "here", image->here);
    if (image->damaged)
        add_bool(&m, "damaged", true);
    json_t *nodes = json_array();
    for (uint32_t i = 0; i < image->node_count && nodes != NULL; i++) {
        if (json_array_append_new(nodes, json_string(image->nodes[i])) != 0)
            m.failed = true;
    }
    add(&m, "nodes", nodes);
    add_u64(&m, "used_by", image->used_by);
    if (image->added_unix_ms != 0)
        add_i64(&m, "added_unix_ms", image->added_unix_ms);
    return made(&m);
}
