// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/base/advice_packed.h"

Test(step, a_message_gets_its_commands_from_the_table)
{
    struct ppn_failure failure;
    (void)ppn_fail_with(&failure, PPN_ERROR_UNREACHABLE,
                        PPN_NEXT_OR(PPN_STEP(TAKEOVER, "attic"), PPN_STEP(MOVE, "web")),
                        "%s is down: {next}, or {other}", "attic");
    cr_assert_str_eq(failure.text, "attic is down: ppn takeover attic, or ppn move web NODE");
    cr_assert_eq(failure.advice.next.action, PPN_ACTION_TAKEOVER);
    (void)ppn_fail(&failure, PPN_ERROR_IO, "another failure");
    cr_assert_eq(failure.advice.next.action, PPN_ACTION_NONE);
}

Test(step, arguments_stay_text)
{
    char text[128];
    ppn_advise(text, sizeof(text), &PPN_NEXT(MOVE, "%s%n", "{vm}"), "%s: {next}", "{next}");
    cr_assert_str_eq(text, "{next}: ppn move %s%n {vm}");
}

Test(step, a_name_that_is_too_long_is_not_cut)
{
    char name[PPN_STEP_ARGUMENT_MAX + 2] = "";
    memset(name, 'a', sizeof(name) - 1);
    cr_assert_str_empty(PPN_STEP(REMOVE, name).arguments[0]);
}

Test(step, each_action_has_its_own_name_and_survives_json)
{
    char name[PPN_STEP_ARGUMENT_MAX + 1] = "", text[PPN_STEP_TEXT], argument[PPN_STEP_NAME_MAX + 1];
    memset(name, 'a', PPN_STEP_ARGUMENT_MAX);
    for (enum ppn_action action = 1; action < PPN_ACTIONS; action++) {
        struct ppn_advice advice = PPN_CAUSE(NOT_HOME_YET);
        advice.other = ppn_step(action, ppn_action_argument(action, 0, argument) ? name : NULL,
                                ppn_action_argument(action, 1, argument) ? "b" : NULL);
        cr_assert_not(ppn_action_argument(action, PPN_STEP_ARGUMENTS, argument));
        cr_assert_leq(strlen(ppn_action_name(action)), PPN_STEP_NAME_MAX);
        cr_assert(ppn_step_text(&advice.other, PPN_READER_SHELL, text));
        cr_assert_null(strchr(text, '{'), "%s", text);
        (void)ppn_step_text(&advice.other, PPN_READER_NO_SHELL, text);
        cr_assert(strchr(text, '{') == NULL && strstr(text, "ppn ") == NULL, "%s", text);
        json_auto_t *json = ppn_advice_add(json_object(), &advice);
        struct ppn_advice read = ppn_advice_read(json);
        cr_assert_arr_eq(&read, &advice, sizeof(read), "%s", ppn_action_name(action));
    }
}

Test(step, a_peer_cannot_put_a_second_command_into_a_step)
{
    struct ppn_failure failure;
    json_auto_t *json = json_loads(
        "{\"code\":\"new\",\"message\":\"m\",\"cause_code\":7,\"other\":{\"action\":\"new\"},"
        "\"next\":{\"action\":\"move\",\"arguments\":{\"vm\":\"a; reboot\",\"node\":\"--yes\"}}}",
        0, NULL);
    cr_assert(ppn_failure_read(json, "code", "message", &failure));
    cr_assert_eq(failure.code, PPN_ERROR_IO);
    cr_assert_arr_eq(&failure.advice, &PPN_NEXT(MOVE), sizeof(failure.advice));
}

Test(step, packed_advice_keeps_complete_steps_or_none)
{
    char name[PPN_STEP_ARGUMENT_MAX + 1] = "";
    for (enum ppn_action action = 0; action < PPN_ACTIONS; action++) {
        struct ppn_advice advice = {(uint8_t)(action % PPN_CAUSES), ppn_step(action, NULL, "n2"),
                                    ppn_step(action, "shop", NULL)};
        struct ppn_packed_advice packed = ppn_advice_pack(advice);
        struct ppn_advice read = ppn_advice_unpack(&packed);
        cr_assert_arr_eq(&read, &advice, sizeof(read), "%s", packed.text);
    }
    for (size_t size = 0; size < PPN_STEP_ARGUMENT_MAX; size++) {
        name[size] = 'x';
        struct ppn_advice advice = PPN_NEXT_OR(PPN_STEP(MOVE, name, name), PPN_STEP(START, name));
        struct ppn_packed_advice packed = ppn_advice_pack(advice);
        struct ppn_advice read = ppn_advice_unpack(&packed);
        cr_assert(read.next.action != PPN_ACTION_NONE || read.other.action != PPN_ACTION_NONE);
        cr_assert(read.next.action == PPN_ACTION_NONE || strcmp(read.next.arguments[1], name) == 0);
        cr_assert(read.other.action == PPN_ACTION_NONE ||
                  strcmp(read.other.arguments[0], name) == 0);
    }
}

Test(step, packed_advice_of_a_newer_or_a_bad_peer_is_dropped)
{
    struct ppn_advice read =
        ppn_advice_unpack(&(struct ppn_packed_advice){"new|move a;b --yes c|new d|e"});
    cr_assert_arr_eq(&read, &PPN_NEXT(MOVE), sizeof(read));
}

Test(step, any_packed_text_gives_safe_arguments_and_survives_packing)
{
    static const char *const pieces[] = {"|",      "|move ", "|rights ", "|why ", " ",   "frozen",
                                         "shop",   "a,b",    "-",        "--yes", "$(",  ";",
                                         "\033[H", "\n",     "\xff",     "%s",    "{vm}"};
    uint32_t seed = 1, steps = 0;
    for (unsigned round = 0; round < 20000; round++) {
        struct ppn_packed_advice sent = {""};
        for (unsigned i = 0; i < round % 24; i++) {
            seed = seed * 1664525U + 1013904223U;
            strncat(sent.text, pieces[(seed >> 16) % (sizeof(pieces) / sizeof(pieces[0]))],
                    PPN_PACKED_ADVICE_MAX - strlen(sent.text));
        }
        struct ppn_advice read = ppn_advice_unpack(&sent);
        struct ppn_packed_advice packed = ppn_advice_pack(read);
        struct ppn_advice again = ppn_advice_unpack(&packed);
        bool safe = true;
        for (size_t i = 0; i < PPN_STEP_ARGUMENTS; i++) {
            const char *argument = read.next.arguments[i];
            safe = safe && argument[0] != '-' && strpbrk(argument, " |$;%{\033\n\xff") == NULL;
        }
        if (!safe || memcmp(&again, &read, sizeof(read)) != 0)
            cr_assert_fail("round %u", round);
        steps += read.next.arguments[0][0] != '\0';
    }
    cr_assert_gt(steps, 100);
}
