// SPDX-License-Identifier: ISC

/* The input is a catalog, a checksum file and a folder listing at once. */

#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/image/catalog.h"
#include "cli/image/published.h"
#include "fuzz.h"
#include "lib/base/name.h"
#include "lib/input/text.h"

static void read_catalog(struct ppn_slice file)
{
    json_t *catalog = json_array();
    if (cli_catalog_read(catalog, file, NULL) != PPN_OK)
        PPN_ASSERT(json_array_size(catalog) == 0);
    for (size_t i = 0; i < json_array_size(catalog); i++) {
        const json_t *entry = json_array_get(catalog, i);
        PPN_ASSERT(ppn_image_name_valid(cli_text(entry, "name")));
        PPN_ASSERT(cli_catalog_find(catalog, cli_text(entry, "name")) == entry);
        (void)cli_catalog_find(catalog, cli_text(entry, "description"));
        (void)cli_catalog_nearest(catalog, cli_text(entry, "description"));
    }
    json_decref(catalog);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char checksum[CLI_CHECKSUM_MAX + 1], name[CLI_FILE_NAME_MAX + 1];
    struct ppn_slice text = ppn_slice(data, size);
    read_catalog(text);
    (void)cli_is_web_page(text);
    if (cli_find_checksum(text, "a.img", checksum))
        PPN_ASSERT(cli_is_checksum(input_string(checksum)) && input_find(text, checksum) < size);
    if (cli_find_newest(text, "a-*-r*.img", name))
        PPN_ASSERT(strchr(name, '/') == NULL && input_find(text, name) < size);
    return 0;
}
