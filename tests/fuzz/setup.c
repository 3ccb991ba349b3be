// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "cli/setup/settings.h"
#include "cli/setup/survey.h"
#include "cli/setup/swap_tables.h"
#include "fuzz.h"
#include "lib/host/swap.h"
#include "lib/input/text.h"

/* The first line is a value, and the rest is a settings file. The merged file must contain that
 * value. */
static void merge(struct ppn_slice file)
{
    static struct setup_settings given;
    struct input_setting read;
    given.count = 0;
    if (setup_add(&given, input_string("label"), input_line(&file), NULL) != PPN_OK)
        return;
    size_t capacity = file.size + 2 * (size_t)SETUP_VALUE_MAX;
    struct ppn_writer out = ppn_writer(malloc(capacity), capacity);
    PPN_ASSERT(out.data != NULL);
    setup_merge(file, &given, &out);
    PPN_ASSERT(!out.overflow && setup_find(ppn_written(&out), "label", &read));
    PPN_ASSERT(ppn_slice_equal(read.value, input_string(given.items[0].value)));
    PPN_ASSERT(setup_file_has_pool(ppn_written(&out)) == setup_file_has_pool(file));
    free(out.data);
}

static bool is_sda2(const void *context, struct ppn_slice source)
{
    (void)context;
    return ppn_slice_equal(source, input_string("/dev/sda2"));
}

/* When the input is used as an fstab, a second change must add nothing. When it is used as
 * /proc/swaps, the parser must not crash. */
static void swap(struct ppn_slice file)
{
    static const struct setup_swap_area area = {"UUID=1", "ppnswap_1", is_sda2, NULL};
    static struct host_swaps swaps;
    size_t capacity = 2 * file.size + 2 * (size_t)SETUP_SWAP_SOURCE_MAX;
    struct ppn_writer once = ppn_writer(malloc(capacity), capacity);
    struct ppn_writer twice = ppn_writer(malloc(capacity), capacity);
    PPN_ASSERT(once.data != NULL && twice.data != NULL);
    (void)setup_swap_fstab(file, &area, &once);
    PPN_ASSERT(setup_swap_fstab(ppn_written(&once), &area, &twice) && !once.overflow);
    PPN_ASSERT(ppn_slice_equal(ppn_written(&once), ppn_written(&twice)));
    twice.size = 0;
    ppn_write(&twice, file);
    ppn_write_u8(&twice, 0);
    (void)host_swaps_parse((const char *)twice.data, &swaps);
    free(once.data);
    free(twice.data);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_failure failure = {0};
    char version[ENROLL_FACT_MAX + 1];
    bool packaged;
    merge(ppn_slice(data, size));
    swap(ppn_slice(data, size));
    (void)enroll_version(ppn_slice(data, size), version, &packaged);
    (void)!enroll_check_machine(ppn_slice(data, size), 0, 0, &failure);
    for (const char *at = failure.text; *at != '\0'; at++)
        PPN_ASSERT(*at >= ' ' && *at < 0x7f);
    return 0;
}
