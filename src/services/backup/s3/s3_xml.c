// SPDX-License-Identifier: ISC
#include "services/backup/s3/s3_xml.h"

#include <expat.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { TAG_TEXT = 64 };

struct reader {
    XML_Parser parser;
    json_t *elements;
    size_t size;
    size_t opened, closed; /* the count of start tags: now, and at the last end tag */
    char text[S3_XML_TEXT_MAX];
};

static void refuse(const struct reader *reader)
{
    (void)XML_StopParser(reader->parser, XML_FALSE);
}

static void on_start(void *context, const char *, const char **)
{
    struct reader *reader = context;

    reader->opened++;
    reader->size = 0;
}

static void on_text(void *context, const char *text, int size)
{
    struct reader *reader = context;
    if (reader->opened == reader->closed)
        return;
    if ((size_t)size > sizeof(reader->text) - reader->size) {
        refuse(reader);
        return;
    }

    memcpy(reader->text + reader->size, text, (size_t)size);
    reader->size += (size_t)size;
}

static void on_end(void *context, const char *name)
{
    struct reader *reader = context;
    if (reader->opened == reader->closed)
        return;

    reader->closed = reader->opened;
    if (json_object_get(reader->elements, name) == NULL)
        (void)json_object_set_new(reader->elements, name, json_array());
    if (json_array_append_new(json_object_get(reader->elements, name),
                              json_stringn(reader->text, reader->size)) != 0)
        refuse(reader);
}

/* A DTD could define entities that expand without bound. */
/* NOLINTNEXTLINE(bugprone-easily-swappable-parameters): expat's signature */
static void on_doctype(void *context, const char *, const char *, const char *, int)
{
    refuse(context);
}

json_t *s3_xml_read(struct ppn_slice document)
{
    struct reader reader = {.parser = document.size <= S3_XML_MAX ? XML_ParserCreate(NULL) : NULL};
    if (reader.parser == NULL)
        return NULL;

    json_auto_t *elements = reader.elements = json_object();
    XML_SetUserData(reader.parser, &reader);
    XML_SetElementHandler(reader.parser, on_start, on_end);
    XML_SetCharacterDataHandler(reader.parser, on_text);
    XML_SetStartDoctypeDeclHandler(reader.parser, on_doctype);
    enum XML_Status status =
        XML_Parse(reader.parser, (const char *)document.data, (int)document.size, XML_TRUE);

    XML_ParserFree(reader.parser);
    return status == XML_STATUS_OK ? json_incref(elements) : NULL;
}

const char *s3_xml_text(const json_t *elements, const char *name)
{
    const char *text = json_string_value(json_array_get(json_object_get(elements, name), 0));
    return text != NULL ? text : "";
}

/* ---- lifecycle rules ---- */

/* Returns the next element with this name, or an empty slice, and advances `rest` past it. */
static struct ppn_slice next_element(struct ppn_slice *rest, const char *name)
{
    char tag[TAG_TEXT];
    size_t size = (size_t)snprintf(tag, sizeof(tag), "</%s>", name);
    const uint8_t *end = rest->size > 0 ? memmem(rest->data, rest->size, tag, size) : NULL;
    if (end == NULL)
        return ppn_slice("", 0);

    struct ppn_slice before = ppn_slice(rest->data, (size_t)(end - rest->data) + size);
    *rest = ppn_slice(end + size, rest->size - before.size);
    size = (size_t)snprintf(tag, sizeof(tag), "<%s", name);
    const uint8_t *start = memmem(before.data, before.size, tag, size);
    return start != NULL ? ppn_slice(start, (size_t)(rest->data - start)) : before;
}

/* An action without a number of days, such as MinIO's limit on versions, can delete at once. */
static uint32_t days_of(struct ppn_slice rule, const char *action)
{
    struct ppn_slice found = next_element(&rule, action);
    if (found.size == 0)
        return S3_FOREVER;

    json_auto_t *elements = s3_xml_read(found);
    const char *name = json_object_get(elements, "Days") != NULL ? "Days" : "NoncurrentDays";
    long days = strtol(s3_xml_text(elements, name), NULL, 10);
    return days < 0 ? 0 : days < S3_FOREVER ? (uint32_t)days : S3_FOREVER;
}

static bool overlaps(const char *prefix, const char *other)
{
    return strncmp(prefix, other, strnlen(prefix, strlen(other))) == 0;
}

static bool applies(struct ppn_slice rule, const char *folder)
{
    static const char *const needed[] = {"config", "keys/",      "index/",
                                         "data/",  "snapshots/", "ppn-recovery-"};
    json_auto_t *elements = s3_xml_read(rule);
    const char *prefix = s3_xml_text(elements, "Prefix");
    if (strcmp(s3_xml_text(elements, "Status"), "Disabled") == 0 || !overlaps(prefix, folder))
        return false;

    prefix += strnlen(prefix, strlen(folder));
    for (size_t i = 0; i < sizeof(needed) / sizeof(needed[0]); i++)
        if (overlaps(prefix, needed[i]))
            return true;
    return false;
}

/* An expiration with neither days nor a date only removes delete markers. */
static bool expires(struct ppn_slice rule)
{
    struct ppn_slice rest = rule;
    json_auto_t *elements = s3_xml_read(next_element(&rest, "Expiration"));

    return json_object_get(elements, "Days") != NULL || json_object_get(elements, "Date") != NULL ||
           next_element(&rule, "AllVersionsExpiration").size > 0;
}

/* Other classes, such as GLACIER_IR and MinIO's tiers, can be read at once. */
static bool archives(struct ppn_slice rule)
{
    for (struct ppn_slice action; (action = next_element(&rule, "Transition")).size > 0;) {
        json_auto_t *elements = s3_xml_read(action);
        const char *class = s3_xml_text(elements, "StorageClass");
        if (strcasecmp(class, "GLACIER") == 0 || strcasestr(class, "ARCHIVE") != NULL)
            return true;
    }
    return false;
}

static void add_rule(struct s3_lifecycle *lifecycle, struct ppn_slice rule)
{
    static const char *const actions[] = {"NoncurrentVersionExpiration", "DelMarkerExpiration"};
    json_auto_t *elements = s3_xml_read(rule);
    bool needs_tag = s3_xml_text(elements, "Key")[0] != '\0';

    for (size_t i = 0; i < sizeof(actions) / sizeof(actions[0]); i++) {
        uint32_t days = days_of(rule, actions[i]);
        if (days < lifecycle->old_version_days)
            lifecycle->old_version_days = days;
    }
    lifecycle->expires |= !needs_tag && expires(rule);
    lifecycle->archives |= !needs_tag && archives(rule);
    /* Every rule of S3 has a status, so this is another provider's format. */
    lifecycle->unreadable |= json_object_get(elements, "Status") == NULL;
}

struct s3_lifecycle s3_lifecycle_read(struct ppn_slice document, const char *folder)
{
    json_auto_t *elements = s3_xml_read(document);
    struct s3_lifecycle lifecycle = {.old_version_days = S3_FOREVER,
                                     .unreadable = elements == NULL};

    for (struct ppn_slice rule; (rule = next_element(&document, "Rule")).size > 0;)
        if (applies(rule, folder))
            add_rule(&lifecycle, rule);
    return lifecycle;
}

/* ---- dates ---- */

int64_t s3_time_read(const char *text)
{
    struct tm parts = {0};
    const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &parts);
    if (rest != NULL && *rest == '.')
        rest += 1 + strspn(rest + 1, "0123456789");
    if (rest == NULL || (strcmp(rest, "Z") != 0 && strcmp(rest, "+00:00") != 0))
        return 0;

    /* timegm would turn 31 February into a day in March. */
    int day = parts.tm_mday;
    time_t seconds = timegm(&parts);
    return seconds > 0 && parts.tm_mday == day ? seconds : 0;
}

void s3_time_text(int64_t unix_s, char text[static S3_TIME_TEXT])
{
    time_t seconds = (time_t)unix_s;
    struct tm parts;

    if (gmtime_r(&seconds, &parts) == NULL ||
        strftime(text, S3_TIME_TEXT, "%Y-%m-%dT%H:%M:%SZ", &parts) == 0)
        text[0] = '\0';
}
