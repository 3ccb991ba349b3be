// SPDX-License-Identifier: ISC
#include "web/core/web_reply.h"

#include <string.h>

#include "lib/base/name.h"

enum { DIGITS_MAX = 15, SWITCHING_PROTOCOLS = 101, NO_CONTENT = 204 };

static char lower(char c)
{
    return (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
}

static bool read_number(const char *text, size_t size, uint64_t base, uint64_t *number)
{
    static const char digits[] = "0123456789abcdef";
    *number = 0;
    for (size_t i = 0; i < size && i < DIGITS_MAX; i++) {
        const char *digit = memchr(digits, lower(text[i]), base);
        if (digit == NULL)
            return false;
        *number = *number * base + (uint64_t)(digit - digits);
    }
    return size > 0 && size <= DIGITS_MAX;
}

/* Returns the value if the line is that header. `name` is in lowercase and ends in a colon. */
static const char *value_of(const char *line, const char *name)
{
    for (; *name != '\0'; name++, line++) {
        if (lower(*line) != *name)
            return NULL;
    }
    return line + strspn(line, " ");
}

static enum web_reply_state read_status(struct web_reply *reply)
{
    static const char version[] = "HTTP/1.1 ";
    uint64_t status;
    if (strncmp(reply->line, version, sizeof(version) - 1) != 0 ||
        !read_number(reply->line + sizeof(version) - 1, 3, 10, &status) ||
        (status < 200 && status != SWITCHING_PROTOCOLS))
        return WEB_REPLY_BROKEN;
    reply->status = (unsigned)status;
    return WEB_REPLY_HEADERS;
}

static enum web_reply_state begin_body(struct web_reply *reply)
{
    reply->has_head = true;
    reply->has_length = reply->has_length && !reply->chunked;
    reply->left = reply->length;
    if (reply->status == NO_CONTENT)
        return WEB_REPLY_DONE;
    if (reply->chunked)
        return WEB_REPLY_CHUNK_SIZE;
    if (reply->status == SWITCHING_PROTOCOLS || !reply->has_length)
        return WEB_REPLY_OPEN;
    return reply->length > 0 ? WEB_REPLY_DATA : WEB_REPLY_DONE;
}

static enum web_reply_state read_header(struct web_reply *reply)
{
    const char *type = value_of(reply->line, "content-type:");
    const char *length = value_of(reply->line, "content-length:");
    if (reply->line[0] == '\0')
        return begin_body(reply);
    reply->chunked = reply->chunked || value_of(reply->line, "transfer-encoding:") != NULL;
    reply->has_length = reply->has_length || length != NULL;
    if (type != NULL)
        (void)ppn_text_copy(reply->type, sizeof(reply->type), type);
    if (length != NULL && !read_number(length, strlen(length), 10, &reply->length))
        return WEB_REPLY_BROKEN;
    return WEB_REPLY_HEADERS;
}

static enum web_reply_state read_line(struct web_reply *reply)
{
    if (reply->state == WEB_REPLY_STATUS)
        return read_status(reply);
    if (reply->state == WEB_REPLY_HEADERS)
        return read_header(reply);
    if (reply->state == WEB_REPLY_CHUNK_END)
        return reply->line[0] == '\0' ? WEB_REPLY_CHUNK_SIZE : WEB_REPLY_BROKEN;
    if (!read_number(reply->line, strlen(reply->line), 16, &reply->left))
        return WEB_REPLY_BROKEN;
    return reply->left > 0 ? WEB_REPLY_DATA : WEB_REPLY_DONE;
}

static void add_to_line(struct web_reply *reply, char c)
{
    if (c == '\n') {
        reply->line[reply->line_size] = '\0';
        reply->line_size = 0;
        reply->state = read_line(reply);
    } else if (c != '\r' && (reply->line_size == WEB_REPLY_LINE_MAX || c < ' ' || c > '~')) {
        reply->state = WEB_REPLY_BROKEN;
    } else if (c != '\r') {
        reply->line[reply->line_size++] = c;
    }
}

struct ppn_slice web_reply_read(struct web_reply *reply, struct ppn_slice *input)
{
    struct ppn_slice body = ppn_slice(input->data, 0);
    size_t taken = input->size;
    if (taken == 0)
        return body;
    if (reply->state == WEB_REPLY_OPEN) {
        body.size = taken;
    } else if (reply->state == WEB_REPLY_DATA) {
        body.size = taken = taken < reply->left ? taken : (size_t)reply->left;
        reply->left -= taken;
        if (reply->left == 0)
            reply->state = reply->chunked ? WEB_REPLY_CHUNK_END : WEB_REPLY_DONE;
    } else if (reply->state != WEB_REPLY_DONE && reply->state != WEB_REPLY_BROKEN) {
        taken = 1;
        add_to_line(reply, (char)input->data[0]);
    }
    *input = ppn_slice(input->data + taken, input->size - taken);
    return body;
}

void web_reply_end(struct web_reply *reply)
{
    bool complete = reply->state == WEB_REPLY_OPEN || reply->state == WEB_REPLY_DONE;
    reply->state = complete ? WEB_REPLY_DONE : WEB_REPLY_BROKEN;
}
