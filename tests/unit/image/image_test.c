// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/image/image_format.h"

enum { FILE_BYTES = 1 << 20, CLUSTER = 65536 };

static uint8_t header[IMAGE_HEADER_MAX];
static struct image_facts facts;
static struct ppn_failure failure;

static void put32(size_t at, uint32_t value)
{
    for (int i = 0; i < 4; i++)
        header[at + (size_t)i] = (uint8_t)(value >> (24 - 8 * i));
}

static void put64(size_t at, uint64_t value)
{
    put32(at, (uint32_t)(value >> 32));
    put32(at + 4, (uint32_t)value);
}

/* What qemu-img makes of 64 MiB. */
static void good(void)
{
    memset(header, 0, sizeof(header));
    memcpy(header, "QFI\xfb", 4);
    put32(4, 3);
    put32(20, 16);
    put64(24, 64 << 20);
    put32(36, 1);
    put64(40, 3 * CLUSTER);
    put64(48, CLUSTER);
    put32(56, 1);
    put32(96, 4);
    put32(100, 112);
}

static enum ppn_error inspect(void)
{
    failure.text[0] = 0;
    return image_inspect(ppn_slice(header, sizeof(header)), FILE_BYTES, &facts, &failure);
}

Test(format, a_good_one)
{
    good();
    cr_assert_eq(inspect(), PPN_OK, "%s", failure.text);
    cr_expect_eq(facts.format, IMAGE_QCOW2);
    cr_expect_eq(facts.virtual_bytes, 64 << 20);
    cr_expect_eq(facts.file_bytes, FILE_BYTES);
}

Test(format, hostile_fields)
{
    static const struct {
        size_t at;
        uint64_t value;
        bool wide;
        const char *what;
    } table[] = {
        {8, 200, true, "backing file"},
        {16, 10, false, "backing file's name"},
        {32, 1, false, "encrypted"},
        {60, 1, false, "snapshots"},
        {4, 1, false, "version"},
        {4, 4, false, "version"},
        {20, 8, false, "clusters too small"},
        {20, 22, false, "clusters too big"},
        {20, UINT32_MAX, false, "clusters absurd"},
        {24, 0, true, "no disk"},
        {24, UINT64_MAX, true, "absurd disk"},
        {24, (uint64_t)1 << 43, true, "8 TiB"},
        {36, 0, false, "no table"},
        {40, 3 * CLUSTER + 1, true, "table not aligned"},
        {40, UINT64_MAX - 65535, true, "table outside"},
        {48, 16 * CLUSTER, true, "refcounts outside"},
        {72, 1, true, "dirty"},
        {72, 2, true, "corrupt"},
        {72, 4, true, "data file"},
        {72, (uint64_t)1 << 40, true, "unknown feature"},
        {100, 8, false, "header too short"},
        {100, UINT32_MAX, false, "header too long"},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        good();
        if (i == 12)
            put64(24, (uint64_t)10 << 30); /* needs more than one entry */
        if (table[i].wide)
            put64(table[i].at, table[i].value);
        else
            put32(table[i].at, (uint32_t)table[i].value);
        cr_expect_neq(inspect(), PPN_OK, "%s", table[i].what);
        cr_expect_str_not_empty(failure.text, "%s", table[i].what);
    }
}

Test(format, data_file_extension_without_its_flag)
{
    good();
    put32(112, 0x44415441);
    put32(116, 5);
    cr_expect_eq(inspect(), PPN_ERROR_INVALID);
}

Test(format, truncated)
{
    good();
    for (size_t size = 0; size < 104; size++)
        cr_expect_neq(image_inspect(ppn_slice(header, size), size, &facts, &failure), PPN_OK);
}

Test(format, every_byte_of_the_header_changed)
{
    for (size_t at = 0; at < 120; at++)
        for (int value = 0; value < 256; value++) {
            good();
            header[at] = (uint8_t)value;
            if (inspect() == PPN_OK)
                cr_assert(facts.virtual_bytes > 0 && facts.virtual_bytes <= IMAGE_VIRTUAL_MAX);
        }
}

Test(format, raw_and_foreign)
{
    memset(header, 0, sizeof(header));
    cr_assert_eq(inspect(), PPN_OK);
    cr_expect_eq(facts.format, IMAGE_RAW);
    cr_expect_eq(facts.virtual_bytes, FILE_BYTES);
    cr_expect_eq(image_inspect(ppn_slice(header, 1000), 1000, &facts, &failure), PPN_ERROR_INVALID);
    memcpy(header, "KDMV", 4);
    cr_expect_eq(inspect(), PPN_ERROR_INVALID);
    memcpy(header, "\x1f\x8b\x08\x00", 4);
    cr_expect_eq(inspect(), PPN_ERROR_INVALID);
    cr_expect(strstr(failure.text, "gzip"));
}
