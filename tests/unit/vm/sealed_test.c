// SPDX-License-Identifier: ISC
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "core_rig.h"
#include "lib/model/swtpm.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_pack.h"
#include "vm/disk/vm_timeline.h"
#include "vm/host/state/vm_file.h"
#include "vm/qemu/vm_argv.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/qemu/vm_launch.h"
#include "vm/qemu/vm_tpm.h"
#include "vm/qemu/vm_tpm_recode.h"
#include "vm/secret/vm_handover.h"
#include "vm/secret/vm_seed_crypt.h"

/* What an encrypted VM has in its folder and on QEMU's command line, and how its core waits. */

enum { MODE = 0600 };
static char folder[] = "/tmp/ppn-sealed-test-XXXXXX";
static const struct vm_key key = {{1}}, other_key = {{2}};
static const char words[] = "the password of the shop";
static struct ppn_failure failure;

static void set_up(void)
{
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(chdir(folder), 0);
}

static void tear_down(void)
{
    cr_expect_eq(os_delete(folder, NULL), PPN_OK);
}

TestSuite(sealed, .init = set_up, .fini = tear_down);

static struct vm_record encrypted_record(void)
{
    const struct keys_pool_secret secret = {{3}};
    struct keys_pool_public pool = keys_pool_public(&secret);
    struct vm_record record = new_record();
    record.config.demand.encrypted = true;
    record.config.demand.image_hash = (struct ppn_hash){0};
    cr_assert_eq(vm_key_lock(&key, &pool, false, &record.config.lock), PPN_OK);
    record.login_secret[0] = 1;
    vm_login_encrypt(&record, &key);
    return record;
}

static void put(const char *name)
{
    cr_assert_eq(os_file_replace(name, ppn_slice(words, sizeof(words)), MODE, NULL), PPN_OK);
}

static bool has_words(const char *name)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    cr_assert_eq(os_file_read(name, VM_SEED_BYTES_MAX, &bytes, &size, NULL), PPN_OK);
    bool found = memmem(bytes, size, words, strlen(words)) != NULL;
    free(bytes);
    return found;
}

static void put_sealed_seed(void)
{
    put(VM_SEED_FILE);
    cr_assert_eq(vm_seed_encrypt_file(folder, NULL, &key, VM_SEED_FILE, NULL), PPN_OK);
}

Test(sealed, a_record_has_version_5_and_no_secret)
{
    struct vm_record record = encrypted_record();
    struct vm_record read;
    uint8_t secret[VM_LOGIN_CLEAR_BYTES];
    char *text = vm_file_text(&record);
    char *version = strstr(text, "\"version\": 5");
    cr_assert_not_null(version);
    cr_assert_eq(vm_file_parse(ppn_slice(text, strlen(text)), &read, NULL), PPN_OK);
    cr_expect_arr_eq(&read.config.lock, &record.config.lock, sizeof(read.config.lock));
    cr_expect(ppn_all_zero(read.login_secret, VM_LOGIN_CLEAR_BYTES));
    cr_expect_eq(vm_login_decrypt(&read, &other_key, secret, NULL), PPN_ERROR_CORRUPT);
    cr_assert_eq(vm_login_decrypt(&read, &key, secret, NULL), PPN_OK);
    cr_expect_eq(secret[0], 1);
    *strchr(version, '5') = '4';
    cr_expect_eq(vm_file_parse(ppn_slice(text, strlen(text)), &read, NULL), PPN_ERROR_INVALID);
    free(text);

    record = new_record();
    text = vm_file_text(&record);
    cr_expect_null(strstr(text, "login_sealed"));
    cr_expect_eq(vm_file_version(&record), VM_FILE_VERSION);
    free(text);
}

Test(sealed, a_record_is_wholly_encrypted_or_not_at_all)
{
    struct vm_record bad[] = {encrypted_record(), encrypted_record(), encrypted_record(),
                              encrypted_record()};
    cr_assert_eq(vm_record_check(&bad[0]), PPN_OK);
    bad[0].config.demand.encrypted = false;
    bad[1].config.lock = (struct ppn_vm_lock){0};
    bad[2].login_secret[0] = 1;
    bad[3].config.demand.image_hash.bytes[0] = 1;
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        cr_expect_eq(vm_record_check(&bad[i]), PPN_ERROR_INVALID, "record %zu", i);
}

Test(sealed, a_seed_opens_into_memory_only_intact_and_with_its_key)
{
    static uint8_t clear[VM_SEED_CLEAR_BYTES];
    uint8_t sealed[sizeof(words) + VM_SEED_OVERHEAD];
    size_t size = 0;
    int fd = -1;
    put_sealed_seed();
    cr_expect_not(has_words(VM_SEED_FILE));
    cr_expect_eq(vm_handover_seed(folder, &other_key, &fd, NULL), PPN_ERROR_CORRUPT);
    cr_assert_eq(vm_handover_seed(folder, &key, &fd, NULL), PPN_OK);
    cr_expect_eq(fcntl(fd, F_GETFL) & O_ACCMODE, O_RDONLY);
    cr_expect_eq(read(fd, clear, sizeof(clear)), sizeof(words));
    cr_expect_str_eq((const char *)clear, words);
    close(fd);

    vm_seed_encrypt(&key, ppn_slice(words, sizeof(words)), sealed);
    for (size_t i = 0; i < sizeof(sealed); i++) {
        cr_expect_neq(vm_seed_decrypt(&key, ppn_slice(sealed, i), clear, &size, NULL), PPN_OK);
        sealed[i] ^= 1;
        cr_expect_neq(vm_seed_decrypt(&key, ppn_slice(sealed, sizeof(sealed)), clear, &size, NULL),
                      PPN_OK);
        sealed[i] ^= 1;
    }
}

static void is_not_launched(const struct vm_record *record, const struct vm_key *with,
                            const char *why)
{
    struct os_child *child = NULL;
    struct vm_launch what = {.directory = folder,
                             .record = record,
                             .program = "/nonexistent",
                             .tap_fd = -1,
                             .lan_fd = -1,
                             .key = with,
                             .log_folder = folder};
    cr_assert_neq(vm_launch(&what, &child, &failure), PPN_OK);
    cr_expect_not_null(strstr(failure.text, why), "%s", failure.text);
}

Test(sealed, no_launch_if_record_and_files_disagree)
{
    struct vm_record record = encrypted_record();
    put(VM_SEED_FILE);
    is_not_launched(&record, &key, "its record says encrypted");
    put_sealed_seed();
    is_not_launched(&record, NULL, "its key is missing");
    record.encrypting = true;
    is_not_launched(&record, &key, "ppn encrypt has not finished");
    record = new_record();
    record.config.demand.image_hash = (struct ppn_hash){0};
    is_not_launched(&record, NULL, "its files are encrypted");
}

Test(sealed, a_pack_leaves_an_old_log_behind)
{
    const struct vm_record records[] = {new_record(), encrypted_record()};
    put("console.log");
    for (size_t i = 0; i < 2; i++) {
        char *text = vm_file_text(&records[i]);
        cr_assert_eq(vm_pack_write(folder, text, NULL), PPN_OK);
        cr_expect_eq(has_words(VM_PACK_FILE), !records[i].config.demand.encrypted);
        free(text);
    }
}

Test(sealed, a_move_hands_over_the_timeline_after_the_end_of_the_pack)
{
    const struct vm_record record = new_record();
    struct replica_timeline timeline = {.epoch = 1}, arrived;
    char *text = vm_file_text(&record), *unpacked = NULL;
    replica_timeline_advance(&timeline, 7);
    cr_assert_eq(vm_timeline_write(folder, &timeline, NULL), PPN_OK);
    cr_assert_eq(vm_pack_write(folder, text, NULL), PPN_OK);
    cr_assert_eq(vm_pack_add_timeline(folder, 1, NULL), PPN_OK);

    cr_assert_eq(vm_pack_unpack(folder, &unpacked, NULL), PPN_OK);
    cr_assert_eq(vm_timeline_read(folder, 2, &arrived, NULL), PPN_OK);
    cr_expect_not(replica_is_ahead(&arrived, 1, (struct replica_generation){7, 1}));
    cr_expect(replica_is_ahead(&arrived, 1, (struct replica_generation){7, 2}));

    put(VM_TIMELINE_FILE);
    cr_expect_eq(vm_pack_add_timeline(folder, 1, NULL), PPN_OK, "a damaged one stops no move");
    free(text);
    free(unpacked);
}

static const char *joined(const struct vm_argv *argv)
{
    static char text[2 * VM_ARGV_TEXT];
    size_t size = 0;
    for (uint32_t i = 0; i < argv->count; i++)
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%s ", argv->list[i]);
    return text;
}

Test(sealed, qemu_gets_key_seed_and_log_as_descriptors)
{
    static const char *const golden[] = {
        "-object secret,id=disk-key,file=/dev/fd/16 "
        "-blockdev {\"driver\":\"luks\",\"node-name\":\"luks\",\"file\":\"overlay-1\","
        "\"key-secret\":\"disk-key\"} "
        "-blockdev {\"driver\":\"qcow2\",\"node-name\":\"clear\",\"file\":\"luks\","
        "\"backing\":null,\"discard\":\"unmap\"} "
        "-device virtio-blk-pci,drive=clear,bootindex=1,werror=stop,addr=0x1 "
        "-add-fd fd=17,set=0 "
        "-blockdev {\"driver\":\"file\",\"node-name\":\"seed-file\",\"filename\":\"/dev/fdset/0\","
        "\"read-only\":true} ",
        "-add-fd fd=18,set=1 "
        "-chardev socket,id=console,fd=5,server=on,wait=off,logfile=/dev/fdset/1,logappend=on "};
    static struct vm_argv argv;
    struct vm_qemu qemu = {
        .program = "qemu", .name = "web", .standalone = true, .overlays = 1, .encrypted = true};
    cr_assert_eq(vm_argv_build(&argv, &qemu), PPN_OK);
    for (size_t i = 0; i < sizeof(golden) / sizeof(*golden); i++)
        cr_expect_not_null(strstr(joined(&argv), golden[i]), "%s", joined(&argv));
    qemu.windows = qemu.by_hand = true;
    cr_assert_eq(vm_argv_build(&argv, &qemu), PPN_OK);
    cr_expect_not_null(strstr(joined(&argv), "ide-hd,drive=clear,"));
    vm_argv_build_disk(&argv, &qemu);
    cr_expect_null(strstr(joined(&argv), "luks"), "an increment needs no key");
}

Test(sealed, a_launch_without_the_key_waits_whatever_the_restart_rule)
{
    make();
    vm.record.config.restart = PPN_RESTART_NEVER;
    step(VM_EVENT_START);
    struct vm_event event = {.kind = VM_EVENT_LAUNCH_FAILED, .locked = true, .text = "no key"};
    cr_assert_eq(vm_step(&vm, now, &event, &update), PPN_OK);
    STATE(PPN_VM_WAITING);
    cr_expect(vm_info(&vm).status.locked);
    cr_expect_eq(vm.record.disk, VM_DISK_FRESH);
    cr_expect_not(ppn_due(vm.start_at, now));
    step(VM_EVENT_KEY);
    EXPECT("publish");
    cr_expect_not(vm_info(&vm).status.locked);
    cr_expect(ppn_due(vm.start_at, now));
}

static struct ppn_slice recoded(struct ppn_slice state, const struct vm_key *from,
                                const struct vm_key *to)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    cr_assert_eq(vm_tpm_recode(folder, state, from, to, &bytes, &size, &failure), PPN_OK, "%s",
                 failure.text);
    cr_assert(vm_firmware_state_complete(VM_FIRMWARE_STATE_TPM, ppn_slice(bytes, size)));
    return ppn_slice(bytes, size);
}

/* With the real swtpm. */
Test(sealed, a_tpm_stays_the_same_through_encryption)
{
    enum { PIECE = 32 };
    uint8_t *bytes = NULL;
    uint8_t *refused = NULL;
    size_t size = 0;
    if (access(PPN_SWTPM, X_OK) != 0)
        cr_skip_test("needs swtpm");
    cr_assert_eq(vm_tpm_create(folder, &key, &failure), PPN_OK, "%s", failure.text);
    cr_assert_eq(vm_firmware_state_read(folder, VM_FIRMWARE_STATE_TPM, &bytes, &size, NULL),
                 PPN_OK);
    struct ppn_slice made = ppn_slice(bytes, size);
    struct ppn_slice clear = recoded(made, &key, NULL);
    struct ppn_slice again = recoded(clear, NULL, &other_key);
    struct ppn_slice back = recoded(again, &other_key, NULL);
    cr_expect(ppn_slice_equal(clear, back));
    cr_expect_null(memmem(again.data, again.size, clear.data + clear.size / 2, PIECE));
    cr_expect_neq(vm_tpm_recode(folder, made, NULL, &key, &refused, &size, NULL), PPN_OK);
    cr_expect_neq(vm_tpm_recode(folder, made, &other_key, NULL, &refused, &size, NULL), PPN_OK);
    const struct ppn_slice all[] = {made, clear, again, back};
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        free((void *)all[i].data);
}
