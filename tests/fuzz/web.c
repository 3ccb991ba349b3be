// SPDX-License-Identifier: ISC
/* What ppn-web reads: a request as the lines METHOD, TARGET, HOST, ORIGIN and a command's body, and
 * the same bytes as an answer of ppn-node. */

#include <stdlib.h>
#include <string.h>

#include "api/api_internal.h"
#include "fuzz.h"
#include "web/core/web_gate.h"
#include "web/core/web_reply.h"
#include "web/web_arguments.h"

#define TOKEN "Bearer 00000000000000000000000000000000"

/* The router of ppn-node must map a target to the same route that the gate has allowed. */
static void compare_routers(const struct web_request *request, enum web_right right)
{
    static struct api_query query;
    char stars[API_STARS_MAX][API_SEGMENT_MAX + 1], plain[WEB_TARGET_MAX] = "/v1/";
    struct ppn_failure failure;
    struct api_question question = {.target = request->target};
    PPN_ASSERT(api_method_parse(request->method, &question.method) == PPN_OK);
    const struct api_route *route = api_route_find(&question, stars, &query, &failure);
    if (route == NULL || route->page_query != NULL)
        return;
    (void)ppn_text_copy(plain + strlen(plain), sizeof(plain) - strlen(plain), route->pattern);
    PPN_ASSERT(web_route_find(request->method, plain).right <= right);
}

static void fuzz_gate(struct web_request request, enum web_right right)
{
    static struct web_gate gate;
    const struct web_visitor device = {"phone", "1", right, {{1}}, false};
    const struct web_sign_in sign_in = {0};
    const struct ppn_instant now = {0};
    if (gate.last_serial == 0)
        web_gate_add_host(&gate, "pool.ppn");
    web_gate_set_devices(&gate, NULL, 0);
    web_gate_set_devices(&gate, &device, 1);
    request.source[0] = 1;
    enum web_handler handler = web_gate_decide(&gate, &request, now).handler;
    PPN_ASSERT(handler == WEB_HANDLER_NONE || handler == WEB_HANDLER_FILE ||
               handler == WEB_HANDLER_SIGN_IN || request.names_client ||
               strcmp(request.target, "/v1/metrics") == 0);
    PPN_ASSERT(web_gate_sign_in(&gate, web_gate_account(&gate, request.source), &sign_in, now,
                                NULL) == PPN_OK);
    handler = web_gate_decide(&gate, &request, now).handler;
    if (handler == WEB_HANDLER_NONE)
        return;
    const char *up = strstr(request.target, "/.");
    PPN_ASSERT(up == NULL || (size_t)(up - request.target) > strcspn(request.target, "?"));
    PPN_ASSERT(strpbrk(request.target, " \r\n") == NULL);
    PPN_ASSERT(handler != WEB_HANDLER_CONSOLE ||
               (request.names_client && right == WEB_RIGHT_OPERATE));
    PPN_ASSERT(strcmp(request.host, "pool.ppn") == 0);
    PPN_ASSERT(request.origin == NULL || strcmp(request.origin, "http://pool.ppn") == 0);
    if (handler == WEB_HANDLER_API)
        compare_routers(&request, right);
}

static void fuzz_command(const char *target, const char *body)
{
    static struct web_arguments arguments;
    const char *slash = strrchr(target, '/');
    json_t *fields = json_loads(body, JSON_ALLOW_NUL, NULL);
    if (slash != NULL && web_arguments_make(slash + 1, fields, &arguments, NULL) == PPN_OK) {
        for (size_t i = 0; i < arguments.count; i++)
            PPN_ASSERT(strchr(arguments.list[i], '\n') == NULL &&
                       strncmp(arguments.list[i], "--socket", strlen("--socket")) != 0);
    }
    json_decref(fields);
}

static size_t body_size(struct ppn_slice input, size_t piece)
{
    struct web_reply reply = {0};
    size_t size = 0;
    for (size_t at = 0; at < input.size; at += piece) {
        struct ppn_slice rest =
            ppn_slice(input.data + at, input.size - at < piece ? input.size - at : piece);
        while (rest.size > 0)
            size += web_reply_read(&reply, &rest).size;
    }
    PPN_ASSERT(size == 0 || reply.has_head);
    return size;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size), *rest = text;
    struct web_request request = {.authorization = TOKEN};
    request.method = strsep(&rest, "\n");
    request.target = strsep(&rest, "\n");
    request.host = strsep(&rest, "\n");
    request.origin = strsep(&rest, "\n");
    if (request.target != NULL) {
        fuzz_gate(request, WEB_RIGHT_LOOK);
        fuzz_gate(request, WEB_RIGHT_OPERATE);
        request.names_client = true;
        fuzz_gate(request, WEB_RIGHT_LOOK);
        fuzz_gate(request, WEB_RIGHT_OPERATE);
        fuzz_command(request.target, rest != NULL ? rest : "");
    }
    free(text);
    PPN_ASSERT(body_size(ppn_slice(data, size), 1) == body_size(ppn_slice(data, size), size));
    return 0;
}
