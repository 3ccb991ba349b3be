// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "pool/keys/vm_key.h"
#include "vm/disk/vm_luks_copy.h"

/* Tests containers with the real qemu-img under its filter. Creating one takes seconds, so each
 * test checks many things. */

#define MIB (UINT64_C(1) << 20)

static char folder[] = "/tmp/ppn-luks-test-XXXXXX";
static struct os_loop *loop;
static struct vm_key key = {{1}};
static bool came;
static struct ppn_failure outcome;

static void set_up(void)
{
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(chdir(folder), 0);
    cr_assert_eq(os_loop_open(&loop, NULL), PPN_OK);
}

static void tear_down(void)
{
    os_loop_close(loop);
    cr_expect_eq(os_delete(folder, NULL), PPN_OK);
}

TestSuite(luks, .init = set_up, .fini = tear_down);

static void shell(const char *script)
{
    struct os_child_result result;
    struct os_child_config config = {.argv = (const char *const[]){"sh", "-ec", script, NULL},
                                     .directory = folder,
                                     .timeout = ppn_seconds(120)};
    cr_assert_eq(os_child_run_sync(&config, &result, NULL), PPN_OK);
    cr_assert(os_child_ok(&result), "%s: %s%s", script, result.out.data, result.err.data);
    os_child_result_free(&result);
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    (void)context;
    came = true;
    os_loop_stop(loop);
    outcome = failure ? *failure : (struct ppn_failure){0};
}

static void on_img(void *context, int exit_code, struct ppn_slice out,
                   const struct ppn_failure *failure)
{
    (void)exit_code;
    (void)out;
    on_done(context, failure);
}

static enum ppn_error await(void)
{
    came = false;
    while (!came)
        os_loop_run(loop);
    return outcome.code;
}

/* Writes the guest's disk in the container `path` to the raw file "out". */
static enum ppn_error decrypt(const char *path, const struct vm_key *with)
{
    struct vm_img *img = NULL;
    struct vm_img_config config = {
        .loop = loop,
        .arguments = (const char *const[]){"convert", "-Oraw", VM_IMG_CLEAR, VM_IMG_OUTPUT, NULL},
        .layers = {{.path = path, .format = IMAGE_QCOW2}},
        .layer_count = 1,
        .output_fd = open("out", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600),
        .key = with,
        .done = on_img};
    cr_assert_eq(vm_img_run(&config, &img, NULL), PPN_OK);
    close(config.output_fd);
    return await();
}

Test(luks, a_container_hides_its_image_opens_with_its_key_only_and_grows)
{
    struct vm_luks *job = NULL;
    struct vm_luks_config config = {.loop = loop,
                                    .key = &key,
                                    .disk_bytes = (8 * MIB) - 100,
                                    .file_bytes = 73 * MIB,
                                    .path = "disk",
                                    .layers = {{.path = "image", .format = IMAGE_RAW}},
                                    .layer_count = 1,
                                    .directory = folder,
                                    .done = on_done};
    shell("truncate -s 3M image; yes a known text | head -c 100352 >>image; echo old >disk");
    cr_assert_eq(vm_luks_make(&config, &job, NULL), PPN_OK);
    cr_assert_eq(await(), PPN_OK, "%s", outcome.text);
    cr_assert_eq(decrypt("disk", &key), PPN_OK, "%s", outcome.text);
    shell("truncate -s 8M image; cmp image out; test $(du -k disk | cut -f1) -lt 4096;"
          "! grep -q 'a known text' disk");
    cr_expect_eq(decrypt("disk", &(struct vm_key){{2}}), PPN_ERROR_IO);

    /* As after a crash between the two steps. */
    shell("qemu-img resize -q disk 81M");
    config.disk_bytes = 16 * MIB;
    config.file_bytes = 81 * MIB;
    cr_assert_eq(vm_luks_grow(&config, &job, NULL), PPN_OK);
    cr_assert_eq(await(), PPN_OK, "%s", outcome.text);
    cr_assert_eq(decrypt("disk", &key), PPN_OK, "%s", outcome.text);
    shell("truncate -s 16M image; cmp image out");
}

/* vm_luks_make tries again after one cause, so that must not be hidden by what qemu-img says next to it. */
Test(luks, a_failure_to_make_a_header_names_its_cause)
{
    struct vm_img *img = NULL;
    struct vm_img_config config = {
        .loop = loop,
        .arguments = (const char *const[]){"create", "-qfluks", "-okey-secret=missing",
                                           VM_IMG_OUTPUT, "0", NULL},
        .output_fd = open("out", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600),
        .done = on_img};
    cr_assert_eq(vm_img_run(&config, &img, NULL), PPN_OK);
    close(config.output_fd);
    cr_expect_eq(await(), PPN_ERROR_IO);
    cr_expect_not_null(strstr(outcome.text, "No secret with id 'missing'"), "%s", outcome.text);
}

/* The third state comes from the first, and so shows the base image again where the second hid it. */
Test(luks, a_copy_has_each_snapshot_and_they_share_their_data)
{
    struct vm_luks_copy *copy = NULL;
    struct vm_luks_copy_config config = {.loop = loop,
                                         .key = &key,
                                         .directory = folder,
                                         .original = "plain",
                                         .path = "disk",
                                         .base = &(struct vm_image){"image", IMAGE_RAW, 0},
                                         .done = on_done};
    shell("yes a known text | head -c 24M >image;"
          "qemu-img create -qf qcow2 -o extended_l2=on,cluster_size=128k -F raw -b image plain 32M;"
          "keep() { qemu-img convert plain want-$1; qemu-img snapshot -c $1 plain; };"
          "qemu-io -c 'write -P 1 25M 4k' plain; keep one; qemu-img resize plain 48M;"
          "qemu-io -c 'write -P 2 1M 4k' -c 'write -z 2M 64k' -c 'write 40M 4k' plain; keep two;"
          "qemu-img snapshot -a one plain; qemu-io -c 'write -z 25M 4k' plain;"
          "qemu-img bitmap --add plain point; qemu-img convert plain want; cp want before");
    cr_assert_eq(vm_luks_copy(&config, &copy, NULL), PPN_OK);
    cr_assert_eq(await(), PPN_OK, "%s", outcome.text);
    shell("qemu-img compare plain before; qemu-img check plain; truncate -s 48M want;"
          "test $(du -k disk | cut -f1) -lt 40000; ! grep -q 'a known text' disk");
    cr_assert_eq(decrypt("disk", &key), PPN_OK, "%s", outcome.text);
    shell("cmp want out; qemu-img snapshot -a two disk");
    cr_assert_eq(decrypt("disk", &key), PPN_OK, "%s", outcome.text);
    shell("cmp want-two out; qemu-img snapshot -a one disk");
    cr_assert_eq(decrypt("disk", &key), PPN_OK, "%s", outcome.text);
    shell("cmp want-one out");

    /* Now the present state is smaller than the second snapshot, as after a revert. */
    const struct vm_key new_key = {{7}};
    shell("mv disk old; cp old before");
    config.original = "old";
    config.old_key = &key;
    config.key = &new_key;
    config.base = &(struct vm_image){.format = IMAGE_RAW};
    cr_assert_eq(vm_luks_copy(&config, &copy, NULL), PPN_OK);
    cr_assert_eq(await(), PPN_OK, "%s", outcome.text);
    cr_expect_eq(decrypt("disk", &key), PPN_ERROR_IO);
    cr_assert_eq(decrypt("disk", &new_key), PPN_OK, "%s", outcome.text);
    shell("qemu-img compare old before; test $(du -k disk | cut -f1) -lt 45000;"
          "! grep -q 'a known text' disk && truncate -s 48M want-one && cmp want-one out &&"
          "qemu-img snapshot -a two disk");
    cr_assert_eq(decrypt("disk", &new_key), PPN_OK, "%s", outcome.text);
    shell("cmp want-two out");
}

/* The first state has only the first disk, and the second has two. */
Test(luks, a_copy_finds_the_differences_on_each_disk_and_skips_the_gaps)
{
    struct vm_luks_copy *copy = NULL;
    struct vm_luks_copy_config config = {
        .loop = loop,
        .key = &key,
        .directory = folder,
        .original = "plain",
        .path = "disk",
        .base = &(struct vm_image){.format = IMAGE_RAW},
        .layout = {3, {{0, (8 * MIB) + 512}, {16 * MIB, 4 * MIB}, {32 * MIB, 4 * MIB}}},
        .done = on_done};
    shell("qemu-img create -qf qcow2 plain 8389120;"
          "keep() { qemu-img convert plain want-$1; qemu-img snapshot -c $1 plain; };"
          "qemu-io -c 'write -P 1 0 64k' plain; keep one; qemu-img resize plain 20M;"
          "qemu-io -c 'write -P 2 8M 512' -c 'write -P 3 16M 4M' plain; keep two;"
          "qemu-img resize plain 36M;"
          "qemu-io -c 'write -z 4k 4k' -c 'write -P 4 19M 1M' -c 'write -P 5 35M 1M' "
          "plain");
    cr_assert_eq(vm_luks_copy(&config, &copy, NULL), PPN_OK);
    cr_assert_eq(await(), PPN_OK, "%s", outcome.text);
    cr_assert_eq(decrypt("disk", &key), PPN_OK, "%s", outcome.text);
    shell("qemu-img compare plain out; qemu-img snapshot -a two disk");
    cr_assert_eq(decrypt("disk", &key), PPN_OK, "%s", outcome.text);
    shell("qemu-img compare want-two out");

    /* A difference in a gap is not copied, and the comparison notices that. */
    shell("qemu-io -c 'write 12M 4k' plain");
    cr_assert_eq(vm_luks_copy(&config, &copy, NULL), PPN_OK);
    cr_expect_eq(await(), PPN_ERROR_CORRUPT, "%s", outcome.text);
}
