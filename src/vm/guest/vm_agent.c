// SPDX-License-Identifier: ISC
#include "vm/guest/vm_agent.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/json.h"

/* This byte never occurs in JSON. The agent sends it before it answers guest-sync-delimited. */
enum { DELIMITER = 0xff };

/* Returns zeros for a file system that is full by design, or that a larger disk would not help. */
static struct ppn_disk_usage usage_of(json_t *entry)
{
    static const char *const read_only[] = {"iso9660",  "cdfs",  "udf",
                                            "squashfs", "erofs", "cramfs"};
    const char *name = "", *type = "", *path = "";
    json_int_t used = 0, total = 0;
    bool counts =
        json_unpack(entry, "{s:s, s:s, s:s, s:I, s:I}", "name", &name, "type", &type, "mountpoint",
                    &path, "used-bytes", &used, "total-bytes", &total) == 0 &&
        used >= 0 && used <= total && (uint64_t)total <= PPN_DISK_USAGE_MAX;
    for (size_t i = 0; i < sizeof(read_only) / sizeof(read_only[0]); i++)
        counts = counts && strcasecmp(type, read_only[i]) != 0;
    /* Windows' agent calls each volume without a drive letter "System Reserved". */
    if (!counts || strcmp(path, "System Reserved") == 0 || strncmp(name, "loop", 4) == 0 ||
        ppn_json_item(json_object_get(entry, "disk"), "bus-type", "usb") != NULL)
        return (struct ppn_disk_usage){0};
    return (struct ppn_disk_usage){(uint64_t)used, (uint64_t)total};
}

/* Boot and recovery partitions are small. If all partitions are small, the largest one holds the
 * system. */
static struct ppn_disk_usage fullest(const json_t *entries)
{
    const uint64_t small_bytes = (uint64_t)2 << 30;
    struct ppn_disk_usage found = {0};
    for (size_t i = 0; i < json_array_size(entries); i++) {
        struct ppn_disk_usage usage = usage_of(json_array_get(entries, i));
        bool both_large = usage.total_bytes > small_bytes && found.total_bytes > small_bytes;
        if (both_large ? ppn_disk_percent(usage) > ppn_disk_percent(found)
                       : usage.total_bytes > found.total_bytes)
            found = usage;
    }
    return found;
}

/* QEMU 8.0 added VssOption. virtio-win numbers its agents from 100, and 106 is based on that
 * release. It also had an 8.0.0 that is based on QEMU 3.1, so 8.0 itself proves nothing. */
static bool has_vss_option(const char *version)
{
    char *rest = nullptr;
    long major = strtol(version, &rest, 10);
    if (*rest != '.')
        return false;

    return major >= 106 || (major > 8 && major < 100) ||
           (major == 8 && strtol(rest + 1, nullptr, 10) > 0);
}

static struct vm_agent_facts facts_of(const json_t *value)
{
    static const char volume[] = "\\\\?\\";
    const char *first_name = ppn_json_text(json_array_get(value, 0), "name");
    const json_t *status = json_object_get(value, "exitcode");

    return (struct vm_agent_facts){
        .windows = ppn_json_is(value, "id", "mswindows") ||
                   strncmp(first_name, volume, strlen(volume)) == 0,
        .has_vss_option = has_vss_option(ppn_json_text(value, "version")),
        .pid = json_integer_value(json_object_get(value, "pid")),
        .exited = ppn_json_flag(value, "exited"),
        .succeeded = json_is_integer(status) && json_integer_value(status) == 0};
}

static enum vm_agent_answer parse(struct vm_agent_reader *reader, int64_t *number)
{
    enum vm_agent_answer answer = VM_AGENT_NOTHING;
    json_t *root = json_loadb(reader->line, reader->size, 0, NULL);
    const json_t *value = json_object_get(root, "return");
    reader->facts = facts_of(value);
    if (json_is_integer(value) || (json_is_object(value) && json_object_size(value) == 0)) {
        *number = json_integer_value(value);
        answer = VM_AGENT_NUMBER;
    } else if (json_is_array(value)) {
        reader->usage = fullest(value);
        answer = VM_AGENT_USAGE;
    } else if (json_is_object(value)) {
        answer = VM_AGENT_OBJECT;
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
        answer = parse(reader, number);
    reader->size = 0;
    reader->too_long = false;
    return answer;
}
