// SPDX-License-Identifier: ISC

/* Tests the pure readers on disks that real tools create. */

#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/random.h"
#include "lib/image/image_boot.h"
#include "lib/image/image_format.h"
#include "lib/image/image_iso.h"
#include "lib/image/image_qcow2.h"
#include "lib/os/os_child.h"

enum { FILE_MAX = 48 << 20, SCRIPT_MAX = 4096 };

static struct os_child_result made;
static uint8_t *bytes;
static uint32_t reads;
static struct ppn_failure failure;

/* Each script creates the file d. No package has the boot code of Windows, and parted is not needed
 * otherwise, so `windows` and `parted` write only the bytes that identify their code. */
static const char helpers[] =
    "set -e; cd $(mktemp -d); trap 'rm -rf $PWD' EXIT; truncate -s 4M d\n"
    "put() { dd of=d bs=1 seek=$1 conv=notrunc status=none; }\n"
    "gpt() { printf \"label: gpt\\n$1\" | sfdisk -q d; }\n"
    "dos() { printf \"label: dos\\n$1\" | sfdisk -q d; }\n"
    "code() { head -c 440 /usr/lib/$1 | put 0; }\n"
    "grub() { code grub/i386-pc/boot.img; }\n"
    "fat() { mkfs.fat --offset 2048 d 2048 >/dev/null 2>&1; }\n"
    "windows() { printf '\\x33\\xc0\\x8e\\xd0\\xbc\\0\\x7c\\xcd\\x13Invalid partition table' | put "
    "0; }\n"
    "parted() { printf "
    "'\\xfa\\xb8\\0\\x10\\x8e\\xd0\\xbc\\0\\xb0\\xb8\\0\\0\\x8e\\xd8\\x8e\\xc0\\xfb\\xbe\\xcd\\x13'"
    " | put 0; }\n"
    "efi() { mkfs.fat -C e 1440 >/dev/null; mmd -i e ::EFI ::EFI/BOOT; echo loader >l\n"
    "  mcopy -i e l ::EFI/BOOT/$1; }\n"
    "iso() { mkdir t; truncate -s 2k t/b; [ ! -e e ] || mv e t; rm d; xorrisofs -o d \"$@\" t; }\n"
    "bios='-b b -no-emul-boot' uefi='-eltorito-alt-boot -e e -no-emul-boot'\n"
    "qcow2() { qemu-img convert -f raw -O qcow2 \"$@\" d q; mv q d; }\n";

static bool read_bytes(void *context, uint64_t offset, uint8_t *out, size_t size)
{
    const struct image_reader *reader = context;
    if (size == 0 || size > IMAGE_READ_MAX || offset + size > reader->size_bytes)
        cr_assert_fail("%zu bytes at %llu", size, (unsigned long long)offset);
    memcpy(out, bytes + offset, size);
    reads++;
    return true;
}

static void forget(void)
{
    os_child_result_free(&made);
}

TestSuite(disks, .fini = forget);

static size_t make(const char *script)
{
    char text[SCRIPT_MAX];
    (void)snprintf(text, sizeof(text), "%s%s\ncat d", helpers, script);
    const char *const argv[] = {"bash", "-c", text, NULL};
    struct os_child_config config = {
        .argv = argv, .output_max = FILE_MAX, .timeout = ppn_seconds(300)};
    forget();
    cr_assert_eq(os_child_run_sync(&config, &made, &failure), PPN_OK);
    cr_assert(os_child_ok(&made) && !made.truncated, "%s: %s", script, (const char *)made.err.data);
    bytes = (uint8_t *)made.out.data;
    return made.out.size;
}

static struct image_boot classify(size_t size)
{
    struct image_reader reader = {read_bytes, &reader, size};
    reads = 0;
    struct image_boot boot = image_boot_classify(&reader);
    if (reads > IMAGE_BOOT_READS_MAX)
        cr_assert_fail("%u reads", reads);
    return boot;
}

static const struct {
    enum image_boot_kind kind;
    const char *script;
} disks[] = {
    {IMAGE_BOOT_BIOS, "dos ',,L\\n'; grub"},
    {IMAGE_BOOT_BIOS, "gpt ',1M,21686148-6449-6E6F-744E-656564454649\\n,,U\\n'; grub"},
    {IMAGE_BOOT_BIOS, "gpt ',,U\\n'; code syslinux/mbr/gptmbr.bin"},
    {IMAGE_BOOT_BIOS, "dos ',,L\\n'; code syslinux/mbr/altmbr.bin"},
    {IMAGE_BOOT_BIOS, "dos '2048,,1,*\\n'; fat; syslinux -t 1048576 d; code syslinux/mbr/mbr.bin"},
    {IMAGE_BOOT_BIOS, "dos '2048,,ef,*\\n'; fat; syslinux -t 1048576 d; parted"},
    {IMAGE_BOOT_BIOS, "mkfs.fat d >/dev/null; syslinux d"},
    {IMAGE_BOOT_BIOS,
     "printf '\\xfa\\xf4' | put 0; printf '\\x55\\xaa' | put 510; truncate -s 512 d"},
    {IMAGE_BOOT_UEFI, "gpt ',,U\\n'"},
    {IMAGE_BOOT_UEFI, "gpt ',1M,L\\n,,U\\n'; windows"},
    {IMAGE_BOOT_UEFI, "gpt ',,U\\n'; parted"},
    {IMAGE_BOOT_UEFI, "gpt ',,U\\n'; printf '\\xcd\\x18\\xeb\\xfe' | put 0"},
    {IMAGE_BOOT_UEFI, "gpt ',,U\\n'; head -c 512 /dev/zero | put 512"},
    {IMAGE_BOOT_UEFI, "mkfs.fat -C f 1024 >/dev/null; gpt ',,U\\n'; head -c 440 f | put 0"},
    {IMAGE_BOOT_UEFI, "dos ',,ef\\n'"},
    {IMAGE_BOOT_UEFI, "dos '2048,,ef,*\\n'; fat; parted"},
    {IMAGE_BOOT_UEFI, "dos '2048,,c\\n'; fat; mmd -i d@@1M ::efi"},
    {IMAGE_BOOT_UEFI, "mkfs.fat d >/dev/null; mmd -i d ::EFI"},
    {IMAGE_BOOT_UEFI, "truncate -s 34M d; mkfs.fat -F 32 d >/dev/null; mmd -i d ::EFI"},
    {IMAGE_BOOT_NO_LOADER, "gpt ',,L\\n'"},
    {IMAGE_BOOT_NO_LOADER, "gpt ''"},
    {IMAGE_BOOT_NO_LOADER, "truncate -s 9M d; dos ',1M,L\\n,,5\\n,1M,L\\n,1M,L\\n'"},
    {IMAGE_BOOT_UEFI, "truncate -s 9M d; dos ',,5\\n,1M,L\\n,1M,L\\n,1M,ef\\n'"},
    {IMAGE_BOOT_UEFI, "dos '1024,,f\\n2048,,c\\n'; fat; mmd -i d@@1M ::efi"},
    /* The chain of logical partitions forms a loop. */
    {IMAGE_BOOT_UEFI,
     "truncate -s 9M d; dos '2048,,5\\n,1M,L\\n'; printf '\\5' | put $((1048576 + 466))"},
    {IMAGE_BOOT_NO_LOADER, "dos ',,L,*\\n'; parted"},
    {IMAGE_BOOT_NO_LOADER, "dos '2048,,c\\n'; fat; mmd -i d@@1M ::photos; windows"},
    {IMAGE_BOOT_FILE_SYSTEM, "mkfs.fat d >/dev/null"},
    {IMAGE_BOOT_FILE_SYSTEM, "mkfs.ext4 -q d"},
    {IMAGE_BOOT_4KN,
     "truncate -s 8M d; printf 'g\\nn\\n\\n\\n\\nt\\nuefi\\nw\\n' | fdisk -b 4096 d >/dev/null"},
    {IMAGE_BOOT_BLANK, ""},
    {IMAGE_BOOT_NO_DISK, "printf '\\x7fELF' | put 0"},
};

Test(disks, each_kind_is_known_and_only_the_hopeless_are_refused)
{
    for (size_t i = 0; i < sizeof(disks) / sizeof(disks[0]); i++) {
        size_t size = make(disks[i].script);
        struct image_boot boot = classify(size);
        bool boots = disks[i].kind == IMAGE_BOOT_BIOS || disks[i].kind == IMAGE_BOOT_UEFI;
        cr_expect_eq(boot.kind, disks[i].kind, "%d: %s", boot.kind, disks[i].script);
        cr_expect_eq(image_inspect_kind(made.out, &failure), PPN_OK, "%s", disks[i].script);
        cr_expect_eq(image_boot_check(&boot, &failure) == PPN_OK, boots, "%s", disks[i].script);
        if (!boots)
            cr_expect_not_null(strstr(failure.text, "boot=unchecked)"), "%s", failure.text);
    }
}

Test(disks, windows_is_known_by_its_partitions)
{
    cr_expect(classify(make("gpt ',1M,U\\n,,E3C9E316-0B5C-4DB8-817D-F92DF00215AE\\n'")).windows);
    cr_expect(
        classify(make("dos '2048,,7,*\\n'; windows; printf 'NTFS    ' | put 1048579")).windows);
    cr_expect_not(classify(make("gpt ',1M,U\\n,,L\\n'; windows")).windows);
    cr_expect_not(classify(make("dos '2048,,c,*\\n'; fat; windows")).windows);
}

Test(disks, a_raw_disk_is_incomplete_when_its_table_needs_more)
{
    static const struct {
        const char *script;
        size_t spare_sectors;
    } table[] = {
        {"dos ',,L\\n'; grub", 0}, {"dos '2048,1M,L\\n'; grub", 4096}, {"gpt ',1M,U\\n'", 33}};
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        size_t size = make(table[i].script), least = size - table[i].spare_sectors * 512;
        struct image_boot boot = classify(least);
        cr_expect_eq(image_boot_check(&boot, &failure), PPN_OK, "%s", failure.text);
        for (size_t cut = least - 512; cut >= 1024; cut = cut / 1024 * 512) {
            boot = classify(cut);
            cr_assert_eq(image_boot_check(&boot, &failure), PPN_ERROR_INVALID);
            cr_expect_not_null(strstr(failure.text, "incomplete"), "%zu: %s", cut, failure.text);
        }
    }
}

/* Whatever a disk's tables contain, the classifier must read only within the disk, and a disk with
 * GRUB counts as BIOS. */
Test(disks, damaged_tables)
{
    struct ppn_random random;
    ppn_random_init(&random, 24);
    for (int grub = 0; grub < 2; grub++) {
        uint8_t complete[2048];
        size_t size = make(grub ? "gpt '2048,,L\\n'; fat; grub" : "gpt '2048,,L\\n'; fat");
        memcpy(complete, bytes, sizeof(complete));
        for (int round = 0; round < 3000; round++) {
            memcpy(bytes, complete, sizeof(complete));
            for (int i = 0; i < 12; i++) {
                size_t at = 446 + ppn_random_below(&random, 700);
                if (at != 510 && at != 511)
                    bytes[at] = (uint8_t)ppn_random_u64(&random);
            }
            bytes[(1 << 20) + ppn_random_below(&random, 48)] = (uint8_t)ppn_random_u64(&random);
            if ((classify(size).kind == IMAGE_BOOT_BIOS) != grub)
                cr_assert_fail("round %d", round);
        }
    }
}

Test(disks, a_wrong_kind_of_file_is_named)
{
    static const char *const table[][2] = {
        {"qemu-img convert -O vmdk d q; mv q d", "VMDK"},
        {"qemu-img convert -O vpc d q; mv q d", "VHD;"},
        {"qemu-img convert -O vdi d q; mv q d", "VDI"},
        {"tar --format=ustar -cf q d; mv q d", "OVA"},
        {"gzip d; mv d.gz d", "gzip"},
        {"xz -0 d; mv d.xz d", "xz"},
        {"python3 -c 'import bz2; open(\"d\", \"wb\").write(bz2.compress(bytes(9)))'", "bzip2"},
        {"python3 -m zipfile -c q d; mv q d", "zip archive"},
        {"printf '\\xef\\xbb\\xbf\\n <!DOCTYPE html><title>Gr\\xc3\\xb6\\xc3\\x9fe</title>' >d",
         "a web page"},
        {"seq 1000 >d; truncate -s 1024 d", "a text file"},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        (void)make(table[i][0]);
        cr_expect_eq(image_inspect_kind(made.out, &failure), PPN_ERROR_INVALID, "%s", table[i][0]);
        cr_expect_not_null(strstr(failure.text, table[i][1]), "%s", failure.text);
    }
}

static enum ppn_error check_qcow2(size_t size, struct image_qcow2_cluster *last_cluster)
{
    struct image_facts facts;
    struct image_reader reader = {read_bytes, &reader, size};
    struct ppn_slice header = ppn_slice(bytes, size < IMAGE_HEADER_MAX ? size : IMAGE_HEADER_MAX);
    enum ppn_error error = image_inspect(header, size, &facts, &failure);
    return error ? error : image_qcow2_check(&reader, last_cluster, &failure);
}

Test(disks, every_cut_of_a_qcow2_is_seen)
{
    static const char *const ways[] = {"",
                                       "-c",
                                       "-c -o compression_type=zstd",
                                       "-o compat=0.10",
                                       "-o cluster_size=512",
                                       "-c -o cluster_size=2M",
                                       "-o extended_l2=on",
                                       "-o preallocation=metadata"};
    struct ppn_random random;
    struct image_qcow2_cluster last_cluster;
    ppn_random_init(&random, 2);
    for (size_t i = 0; i < sizeof(ways) / sizeof(ways[0]); i++) {
        char script[200];
        (void)snprintf(
            script, sizeof(script),
            "seq 50000 >d; truncate -s 1M d; seq 90000 >>d; truncate -s 1500K d; qcow2 %s",
            ways[i]);
        size_t size = make(script);
        cr_assert_eq(check_qcow2(size, &last_cluster), PPN_OK, "%s: %s", ways[i], failure.text);
        /* The last cluster reaches beyond the end of the disk, and that part is empty. */
        while (bytes[size - 1] == 0)
            size--;
        for (int round = 0; round < 600; round++) {
            size_t cut = round < 200 ? size - 1 - (size_t)round * 7
                                     : 4 + ppn_random_below(&random, size - 4);
            bool seen = check_qcow2(cut, &last_cluster) == PPN_OK
                            ? last_cluster.size_bytes > 0 && size - cut < 512
                            : strstr(failure.text, "incomplete") != NULL;
            cr_assert(seen, "%s: %zu of %zu: %s", ways[i], cut, size, failure.text);
        }
    }
}

Test(disks, tables_that_point_to_each_other_end_the_walk)
{
    struct image_qcow2_cluster last_cluster;
    size_t size = make("qemu-img create -q -f qcow2 d 1T; qemu-io -c 'write -q 0 512' d");
    uint8_t *l1 = bytes + ppn_read_u64(bytes + 40);
    for (size_t i = 1; i < ppn_read_u32(bytes + 36); i++)
        memcpy(l1 + 8 * i, l1, 8);
    cr_expect_eq(check_qcow2(size, &last_cluster), PPN_ERROR_INVALID);
    cr_expect_leq(reads, size / 4096);
}

static enum ppn_error read_iso(size_t size, enum ppn_firmware *firmware)
{
    struct image_reader reader = {read_bytes, &reader, size};
    return image_iso_firmware(&reader, firmware, &failure);
}

Test(disks, an_iso_gets_the_firmware_that_boots_it)
{
    static const struct {
        const char *script, *refusal;
        enum image_cd cd;
        enum ppn_firmware firmware;
    } table[] = {
        {"iso", NULL, IMAGE_CD_DATA, PPN_FIRMWARE_BIOS},
        {"iso $bios", NULL, IMAGE_CD_BOOTS, PPN_FIRMWARE_BIOS},
        {"efi BOOTX64.EFI; iso $uefi", NULL, IMAGE_CD_BOOTS, PPN_FIRMWARE_UEFI},
        {"efi bootx64.efi; iso $bios $uefi", NULL, IMAGE_CD_BOOTS, PPN_FIRMWARE_UEFI},
        {"efi BOOTIA32.EFI; iso $bios $uefi", NULL, IMAGE_CD_BOOTS, PPN_FIRMWARE_BIOS},
        {"efi BOOTAA64.EFI; iso $uefi", "another kind of CPU", IMAGE_CD_BOOTS, PPN_FIRMWARE_BIOS},
        {"iso $bios; truncate -s -2k d", "cut off", IMAGE_CD_BOOTS, PPN_FIRMWARE_BIOS},
        {"iso $bios; printf '\\1\\0\\0\\0' | put $((17 * 2048 + 71))", "catalog is damaged",
         IMAGE_CD_BOOTS, PPN_FIRMWARE_BIOS},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        struct image_facts facts;
        enum ppn_firmware firmware;
        size_t size = make(table[i].script);
        cr_assert_eq(image_inspect(ppn_slice(bytes, IMAGE_HEADER_MAX), size, &facts, &failure),
                     PPN_OK);
        enum ppn_error error = read_iso(size, &firmware);
        cr_expect(facts.cd == table[i].cd && firmware == table[i].firmware, "%s", table[i].script);
        cr_expect(table[i].refusal ? error && strstr(failure.text, table[i].refusal) : !error,
                  "%s: %s", table[i].script, failure.text);
    }
}

Test(disks, a_damaged_iso_is_read_within_its_bounds_and_a_cut_one_is_refused)
{
    enum { DESCRIPTORS = 32768, BLOCK = 2048 };
    enum ppn_firmware firmware;
    size_t size = make("efi BOOTX64.EFI; iso $bios $uefi");
    for (size_t cut = DESCRIPTORS + 1; cut < size; cut += cut / 7)
        cr_assert_eq(read_iso(cut, &firmware), PPN_ERROR_INVALID, "%zu", cut);
    size_t catalog = (size_t)bytes[DESCRIPTORS + BLOCK + 71] * BLOCK;
    for (size_t i = 0; i < (size_t)3 * 140; i++) {
        size_t at = (size_t[]){DESCRIPTORS, DESCRIPTORS + BLOCK, catalog}[i % 3] + i / 3;
        bytes[at] ^= 0xff;
        cr_assert_neq(read_iso(size, &firmware), PPN_ERROR_IO);
        bytes[at] ^= 0xff;
    }
}
