// SPDX-License-Identifier: ISC
/* Outbound rules come from users, records and other members, and end up in the input of nft. */

#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/model/firewall.h"

static void check_rule(const char *text, size_t size)
{
    struct ppn_outbound_rule rule, again;
    struct ppn_failure failure = {0};
    char written[PPN_OUTBOUND_RULE_TEXT];

    if (ppn_outbound_parse(text, size, &rule, &failure) != PPN_OK) {
        PPN_ASSERT(failure.text[0] != '\0');
        return;
    }

    ppn_outbound_text(rule, written);
    PPN_ASSERT(strspn(written, "0123456789./:") == strlen(written));
    PPN_ASSERT(ppn_outbound_parse(written, strlen(written), &again, NULL) == PPN_OK);
    PPN_ASSERT(ppn_outbound_covers(rule, again) && ppn_outbound_covers(again, rule));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[2 * PPN_OUTBOUND_TEXT] = "", set[PPN_OUTBOUND_TEXT] = "";

    check_rule((const char *)data, size);
    if (size > 0)
        memcpy(text, data, size < sizeof(text) ? size : sizeof(text) - 1);

    for (const char *at = text; *at != '\0'; at += *at == ',') {
        size_t length = strcspn(at, ",");
        (void)!ppn_outbound_add(set, at, length, NULL);
        PPN_ASSERT(ppn_outbound_valid(set));
        at += length;
    }

    PPN_ASSERT(!ppn_outbound_valid(text) || strcmp(text, set) == 0);
    PPN_ASSERT(!ppn_router_valid(text) || strlen(text) < PPN_ROUTER_TEXT);
    return 0;
}
