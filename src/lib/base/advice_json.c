// SPDX-License-Identifier: ISC
#include "lib/base/advice_json.h"

#include <string.h>

static json_t *step_json(const struct ppn_step *step)
{
    char name[PPN_STEP_NAME_MAX + 1], command[PPN_STEP_TEXT], without_shell[PPN_STEP_TEXT];
    json_t *arguments = json_object();
    for (unsigned i = 0; i < PPN_STEP_ARGUMENTS && ppn_action_argument(step->action, i, name);
         i++) {
        if (step->arguments[i][0] != '\0')
            (void)json_object_set_new(arguments, name, json_string(step->arguments[i]));
    }
    (void)ppn_step_text(step, PPN_READER_SHELL, command);
    bool has_words = ppn_step_text(step, PPN_READER_NO_SHELL, without_shell);
    return json_pack("{ss so ss ss*}", "action", ppn_action_name(step->action), "arguments",
                     arguments, "command", command, "without_shell",
                     has_words ? without_shell : NULL);
}

json_t *ppn_advice_add(json_t *object, const struct ppn_advice *advice)
{
    if (advice->cause != PPN_CAUSE_NONE)
        (void)json_object_set_new(object, "cause_code", json_string(ppn_cause_name(advice->cause)));
    if (advice->next.action != PPN_ACTION_NONE)
        (void)json_object_set_new(object, "next", step_json(&advice->next));
    if (advice->other.action != PPN_ACTION_NONE)
        (void)json_object_set_new(object, "other", step_json(&advice->other));
    return object;
}

json_t *ppn_advice_set(json_t *object, const char *key, const struct ppn_advice *advice)
{
    json_auto_t *fields = ppn_advice_add(json_object(), advice);
    if (json_object_size(fields) > 0)
        (void)json_object_set(object, key, fields);
    return object;
}

static struct ppn_step read_step(const json_t *json)
{
    enum ppn_action action = ppn_action_parse(json_string_value(json_object_get(json, "action")));
    const char *values[PPN_STEP_ARGUMENTS] = {0};
    char name[PPN_STEP_NAME_MAX + 1];
    for (unsigned i = 0; i < PPN_STEP_ARGUMENTS && ppn_action_argument(action, i, name); i++) {
        const char *value =
            json_string_value(json_object_get(json_object_get(json, "arguments"), name));
        values[i] = ppn_step_argument_valid(value) ? value : NULL;
    }
    return ppn_step(action, values[0], values[1]);
}

struct ppn_advice ppn_advice_read(const json_t *object)
{
    const char *cause = json_string_value(json_object_get(object, "cause_code"));
    return (struct ppn_advice){.cause = ppn_cause_parse(cause),
                               .next = read_step(json_object_get(object, "next")),
                               .other = read_step(json_object_get(object, "other"))};
}

json_t *ppn_failure_json(const struct ppn_failure *failure)
{
    const char *text = failure->text[0] != '\0' ? failure->text : ppn_error_text(failure->code);
    json_t *message = json_string(text); /* fails if the text is not UTF-8 */
    return ppn_advice_add(json_pack("{ss so}", "code", ppn_error_name(failure->code), "message",
                                    message != NULL ? message : json_string("?")),
                          &failure->advice);
}

bool ppn_failure_read(const json_t *object, const char *code_key, const char *text_key,
                      struct ppn_failure *failure)
{
    const char *name = json_string_value(json_object_get(object, code_key));
    const char *text = json_string_value(json_object_get(object, text_key));
    if (name == NULL)
        return false;
    (void)ppn_fail_with(failure, PPN_ERROR_IO, ppn_advice_read(object), "%s",
                        text != NULL ? text : name);
    for (enum ppn_error code = PPN_OK + 1; code < PPN_ERROR_COUNT; code++) {
        if (strcmp(name, ppn_error_name(code)) == 0)
            failure->code = code;
    }
    return true;
}
