// SPDX-License-Identifier: ISC
#include "../vm/core_rig.h"
#include "lib/base/random.h"
#include "lib/input/text.h"
#include "lib/model/vm_fields.h"
#include "services/app/core/logins.h"
#include "vm/core/vm_boot_verdict.h"
#include "vm/host/state/vm_file.h"
#include "vm/qemu/vm_qmp.h"

#define HEALTH(wanted) cr_expect_eq(vm_info(&vm).status.health, PPN_HEALTH_##wanted)

static void become_app(void)
{
    strcpy(vm.record.config.demand.app.name, "wiki");
    vm.record.kvm = true;
    step(VM_EVENT_CHANGE);
}

static void say(bool ok)
{
    struct vm_event event = {.kind = VM_EVENT_APP, .errors = !ok};
    cr_assert_eq(vm_step(&vm, now, &event, &update), PPN_OK);
}

Test(health, an_app_starts_answers_fails_and_falls_silent)
{
    run();
    become_app();
    say(false);
    EXPECT("");
    HEALTH(STARTING);
    say(true);
    EXPECT("publish");
    HEALTH(OK);
    say(false);
    HEALTH(OK);
    pass(ppn_seconds(VM_HEALTH_PAUSE_S));
    EXPECT("publish");
    HEALTH(FAILED);
    now = ppn_after(now, ppn_seconds(30));
    say(true);
    HEALTH(OK);
    pass(ppn_seconds(VM_HEALTH_SILENT_S));
    HEALTH(FAILED);
    step(VM_EVENT_STOP);
    HEALTH(NONE);
}

Test(health, a_plain_vm_has_none_until_it_becomes_an_app)
{
    run();
    say(true);
    EXPECT("");
    HEALTH(NONE);
    cr_expect_eq(vm_deadline(&vm).ns, PPN_NEVER.ns);
    become_app();
    HEALTH(OK);
}

Test(health, a_guest_that_keeps_restarting_does_not_start_for_ever)
{
    run();
    become_app();
    say(true);
    for (int i = 0; i < 10; i++) {
        now = ppn_after(now, ppn_seconds(VM_HEALTH_START_S / 10));
        step(VM_EVENT_GUEST_RESET);
        HEALTH(STARTING);
    }
    pass(ppn_seconds(VM_HEALTH_START_S / 10));
    HEALTH(FAILED);
}

Test(health, whatever_a_guest_writes_it_causes_no_write_and_little_gossip)
{
    enum { SECONDS = 600, EVENTS_A_SECOND = 10 };
    struct ppn_random dice;
    uint32_t published = 0;
    ppn_random_init(&dice, 1);
    run();
    become_app();
    for (int i = 0; i < SECONDS * EVENTS_A_SECOND; i++) {
        uint64_t draw = ppn_random_below(&dice, 5);
        now = ppn_after(now, ppn_ms(1000 / EVENTS_A_SECOND));
        if (draw == 0)
            step(VM_EVENT_GUEST_RESET);
        else
            say(draw > 2);
        cr_assert(update.count == 0 || strcmp(updates(), "publish") == 0);
        cr_assert_not(ppn_due(vm_deadline(&vm), now));
        published += update.count;
    }
    cr_expect(published > 10 && published <= SECONDS / VM_HEALTH_PAUSE_S + 1, "%u", published);
}

Test(health, only_its_own_check_proves_the_backup_of_an_app)
{
    struct vm_boot_sample sample = {.read_bytes = 50 << 20,
                                    .written_bytes = 1 << 20,
                                    .console_bytes = 12,
                                    .console = input_string("wiki login: ")};
    struct vm_boot_verdict proof = vm_boot_verdict_begin(now, true, false);
    vm_boot_verdict_app_ok(&proof, now);
    cr_expect_not(vm_boot_verdict_decided(&proof));
    proof.app = true;
    vm_boot_verdict_ready(&proof, now);
    for (int s = 0; s < VM_BOOT_VERDICT_LIMIT_S; s++)
        vm_boot_verdict_sample(&proof, ppn_after(now, ppn_seconds(s)), &sample);
    cr_expect_not(vm_boot_verdict_decided(&proof));
    struct vm_boot_verdict late = proof;
    vm_boot_verdict_app_ok(&proof, now);
    cr_expect_eq(proof.sign, VM_BOOT_VERDICT_APP);
    vm_boot_verdict_sample(&late, ppn_after(now, ppn_seconds(VM_BOOT_VERDICT_LIMIT_S)), &sample);
    cr_expect_str_eq(late.failure, "its app does not answer after 10 minutes");
}

Test(app, an_address_is_a_scheme_and_a_port_and_nothing_else)
{
    static const char *const cases[][2] = {{"https", "https://wiki.ppn"},
                                           {"http:65535", "http://wiki.ppn:65535"},
                                           {"smb", "\\\\wiki"},
                                           {"http:65536", ""},
                                           {"http:", ""},
                                           {"http:080", ""},
                                           {"http:1@a.b", ""},
                                           {"javascript", ""},
                                           {"smb:445", ""}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct ppn_vm_config config = new_record().config;
        struct ppn_vm_change change = {.fields = ppn_vm_field_bit("app_address")};
        struct ppn_app *app = &change.to.demand.app;
        char url[PPN_APP_URL_TEXT];
        (void)ppn_text_copy(app->address, sizeof(app->address), cases[i][0]);
        ppn_app_url(app, "wiki", url);
        cr_expect_str_eq(url, cases[i][1]);
        cr_expect_eq(ppn_vm_config_change(&config, &change, NULL) == PPN_OK, url[0] != '\0');
    }
}

Test(app, an_update_schedule_raises_the_version_of_the_record)
{
    struct vm_record record = new_record();
    record.config.demand.app.update = PPN_UPDATE_NIGHTLY;
    cr_expect_gt(vm_file_version(&record), VM_FILE_ENCRYPTED_VERSION);
}

Test(app, lines_that_are_no_logins_are_skipped)
{
    struct ppn_slice rest = input_string("noise\n\tu\tp\n-\tadmin\ta b\n-\tu\tp\tq\n-\tu\t\xff\n"
                                         "-\tu\t\033[2J\na1\tanna\t\n-\tcut\tsho");
    struct app_login login;
    cr_assert(app_login_next(&rest, &login));
    cr_expect(login.person.size == 0 && ppn_slice_equal(login.user, input_string("admin")) &&
              ppn_slice_equal(login.password, input_string("a b")));
    cr_assert(app_login_next(&rest, &login));
    cr_expect(ppn_slice_equal(login.person, input_string("a1")) && login.password.size == 0);
    cr_expect_not(app_login_next(&rest, &login));
}
