// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <dirent.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/model/disk.h"
#include "lib/base/random.h"
#include "lib/image/image_store.h"
#include "lib/os/os_file.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_space.h"

/* A real store in a temporary directory, with the real qemu-img. */

static struct os_loop *loop;
static const char *confine = PPN_CONFINE;
static struct image_store *store;
static char state[64];
static struct ppn_failure failure;
static struct image result;
static bool done;
static enum ppn_error outcome;

static void reopen(void)
{
    if (store) {
        image_store_close(store);
        store = NULL;
    }
    cr_assert_eq(image_store_open(loop, confine, state, &store, &failure), PPN_OK, "%s",
                 failure.text);
}

static void open_all(void)
{
    strcpy(state, "/tmp/ppn-image-test.XXXXXX");
    cr_assert_not_null(mkdtemp(state));
    cr_assert_eq(os_loop_open(&loop, &failure), PPN_OK);
    reopen();
}

static void close_all(void)
{
    image_store_close(store);
    os_loop_close(loop);
    (void)!os_directory_remove("/tmp", state + 5, NULL);
}

TestSuite(store, .init = open_all, .fini = close_all);

static void on_done(void *context, const struct image *image, const struct ppn_failure *why)
{
    (void)context;
    done = true;
    outcome = image ? PPN_OK : why->code;
    if (image)
        result = *image;
    else
        failure = *why;
}

static enum ppn_error wait_done(void)
{
    while (!done)
        os_loop_turn(loop);
    done = false;
    return outcome;
}

/* Most disks of these tests are empty. */
static struct image_import_options options = {.boot_unchecked = true};

static enum ppn_error import(const char *name, const void *bytes, size_t size)
{
    struct image_import *handle = NULL;
    cr_assert_eq(image_import_begin(store, name, size, &handle, &failure), PPN_OK, "%s",
                 failure.text);
    image_import_set_options(handle, &options);
    if (image_import_write(handle, ppn_slice(bytes, size), &failure) != PPN_OK) {
        image_import_cancel(handle);
        return failure.code;
    }
    image_import_finish(handle, on_done, NULL);
    return wait_done();
}

/* The bytes of a file that a command made. */
static uint8_t *made_by(const char *command, size_t *size)
{
    char path[128];
    uint8_t *bytes = NULL;
    (void)snprintf(path, sizeof(path), "%s/made", state);
    setenv("MADE", path, 1);
    /* qemu-img's key stretching gives up on a busy machine; then it is asked again. */
    int status = 1;
    for (int attempt = 0; status != 0 && attempt < 100; attempt++)
        status = system(command);
    cr_assert_eq(status, 0, "%s", command);
    cr_assert_eq(os_file_read(path, 1 << 24, &bytes, size, &failure), PPN_OK);
    unlink(path);
    return bytes;
}

static void on_saved(void *context, const struct ppn_failure *why)
{
    (void)context;
    done = true;
    outcome = why ? why->code : PPN_OK;
}

static uint32_t files(void)
{
    char path[128];
    uint32_t count = 0;
    image_store_saved(store, on_saved, NULL);
    cr_assert_eq(wait_done(), PPN_OK);
    (void)snprintf(path, sizeof(path), "%s/images", state);
    DIR *directory = opendir(path);
    for (struct dirent *e; (e = readdir(directory));)
        count += e->d_name[0] != '.';
    closedir(directory);
    return count;
}

Test(store, qcow2_is_named_by_its_hash_and_survives)
{
    size_t size = 0;
    uint8_t *bytes = made_by("qemu-img create -q -f qcow2 $MADE 64M", &size);
    cr_assert_eq(import("debian-12", bytes, size), PPN_OK, "%s", failure.text);
    cr_expect_eq(result.facts.format, IMAGE_QCOW2);
    cr_expect_eq(result.facts.virtual_bytes, 64 << 20);
    reopen();
    const struct image *image = image_store_find(store, "debian-12");
    cr_assert_not_null(image);
    cr_expect(ppn_hash_equal(&image->hash, &result.hash));
    char path[IMAGE_PATH_MAX + 1], line[IMAGE_PATH_MAX + 128], hex[65];
    image_store_path(store, image, path);
    struct stat status;
    cr_assert_eq(stat(path, &status), 0);
    cr_expect_eq(status.st_mode & 0777, 0440);
    ppn_hex(image->hash.bytes, 32, hex);
    (void)snprintf(line, sizeof(line), "sha256sum %s | grep -q ^%s", path, hex);
    cr_expect_eq(system(line), 0);
    hex[10] = 0;
    cr_expect_eq(image_store_find(store, hex), image);
    free(bytes);
}

Test(store, hostile_images_change_nothing)
{
    static const char *const commands[] = {
        "qemu-img create -q -f qcow2 -b /etc/passwd -F raw $MADE 1M",
        "qemu-img create -q -f qcow2 -o data_file=/tmp/ppn-image-test.data $MADE 1M",
        "qemu-img create -q -f qcow2 --object secret,id=k,data=x -o encrypt.format=luks,"
        "encrypt.key-secret=k,encrypt.iter-time=10 $MADE 1M",
        "qemu-img create -q -f vmdk $MADE 1M",
        "head -c 1000 /dev/zero > $MADE",
        "qemu-img create -q -f qcow2 $MADE 1M && qemu-img snapshot -c x $MADE",
    };
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        size_t size = 0;
        uint8_t *bytes = made_by(commands[i], &size);
        cr_expect_eq(import("bad", bytes, size), PPN_ERROR_INVALID, "%s", commands[i]);
        cr_expect_eq(files(), 0, "%s", commands[i]);
        free(bytes);
    }
    unlink("/tmp/ppn-image-test.data");
}

Test(store, header_that_only_qemu_img_sees_through)
{
    size_t size = 0;
    uint8_t *bytes = made_by("qemu-img create -q -f qcow2 $MADE 64M", &size);
    bytes[99] = 60; /* refcount order */
    cr_expect_eq(import("bad", bytes, size), PPN_ERROR_INVALID);
    cr_expect_eq(files(), 0);
    free(bytes);
}

Test(store, raw_twice_and_names)
{
    static uint8_t disk[4096];
    static uint8_t other[8192];
    cr_assert_eq(import("one", disk, sizeof(disk)), PPN_OK);
    cr_assert_eq(import("two", disk, sizeof(disk)), PPN_OK);
    uint32_t count = 0;
    (void)image_store_list(store, &count);
    cr_expect_eq(count, 2);
    cr_expect_eq(files(), 2, "one image and names.json");
    cr_assert_eq(import("two", other, sizeof(other)), PPN_OK);
    cr_expect_eq(image_store_find(store, "two")->facts.file_bytes, sizeof(other));
    cr_expect_eq(image_store_find(store, "one")->facts.file_bytes, sizeof(disk));
    struct ppn_hash hash = image_store_find(store, "one")->hash;
    cr_expect_eq(image_store_remove(store, &hash, true, &failure), PPN_ERROR_BUSY);
    cr_expect_eq(image_store_remove(store, &hash, false, &failure), PPN_OK);
    cr_expect_null(image_store_find(store, "one"));
    reopen();
    cr_expect_null(image_store_find(store, "one"));
    cr_expect_not_null(image_store_find(store, "two"));
}

Test(store, damaged_names_are_set_aside)
{
    static uint8_t disk[4096];
    char path[128];
    cr_assert_eq(import("one", disk, sizeof(disk)), PPN_OK);
    (void)snprintf(path, sizeof(path), "%s/images/names.json", state);
    cr_assert_eq(os_file_replace(path, ppn_slice("{", 1), 0640, &failure), PPN_OK);
    reopen();
    uint32_t count = 0;
    const struct image *list = image_store_list(store, &count);
    cr_assert_eq(count, 1);
    cr_expect_str_empty(list[0].name);
    cr_expect_eq(image_store_name(store, &list[0].hash, "again", &failure), PPN_OK);
    cr_expect_not_null(image_store_find(store, "again"));
}

Test(store, leftovers_are_swept)
{
    char path[128];
    (void)snprintf(path, sizeof(path), "%s/images/incoming-7", state);
    cr_assert_eq(os_file_replace(path, ppn_slice("x", 1), 0640, &failure), PPN_OK);
    reopen();
    cr_expect_eq(files(), 0);
    struct image_import *handle = NULL;
    cr_expect_eq(image_import_begin(store, "Bad Name", 1, &handle, &failure), PPN_ERROR_INVALID);
    cr_expect_eq(image_import_begin(store, "big", IMAGE_FILE_MAX + 1, &handle, &failure),
                 PPN_ERROR_TOO_BIG);
}

static void write_part(const struct image_part *part, const uint8_t *bytes, size_t size)
{
    int fd = open(image_part_path(part), O_WRONLY | O_CLOEXEC);
    cr_assert_eq(write(fd, bytes, size), (ssize_t)size);
    close(fd);
}

Test(store, a_part_opens_once_and_becomes_an_image_without_a_name)
{
    static uint8_t disk[4096];
    struct image_part *part = NULL, *second = NULL;
    cr_assert_eq(import("one", disk, sizeof(disk)), PPN_OK);
    struct ppn_hash hash = result.hash;
    cr_assert_eq(image_store_remove(store, &hash, false, &failure), PPN_OK);
    cr_assert_eq(image_part_open(store, &hash, sizeof(disk), &part, &failure), PPN_OK);
    cr_expect_eq(image_part_open(store, &hash, sizeof(disk), &second, &failure), PPN_ERROR_BUSY);
    write_part(part, disk, sizeof(disk));
    image_part_finish(part, on_done, NULL);
    cr_expect_eq(wait_done(), PPN_OK);
    const struct image *image = image_store_by_hash(store, &hash);
    cr_assert_not_null(image);
    cr_expect_str_empty(image->name, "a node that is asked to run a VM gives names to images");
}

Test(store, an_image_too_many_leaves_no_file)
{
    static uint8_t disk[4096], other[8192];
    struct image_part *part = NULL;
    char name[16];
    cr_assert_eq(import("other", other, sizeof(other)), PPN_OK);
    struct ppn_hash hash = result.hash;
    cr_assert_eq(image_store_remove(store, &hash, false, &failure), PPN_OK);
    cr_assert_eq(import("one", disk, sizeof(disk)), PPN_OK);
    struct ppn_hash first = result.hash;
    for (int i = 1; i < PPN_IMAGES_MAX; i++) {
        (void)snprintf(name, sizeof(name), "n%d", i);
        cr_assert_eq(image_store_name(store, &first, name, &failure), PPN_OK);
    }
    cr_assert_eq(image_part_open(store, &hash, sizeof(other), &part, &failure), PPN_OK);
    write_part(part, other, sizeof(other));
    image_part_finish(part, on_done, NULL);
    cr_expect_eq(wait_done(), PPN_ERROR_FULL);
    image_part_close(part, false);
    cr_expect_eq(files(), 2, "one image and names.json");
}

static bool has_vm;
static bool rests(void *context, const struct ppn_hash *hash)
{
    (void)context;
    (void)hash;
    return has_vm;
}

/* Also after a restart, and never what a person named. */
Test(store, an_image_that_came_for_a_vm_goes_with_the_last_one)
{
    static uint8_t disk[4096];
    struct image_part *part = NULL;
    cr_assert_eq(import("mine", disk, sizeof(disk)), PPN_OK);
    struct ppn_hash hash = result.hash;
    for (int named = 0; named < 2; named++) {
        cr_assert_eq(image_store_remove(store, &hash, false, &failure), PPN_OK);
        cr_assert_eq(image_part_open(store, &hash, sizeof(disk), &part, &failure), PPN_OK);
        write_part(part, disk, sizeof(disk));
        image_part_finish(part, on_done, NULL);
        cr_assert_eq(wait_done(), PPN_OK);
        reopen();
        has_vm = true;
        image_store_tidy(store, rests, NULL);
        cr_expect_not_null(image_store_by_hash(store, &hash), "a VM rests on it");
        if (named)
            cr_assert_eq(image_store_name(store, &hash, "debian", &failure), PPN_OK);
        has_vm = false;
        image_store_tidy(store, rests, NULL);
        cr_expect_eq(image_store_by_hash(store, &hash) != NULL, named);
        if (!named)
            cr_assert_eq(import("again", disk, sizeof(disk)), PPN_OK);
    }
}

static struct image_part *part_of(uint8_t number, uint64_t file_bytes)
{
    struct ppn_hash hash = {{number}};
    struct image_part *part = NULL;
    return image_part_open(store, &hash, file_bytes, &part, &failure) == PPN_OK ? part : NULL;
}

Test(store, a_half_fetched_image_stays_only_where_it_is_wanted)
{
    static uint8_t chunk[4096];
    for (int keep = 0; keep < 2; keep++) {
        struct image_part *part = part_of(1, 1 << 20);
        cr_assert_not_null(part);
        write_part(part, chunk, sizeof(chunk));
        image_part_close(part, keep);
        cr_expect_eq(files(), keep, "%d", keep);
    }
}

Test(store, a_half_fetched_image_has_a_day)
{
    struct timespec old[2] = {{.tv_sec = time(NULL) - 25 * 3600},
                              {.tv_sec = time(NULL) - 25 * 3600}};
    char path[160];
    for (uint8_t number = 1; number <= 2; number++)
        image_part_close(part_of(number, 1 << 20), true);
    reopen();
    cr_expect_eq(files(), 2);
    (void)snprintf(path, sizeof(path), "%s/images/01%062d.part", state, 0);
    cr_assert_eq(utimensat(AT_FDCWD, path, old, 0), 0);
    reopen();
    cr_expect_eq(files(), 1);
    cr_expect_neq(access(path, F_OK), 0);
}

static void reserve_all_space(void)
{
    os_space_reserve(state, os_space_at(state).total_bytes);
}

Test(store, an_import_of_unknown_size_stops_at_the_reserve)
{
    struct image_import *handle;
    cr_assert_eq(image_import_begin(store, "piped", 0, &handle, &failure), PPN_OK);
    reserve_all_space();
    cr_expect_eq(image_import_write(handle, ppn_slice("x", 1), &failure), PPN_OK);
    image_import_finish(handle, on_done, NULL);
    cr_expect_eq(wait_done(), PPN_ERROR_NO_SPACE);
    cr_expect_eq(files(), 0);
}

Test(store, a_fetch_does_not_begin_on_a_full_disk)
{
    reserve_all_space();
    cr_expect_null(part_of(2, 512));
    cr_expect_eq(files(), 0, "a refused fetch leaves a file");
}

static uint64_t stored_bytes(const struct image *image)
{
    char path[IMAGE_PATH_MAX + 1];
    struct stat status;
    image_store_path(store, image, path);
    cr_assert_eq(stat(path, &status), 0);
    cr_assert_eq((uint64_t)status.st_size, image->facts.file_bytes);
    return (uint64_t)status.st_blocks * 512;
}

Test(store, holes_stay_holes_in_an_upload)
{
    enum { MIB = 1 << 20 };
    static uint8_t disk[8 * MIB];
    struct image_import *handle;
    struct ppn_hash hash;
    struct ppn_random random;
    ppn_random_init(&random, 7);
    for (int i = 0; i < 20; i++)
        disk[ppn_random_below(&random, 7 * MIB)] = 0xfe;
    crypto_hash_sha256(hash.bytes, disk, sizeof(disk));
    cr_assert_eq(image_import_begin(store, "sparse", sizeof(disk), &handle, &failure), PPN_OK);
    image_import_set_options(handle, &options);
    for (size_t at = 0, size; at < sizeof(disk); at += size) {
        size = 1 + ppn_random_below(&random, sizeof(disk) - at < 30000 ? sizeof(disk) - at : 30000);
        cr_assert_eq(image_import_write(handle, ppn_slice(disk + at, size), &failure), PPN_OK);
    }
    image_import_finish(handle, on_done, NULL);
    cr_assert_eq(wait_done(), PPN_OK, "%s", failure.text);
    cr_expect(ppn_hash_equal(&result.hash, &hash));
    cr_expect_leq(stored_bytes(&result), 30 * 4096);
}

#define UEFI_RAW        "truncate -s 4M $MADE && printf 'label: gpt\\n,,U\\n' | /usr/sbin/sfdisk -q $MADE"
#define AS_QCOW2(flags) " && qemu-img convert -O qcow2 " flags " $MADE $MADE.2 && mv $MADE.2 $MADE"

static enum ppn_firmware firmware_of(const char *name)
{
    return image_store_find(store, name)->facts.firmware;
}

Test(store, firmware_is_found_chosen_and_kept)
{
    size_t size;
    uint8_t *bytes = made_by(UEFI_RAW AS_QCOW2("-c -o compression_type=zstd"), &size);
    options = (struct image_import_options){0};
    cr_assert_eq(import("one", bytes, size), PPN_OK, "%s", failure.text);
    cr_expect_eq(result.facts.firmware, PPN_FIRMWARE_UEFI);
    options = (struct image_import_options){.has_firmware = true, .firmware = PPN_FIRMWARE_BIOS};
    cr_assert_eq(import("two", bytes, size), PPN_OK);
    options = (struct image_import_options){0};
    cr_assert_eq(import("three", bytes, size), PPN_OK);
    cr_expect_eq(result.facts.firmware, PPN_FIRMWARE_BIOS, "a choice is lost");
    reopen();
    cr_expect(image_store_find(store, "one")->has_firmware);
    cr_expect_eq(firmware_of("one"), PPN_FIRMWARE_BIOS);
    cr_assert_eq(image_store_set_firmware(store, &result.hash, PPN_FIRMWARE_UEFI, &failure),
                 PPN_OK);
    reopen();
    cr_expect_eq(firmware_of("three"), PPN_FIRMWARE_UEFI);
    free(bytes);
}

Test(store, what_an_older_release_stored_stays_and_gets_its_firmware)
{
    static const char *const commands[] = {
        UEFI_RAW AS_QCOW2(""), "tar -cf $MADE -C /etc passwd",
        "head -c 300000 /dev/urandom >$MADE && truncate -s 1M $MADE" AS_QCOW2(
            "") " && truncate -s 300000 $MADE"};
    static const char *const formats[] = {"qcow2", "raw", "qcow2"};
    char path[200], hex[3][65], names[400];
    for (size_t i = 0; i < 3; i++) {
        size_t size;
        struct ppn_hash hash;
        uint8_t *bytes = made_by(commands[i], &size);
        crypto_hash_sha256(hash.bytes, bytes, size);
        ppn_hex(hash.bytes, sizeof(hash.bytes), hex[i]);
        (void)snprintf(path, sizeof(path), "%s/images/%.64s.%s", state, hex[i], formats[i]);
        cr_assert_eq(os_file_replace(path, ppn_slice(bytes, size), 0440, &failure), PPN_OK);
        free(bytes);
    }
    (void)snprintf(path, sizeof(path), "%s/images/names.json", state);
    int size = snprintf(
        names, sizeof(names),
        "{\"schema\":1,\"for_vms\":[],\"names\":{\"efi\":\"%s\",\"ova\":\"%s\",\"cut\":\"%s\"}}",
        hex[0], hex[1], hex[2]);
    cr_assert_eq(os_file_replace(path, ppn_slice(names, (size_t)size), 0640, &failure), PPN_OK);
    reopen();
    reopen(); /* while the first one is being read */
    while (!image_store_find(store, "efi")->has_firmware ||
           !image_store_find(store, "ova")->has_firmware)
        os_loop_turn(loop);
    reopen();
    cr_expect_eq(firmware_of("efi"), PPN_FIRMWARE_UEFI);
    cr_expect_eq(firmware_of("ova"), PPN_FIRMWARE_BIOS);
    cr_expect_eq(firmware_of("cut"), PPN_FIRMWARE_BIOS);
}

Test(store, a_peer_may_send_what_an_upload_may_not)
{
    static const char *const commands[] = {"tar -cf $MADE -C /etc passwd",
                                           "qemu-img create -q -f qcow2 $MADE 1M",
                                           UEFI_RAW AS_QCOW2("-c")};
    options = (struct image_import_options){0};
    for (size_t i = 0; i < 3; i++) {
        size_t size;
        struct ppn_hash hash;
        struct image_part *part;
        uint8_t *bytes = made_by(commands[i], &size);
        if (i < 2)
            cr_expect_eq(import("bad", bytes, size), PPN_ERROR_INVALID);
        crypto_hash_sha256(hash.bytes, bytes, size);
        cr_assert_eq(image_part_open(store, &hash, size, &part, &failure), PPN_OK);
        write_part(part, bytes, size);
        image_part_finish(part, on_done, NULL);
        cr_assert_eq(wait_done(), PPN_OK, "%s", failure.text);
        cr_expect_eq(result.facts.firmware, i == 2 ? PPN_FIRMWARE_UEFI : PPN_FIRMWARE_BIOS);
        free(bytes);
    }
}

/* The tables cannot show these cuts. qemu-io, unlike qemu-img, does not pad the last sector. */
Test(store, a_cut_in_the_last_compressed_sector)
{
    static const char *const packings[] = {"zlib", "zstd"};
    for (size_t i = 0; i < 2; i++) {
        size_t size;
        setenv("PACKING", packings[i], 1);
        uint8_t *bytes = made_by("qemu-img create -q -f qcow2 -o compression_type=$PACKING $MADE "
                                 "1M && seq 20000 >$MADE.data && "
                                 "qemu-io -c \"write -q -c -s $MADE.data 64k 64k\" $MADE",
                                 &size);
        while (bytes[size - 1] == 0)
            size--;
        for (size_t cut = 4; cut < 30; cut += 8) {
            cr_expect_eq(import("cut", bytes, size - cut), PPN_ERROR_INVALID, "%s %zu", packings[i],
                         cut);
            cr_expect_not_null(strstr(failure.text, "incomplete"), "%s", failure.text);
        }
        struct ppn_hash hash;
        crypto_hash_sha256(hash.bytes, bytes, size);
        cr_assert_eq(import("whole", bytes, size), PPN_OK, "%s", failure.text);
        cr_expect(ppn_hash_equal(&result.hash, &hash), "the check changed the file");
        free(bytes);
    }
}
