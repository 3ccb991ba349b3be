// SPDX-License-Identifier: ISC
/* The input as a feed, a key, an address and a list of packages; and as a text that the publisher has signed. */

#include "../support/minisign.h"
#include "fuzz.h"
#include "lib/host/os_release.h"
#include "services/upgrade/feed_json.h"

static void read_signed(struct ppn_slice text, const struct feed_key *key, json_t *packages)
{
    static char bytes[FEED_MAX];
    struct ppn_writer out = ppn_writer(bytes, sizeof(bytes));
    struct feed feed;
    minisign_part(&out, 1, text);
    json_auto_t *file = json_stringn(bytes, out.size);
    if (feed_read(file, key, &feed) == FEED_GOOD) {
        json_t *offered = json_object_get(feed.release, "packages");
        json_auto_t *changes = feed_changes(packages, offered);
        PPN_ASSERT((json_array_size(changes) == 0) == json_equal(packages, offered));
        PPN_ASSERT(ppn_json_count(feed.release, "bytes") - 1 < HOST_RELEASE_MAX_BYTES);
        PPN_ASSERT(ppn_slice_equal(feed.head.by.text, text) && feed.head.sequence > 0);
    }
    feed_clear(&feed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice input = ppn_slice(data, size);
    struct feed_key key = minisign_key(1), read;
    struct feed_signed found;
    char text[FEED_KEY_TEXT], *url = strndup((const char *)data, size);
    json_auto_t *packages = feed_packages(input);
    PPN_ASSERT(feed_verify(input, &key, &found) != PPN_OK);
    read_signed(input, &key, packages);
    if (feed_setting_read(url, input, &read, NULL) == PPN_OK ||
        feed_setting_read("http://a/", input, &read, NULL) == PPN_OK)
        PPN_ASSERT(memmem(data, size, feed_key_text(&read, text), FEED_KEY_TEXT - 1) != NULL);
    free(url);
    return 0;
}
