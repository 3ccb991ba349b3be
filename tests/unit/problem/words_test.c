// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/base/random.h"
#include "raised.h"
#include "services/problem/json/problem_json.h"

static const struct problem_subject attic = {.id = {7}, .name = "attic", .self = true};

TestSuite(words, .fini = forget_problems);

/* An unknown placeholder fails an assertion. */
Test(words, each_row_is_worded_for_both_readers)
{
    char text[PROBLEM_SENTENCE], key[PROBLEM_KEY_MAX + 1];
    for (enum problem_row row = PROBLEM_NONE + 1; row < PROBLEM_ROWS; row++) {
        const struct problem *problem =
            PROBLEM_ADD_ROW(&list, row, &attic, "1", "2", "3", "4", "5");
        const struct problem_type *type = problem_type(row);
        cr_expect_eq(problem_key(row, PROBLEM_VALUES_MAX, key), '\0', "%s", type->code);
        for (unsigned i = 0; i < 2 * PROBLEM_PARTS; i++) {
            problem_words(problem, i / 2, i % 2, text);
            cr_expect_null(strpbrk(text, "{}[]"), "%s", text);
            cr_expect_null(strstr(text, "\"\""), "%s", text);
        }
        /* `ppn doctor` finds these flags by the code and the severity. */
        unsigned first =
            problem_type_by_name(type->code, problem_severity_name(type->severity))->flags;
        cr_expect_eq((first ^ type->flags) & (PROBLEM_FLAG_FAILS | PROBLEM_FLAG_AS_VM), 0);
    }
}

Test(words, values_fill_sentences_and_steps_and_stay_text)
{
    char text[PROBLEM_SENTENCE];
    const struct problem *problem = PROBLEM_ADD(&list, VM_FAILED, &attic, "n1", "{next} [%s]");
    cr_expect_str_eq(WORDS(problem, TEXT), "VM attic on n1 has failed: {next} [%s]");
    cr_expect_str_eq(WORDS(problem, FIX),
                     "see ppn logs attic for the cause, then try ppn start attic");
    cr_expect_null(strstr(problem_words(problem, PROBLEM_FIX, PPN_READER_NO_SHELL, text), "ppn "));
    cr_expect_str_eq(WORDS(PROBLEM_ADD(&list, VM_FAILED, &attic, "n1"), TEXT),
                     "VM attic on n1 has failed");
}

Test(words, any_values_give_json)
{
    static char values[PROBLEM_VALUES_MAX][2 * PROBLEM_VALUE_MAX];
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (unsigned round = 0; round < 1000; round++) {
        struct problem problem;
        const char *given[PROBLEM_VALUES_MAX];
        for (unsigned i = 0; i < PROBLEM_VALUES_MAX; i++) {
            size_t size = ppn_random_below(&random, sizeof(values[i]));
            for (size_t at = 0; at < size; at++)
                values[i][at] = (char)(1 + ppn_random_below(&random, round % 2 ? 255 : 127));
            values[i][size] = '\0';
            given[i] = values[i];
        }
        problem_init(&problem, 1 + round % (PROBLEM_ROWS - 1), &attic, given);
        json_auto_t *json = problem_json(&problem);
        cr_assert(json_is_string(json_object_get(json, "text")), "round %u", round);
    }
}

static size_t size_of(const json_t *status, const char *key)
{
    return json_array_size(json_object_get(status, key));
}

Test(words, the_older_lists_follow_from_the_problems)
{
    json_auto_t *status = json_object();
    PROBLEM_ADD(&list, KVM_PROVEN, &attic);
    PROBLEM_ADD(&list, NODE_DOWN, &attic, "dead")->implied = true;
    PROBLEM_ADD(&list, TAKEOVER_SEVERAL, &attic, "a, b, ...", "3 minutes", "1000", "9");
    for (unsigned i = 0; i < PROBLEMS_SHOWN_OF_ROW_MAX + 2; i++)
        PROBLEM_ADD(&list, VM_WAITING, &attic, "n1");
    problem_sort(&list);
    problem_json_add_lists(status, &list);
    cr_expect_eq(size_of(status, "problems"), 1 + PROBLEMS_SHOWN_OF_ROW_MAX);
    cr_expect_eq(json_integer_value(json_object_get(status, "problems_left_out")), 2);
    cr_expect(size_of(status, "implied_problems") == 1 && size_of(status, "findings") == 1);
    const json_t *first = json_array_get(json_object_get(status, "problems"), 0);
    json_auto_t *values = json_pack("{s[ss] ss si si}", "vms", "a", "b", "age", "3 minutes",
                                    "copy_unix_ms", 1000, "count", 9);
    cr_expect(json_equal(json_object_get(first, "values"), values));
    const json_t *alarm = json_array_get(json_object_get(status, "alarms"), 0);
    cr_expect_str_eq(json_string_value(json_object_get(alarm, "text")),
                     "machine attic is offline, and 9 of its VMs can start from replicas");
}

Test(words, ppn_doctor_keeps_its_codes_and_severities)
{
    static const struct {
        enum problem_row row;
        const char *code, *severity;
    } rows[] = {{PROBLEM_VM_PAUSED, "vm", "problem"},
                {PROBLEM_VM_WAITING, "vm", "hint"},
                {PROBLEM_NODE_SUSPECT, "node-not-alive", "problem"},
                {PROBLEM_NO_REPLICA, "no-copy", "hint"},
                {PROBLEM_NAMES_RESOLVE, "names", "ok"}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        json_auto_t *problem = problem_json(PROBLEM_ADD_ROW(&list, rows[i].row, &attic));
        json_auto_t *finding = problem_json_finding(problem);
        cr_expect_str_eq(json_string_value(json_object_get(finding, "code")), rows[i].code);
        cr_expect_str_eq(json_string_value(json_object_get(finding, "severity")), rows[i].severity);

        bool passed = strcmp(rows[i].severity, "ok") == 0;
        cr_expect_eq(json_object_get(finding, "values"),
                     passed ? NULL : json_object_get(problem, "values"));
        cr_expect_eq(json_equal(json_object_get(finding, "problem_severity"),
                                json_object_get(problem, "severity")),
                     !passed);
    }
}
