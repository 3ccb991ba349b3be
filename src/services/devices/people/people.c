// SPDX-License-Identifier: ISC
#include "services/devices/people/people.h"

#include <gnutls/gnutls.h>
#include <inttypes.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <wctype.h>

#include "lib/input/file_name.h"
#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"
#include "node/vms/vm_owner.h"

/* jansson has checked that the text is UTF-8. The control characters U+0080 to U+009F begin with
 * 0xc2. */
bool people_name_valid(const char *name)
{
    size_t size = strlen(name);
    for (const uint8_t *at = (const uint8_t *)name; *at != '\0'; at++) {
        if (*at < ' ' || *at == 0x7f || (*at == 0xc2 && at[1] < 0xa0))
            return false;
    }
    return size > 0 && size <= PEOPLE_NAME_MAX && name[0] != ' ' && name[size - 1] != ' ';
}

/* Names in Persian, Catalan, Hebrew or Japanese, and emoji, need joiners and marks that GnuTLS
 * refuses. Returns the size of such a character, or 0. */
static size_t joiner_size(const char *at)
{
    static const char *const joiners[] = {"\u200c", "\u200d", "\ufe0f", "\u00b7",
                                          "\u05f3", "\u05f4", "\u30fb"};
    for (size_t i = 0; i < sizeof(joiners) / sizeof(joiners[0]); i++) {
        if (strncmp(at, joiners[i], strlen(joiners[i])) == 0)
            return strlen(joiners[i]);
    }
    return 0;
}

static void fold(const char *text, wchar_t key[static PEOPLE_NAME_MAX + 1])
{
    wchar_t wide[PEOPLE_NAME_MAX + 1] = {0};
    locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL), before = uselocale(utf8);
    size_t size = 0;
    (void)mbstowcs(wide, text, PEOPLE_NAME_MAX);
    for (const wchar_t *at = wide; *at != L'\0'; at++) {
        if (*at != L' ' || (size > 0 && at[1] != L' ' && at[1] != L'\0'))
            key[size++] = (wchar_t)towlower(towupper((wint_t)*at));
    }
    key[size] = L'\0';
    (void)uselocale(before);
    if (utf8 != NULL)
        freelocale(utf8);
}

bool people_name_key(const char *name, wchar_t key[static PEOPLE_NAME_MAX + 1])
{
    uint8_t bare[PEOPLE_NAME_MAX];
    unsigned size = 0;
    gnutls_datum_t normal;
    while (*name != '\0' && size < sizeof(bare)) {
        if (joiner_size(name) > 0)
            name += joiner_size(name);
        else
            bare[size++] = (uint8_t)*name++;
    }
    /* This is the OpaqueString profile of PRECIS: NFC, plain spaces, and nothing invisible. */
    if (size == 0 || gnutls_utf8_password_normalize(bare, size, &normal, 0) < 0)
        return false;
    fold((const char *)normal.data, key);
    gnutls_free(normal.data);
    return key[0] != L'\0';
}

json_t *people_name_json(const char *name)
{
    char shown[PEOPLE_NAME_MAX + 1];
    (void)ppn_text_copy(shown, sizeof(shown), name);
    for (char *at = shown; *at != '\0'; at++)
        memset(at, '?', input_bidi_size(at));
    return json_string(shown);
}

uint64_t people_id_parse(const char *text)
{
    bool valid = strspn(text, "0123456789abcdef") == PEOPLE_ID_DIGITS && !text[PEOPLE_ID_DIGITS];
    return valid ? strtoull(text, NULL, 16) : 0;
}

json_t *people_id_json(uint64_t id)
{
    return json_sprintf("%016" PRIx64, id);
}

bool people_read(uint64_t id, const json_t *value, struct person *person)
{
    *person = (struct person){.id = id,
                              .name = json_string_value(json_object_get(value, "name")),
                              .vms = json_object_get(value, "vms"),
                              .operate = json_object_get(value, "operate"),
                              .teams = json_object_get(value, "teams"),
                              .pcs = json_object_get(value, "pcs")};
    return id != 0 && person->name != NULL && people_name_valid(person->name) &&
           json_array_size(person->vms) <= PEOPLE_VMS_MAX &&
           json_array_size(person->operate) <= PEOPLE_VMS_MAX &&
           json_array_size(person->pcs) <= PEOPLE_PCS_MAX &&
           json_array_size(person->teams) <= PEOPLE_MEMBERSHIPS_MAX;
}

static bool next(const struct node_shared *shared, const char *prefix, uint32_t *cursor,
                 struct person *person)
{
    struct node_shared_entry entry;
    while (node_shared_next(shared, prefix, cursor, &entry)) {
        if (people_read(people_id_parse(entry.name + strlen(prefix)), entry.value, person)) {
            person->revision = entry.revision;
            return true;
        }
    }
    return false;
}

bool people_next(const struct node_shared *shared, uint32_t *cursor, struct person *person)
{
    return next(shared, PEOPLE_PREFIX, cursor, person);
}

bool people_next_team(const struct node_shared *shared, uint32_t *cursor, struct person *team)
{
    if (!next(shared, PEOPLE_TEAM_PREFIX, cursor, team))
        return false;

    team->is_team = true;
    team->teams = nullptr;
    return true;
}

bool people_find(const struct node_shared *shared, uint64_t id, struct person *person)
{
    for (uint32_t cursor = 0; id != 0 && people_next(shared, &cursor, person);) {
        if (person->id == id)
            return true;
    }
    return false;
}

bool people_find_team(const struct node_shared *shared, uint64_t id, struct person *team)
{
    for (uint32_t cursor = 0; id != 0 && people_next_team(shared, &cursor, team);) {
        if (team->id == id)
            return true;
    }
    return false;
}

bool people_list_at(const json_t *list, size_t index, struct ppn_request_id *vm)
{
    const char *text = json_string_value(json_array_get(list, index));
    return text != NULL && ppn_request_id_parse(text, vm) == PPN_OK;
}

bool people_list_has(const json_t *list, const struct ppn_request_id *vm)
{
    struct ppn_request_id listed;
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (people_list_at(list, i, &listed) && ppn_request_id_equal(&listed, vm))
            return true;
    }
    return false;
}

const char *people_obstacle(const struct node_flows *flows, const struct node_vm *vm)
{
    struct node_member host;
    if (vm->info.status.state == PPN_VM_TRASHED)
        return "it is in the trash";
    if (vm->info.config.no_network)
        return "it has no network";
    if (node_member_by_id(flows->pool, &vm->node, &host) && (host.rights & PPN_RIGHT_RENTED) != 0)
        return "it is on a rented machine; move it to one of your own";
    return NULL;
}
