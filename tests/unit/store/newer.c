// SPDX-License-Identifier: ISC
/* A later version of ppn-node, as far as its store goes: built from the same sources with raised
 * numbers and a table more (see CMakeLists.txt). Writes into the directory that it is given. */
#include <stdio.h>
#include <string.h>

#include "lib/os/os_loop.h"
#include "lib/store/store.h"
#include "pool/wire/stored.h"

int main(int argc, char **argv)
{
    struct ppn_failure failure = {0};
    struct wire_settings settings = {.name = "ant"};
    uint8_t bytes[WIRE_SETTINGS_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof bytes);
    struct os_loop *loop = NULL;
    struct store *store = NULL;
    struct store_batch batch;
    struct store_config config = {.directory = argc > 1 ? argv[1] : ""};
    if (argc != 2 || os_loop_open(&loop, &failure) != PPN_OK ||
        store_open(loop, &config, &store, &failure) != PPN_OK ||
        wire_settings_encode(&settings, &writer) != PPN_OK) {
        (void)fprintf(stderr, "newer: %s\n", failure.text);
        return 1;
    }
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, ppn_slice("settings", 8), ppn_written(&writer));
    store_batch_put(&batch, STORE_LATER, ppn_slice("key", 3), ppn_slice("value", 5));
    enum ppn_error error = store_commit_sync(store, &batch);
    store_close(store);
    os_loop_close(loop);
    return error == PPN_OK ? 0 : 1;
}
