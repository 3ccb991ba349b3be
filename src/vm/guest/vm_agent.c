// SPDX-License-Identifier: ISC
#include "vm/guest/vm_agent.h"

#include <jansson.h>

/* This byte never occurs in JSON. The agent sends it before it answers guest-sync-delimited. */
enum { DELIMITER = 0xff };

static enum vm_agent_answer parse(const char *line, size_t size, int64_t *number)
{
    enum vm_agent_answer answer = VM_AGENT_NOTHING;
    json_t *root = json_loadb(line, size, 0, NULL);
    const json_t *value = json_object_get(root, "return");
    if (json_is_integer(value) || (json_is_object(value) && json_object_size(value) == 0)) {
        *number = json_integer_value(value);
        answer = VM_AGENT_NUMBER;
    } else if (json_object_get(root, "error")) {
        answer = VM_AGENT_ERROR;
    }
    json_decref(root);
    return answer;
}

enum vm_agent_answer vm_agent_read(struct vm_agent_reader *reader, uint8_t byte, int64_t *number)
{
    enum vm_agent_answer answer = VM_AGENT_NOTHING;
    if (byte != '\n' && byte != DELIMITER) {
        reader->too_long |= reader->size == sizeof(reader->line);
        if (!reader->too_long)
            reader->line[reader->size++] = (char)byte;
        return answer;
    }
    if (byte == '\n' && !reader->too_long)
        answer = parse(reader->line, reader->size, number);
    reader->size = 0;
    reader->too_long = false;
    return answer;
}
