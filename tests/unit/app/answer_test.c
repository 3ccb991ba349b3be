// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/json.h"
#include "lib/input/text.h"
#include "services/app/core/answer.h"

static json_t *checked(json_t *status)
{
    char *text = json_dumps(status, JSON_COMPACT);
    json_decref(status);
    status = app_status_read(input_string(text), NULL);
    free(text);
    return status;
}

Test(answer, a_mistake_is_named)
{
    static const char *const rows[][2] = {
        {"", "not a JSON"},
        {"[]", "not a JSON"},
        {"{} {}", "not a JSON"},
        {"{\"entries\":{}}", "\"entries\""},
        {"{\"entries\":[{\"name\":\"a\"}]}", "\"kind\""},
        {"{\"actions\":[{\"name\":\"../kill\"}]}", "\"name\""},
        {"{\"actions\":[{\"name\":\"a\",\"people\":\"no\"}]}", "\"people\""},
        {"{\"jobs\":[{\"name\":\"a\",\"state\":\"done\",\"done\":-1}]}", "\"done\""}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct ppn_failure why;
        cr_assert_null(app_status_read(input_string(rows[i][0]), &why), "%s", rows[i][0]);
        cr_assert_not_null(strstr(why.text, rows[i][1]), "%s", why.text);
    }
}

Test(answer, odd_names_of_files_spoil_no_answer)
{
    json_auto_t *result =
        app_result_read(input_string("{\"message\":\"\xe4 \\udce4 \\ud83d \\ud83d\\ude00 \\\\udce4 "
                                     "\\u0000\\u001b \\u202e\"}"),
                        NULL);
    cr_assert_str_eq(ppn_json_text(result, "message"), "? ? ? 😀 \\udce4 ?? ???");
}

Test(answer, a_guest_forges_no_field_of_the_api)
{
    json_auto_t *result = app_result_read(
        input_string("{\"schema\":2,\"task\":{},\"count\":3,"
                     "\"error\":{\"code\":\"signature\",\"message\":\"\",\"next\":{}}}"),
        NULL);
    json_auto_t *expected = json_pack("{si s{ss ss} s[]}", "count", 3, "error", "code", "signature",
                                      "message", "", "failures");
    cr_assert(json_equal(result, expected));
    cr_assert_eq(app_error_code(json_object_get(result, "error")), PPN_ERROR_CONFLICT);
}

Test(answer, files_in_a_result_are_checked)
{
    json_auto_t *result = app_result_read(
        input_string("{\"files\":[{\"name\":\"a\\n\",\"type\":\"file\",\"target\":\"b\"}]}"), NULL);
    json_auto_t *expected = json_pack("[{ss ss}]", "name", "a?", "type", "file");

    cr_assert(json_equal(json_object_get(result, "files"), expected));
    cr_assert_null(json_object_get(result, "entries"));
}

Test(answer, an_older_recipe_may_use_the_names_of_added_keys)
{
    json_auto_t *result = app_result_read(
        input_string("{\"files\":3,\"notes\":\"a\\n\",\"entries\":[{\"name\":\"a\"}]}"), NULL);
    json_auto_t *expected = json_pack("{si ss s[]}", "files", 3, "notes", "a?", "failures");
    cr_assert(json_equal(result, expected));

    json_auto_t *status = app_status_read(
        input_string("{\"jobs\":[{\"name\":\"a\",\"state\":\"done\",\"kind\":\"An export\"}]}"),
        NULL);
    const json_t *job = json_array_get(json_object_get(status, "jobs"), 0);
    cr_assert(job != NULL && json_object_get(job, "kind") == NULL);
}

Test(answer, a_long_text_is_cut_and_a_long_list_is_refused)
{
    json_auto_t *facts =
        json_pack("[{ss so}]", "name", "a", "value", json_sprintf("%*sä", APP_TEXT_MAX - 1, ""));
    while (json_array_size(facts) < APP_LIST_MAX)
        json_array_append_new(facts, json_pack("{ss}", "name", "b"));
    json_auto_t *status = checked(json_pack("{sO}", "facts", facts));
    const char *text = ppn_json_text(json_array_get(json_object_get(status, "facts"), 0), "value");
    cr_assert_eq(strlen(text), APP_TEXT_MAX);
    json_array_append_new(facts, json_pack("{ss}", "name", "c"));
    cr_assert_null(checked(json_pack("{sO}", "facts", facts)));
}

Test(answer, any_bytes_in_a_text_give_clean_text)
{
    static const char *const parts[] = {"a",        "ä",       "\xc3",    "\x9b",
                                        "\xc2\x9b", "\\ud83d", "\\uDE00", "\\\\",
                                        "ud800",    "\\u0000", "\\n",     "\\\""};
    unsigned seed = 1;
    for (int round = 0; round < 5000; round++) {
        char bytes[256];
        struct ppn_writer out = ppn_writer(bytes, sizeof(bytes));
        ppn_write(&out, input_string("{\"message\":\""));
        for (int count = rand_r(&seed) % 12; count >= 0; count--)
            ppn_write(&out, input_string(
                                parts[(size_t)rand_r(&seed) % (sizeof(parts) / sizeof(*parts))]));
        ppn_write(&out, input_string("\"}"));
        json_auto_t *result = app_result_read(ppn_written(&out), NULL);
        const char *text = ppn_json_text(result, "message");
        cr_assert(text[0] != '\0' && strchr(text, '\n') == NULL && strstr(text, "\xc2\x9b") == NULL,
                  "round %d", round);
    }
}

Test(answer, a_person_gets_exactly_what_is_hers)
{
    static const char *const rights[] = {NULL, "none", "read", "write"};
    static const char *const owners[] = {NULL, "anna", "secret"};
    for (unsigned n = 0; n < 4 * 4 * 2 * 2 * 3; n++) {
        unsigned hers = n % 4, all = n / 4 % 4, removed = n / 16 % 2, open = n / 32 % 2,
                 owner = n / 64;
        bool sees = !removed && (hers > 1 || all > 1 || owner == 1);
        json_auto_t *fields = json_pack("{ss}", "name", sees ? "box" : "secret");
        json_auto_t *other = json_pack("{ss}", "name", "other");
        json_t *entry = json_pack("{ss ss* ss* s{ss* ss} s[ss] ss}", "kind",
                                  removed ? "removed" : "folder", "everyone", rights[all], "person",
                                  owners[owner], "rights", "anna", rights[hers], "secret", "write",
                                  "actions", "use", "secret", "newer", "secret");
        json_object_update(entry, fields);
        json_object_set_new(entry, "overrides", json_pack("{ss}", "secret", "none"));
        json_auto_t *status =
            checked(json_pack("{s[o] s[{ss sb sb} {ss}] s[{ss ss}] s[{ss ss ss}]}", "entries",
                              entry, "actions", "name", "use", "entry", true, "people", open,
                              "name", "secret", "jobs", "name", "secret", "state", "done",
                              "problems", "code", "a", "severity", "error", "message", "secret"));
        app_status_filter(status, "anna");
        char *text = json_dumps(status, 0);
        cr_assert_null(strstr(text, "secret"), "%s", text);
        cr_assert_eq(strstr(text, "box") != NULL, sees, "%s", text);
        cr_assert_eq(app_status_offers(status, "use", fields), sees && open, "%s", text);
        cr_assert_not(app_status_offers(status, "use", other) ||
                      app_status_offers(status, "use", NULL));
        cr_assert_not(app_status_offers(status, "secret", fields));
        free(text);
    }
}

Test(answer, a_person_sees_the_folders_and_permissions_of_only_their_teams)
{
    json_auto_t *status = checked(json_pack(
        "{s[{ss ss s{ss ss} s{ss}} {ss ss s{ss}}] s[{ss}]}", "entries", "kind", "folder", "name",
        "box", "rights", "sales", "read", "secret", "write", "overrides", "anna", "read", "kind",
        "folder", "name", "secret", "rights", "secret", "write", "teams", "id", "secret"));
    cr_assert_null(json_object_get(status, "teams"), "a guest cannot name teams");

    json_object_set_new(status, "teams", json_pack("[{ss}]", "id", "sales"));
    app_status_filter(status, "anna");
    const json_t *entries = json_object_get(status, "entries");
    json_auto_t *rights = json_pack("{ss}", "sales", "read");
    cr_assert_eq(json_array_size(entries), 1);
    cr_assert(json_equal(json_object_get(json_array_get(entries, 0), "rights"), rights));
}
