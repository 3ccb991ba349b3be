// SPDX-License-Identifier: ISC
#include "services/app/core/compose_reading.h"

#include <stdarg.h>
#include <stdio.h>

void compose_warn(const struct compose_reading *reading, const yaml_node_t *node,
                  const char *format, ...)
{
    struct app_compose *compose = reading->compose;
    struct app_mistake warning = {app_yaml_line(node), {.code = PPN_ERROR_INVALID}};
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(warning.why.text, sizeof(warning.why.text), format, arguments);
    va_end(arguments);
    for (size_t i = 0; i < compose->warning_count; i++) {
        if (strcmp(compose->warnings[i].why.text, warning.why.text) == 0)
            return;
    }
    if (compose->warning_count < APP_COMPOSE_WARNINGS_MAX)
        compose->warnings[compose->warning_count++] = warning;
}

void compose_expand(const struct compose_reading *reading, const yaml_node_t *node,
                    const char *what, struct ppn_writer *out, char unset[static APP_ENV_NAME_SHOWN])
{
    struct ppn_failure why;
    unset[0] = '\0';
    if (!app_env_expand(reading->env, input_string(app_yaml_text(reading->yaml, node, what)), out,
                        unset, &why))
        (void)app_yaml_fail(reading->yaml, node, "%s", why.text);
}

char *compose_text(const struct compose_reading *reading, const yaml_node_t *node, const char *what,
                   char text[static COMPOSE_VALUE_MAX])
{
    struct ppn_writer out = ppn_writer(text, COMPOSE_VALUE_MAX - 1);
    char unset[APP_ENV_NAME_SHOWN];
    compose_expand(reading, node, what, &out, unset);
    if (out.overflow)
        (void)app_yaml_fail(reading->yaml, node, "\"%s\" can have at most %d bytes", what,
                            COMPOSE_VALUE_MAX - 1);
    else if (unset[0] != '\0' &&
             app_is_among(what, "ports host_ip published target protocol volumes source env_file "
                                "context dockerfile file device x-ppn-web"))
        (void)app_yaml_fail(reading->yaml, node,
                            "%s has no value; put a line %s=... into the file .env beside this one",
                            unset, unset);
    text[out.size] = '\0';
    return text;
}

struct ppn_slice compose_field(const struct compose_reading *reading, const yaml_node_t *mapping,
                               const char *key, char text[static COMPOSE_VALUE_MAX])
{
    return input_string(
        compose_text(reading, app_yaml_get(reading->yaml, mapping, key), key, text));
}

struct ppn_slice compose_take_last(struct ppn_slice *text, uint8_t separator)
{
    size_t at = text->size;
    while (at > 0 && text->data[at - 1] != separator)
        at--;
    struct ppn_slice last = input_after(*text, at);
    text->size = at > 0 ? at - 1 : 0;
    return last;
}

/* A service with profiles runs only if .env switches one of them on. */
bool compose_is_enabled(const struct compose_reading *reading, const yaml_node_t *service)
{
    char active[COMPOSE_VALUE_MAX], profile[COMPOSE_VALUE_MAX], unset[APP_ENV_NAME_SHOWN] = "";
    struct ppn_writer out = ppn_writer(active, sizeof(active));
    const yaml_node_t *profiles = app_yaml_get(reading->yaml, service, "profiles"), *item;
    size_t i = 0;
    (void)app_env_expand(reading->env, input_string("$COMPOSE_PROFILES"), &out, unset, NULL);
    for (; (item = app_yaml_item(reading->yaml, profiles, i, "profiles")) != NULL; i++) {
        (void)compose_text(reading, item, "profiles", profile);
        for (struct ppn_slice rest = ppn_written(&out); rest.size > 0;) {
            struct ppn_slice one = input_trim(compose_take_last(&rest, ','));
            if (input_is(one, profile) || input_is(one, "*"))
                return true;
        }
    }
    return i == 0;
}
