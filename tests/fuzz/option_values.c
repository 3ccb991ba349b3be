// SPDX-License-Identifier: ISC
/* MAC addresses, tags and the URL of a pool. Whatever is accepted has one form, which is accepted too. */

#include <stdlib.h>
#include <string.h>

#include "api/api_remote.h"
#include "fuzz.h"
#include "lib/model/mac.h"
#include "lib/model/tags.h"

static void fuzz_mac(const char *typed)
{
    uint8_t mac[PPN_MAC_SIZE], again[PPN_MAC_SIZE];
    char text[PPN_MAC_TEXT];

    bool valid = ppn_mac_parse(typed, mac);
    ppn_mac_text(mac, text);
    PPN_ASSERT(valid == (text[0] != '\0'));
    PPN_ASSERT(ppn_mac_parse(text, again) == valid && memcmp(mac, again, sizeof(mac)) == 0);
}

static void fuzz_tags(const char *typed)
{
    char tags[PPN_TAGS_TEXT_MAX + 1] = "", before[sizeof(tags)];

    for (const char *tag = typed; *tag != '\0'; tag += *tag == ',') {
        size_t size = strcspn(tag, ",");
        memcpy(before, tags, sizeof(tags));
        PPN_ASSERT(ppn_tags_add(tags, tag, size, NULL) == PPN_OK || strcmp(tags, before) == 0);
        tag += size;
    }

    PPN_ASSERT(ppn_tags_valid(tags));
    PPN_ASSERT(ppn_tags_valid(typed) == (strcmp(typed, tags) == 0));
}

static void fuzz_origin(const char *url)
{
    char origin[API_ORIGIN_MAX], again[API_ORIGIN_MAX];
    if (!api_remote_origin(url, origin))
        return;

    PPN_ASSERT(strncmp(url, origin, strlen(origin)) == 0 && strpbrk(origin, " \r\n@?#") == NULL);
    PPN_ASSERT(api_remote_origin(origin, again) && strcmp(origin, again) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = calloc(size + 1, 1);
    PPN_ASSERT(text != NULL);
    memcpy(text, data, size);

    fuzz_mac(text);
    fuzz_tags(text);
    fuzz_origin(text);

    free(text);
    return 0;
}
