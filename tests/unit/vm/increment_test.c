// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "vm/increment/vm_increment_bitmaps.h"
#include "vm/increment/vm_increment_file.h"

#define GIB ((uint64_t)1 << 30)

Test(increment, qemu_img_accepts_a_new_file_of_any_size)
{
    static const uint64_t sizes[] = {512, (4 << 20) - 512, 500 * GIB, 4096 * GIB};

    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        const char *const argv[] = {"qemu-img", "check", "-q", "/proc/self/fd/3", NULL};
        int fd = memfd_create("increment", MFD_CLOEXEC);
        struct os_child_config check = {.argv = argv, .fds = {{fd, 3}}, .fd_count = 1};
        struct os_child_result result;

        cr_assert(vm_increment_create(fd, sizes[i]));
        cr_assert(!os_child_run_sync(&check, &result, NULL) && os_child_ok(&result), "%zu", i);
        cr_assert_eq((uint64_t)lseek(fd, 0, SEEK_END), vm_increment_empty_bytes(sizes[i]));
        os_child_result_free(&result);
        close(fd);
    }
}

/* ---- bitmaps ---- */

static const struct ppn_request_id first = {{1}}, second = {{2}};
static const struct vm_bitmap_key asked = {3, "copy", &first, VM_INCREMENT_BLOCK_MIN};
static json_t *node;

static json_t *add(struct vm_bitmap_key key)
{
    char name[VM_BITMAP_NAME];
    vm_bitmap_name(&key, "contents", name);
    json_t *bitmap = json_pack("{s:s, s:b, s:i}", "name", name, "recording", true, "granularity",
                               (int)key.block_bytes);
    if (!node)
        node = json_pack("{s:[]}", "dirty-bitmaps");
    json_array_append_new(json_object_get(node, "dirty-bitmaps"), bitmap);
    return bitmap;
}

static void clear(void)
{
    json_decref(node);
    node = NULL;
}

static void is_stale(const json_t *bitmap)
{
    cr_expect_eq(vm_bitmap_stale(node, &asked), json_string_value(json_object_get(bitmap, "name")));
}

static void is_useless(const json_t *bitmap)
{
    cr_expect_null(vm_bitmap_find(node, &asked));
    is_stale(bitmap);
    clear();
}

Test(bitmaps, only_a_sound_one_of_this_point_and_epoch_is_trusted)
{
    is_useless(add((struct vm_bitmap_key){2, "copy", &first, VM_INCREMENT_BLOCK_MIN}));
    is_useless(add((struct vm_bitmap_key){31, "copy", &first, VM_INCREMENT_BLOCK_MIN}));
    is_useless(add((struct vm_bitmap_key){3, "copy", &second, VM_INCREMENT_BLOCK_MIN}));
    is_useless(add((struct vm_bitmap_key){3, "copy", &first, VM_INCREMENT_BLOCK_MIN / 2}));
    json_t *bitmap = add(asked);
    json_object_set_new(bitmap, "inconsistent", json_true());
    is_useless(bitmap);
    bitmap = add(asked);
    json_object_set_new(bitmap, "recording", json_false());
    is_useless(bitmap);
}

Test(bitmaps, those_of_other_sinks_and_programs_stay)
{
    json_t *own = add(asked);
    (void)add((struct vm_bitmap_key){3, "copy2", &first, VM_INCREMENT_BLOCK_MIN});
    (void)add((struct vm_bitmap_key){3, "cop", &first, VM_INCREMENT_BLOCK_MIN});
    json_object_set_new(add(asked), "name", json_string("made by hand"));
    json_object_set_new(add(asked), "name", json_string(VM_BITMAP_RESYNC "1"));
    json_object_set_new(add((struct vm_bitmap_key){2, "b", &first, VM_INCREMENT_BLOCK_MIN}), "busy",
                        json_true());
    cr_expect_eq(vm_bitmap_find(node, &asked), own);
    is_stale(NULL);
    clear();
}

Test(bitmaps, the_oldest_of_too_many_goes)
{
    for (int i = 0; i < 2 * (VM_INCREMENT_CONSUMERS_MAX - 1); i++)
        (void)add((struct vm_bitmap_key){3, "a", &second, VM_INCREMENT_BLOCK_MIN});
    is_stale(NULL);
    is_stale(add((struct vm_bitmap_key){3, "b", &first, VM_INCREMENT_BLOCK_MIN}));
    clear();
}

static uint64_t stored_bytes(bool persistent, json_int_t dirty_blocks)
{
    json_t *disk = json_pack("{s:{s:I, s:i}}", "image", "virtual-size", (json_int_t)500 << 30,
                             "cluster-size", 131072);
    json_t *bitmap = json_pack("{s:b, s:i, s:I}", "persistent", persistent, "granularity", 4096,
                               "count", dirty_blocks * 4096);
    uint64_t bytes = vm_bitmap_stored_bytes(disk, bitmap);

    json_decref(disk);
    json_decref(bitmap);
    return bytes;
}

Test(increment, a_stored_bitmap_takes_a_cluster_for_each_dirty_block_up_to_its_size)
{
    cr_expect_eq(stored_bytes(true, 0), 2 * UINT64_C(131072));
    cr_expect_eq(stored_bytes(true, 3), 5 * UINT64_C(131072));
    cr_expect_eq(stored_bytes(true, 100000), 128 * UINT64_C(131072));
    cr_expect_eq(stored_bytes(false, 100000), 0);
}
