// SPDX-License-Identifier: ISC
#include "services/upgrade/feed_json.h"

#include "lib/host/os_release.h"
#include "lib/input/text.h"

enum { WORD_MAX = 255 };

/* This limit is in the year 6325, so a browser can still show each time as a date. */
#define TIME_MAX_UNIX_S (UINT64_C(1) << 37U)

static uint64_t time_of(const json_t *object, const char *key)
{
    uint64_t unix_s = ppn_json_count(object, key);
    return unix_s < TIME_MAX_UNIX_S ? unix_s : 0;
}

static bool is_word(const char *text)
{
    return text != NULL && text[0] != '\0' && strlen(text) <= WORD_MAX &&
           input_only(input_string(text), INPUT_LETTERS INPUT_DIGITS ".+-~:_");
}

static bool is_package_list(json_t *packages)
{
    json_t *version;
    const char *name;
    json_object_foreach(packages, name, version)
    {
        if (!is_word(name) || !is_word(json_string_value(version)))
            return false;
    }
    return json_is_object(packages);
}

/* Notes the first field that is missing or invalid. */
static enum feed_fault read_fields(const json_t *json, struct feed *feed)
{
    static const char date[] = "a number of seconds since 1970, without quotes";
    struct feed_head *head = &feed->head;
    head->sequence = ppn_json_count(json, "sequence");
    head->signed_unix_s = time_of(json, "signed");
    head->expires_unix_s = time_of(json, "expires");
    feed->release = json_incref(json_object_get(json, "release"));

    const json_t *release = feed->release;
    size_t url_size = strlen(ppn_json_text(release, "url"));
    uint64_t bytes = ppn_json_count(release, "bytes");
    bool has_hash =
        ppn_unhex(ppn_json_text(release, "sha256"), feed->hash.bytes, PPN_HASH_SIZE) == PPN_OK;
    const struct {
        const char *name;
        bool valid;
        const char *rule;
    } fields[] = {
        {"format", ppn_json_count(json, "format") == 1, "the number 1, without quotes"},
        {"sequence", head->sequence > 0, "a positive integer, without quotes"},
        {"signed", head->signed_unix_s > 0, date},
        {"expires", head->expires_unix_s > 0, date},
        {"release", json_is_object(release), "an object"},
        {"sha256", has_hash, "64 hexadecimal digits"},
        {"url", url_size > 0 && url_size <= FEED_URL_MAX, "a string of 1 to 1,023 bytes"},
        {"version", is_word(ppn_json_text(release, "version")), "a string such as \"1.2.0\""},
        {"bytes", bytes > 0 && bytes <= HOST_RELEASE_MAX_BYTES,
         "the size of a release file, without quotes"},
        {"built", time_of(release, "built") > 0, date},
        {"packages_date", time_of(release, "packages_date") > 0, date},
        {"packages", is_package_list(json_object_get(release, "packages")),
         "an object that maps package names to version strings"}};

    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        if (fields[i].valid)
            continue;
        (void)snprintf(feed->mistake, sizeof(feed->mistake), "its field \"%s\" must be %s",
                       fields[i].name, fields[i].rule);
        return FEED_MALFORMED;
    }
    return FEED_GOOD;
}

enum feed_fault feed_read(json_t *file, const struct feed_key *key, struct feed *feed)
{
    struct feed_head *head = &feed->head;
    const char *text = json_string_value(file);
    *feed = (struct feed){.file = json_incref(file)};
    if (text == NULL || strlen(text) != json_string_length(file))
        return FEED_MALFORMED;
    enum ppn_error error = feed_verify(input_string(text), key, &head->by);
    if (error != PPN_OK)
        return error == PPN_ERROR_SIGNATURE ? FEED_FORGED : FEED_MALFORMED;

    json_error_t syntax;
    struct ppn_slice body = input_skip_mark(head->by.text);
    json_auto_t *json =
        json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, &syntax);
    if (json == NULL) {
        (void)snprintf(feed->mistake, sizeof(feed->mistake), "line %d of its JSON is invalid (%s)",
                       syntax.line, syntax.text);
        return FEED_MALFORMED;
    }

    return ppn_json_count(json, "format") > 1 ? FEED_FORMAT : read_fields(json, feed);
}

void feed_clear(struct feed *feed)
{
    json_decref(feed->file);
    json_decref(feed->release);
    *feed = (struct feed){0};
}

json_t *feed_packages(struct ppn_slice lines)
{
    json_t *packages = json_object();
    while (lines.size > 0) {
        struct ppn_slice line = input_line(&lines), name = input_word(&line);
        struct ppn_slice version = input_word(&line);
        if (version.size > 0)
            (void)json_object_setn_new(packages, (const char *)name.data, name.size,
                                       json_stringn((const char *)version.data, version.size));
    }
    return packages;
}

json_t *feed_changes(json_t *from, json_t *to)
{
    json_t *changes = json_array(), *unused;
    json_auto_t *all = json_copy(to);
    const char *name;
    (void)json_object_update_missing(all, from);
    json_object_foreach(all, name, unused)
    {
        json_t *old = json_object_get(from, name), *new = json_object_get(to, name);
        if (!json_equal(old, new))
            (void)json_array_append_new(changes, json_pack("{ss ss* sO*}", "name", name, "from",
                                                           json_string_value(old), "to", new));
    }
    return changes;
}
