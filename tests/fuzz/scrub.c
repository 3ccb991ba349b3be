// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "services/scrub/replica_answer.h"
#include "vm/host/damage/vm_damage.h"

/* A record that is accepted has ordered ranges, and can be stored and read again. */
static void record(struct ppn_slice input)
{
    static struct vm_damage damage, again;
    if (vm_damage_parse(input, &damage))
        return;

    for (uint32_t i = 1; i < damage.ranges.count; i++)
        PPN_ASSERT(damage.ranges.at[i - 1].end <= damage.ranges.at[i].first);

    char *text = vm_damage_text(&damage);
    PPN_ASSERT(text && vm_damage_parse(ppn_slice(text, strlen(text)), &again) == PPN_OK);
    PPN_ASSERT(again.ranges.count == damage.ranges.count);
    free(text);
}

static void answer(struct ppn_slice input)
{
    static struct scrub_listed listed[SCRUB_LISTED_MAX];
    static struct vm_scrub_fetch fetch;
    json_auto_t *root = json_loadb((const char *)input.data, input.size, 0, NULL);

    fetch.listed = listed;
    for (fetch.count = 0; fetch.count < 2; fetch.count++)
        if (scrub_answer_parse(root, &fetch) == PPN_OK && fetch.count == 0)
            PPN_ASSERT(fetch.listed_count <= SCRUB_LISTED_MAX && fetch.end_block > 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct scrub_header header;

    if (size >= SCRUB_TABLE_HEADER && scrub_header_parse(data, &header))
        PPN_ASSERT(header.serial + 1 != 0);
    record(ppn_slice(data, size));
    answer(ppn_slice(data, size));
    return 0;
}
