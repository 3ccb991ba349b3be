// SPDX-License-Identifier: ISC
#include "lib/model/space_json.h"

json_t *ppn_space_json(const struct ppn_space *space)
{
    json_t *json = json_object();

    for (enum ppn_space_use use = 0; use < PPN_SPACE_USES; use++)
        (void)json_object_set_new(json, ppn_space_key(use),
                                  json_integer((json_int_t)space->bytes[use]));
    return json;
}
