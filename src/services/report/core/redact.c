// SPDX-License-Identifier: ISC
#include "services/report/core/redact.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/text.h"
#include "services/report/core/shapes.h"

#define REMOVED "removed"

enum { SLOTS = 65536, ALIAS_MAX = 24, INPUT_MAX = 2 * REPORT_TEXT_MAX };
_Static_assert(REPORT_ALIASES_MAX + 0 < SLOTS, "a search ends at a free slot");

/* The word itself is not kept. If two words had the same hash, they would merely share an alias. */
struct alias {
    uint64_t hash;
    uint32_t number; /* 0 if the slot is free */
    enum report_kind kind;
};

struct report_redactor {
    struct alias slots[SLOTS];
    uint32_t count, of_kind[REPORT_KINDS];
};

struct output {
    struct report_redactor *redactor;
    char *text;
    size_t size, capacity;
};

struct report_redactor *report_redactor_new(void)
{
    return calloc(1, sizeof(struct report_redactor));
}

/* ---- aliases ---- */

/* Returns the word's slot, which is free if the word has no alias. The hash is FNV-1a, and ignores
 * case. */
static struct alias *find(struct report_redactor *redactor, const char *word, size_t size)
{
    uint64_t hash = 0xcbf29ce484222325U;
    for (size_t i = 0; i < size; i++)
        hash = (hash ^ (uint8_t)report_lower(word[i])) * 0x100000001b3U;

    size_t at = hash % SLOTS;
    while (redactor->slots[at].number != 0 && redactor->slots[at].hash != hash)
        at = (at + 1) % SLOTS;
    redactor->slots[at].hash = hash;
    return &redactor->slots[at];
}

static const struct alias *find_or_add(struct report_redactor *redactor, enum report_kind kind,
                                       const char *word, size_t size)
{
    struct alias *alias = find(redactor, word, size);
    if (alias->number == 0 && size > 0 && redactor->count < REPORT_ALIASES_MAX) {
        alias->kind = kind;
        alias->number = ++redactor->of_kind[kind];
        redactor->count++;
    }
    return alias;
}

void report_add_name(struct report_redactor *redactor, enum report_kind kind, const char *name)
{
    (void)find_or_add(redactor, kind, name, strlen(name));
}

void report_add_logged_names(struct report_redactor *redactor, const char *line)
{
    static const struct {
        const char *key;
        enum report_kind kind;
    } keys[] = {
        {" network=", REPORT_POOL}, {" node=", REPORT_NODE},     {" peer=", REPORT_NODE},
        {" from=", REPORT_NODE},    {" to=", REPORT_NODE},       {" on=", REPORT_NODE},
        {" owner=", REPORT_NODE},   {" holder=", REPORT_NODE},   {" witness=", REPORT_NODE},
        {" vm=", REPORT_VM},        {" device=", REPORT_DEVICE}, {" name=", REPORT_NAME},
        {" author=", REPORT_NAME},  {" image=", REPORT_NAME},    {" snapshot=", REPORT_NAME},
        {" place=", REPORT_NAME},   {" channel=", REPORT_NAME}};

    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        const char *value = ppn_text_after(strstr(line, keys[i].key), keys[i].key);
        size_t size = value != NULL ? report_word_size(value) : 0;
        bool is_none = size == strlen("none") && ppn_begins(value, "none");
        if (size > 0 && !is_none && !report_is_ipv4(value, size))
            (void)find_or_add(redactor, keys[i].kind, value, size);
    }
}

/* ---- the output ---- */

/* Once a piece does not fit, nothing more is added. */
static void put(struct output *out, const char *piece, size_t size)
{
    if (out->size + size >= out->capacity) {
        out->capacity = 0;
        return;
    }

    memcpy(out->text + out->size, piece, size);
    out->size += size;
    out->text[out->size] = '\0';
}

static void put_alias(struct output *out, enum report_kind kind, const char *word, size_t size)
{
    static const char *const names[REPORT_KINDS] = {
        "pool", "node", "vm", "person", "device", "name", "ipv4", "address", "url", "id", "word"};
    const struct alias *alias = find_or_add(out->redactor, kind, word, size);
    char text[ALIAS_MAX] = REMOVED;

    if (alias->number != 0)
        (void)snprintf(text, sizeof(text), "%s-%u", names[alias->kind], alias->number);
    put(out, text, strlen(text));
}

static void put_word(struct output *out, const char *word, size_t size)
{
    if (report_is_ipv4(word, size))
        put_alias(out, REPORT_IPV4, word, size);
    else if (find(out->redactor, word, size)->number == 0 &&
             (report_is_number(word, size) || report_is_in_vocabulary(word, size)))
        put(out, word, size);
    else
        put_alias(out, report_is_id(word, size) ? REPORT_ID : REPORT_WORD, word, size);
}

/* In a DNS name of the pool, such as "shop.attic.ppn", each name keeps its own alias. */
static void put_word_or_pool_name(struct output *out, const char *word, size_t size)
{
    const size_t suffix = strlen(".ppn");
    if (size <= suffix || memcmp(word + size - suffix, ".ppn", suffix) != 0) {
        put_word(out, word, size);
        return;
    }

    for (const char *label = word; label < word + size - suffix; label += strcspn(label, ".") + 1) {
        size_t length = strcspn(label, ".");
        if (report_is_number(label, length)) /* several numbers could form an address */
            put(out, REMOVED, strlen(REMOVED));
        else
            put_word(out, label, length);
        put(out, ".", 1);
    }
    put(out, "ppn", strlen("ppn"));
}

/* ---- the text ---- */

static size_t prefix_size(const char *text, const char *const *prefixes)
{
    for (; *prefixes != NULL; prefixes++) {
        if (ppn_begins(text, *prefixes))
            return strlen(*prefixes);
    }
    return 0;
}

/* Handles the start of a logged key=value, and returns the size of what it has consumed. Keys and codes,
 * such as an event's name, are PPN's own, so they stay even if a VM has the same name. */
static size_t put_field(struct output *out, const char *text, size_t key)
{
    static const char *const codes[] = {"event=", "level=", "kind=", "step=", "state=", NULL};
    static const char *const secrets[] = {
        "words=", "fingerprint=", "password=", "passphrase=", "secret=", "token=", NULL};
    const char *value = text + key + 1;
    put(out, text, key + 1);

    if (prefix_size(text, secrets) > 0) {
        put(out, REMOVED, strlen(REMOVED));
        if (value[0] != '"')
            return key + 1 + strcspn(value, " ");
        size_t inside = strcspn(value + 1, "\"");
        return key + 2 + inside + (value[1 + inside] == '"');
    }

    size_t code = prefix_size(text, codes) > 0 ? report_word_size(value) : 0;
    if (code == 0 || !report_is_in_vocabulary(value, code))
        return key + 1;
    put(out, value, code);
    return key + 1 + code;
}

/* Returns the size of what it has consumed, which is at least 1. */
static size_t put_next(struct output *out, const char *text)
{
    size_t url = report_url_size(text), address = report_address_size(text);
    if (url > 0 || address > 0) {
        put_alias(out, url > 0 ? REPORT_URL : REPORT_ADDRESS, text, url > 0 ? url : address);
        return url > 0 ? url : address;
    }

    size_t size = report_word_size(text);
    if (size == 0) {
        put(out, text[0] == '\t' ? " " : text, 1);
        return 1;
    }

    size_t host = strcspn(text, "#"); /* dnsmasq writes a port as in 192.0.2.1#53 */
    if (host < size && report_is_ipv4(text, host)) {
        put_alias(out, REPORT_IPV4, text, host);
        put(out, "#", 1);
        return host + 1;
    }

    if (text[size] == '=' && report_is_in_vocabulary(text, size))
        return put_field(out, text, size);
    put_word_or_pool_name(out, text, size);
    return size;
}

const char *report_redact(struct report_redactor *redactor, const char *text,
                          char out[static REPORT_TEXT_MAX])
{
    struct output output = {redactor, out, 0, REPORT_TEXT_MAX};
    char input[INPUT_MAX] = "";
    out[0] = '\0';

    /* Each step scans ahead, so the input needs a limit too. It is cut between words, because half
     * a word could be mistaken for a number. */
    size_t size = strnlen(text, sizeof(input) - 1);
    while (size > 0 && text[size] != '\0' && text[size] != ' ')
        size--;
    memcpy(input, text, size);

    size_t at = report_time_size(input);
    put(&output, input, at);
    while (at < size && output.capacity > 0)
        at += put_next(&output, input + at);
    return out;
}
