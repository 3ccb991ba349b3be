// SPDX-License-Identifier: ISC
#include "lib/unpack/unpack.h"

#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/image/import_plan.h"
#include "fuzz.h"

static bool in_file;
static struct ovf_vm vm;
static struct import_source source;

static void collect_vm(enum unpack_type type, uint64_t offset, struct ppn_slice payload)
{
    static char names[PPN_DISKS_MAX][UNPACK_NAME_MAX + 1];
    char text[UNPACK_NAME_MAX + 1];

    (void)snprintf(text, sizeof(text), "%.*s", (int)payload.size, (const char *)payload.data);
    ovf_vm_add_record(&vm, type, offset, text);
    if (type == UNPACK_OVF_DISK && source.disk_count < PPN_DISKS_MAX) {
        source.disks[source.disk_count].file = memcpy(names[source.disk_count], text, sizeof(text));
        source.disk_count++;
    }
}

/* Any descriptor has a plan that JSON can carry, and only an external adapter gets onto the LAN. */
static void check_plan(void)
{
    const struct import_options options = {.from_ovf = vm.unclear[0] == '\0'};
    struct import_plan plan;
    struct ppn_failure failure;
    if (source.disk_count == 0 || import_plan_make(&source, &options, &plan, &failure) != PPN_OK)
        return;

    json_auto_t *json = import_plan_json(&plan);
    const json_t *items = json_object_get(json, "items");
    enum { ALWAYS_LISTED = 5 }; /* CPUs, memory, firmware, TPM and network */
    PPN_ASSERT(json_array_size(items) >= source.disk_count + vm.adapter_count + ALWAYS_LISTED);
    PPN_ASSERT(!plan.lan || (ovf_adapter_is_external(plan.adapter) && plan.mac[0] != '\0'));
}

static void check_record(enum unpack_type type, uint64_t offset, struct ppn_slice payload)
{
    PPN_ASSERT(payload.size <= (type == UNPACK_DATA ? UNPACK_DATA_MAX : UNPACK_NAME_MAX));
    PPN_ASSERT(in_file == (type == UNPACK_DATA || type == UNPACK_IN_PLACE || type == UNPACK_END));
    PPN_ASSERT(type != UNPACK_FILE || payload.size == 0 || payload.data[0] != '/');
    in_file = type == UNPACK_FILE || type == UNPACK_DATA || type == UNPACK_IN_PLACE;
    if (type >= UNPACK_OVF_DISK && type <= UNPACK_OVF_UNCLEAR)
        collect_vm(type, offset, payload);
}

/* The first byte chooses the reader. Records keep to the protocol, and a success ends each file.
 * bzip2 is left out: it takes the path of xz, and a few bytes of it unpack for minutes. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const packings[] = {NULL, "tar", "zip", "gzip", "xz", "zstd"};
    struct ppn_slice input = ppn_slice(data, size);
    struct ppn_failure failure = {0};
    const char *packing = packings[fuzz_choice(&input) % (sizeof(packings) / sizeof(packings[0]))];
    int fd = memfd_create("input", MFD_CLOEXEC);
    PPN_ASSERT(fd >= 0 && write(fd, input.data, input.size) == (ssize_t)input.size);
    struct unpack_input full = {fd, 0, (int64_t)input.size};
    in_file = false;
    vm = (struct ovf_vm){.found = true};
    source = (struct import_source){.vm = &vm};
    enum ppn_error error = packing != NULL ? unpack_extract(full, packing, check_record, &failure)
                                           : unpack_ovf(input, check_record, &failure);
    PPN_ASSERT(error == PPN_OK ? !in_file : failure.text[0] != '\0');
    check_plan();
    (void)close(fd);
    return 0;
}
