// SPDX-License-Identifier: ISC
/* "write" creates the files profile, spec and list, with every feature and many tagged fields.
 * "read" decodes and checks them. This file also compiles with the sources of each release, where
 * it only reads. */

#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "pool/wire/facts.h"
#include "pool/wire/vm.h"

static uint8_t bytes[WIRE_VM_LIST_MAX];
static struct ppn_profile profile;
static struct ppn_vm_spec spec;
static struct ppn_vm_info vm;
static struct ppn_publications ports;

#ifndef RELEASED
_Static_assert(PPN_FEATURES_ALL >> (PPN_FEATURES_MAX - 1) == 1, "the full table is included");

static void save(const char *name, struct ppn_writer *writer)
{
    FILE *file = fopen(name, "wb");
    PPN_ASSERT(file != NULL && fwrite(bytes, writer->size, 1, file) == 1 && fclose(file) == 0);
    *writer = ppn_writer(bytes, sizeof(bytes));
}

static void write_all(void)
{
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));

    profile = (struct ppn_profile){.arch = "x86_64", .cpus = 7, .features = PPN_FEATURES_ALL};
    PPN_ASSERT(wire_profile_encode(&profile, &writer) == PPN_OK);
    save("profile", &writer);

    spec.config = (struct ppn_vm_config){
        .name = "web",
        .user = "ppn",
        .no_network = true,
        .demand = {.image = "tiny", .memory_bytes = 1 << 30, .vcpus = 1, .tags = "lab"}};
    PPN_ASSERT(wire_spec_encode(&spec, &writer) == PPN_OK);
    save("spec", &writer);

    vm.config = spec.config;
    PPN_ASSERT(wire_vm_list_encode(9, &vm, 1, &ports, &writer) == PPN_OK);
    save("list", &writer);
}
#endif

static struct ppn_slice load(const char *name)
{
    FILE *file = fopen(name, "rb");
    PPN_ASSERT(file != NULL);
    size_t size = fread(bytes, 1, sizeof(bytes), file);
    PPN_ASSERT(fclose(file) == 0);
    return ppn_slice(bytes, size);
}

static void read_all(void)
{
    uint64_t digest = 0;
    uint32_t count = 0;

    PPN_ASSERT(wire_profile_decode(load("profile"), &profile) == PPN_OK && profile.cpus == 7);
    PPN_ASSERT(wire_spec_decode(load("spec"), &spec) == PPN_OK);
    PPN_ASSERT(wire_vm_list_decode(load("list"), &digest, &vm, 1, &count, &ports) == PPN_OK);
    PPN_ASSERT(digest == 9 && count == 1);

#ifdef PPN_FEATURES_ALL /* since 0.3.0 */
    PPN_ASSERT((profile.features & PPN_FEATURES_ALL) == PPN_FEATURES_ALL);
    PPN_ASSERT(strcmp(spec.config.name, "web") == 0 && spec.config.no_network);
    PPN_ASSERT(!vm.partial && vm.config.no_network);
#endif
#if defined(PPN_FEATURE_TAGS) || !defined(RELEASED)
    PPN_ASSERT(strcmp(spec.config.demand.tags, "lab") == 0);
    PPN_ASSERT(strcmp(vm.config.demand.tags, "lab") == 0);
#endif
}

int main(int argc, char **argv)
{
    PPN_ASSERT(argc == 2);
#ifndef RELEASED
    if (strcmp(argv[1], "write") == 0)
        write_all();
#endif
    if (strcmp(argv[1], "read") == 0)
        read_all();
    return 0;
}
