// SPDX-License-Identifier: ISC
#include "services/history/json/history_entry.h"

#include <criterion/criterion.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/random.h"
#include "services/history/history_refusals.h"

static const struct ppn_node_id author = {{0xab, 0xcd, 0xef, 1}};

Test(history, a_member_speaks_only_for_itself)
{
    struct history_entry entry;
    json_t *said = json_pack("{ss si ss ss ss ss ss ss ss}", "id", "11111111-7", "time_unix_ms", 5,
                             "who", "a\033b", "via", "web", "node", "ant", "on", "cat", "action",
                             "stop\n", "result", "postponed", "more", "x");
    cr_assert(history_entry_read(said, &entry));
    json_t *shown = history_entry_json(&entry, &author, "bee");
    json_t *wanted = json_pack("{ss si ss ss ss ss ss ss ss}", "id", "abcdef01-7", "time_unix_ms",
                               5, "who", "", "via", "cli", "node", "ant", "on", "bee", "action",
                               "stop?", "subject", "", "result", "unknown");
    cr_expect(json_equal(shown, wanted));
    json_decref(said);
    json_decref(shown);
    json_decref(wanted);
}

static struct history_digest digest(const char *device, const char *target, const char *body)
{
    return history_digest_of(device, "POST", target, ppn_slice(body, strlen(body)));
}

Test(history, an_approval_marks_only_the_latest_refusal_of_the_same_request)
{
    static struct history_refusals refusals;
    const struct ppn_instant now = {1};
    const struct history_digest request = digest("phone", "/v1/a", "{}");
    const struct history_digest others[] = {
        digest("tablet", "/v1/a", "{}"), digest("phone", "/v1/b", "{}"),
        digest("phone", "/v1/a", "{ }"), digest("phone", "/v1/a{", "}")};
    struct history_entry entry;

    history_refusal_add(&refusals, &(struct history_entry){.number = 1}, &request, now);
    history_refusal_add(&refusals, &(struct history_entry){.number = 2}, &request, now);
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        cr_expect_not(history_refusal_approve(&refusals, &others[i], now, &entry));

    cr_assert(history_refusal_approve(&refusals, &request, now, &entry));
    cr_expect(entry.number == 2 && entry.approved);
    cr_expect_not(history_refusal_approve(&refusals, &request, now, &entry));

    history_refusal_add(&refusals, &(struct history_entry){.number = 3}, &request, now);
    const struct ppn_instant late = ppn_after(now, ppn_seconds(HISTORY_REFUSAL_S));
    cr_expect_not(history_refusal_approve(&refusals, &request, late, &entry));
}

Test(history, a_refused_console_is_recorded_again_after_an_approval)
{
    static struct history_sessions sessions;
    const struct ppn_instant now = {1};
    const struct history_entry entry = {
        .action = "screen", .result = HISTORY_FAILED, .code = "signature"};

    cr_expect_not(history_session_repeats(&sessions, &entry, now));
    cr_expect(history_session_repeats(&sessions, &entry, now));
    history_session_end(&sessions, &entry);
    cr_expect_not(history_session_repeats(&sessions, &entry, now));
}

Test(history, a_time_that_no_calendar_has_is_refused)
{
    static const json_int_t times[] = {-1, 0, 8640000000000001, INT64_MAX};
    struct history_entry entry;
    json_t *said = json_pack("{ss ss sI}", "id", "11111111-7", "action", "stop", "time_unix_ms",
                             (json_int_t)4102444800000);
    cr_expect(history_entry_read(said, &entry));
    for (size_t i = 0; i < sizeof(times) / sizeof(times[0]); i++) {
        cr_assert_eq(json_object_set_new(said, "time_unix_ms", json_integer(times[i])), 0);
        cr_expect(!history_entry_read(said, &entry), "time %zu", i);
    }
    json_decref(said);
}

Test(history, any_text_makes_an_entry_that_reads_back)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (uint64_t i = 1; i <= 500; i++) {
        char text[2 * HISTORY_MESSAGE_MAX] = "";
        struct history_entry entry = {.number = i, .unix_ms = 1, .code = "io"}, read;
        for (uint64_t at = 0, size = 1 + ppn_random_below(&random, sizeof(text) - 1); at < size;
             at++)
            text[at] = (char)(1 + ppn_random_below(&random, UINT8_MAX));
        history_text(entry.action, sizeof(entry.action), text);
        history_text(entry.message, sizeof(entry.message), text);
        json_t *json = history_entry_json(&entry, &author, "bee");
        cr_assert(history_entry_read(json, &read));
        cr_assert(read.number == i && strcmp(read.message, entry.message) == 0);
        json_decref(json);
    }
}

Test(history, names_keep_their_letters_and_are_cut_between_them)
{
    char text[PPN_NAME_MAX + 1];
    history_text(text, sizeof(text), "Jörg Ольга 王\n\xff");
    cr_assert_str_eq(text, "Jörg Ольга 王??");

    history_text(text, sizeof("Оль") + 1, "Ольга");
    cr_assert_str_eq(text, "Оль");
}

Test(history, two_consoles_that_are_refused_for_a_day_are_noted_once_each)
{
    static struct history_sessions visits;
    struct history_entry tries[] = {{.action = "screen", .subject = "a", .result = HISTORY_FAILED},
                                    {.action = "screen", .subject = "b", .result = HISTORY_FAILED}};
    struct ppn_instant now = {1};
    uint32_t noted = 0;
    for (uint32_t i = 0; i < 24 * 60 * 4; i++) {
        now = ppn_after(now, ppn_seconds(15));
        noted += !history_session_repeats(&visits, &tries[i % 2], now);
    }
    cr_expect_eq(noted, 2);
    tries[0].result = HISTORY_DONE;
    cr_expect_not(history_session_repeats(&visits, &tries[0], now), "the success is news");
    cr_expect(history_session_repeats(&visits, &tries[0], ppn_after(now, ppn_seconds(599))));
    cr_expect_not(history_session_repeats(&visits, &tries[0], ppn_after(now, ppn_seconds(601))));
}

Test(history, a_header_names_nobody_on_the_socket_of_people)
{
    int fds[2];
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
    struct api_actor plain = api_actor_of_socket(fds[0], NULL, false);
    struct api_actor web = api_actor_of_socket(fds[0], "web:somebody-else", false);
    struct api_actor posing = api_actor_of_socket(fds[0], "device:phone", false);
    cr_expect(strcmp(plain.via, "cli") == 0 && plain.who[0] != '\0');
    cr_expect(strcmp(web.via, "web") == 0 && strcmp(web.who, plain.who) == 0);
    cr_expect(strcmp(posing.via, "cli") == 0 && strcmp(posing.who, plain.who) == 0);
    cr_expect_str_eq(api_actor_of_socket(fds[0], "device:phone", true).who, "phone");
    cr_expect_str_eq(api_actor_of_socket(fds[0], "web:root", true).via, "device");
    (void)close(fds[0]);
    (void)close(fds[1]);
}
