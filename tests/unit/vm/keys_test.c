// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "vm/host/instance/vm_instance.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_runtime.h"
#include "vm/host/vm_host.h"

/* The keys of a real vm_host, in a real tmpfs. The hooks stand for the pool. */

static char folder[] = "/dev/shm/ppn-keys-test-XXXXXX";
static char runtime[sizeof(folder) + sizeof("/secret")];
static const struct keys_pool_secret pool = {{1}};
static const struct vm_key key = {{2}};
static struct ppn_vm_lock lock;
static struct ppn_failure failure;
static struct os_loop *loop;
static struct vm_host *host;
static uint32_t asked;
static bool pool_has_key;
static const char *unfit_text;
static struct ppn_vm_info seen;

static void want_key(void *context, const struct ppn_vm_lock *wanted)
{
    (void)context;
    cr_expect_arr_eq(wanted, &lock, sizeof(lock));
    asked++;
}

static bool pool_key(void *context, bool sealed, struct keys_pool_public *public)
{
    (void)sealed;
    (void)context;
    *public = keys_pool_public(&pool);
    return pool_has_key;
}

static enum ppn_error unfit(void *context, struct ppn_failure *why)
{
    (void)context;
    return unfit_text != NULL ? ppn_fail(why, PPN_ERROR_UNSUPPORTED, "%s", unfit_text) : PPN_OK;
}

static void changed(void *context, const struct ppn_vm_info *info)
{
    (void)context;
    seen = *info;
}

static void open_host(const char *runtime_dir)
{
    static const struct vm_host_hooks hooks = {
        .changed = changed, .want_key = want_key, .pool_key = pool_key, .unfit = unfit};
    struct vm_host_config config = {
        .loop = loop, .state_dir = folder, .runtime_dir = runtime_dir, .hooks = &hooks};
    vm_host_close(host);
    cr_assert_eq(vm_host_open(&config, &host, &failure), PPN_OK, "%s", failure.text);
}

static void set_up(void)
{
    struct keys_pool_public public = keys_pool_public(&pool);
    cr_assert_not_null(mkdtemp(folder));
    (void)snprintf(runtime, sizeof(runtime), "%s/secret", folder);
    cr_assert_eq(vm_key_lock(&key, &public, false, &lock), PPN_OK);
    cr_assert_eq(os_loop_open(&loop, NULL), PPN_OK);
    open_host(runtime);
}

static void tear_down(void)
{
    vm_host_close(host);
    os_loop_close(loop);
    cr_expect_eq(os_delete(folder, NULL), PPN_OK);
}

TestSuite(keys, .init = set_up, .fini = tear_down);

static enum ppn_error need(void)
{
    struct vm_key got = {{0}};
    enum ppn_error error = vm_keys_need(host, &lock, &got, &failure);
    cr_expect_eq(error == PPN_OK, memcmp(&got, &key, sizeof(key)) == 0);
    return error;
}

Test(keys, are_asked_for_once_until_there_is_news)
{
    const struct vm_key wrong = {{3}};
    cr_expect_eq(need(), PPN_ERROR_BUSY);
    cr_expect_not_null(strstr(failure.text, "ppn unlock"));
    vm_keys_refuse(host, &lock, &PPN_FAILURE(PPN_ERROR_UNAUTHORIZED, "nobody is there"));
    cr_expect_eq(need(), PPN_ERROR_UNAUTHORIZED);
    cr_expect_str_eq(failure.text, "nobody is there");
    cr_expect_eq(asked, 1);
    vm_keys_retry(host);
    cr_expect_eq(need(), PPN_ERROR_BUSY);
    cr_expect_eq(asked, 2);
    cr_expect_eq(vm_keys_put(host, &lock, &wrong, NULL), PPN_ERROR_INVALID);
    cr_expect_eq(vm_keys_put(host, &lock, &key, NULL), PPN_OK);
    cr_expect_eq(need(), PPN_OK);
    cr_expect_eq(asked, 2);
}

Test(keys, are_not_chosen_by_the_request_for_a_new_vm)
{
    struct ppn_vm_spec spec = {.id.bytes = {1}, .config = {.demand.encrypted = true, .lock = lock}};
    cr_assert_eq(vm_keys_put(host, &lock, &key, NULL), PPN_OK);
    cr_expect_eq(vm_host_prepare(host, &(struct vm_prepare){.spec = &spec}, &failure),
                 PPN_ERROR_INVALID);
    cr_expect_not_null(strstr(failure.text, "cannot specify its key"), "%s", failure.text);
}

Test(keys, nor_does_that_request_choose_usb_devices)
{
    struct ppn_vm_spec spec = {.id.bytes = {1}, .config.usb[2].text = "0781:5581|n1||4C53|Stick|"};
    cr_expect_eq(vm_host_prepare(host, &(struct vm_prepare){.spec = &spec}, &failure),
                 PPN_ERROR_INVALID);
    cr_expect_not_null(strstr(failure.text, "USB device"), "%s", failure.text);
}

Test(keys, outlive_the_daemon_until_they_are_forgotten)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    struct stat about;
    cr_assert_eq(vm_keys_put(host, &lock, &key, NULL), PPN_OK);
    open_host(runtime);
    vm_keys_expire(host);
    cr_expect_eq(need(), PPN_OK);
    cr_assert_eq(stat(runtime, &about), 0);
    cr_expect_eq(about.st_mode & (S_IRWXG | S_IRWXO), 0);
    vm_keys_forget(host);
    cr_expect_eq(need(), PPN_ERROR_BUSY);
    cr_assert_eq(os_path_join(path, sizeof(path), runtime, "keys"), PPN_OK);
    cr_assert_eq(os_file_read(path, VM_FAT_BYTES, &bytes, &size, NULL), PPN_OK);
    cr_expect(size > 0 && ppn_all_zero(bytes, size));
    free(bytes);
}

Test(keys, need_a_folder_in_memory_of_their_own_and_a_fit_machine)
{
    struct vm_runtime second;
    cr_expect_eq(vm_runtime_open(runtime, &second, NULL), PPN_ERROR_BUSY);
    unfit_text = "it has swap";
    cr_expect_eq(vm_keys_put(host, &lock, &key, NULL), PPN_ERROR_UNSUPPORTED);
    cr_expect_eq(need(), PPN_ERROR_UNSUPPORTED);
    cr_expect_str_eq(failure.text, unfit_text);
    unfit_text = NULL;
    open_host("/proc/ppn-secret");
    cr_expect_null(vm_keys_folder(host));
    cr_expect_eq(need(), PPN_ERROR_UNSUPPORTED);
    cr_expect_not_null(strstr(failure.text, "runtime-dir"));
    cr_expect_leq(strlen(failure.text), PPN_REASON_MAX);
    cr_expect_eq(asked, 0);
}

Test(keys, are_made_for_the_pool_up_to_a_limit)
{
    struct vm_key made;
    struct vm_key opened;
    cr_expect_eq(vm_keys_make(host, false, &lock, &made, &failure), PPN_ERROR_CONFLICT);
    cr_expect_not_null(strstr(failure.text, "ppn encryption on"));
    pool_has_key = true;
    for (uint32_t i = 0; i < VM_RUNTIME_KEYS; i++)
        cr_assert_eq(vm_keys_make(host, false, &lock, &made, NULL), PPN_OK);
    cr_expect(vm_keys_have(host, &lock, NULL));
    cr_assert_eq(vm_key_unlock(&lock, &pool, &opened, NULL), PPN_OK);
    cr_expect_arr_eq(&opened, &made, sizeof(made));
    cr_expect_eq(vm_keys_make(host, false, &lock, &made, NULL), PPN_ERROR_FULL);
}

Test(keys, a_start_without_one_waits_and_says_why)
{
    struct vm_record record = {.id = {{1}},
                               .config = {.name = "web",
                                          .restart = PPN_RESTART_NEVER,
                                          .lock = lock,
                                          .demand = {.memory_bytes = VM_MEMORY_MIN,
                                                     .disk_bytes = VM_MEMORY_MIN,
                                                     .vcpus = 1,
                                                     .encrypted = true}},
                               .status.state = PPN_VM_STOPPED};
    const struct vm_instance *instance = vm_instance_add(host, &record);
    vm_host_allow_starts(host);
    cr_assert_eq(vm_host_start(host, &record.id), PPN_OK);
    cr_expect(seen.status.state == PPN_VM_WAITING && seen.status.locked);
    cr_expect_not_null(strstr(seen.status.reason, "ppn unlock"));
    vm_keys_refuse(host, &lock, &PPN_FAILURE(PPN_ERROR_UNAUTHORIZED, "nobody is there"));
    vm_care_keys(host);
    cr_expect_str_eq(seen.status.reason, "nobody is there");
    cr_assert_eq(vm_keys_put(host, &lock, &key, NULL), PPN_OK);
    vm_care_keys(host);
    cr_expect_not(seen.status.locked);
    cr_expect(ppn_due(instance->vm.start_at, os_now(loop)));
}
