// SPDX-License-Identifier: ISC
#include "services/problem/json/problem_json.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/model/space_json.h"
#include "services/problem/core/judge.h"
#include "services/problem/core/space.h"

/* A text may quote another program, and JSON accepts only UTF-8. */
static json_t *text_json(const char *text)
{
    char ascii[PROBLEM_SENTENCE];
    json_t *json = json_string(text);
    if (json != NULL)
        return json;
    (void)ppn_text_copy(ascii, sizeof(ascii), text);
    alert_clean(ascii);
    return json_string(ascii);
}

static json_t *part_json(const struct problem *problem, enum problem_part part)
{
    char text[PROBLEM_SENTENCE];
    return text_json(problem_words(problem, part, PPN_READER_SHELL, text));
}

static json_t *names_json(const char *text)
{
    json_t *names = json_array();
    for (; *text != '\0' && strcmp(text, PROBLEM_MORE_NAMES) != 0; text += strspn(text, ", ")) {
        size_t size = strcspn(text, ",");
        (void)json_array_append_new(names, json_stringn(text, size));
        text += size;
    }
    return names;
}

static json_t *values_json(const struct problem *problem)
{
    json_t *values = json_object();
    char key[PROBLEM_KEY_MAX + 1];
    for (unsigned i = 0; i < PROBLEM_VALUES_MAX; i++) {
        char mark = problem_key(problem->row, i, key);
        const char *value = mark != '\0' ? problem_value(problem, key) : "";
        if (value[0] != '\0')
            (void)json_object_set_new(values, key,
                                      mark == '#'   ? json_integer(strtoll(value, NULL, 10))
                                      : mark == '@' ? names_json(value)
                                                    : text_json(value));
    }

    if (ppn_space_known(&problem->space)) {
        (void)json_object_set_new(values, "disk_space", ppn_space_json(&problem->space));
        (void)json_object_set_new(values, "disk_space_node",
                                  text_json(problem_space_node(problem)));
    }
    return values;
}

static json_t *subject_json(const struct problem *problem)
{
    static const uint8_t none[PPN_ID_SIZE];
    enum problem_subject_type type = problem_type(problem->row)->subject;
    char id[PPN_HEX_MAX] = "";
    struct ppn_request_id vm;
    memcpy(vm.bytes, problem->subject.id, sizeof(vm.bytes));
    if (type == PROBLEM_SUBJECT_VM)
        ppn_request_id_text(&vm, id);
    else if (memcmp(problem->subject.id, none, sizeof(none)) != 0)
        ppn_hex(problem->subject.id, PPN_ID_SIZE, id);
    return json_pack("{ss ss so}", "type", problem_subject_type_name(type), "id", id, "name",
                     text_json(problem->subject.name));
}

json_t *problem_json(const struct problem *problem)
{
    const struct problem_type *type = problem_type(problem->row);
    return ppn_advice_add(
        json_pack("{ss ss so so so so so}", "code", type->code, "severity",
                  problem_severity_name(type->severity), "subject", subject_json(problem), "values",
                  values_json(problem), "title", part_json(problem, PROBLEM_TITLE), "text",
                  part_json(problem, PROBLEM_TEXT), "fix", part_json(problem, PROBLEM_FIX)),
        &problem->advice);
}

json_t *problem_json_finding(const json_t *problem)
{
    const char *code = "", *severity = "", *text = "", *fix = "";
    (void)json_unpack((json_t *)problem, "{ss ss ss ss}", "code", &code, "severity", &severity,
                      "text", &text, "fix", &fix);
    const struct problem_type *type = problem_type_by_name(code, severity);
    unsigned flags = type != NULL ? type->flags : 0;
    bool passed = strcmp(severity, problem_severity_name(PROBLEM_SEVERITY_PASSED)) == 0;
    bool fails = (flags & PROBLEM_FLAG_FAILS) != 0 ||
                 strcmp(severity, problem_severity_name(PROBLEM_SEVERITY_ERROR)) == 0;
    json_t *values = passed ? NULL : json_object_get(problem, "values");
    return json_pack("{ss ss ss ss ss* ss* sO* sO* sO* sO*}", "code",
                     (flags & PROBLEM_FLAG_AS_VM) != 0 ? "vm" : code, "severity",
                     passed  ? "ok"
                     : fails ? "problem"
                             : "hint",
                     "text", text, "fix", fix, "problem_code", passed ? NULL : code,
                     "problem_severity", passed ? NULL : severity, "values", values, "subject",
                     json_object_get(problem, "subject"), "next", json_object_get(problem, "next"),
                     "other", json_object_get(problem, "other"));
}

/* An alarm's event is sent again when its text changes, so that text has no age or sizes. */
static json_t *alarm_json(struct problem problem)
{
    problem_hide(&problem, "age");
    problem.space = (struct ppn_space){0};
    return ppn_advice_add(json_pack("{ss so so}", "code", problem_type(problem.row)->code, "text",
                                    part_json(&problem, PROBLEM_TEXT), "fix",
                                    part_json(&problem, PROBLEM_FIX)),
                          &problem.advice);
}

void problem_json_add_lists(json_t *status, const struct problem_list *list)
{
    json_t *problems = json_array(), *implied = json_array(), *findings = json_array();
    json_auto_t *alarms = json_array();
    json_int_t left_out = list->dropped_count;
    uint32_t of_row[2] = {0};
    for (uint32_t i = 0; i < list->count; i++) {
        const struct problem *problem = &list->items[i];
        const struct problem_type *type = problem_type(problem->row);
        json_t *shown = problem->implied ? implied : problems;
        bool passed = type->severity == PROBLEM_SEVERITY_PASSED;
        if (i > 0 && problem->row != list->items[i - 1].row)
            of_row[0] = of_row[1] = 0;
        if (++of_row[problem->implied] > PROBLEMS_SHOWN_OF_ROW_MAX) {
            left_out++;
            continue;
        }
        json_auto_t *json = problem_json(problem);
        if (!passed && json_array_size(shown) < PROBLEMS_SHOWN_MAX)
            (void)json_array_append(shown, json);
        else
            left_out += !passed;
        if ((type->flags & PROBLEM_FLAG_ALARM) != 0 && json_array_size(alarms) < PROBLEMS_SHOWN_MAX)
            (void)json_array_append_new(alarms, alarm_json(*problem));
        if ((type->flags & PROBLEM_FLAG_FINDING) != 0 &&
            (problem->subject.self || type->subject == PROBLEM_SUBJECT_POOL))
            (void)json_array_append_new(findings, problem_json_finding(json));
    }
    (void)json_object_update_new(status,
                                 json_pack("{sO* so so so sI}", "alarms",
                                           json_array_size(alarms) > 0 ? alarms : NULL, "findings",
                                           findings, "problems", problems, "implied_problems",
                                           implied, "problems_left_out", left_out));
}
