// SPDX-License-Identifier: ISC

/* Saves samples of the API's answers in the folder PPN_LAB_ANSWERS, for tools/check-answers. A file
 * has the line "METHOD PATTERN STATUS TYPE", and then one JSON document or line. Its name is a hash
 * of the answer's shape, so that a test that polls adds no files. This blocks and saves secrets, so
 * it works only in a test lab. */

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/api_internal.h"
#include "lib/os/os_lab.h"

enum { HEAD_MAX = 256, WORD_MAX = 31, SAMPLE_MAX = 256 * 1024 };

#define FNV_OFFSET UINT64_C(0xcbf29ce484222325)
#define FNV_PRIME  UINT64_C(0x100000001b3)

static const char *folder(void)
{
    static const char *path;
    static bool known;
    if (!known && os_in_lab())
        path = getenv("PPN_LAB_ANSWERS");

    known = true;
    return path != NULL && path[0] != '\0' ? path : NULL;
}

static uint64_t mix(uint64_t hash, const char *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++)
        hash = (hash ^ (uint8_t)bytes[i]) * FNV_PRIME;
    return hash;
}

/* The shape includes keys and single words, because a schema may list them. It leaves out numbers,
 * IDs and sentences. */
static uint64_t mix_shape(uint64_t hash, const char *at, const char *end)
{
    for (; at < end; at++) {
        if (*at < '0' || *at > '9')
            hash = mix(hash, at, 1);
        if (*at != '"')
            continue;

        const char *start = ++at;
        bool word = true;
        for (; at < end - 1 && *at != '"'; at += *at == '\\' ? 2 : 1)
            word = word && *at != ' ' && (*at < '0' || *at > '9');
        if (at >= end - 1)
            break;

        if ((word || at[1] == ':') && at - start <= WORD_MAX)
            hash = mix(hash, start, (size_t)(at - start));
    }
    return hash;
}

static void save(const struct api_request *request, const char *text, size_t size)
{
    char head[HEAD_MAX], path[PATH_MAX];
    const char *type = request->answer.content_type;
    (void)snprintf(head, sizeof(head), "%s %s %u %s", api_method_name(request->route->method),
                   request->route->pattern, request->answer.status, type != NULL ? type : "-");
    (void)snprintf(path, sizeof(path), "%s/%016" PRIx64, folder(),
                   mix_shape(mix(FNV_OFFSET, head, strlen(head)), text, text + size));

    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return;

    /* The last line shows that the daemon was not killed while it wrote the file. */
    (void)dprintf(fd, "%s\n%.*s\nend\n", head, (int)size, text);
    (void)close(fd);
}

static void save_lines(struct api_request *request)
{
    struct api_queue *queue = &request->recording;
    while (queue->size > 0) {
        const char *line = (const char *)queue->data + queue->head;
        const char *end = memchr(line, '\n', queue->size);
        if (end == NULL)
            return;

        size_t size = (size_t)(end - line) + 1;
        save(request, line, size);
        queue->head += size;
        queue->size -= size;
    }
}

void api_record(struct api_request *request, struct ppn_slice bytes)
{
    struct api_queue *queue = &request->recording;
    const char *type = request->answer.content_type;
    if (folder() == NULL || request->recorded || request->route == NULL || !request->answering)
        return;

    if (type == NULL || strstr(type, "json") == NULL) {
        save(request, "", 0);
        request->recorded = true;
    } else if (queue->size > SAMPLE_MAX ||
               (bytes.size > 0 && !api_queue_add(queue, bytes.data, bytes.size))) {
        request->recorded = true;
    } else if (strcmp(type, "application/x-ndjson") == 0) {
        save_lines(request);
    } else if (request->ended && !request->failed && request->queue.size == 0 && queue->size > 0) {
        save(request, (const char *)queue->data, queue->size);
        request->recorded = true;
    }
}
