// SPDX-License-Identifier: ISC
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/id.h"
#include "lib/base/json.h"
#include "lib/base/name.h"
#include "vm/qemu/vm_argv.h"
#include "vm/qemu/vm_blockstats.h"
#include "vm/qemu/vm_qmp.h"

static void copy(char *to, size_t capacity, const json_t *value)
{
    const char *text = json_string_value(value);
    (void)ppn_text_copy(to, capacity, text ? text : "");
}

static void parse_event(const json_t *root, const json_t *name, struct vm_qmp_message *message)
{
    const json_t *data = json_object_get(root, "data");
    message->kind = VM_QMP_EVENT;
    copy(message->word, sizeof(message->word), name);
    copy(message->reason, sizeof(message->reason), json_object_get(data, "reason"));
    copy(message->device, sizeof(message->device), json_object_get(data, "id"));
    if (!strcmp(message->word, "BLOCK_IMAGE_CORRUPTED"))
        copy(message->device, sizeof(message->device), json_object_get(data, "node-name"));
    message->guest = json_is_true(json_object_get(data, "guest"));
    message->reads = strcmp(ppn_json_text(data, "operation"), "read") == 0;
}

static bool is_guest_disk(const char *node)
{
    return vm_layer_of_node(node) <= VM_OVERLAYS_MAX || strcmp(node, VM_NODE_CLEAR) == 0 ||
           strcmp(node, VM_NODE_WRITE_LOG) == 0 ||
           strncmp(node, VM_NODE_RANGE, strlen(VM_NODE_RANGE)) == 0;
}

static void parse_counters(const json_t *reply, struct vm_qmp_message *message)
{
    struct vm_disk_totals totals = vm_blockstats_sum(reply, is_guest_disk);
    message->counted = totals.known;
    message->read_bytes = totals.read_bytes;
    message->written_bytes = totals.written_bytes;
}

/* query-block: a list of disks, each with "io-status" where QEMU was told to stop on errors. */
static void parse_disks(const json_t *disks, struct vm_qmp_message *message)
{
    size_t index;
    json_t *disk;
    json_array_foreach(disks, index, disk)
    {
        const char *status = json_string_value(json_object_get(disk, "io-status"));
        message->disk_full |= status && !strcmp(status, "nospace");
    }
}

static void parse_answer(const json_t *root, const json_t *value, const json_t *error,
                         struct vm_qmp_message *message)
{
    const json_t *id = json_object_get(root, "id");
    message->id = json_is_integer(id) ? json_integer_value(id) : -1;
    if (error) {
        message->kind = VM_QMP_ERROR;
        copy(message->word, sizeof(message->word), json_object_get(error, "class"));
        copy(message->text, sizeof(message->text), json_object_get(error, "desc"));
        return;
    }
    message->kind = VM_QMP_RETURN;
    message->running = json_is_true(json_object_get(value, "running"));
    copy(message->word, sizeof(message->word), json_object_get(value, "status"));
    parse_disks(value, message);
    parse_counters(value, message);
    copy(message->text, sizeof(message->text), value);
}

void vm_qmp_parse(struct ppn_slice line, struct vm_qmp_message *message)
{
    memset(message, 0, sizeof(*message));
    message->kind = VM_QMP_OTHER;
    message->id = -1;
    if (line.size > VM_QMP_LINE_MAX)
        return;
    json_error_t where;
    json_t *root = json_loadb((const char *)line.data, line.size, JSON_ALLOW_NUL, &where);
    if (json_is_object(root)) {
        const json_t *event = json_object_get(root, "event");
        const json_t *value = json_object_get(root, "return");
        const json_t *error = json_object_get(root, "error");
        if (json_object_get(root, "QMP"))
            message->kind = VM_QMP_GREETING;
        else if (event)
            parse_event(root, event, message);
        else if (value || error)
            parse_answer(root, value, error, message);
    }
    json_decref(root);
}

bool vm_ready_parse(const char *text, const char *uuid, bool *errors)
{
    char wanted[PPN_UUID_TEXT + 16];
    int length = snprintf(wanted, sizeof(wanted), "ready %s ", uuid);
    PPN_ASSERT(length > 0 && (size_t)length < sizeof(wanted));
    bool found = false;
    for (const char *at = text; (at = strstr(at, wanted)) != NULL; at++) {
        if (at != text && at[-1] != '\n')
            continue;
        const char *result = at + length;
        size_t size = strcspn(result, "\r\n");
        if (result[size] == 0)
            break; /* the line has not ended yet */
        if ((size == 2 && !memcmp(result, "ok", 2)) ||
            (size == 6 && !memcmp(result, "errors", 6))) {
            *errors = size == 6;
            found = true;
        }
    }
    return found;
}

bool vm_begun_parse(const char *text, const char *uuid)
{
    char wanted[PPN_UUID_TEXT + 16];
    int length = snprintf(wanted, sizeof(wanted), "begun %s\n", uuid);
    PPN_ASSERT(length > 0 && (size_t)length < sizeof(wanted));
    const char *at = strstr(text, wanted);
    return at && (at == text || at[-1] == '\n');
}
