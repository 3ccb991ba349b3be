// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>

#include "services/encryption/state_key/core/requests.h"

static struct state_key_requests requests;
static struct ppn_failure why;
static struct ppn_instant now;
static const struct state_key_box box = {{7}};

static struct state_key_request *ask(uint8_t machine, uint8_t asker, bool is_member)
{
    struct state_key_request asked = {.machine = {{machine}}, .asker = {{asker}}};
    (void)snprintf(asked.words, sizeof(asked.words), "words %u", asker);
    return state_key_asked(&requests, now, &asked, is_member, &why);
}

static struct state_key_request *by_words(uint8_t machine, const char *words)
{
    return state_key_by_words(&requests, &(struct ppn_node_id){{machine}}, words, &why);
}

Test(requests, only_the_asker_whose_words_were_named_gets_the_answer)
{
    cr_assert(ask(1, 1, true) && ask(1, 2, true) && ask(2, 3, true));
    cr_expect_null(by_words(1, "words 3"));
    cr_expect_null(by_words(1, ""));
    cr_assert(state_key_decide(by_words(1, "words 2"), true, &box));
    cr_expect_eq(ask(1, 2, true)->state, STATE_KEY_AGREED);
    cr_expect_eq(ask(1, 2, true)->answer.bytes[0], 7);
    cr_expect_eq(ask(1, 1, true)->state, STATE_KEY_WAITING);
    cr_expect_eq(ask(2, 2, true)->state, STATE_KEY_WAITING);
}

Test(requests, only_a_trusted_member_decides_and_only_once)
{
    struct state_key_request *request = ask(1, 1, true);
    cr_expect(!state_key_decide(request, false, &box) && !state_key_decide(request, false, NULL));
    cr_assert(state_key_decide(request, true, NULL));
    cr_expect_not(state_key_decide(request, true, &box));
    cr_expect_null(by_words(1, "words 1"));
    cr_expect_eq(ask(1, 1, true)->state, STATE_KEY_REFUSED);
}

Test(requests, a_revocation_outweighs_an_agreement)
{
    cr_assert(state_key_decide(ask(1, 1, true), true, &box));
    cr_expect_null(ask(1, 1, false));
    cr_expect_eq(why.code, PPN_ERROR_REFUSED);
}

Test(requests, they_are_bounded_and_expire_unless_repeated)
{
    for (int i = 0; i < STATE_KEY_REQUESTS_MAX; i++) {
        uint8_t machine = (uint8_t)(i / STATE_KEY_REQUESTS_PER_MACHINE);
        cr_assert(ask(machine, (uint8_t)i, true));
        if ((i + 1) % STATE_KEY_REQUESTS_PER_MACHINE == 0)
            cr_expect_null(ask(machine, 99, true));
    }
    cr_expect_null(ask(99, 99, true));
    cr_expect_eq(why.code, PPN_ERROR_BUSY);
    cr_assert(state_key_decide(by_words(0, "words 1"), true, &box));
    now = ppn_after(now, ppn_seconds(STATE_KEY_EXPIRY_S - 1));
    cr_expect_not(state_key_expire(&requests, now));
    cr_assert(ask(0, 0, true));
    now = ppn_after(now, ppn_seconds(1));
    cr_expect(state_key_expire(&requests, now));
    cr_expect(by_words(0, "words 0") && !by_words(0, "words 2"));
    cr_expect_eq(ask(0, 1, true)->state, STATE_KEY_WAITING);
}

Test(requests, nobody_can_agree_to_a_missing_disk)
{
    struct state_key_request told = {.machine = {{1}}, .words = "words", .missing_disk = "Seagate"};
    struct state_key_request *row = state_key_asked(&requests, now, &told, true, &why);
    cr_assert_eq(row->state, STATE_KEY_NO_DISK);
    cr_expect_null(by_words(1, "words"));
    cr_expect_not(state_key_decide(row, true, &box));
    cr_expect(state_key_expire(&requests, ppn_after(now, ppn_seconds(STATE_KEY_EXPIRY_S))));
}
