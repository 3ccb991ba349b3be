// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "api/api_fields.h"
#include "api/api_internal.h"
#include "base/assert.h"
#include "base/publication.h"
#include "base/step.h"
#include "input/name.h"
#include "input/text.h"

/* The value of a query parameter, or NULL. */
static const char *api_query_get(const struct api_query *query, const char *key)
{
    for (uint32_t i = 0; i < query->count; i++) {
        if (strcmp(query->keys[i], key) == 0)
            return strcmp(key, "path") == 0 ? query->path : query->values[i];
    }
    return NULL;
}

const char *api_request_parameter(const struct api_request *request, const char *key)
{
    return api_query_get(&request->query, key);
}

static enum ppn_error no_body(const struct api_call *call, struct ppn_failure *failure)
{
    struct api_fields fields = api_fields_open(call->body, failure);
    return api_fields_close(&fields);
}

/* "?follow", "?follow=1" and "?follow=true" mean yes. */
static enum ppn_error query_bool(const struct api_call *call, const char *key, bool *value,
                                 struct ppn_failure *failure)
{
    const char *text = api_query_get(call->query, key);
    if (text == NULL)
        return PPN_OK;
    *value = text[0] == '\0' || strcmp(text, "1") == 0 || strcmp(text, "true") == 0;
    if (!*value && strcmp(text, "0") != 0 && strcmp(text, "false") != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "parameter \"%s\" must be true or false", key);
    return PPN_OK;
}

static enum ppn_error query_u64(const struct api_call *call, const char *key, uint64_t max,
                                uint64_t *value, struct ppn_failure *failure)
{
    const char *text = api_query_get(call->query, key);
    uint64_t number = 0;
    if (text == NULL)
        return PPN_OK;
    bool valid = text[0] != '\0';
    for (const char *c = text; *c != '\0' && valid; c++)
        valid = *c >= '0' && *c <= '9' && !__builtin_mul_overflow(number, 10U, &number) &&
                !__builtin_add_overflow(number, (uint64_t)(*c - '0'), &number) && number <= max;
    if (!valid)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "parameter \"%s\" must be a whole number up to %llu", key,
                        (unsigned long long)max);
    *value = number;
    return PPN_OK;
}

enum ppn_error api_vm_ref_parse(const char *text, struct api_vm_ref *vm,
                                struct ppn_failure *failure)
{
    vm->is_id = ppn_request_id_parse(text, &vm->id) == PPN_OK;
    if (vm->is_id ? !ppn_text_copy(vm->text, sizeof(vm->text), text)
                  : !input_known_name(text, vm->text))
        return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_NEXT(LIST_VMS),
                             "this is not the name or id of a VM; see {next}");
    return PPN_OK;
}

static bool fingerprint_valid(const char *text)
{
    if (strlen(text) != PPN_FINGERPRINT_TEXT - 1)
        return false;
    for (size_t i = 0; text[i] != '\0'; i++) {
        bool hex = (text[i] >= '0' && text[i] <= '9') || (text[i] >= 'a' && text[i] <= 'f');
        if (i % 5 == 4 ? text[i] != '-' : !hex)
            return false;
    }
    return true;
}

/* Capitals mean the same as small letters. */
enum ppn_error api_who_parse(const char *text, struct api_who *who, struct ppn_failure *failure)
{
    bool fits = ppn_text_copy(who->text, sizeof(who->text), text);
    for (char *c = who->text; *c != '\0'; c++)
        *c = input_lower((uint8_t)*c);
    if (fits && ppn_unhex(who->text, who->id.bytes, sizeof(who->id.bytes)) == PPN_OK)
        who->kind = API_WHO_ID;
    else if (input_known_name(text, who->text))
        who->kind = fingerprint_valid(who->text) ? API_WHO_FINGERPRINT : API_WHO_NAME;
    else
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "this is not a node name, a fingerprint (xxxx-xxxx-xxxx-xxxx) or an id");
    return PPN_OK;
}

enum ppn_error api_parse_vm(const struct api_call *call, void *arguments,
                            struct ppn_failure *failure)
{
    enum ppn_error error = no_body(call, failure);
    return error != PPN_OK ? error : api_vm_ref_parse(call->argument, arguments, failure);
}

enum ppn_error api_parse_login(const struct api_call *call, void *arguments,
                               struct ppn_failure *failure)
{
    struct api_login *login = arguments;
    struct api_fields fields = api_fields_open(call->body, failure);
    api_field_text(&fields, "public_key", login->public_key, sizeof(login->public_key));
    enum ppn_error error = api_fields_close(&fields);
    return error != PPN_OK ? error : api_vm_ref_parse(call->argument, &login->vm, failure);
}

enum ppn_error api_parse_trash(const struct api_call *call, void *arguments,
                               struct ppn_failure *failure)
{
    struct api_trash_ref *ref = arguments;
    const char *node = api_query_get(call->query, "node");
    if (node != NULL &&
        (!ppn_name_valid(node) || !ppn_text_copy(ref->node, sizeof(ref->node), node)))
        return ppn_fail(failure, PPN_ERROR_INVALID, "\"%s\" is not a name of a node", node);
    struct api_fields fields = api_fields_open(call->body, failure);
    api_field_text(&fields, "name", ref->name, sizeof(ref->name));
    if (fields.error == PPN_OK && ref->name[0] != '\0' && !ppn_name_valid(ref->name))
        api_fields_fail(&fields, "field \"name\": 1 to 63 of a-z, 0-9 and '-'");
    enum ppn_error error = api_fields_close(&fields);
    return error != PPN_OK ? error : api_vm_ref_parse(call->argument, &ref->vm, failure);
}

static enum ppn_error parse_protocol(const char *word, bool *udp, struct ppn_failure *failure)
{
    *udp = strcmp(word, "udp") == 0;
    return *udp || strcmp(word, "tcp") == 0
               ? PPN_OK
               : ppn_fail(failure, PPN_ERROR_INVALID, "the protocol must be tcp or udp");
}

/* Domains are not case-sensitive. */
static enum ppn_error parse_domain(struct api_publish *publish, struct ppn_failure *failure)
{
    for (char *c = publish->domain; *c != '\0'; c++)
        *c = (char)(*c >= 'A' && *c <= 'Z' ? *c + ('a' - 'A') : *c);
    publish->port = publish->vm_port = PPN_PORT_HTTPS;
    return ppn_domain_valid(publish->domain)
               ? PPN_OK
               : ppn_fail(failure, PPN_ERROR_INVALID,
                          "a domain is like shop.example.com, of a-z, 0-9 and '-'; others in their "
                          "form xn--...");
}

enum ppn_error api_parse_publish(const struct api_call *call, void *arguments,
                                 struct ppn_failure *failure)
{
    struct api_publish *publish = arguments;
    struct api_fields fields = api_fields_open(call->body, failure);
    char protocol[8] = "tcp";
    uint32_t port = 0, vm_port = 0;
    bool domain = api_fields_has(&fields, "domain");
    if (domain == api_fields_has(&fields, "port"))
        api_fields_fail(&fields, "give one of \"port\" and \"domain\"");
    api_field_text(&fields, "domain", publish->domain, sizeof(publish->domain));
    api_field_u32(&fields, "port", 1, UINT16_MAX, &port);
    api_field_u32(&fields, "vm_port", 1, UINT16_MAX, &vm_port);
    api_field_text(&fields, "protocol", protocol, sizeof(protocol));
    api_field_name(&fields, "node", false, publish->node, sizeof(publish->node));
    publish->port = (uint16_t)port;
    publish->vm_port = (uint16_t)(vm_port != 0 ? vm_port : port);
    enum ppn_error error = api_fields_close(&fields);
    if (error == PPN_OK)
        error = domain ? parse_domain(publish, failure)
                       : parse_protocol(protocol, &publish->udp, failure);
    return error != PPN_OK ? error : api_vm_ref_parse(call->argument, &publish->vm, failure);
}

enum ppn_error api_parse_unpublish(const struct api_call *call, void *arguments,
                                   struct ppn_failure *failure)
{
    struct api_publish *publish = arguments;
    const char *protocol = api_query_get(call->query, "protocol");
    const char *domain = api_query_get(call->query, "domain");
    uint64_t port = 0;
    enum ppn_error error = query_u64(call, "port", UINT16_MAX, &port, failure);
    publish->port = (uint16_t)port;
    if (error == PPN_OK && protocol != NULL)
        error = parse_protocol(protocol, &publish->udp, failure);
    if (error == PPN_OK && domain != NULL) {
        (void)ppn_text_copy(publish->domain, sizeof(publish->domain), domain);
        error = parse_domain(publish, failure);
    }
    return error != PPN_OK ? error : api_vm_ref_parse(call->argument, &publish->vm, failure);
}

enum ppn_error api_parse_logs(const struct api_call *call, void *arguments,
                              struct ppn_failure *failure)
{
    struct api_logs *logs = arguments;
    uint64_t tail = 0;
    enum ppn_error error = query_bool(call, "follow", &logs->follow, failure);
    if (error == PPN_OK)
        error = query_u64(call, "tail", API_TAIL_LINES_MAX, &tail, failure);
    logs->tail_lines = (uint32_t)tail;
    return error != PPN_OK ? error : api_vm_ref_parse(call->argument, &logs->vm, failure);
}

enum ppn_error api_parse_who(const struct api_call *call, void *arguments,
                             struct ppn_failure *failure)
{
    enum ppn_error error = no_body(call, failure);
    return error != PPN_OK ? error : api_who_parse(call->argument, arguments, failure);
}

/* Absent: *rights stays. */
static void read_rights(struct api_fields *fields, uint32_t *rights)
{
    char text[64] = "";
    if (!api_fields_has(fields, "rights"))
        return;
    api_field_text(fields, "rights", text, sizeof(text));
    if (ppn_rights_parse(text, rights) != PPN_OK)
        api_fields_fail(fields, "field \"rights\" must be any of host, operate, relay and rented "
                                "with commas between them, or none");
}

/* "role" is how 0.1.0 gave the right to relay. */
static bool role_is_relay(struct api_fields *fields)
{
    char role[16] = "node";
    api_field_text(fields, "role", role, sizeof(role));
    if (strcmp(role, "relay") != 0 && strcmp(role, "node") != 0)
        api_fields_fail(fields, "field \"role\" must be \"node\" or \"relay\"");
    return strcmp(role, "relay") == 0;
}

enum ppn_error api_parse_admit(const struct api_call *call, void *arguments,
                               struct ppn_failure *failure)
{
    struct api_admit *admit = arguments;
    struct api_fields fields = api_fields_open(call->body, failure);
    admit->has_rights = api_fields_has(&fields, "rights");
    api_field_text(&fields, "replaces", admit->replaces, sizeof(admit->replaces));
    read_rights(&fields, &admit->rights);
    api_field_bool(&fields, "relay", &admit->relay);
    admit->relay |= role_is_relay(&fields);
    api_field_u32(&fields, "lease_seconds", 1, API_LEASE_SECONDS_MAX, &admit->lease_seconds);
    api_field_labels(&fields, "labels", admit->labels, &admit->label_count);
    enum ppn_error error = api_fields_close(&fields);
    return error != PPN_OK ? error : api_who_parse(call->argument, &admit->who, failure);
}

enum ppn_error api_parse_rights(const struct api_call *call, void *arguments,
                                struct ppn_failure *failure)
{
    struct api_rights *rights = arguments;
    struct api_fields fields = api_fields_open(call->body, failure);
    if (!api_fields_has(&fields, "rights"))
        api_fields_fail(&fields, "field \"rights\" is missing");
    read_rights(&fields, &rights->rights);
    enum ppn_error error = api_fields_close(&fields);
    return error != PPN_OK ? error : api_who_parse(call->argument, &rights->who, failure);
}

enum ppn_error api_parse_revoke(const struct api_call *call, void *arguments,
                                struct ppn_failure *failure)
{
    struct api_revoke *revoke = arguments;
    struct api_fields fields = api_fields_open(call->body, failure);
    api_field_bool(&fields, "dry_run", &revoke->dry_run);
    api_field_text(&fields, "reason", revoke->reason, sizeof(revoke->reason));
    for (const char *c = revoke->reason; *c != '\0'; c++) {
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            api_fields_fail(&fields, "field \"reason\" must be one line of text");
    }
    enum ppn_error error = api_fields_close(&fields);
    return error != PPN_OK ? error : api_who_parse(call->argument, &revoke->who, failure);
}

enum ppn_error api_parse_invite(const struct api_call *call, void *arguments,
                                struct ppn_failure *failure)
{
    struct api_invite *invite = arguments;
    struct api_fields fields = api_fields_open(call->body, failure);
    invite->uses = 1;
    invite->ttl_seconds = 3600;
    api_field_u32(&fields, "uses", 1, API_INVITE_USES_MAX, &invite->uses);
    api_field_u32(&fields, "ttl_seconds", 1, API_TTL_SECONDS_MAX, &invite->ttl_seconds);
    invite->rights = PPN_RIGHTS_OWN;
    read_rights(&fields, &invite->rights);
    if (role_is_relay(&fields))
        invite->rights |= PPN_RIGHT_RELAY;
    api_field_u32(&fields, "lease_seconds", 1, API_LEASE_SECONDS_MAX, &invite->lease_seconds);
    api_field_labels(&fields, "labels", invite->labels, &invite->label_count);
    return api_fields_close(&fields);
}

enum ppn_error api_parse_latest(const struct api_call *call, void *arguments,
                                struct ppn_failure *failure)
{
    struct api_latest *latest = arguments;
    return query_bool(call, "force", &latest->force, failure);
}

enum ppn_error api_parse_entries(const struct api_call *call, void *arguments,
                                 struct ppn_failure *failure)
{
    struct api_entries *entries = arguments;
    if (call->body.size == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the body is empty: send signed entries as GET /v1/log/export gives them");
    entries->bytes = call->body;
    return PPN_OK;
}

static enum ppn_error parse_image_name(const char *text, char name[static PPN_NAME_MAX + 1],
                                       struct ppn_failure *failure)
{
    if (!ppn_image_name_valid(text) || !ppn_text_copy(name, PPN_NAME_MAX + 1, text))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "an image name is 1 to %d of a-z, 0-9, '-' and '.'", PPN_NAME_MAX);
    return PPN_OK;
}

enum ppn_error api_parse_image(const struct api_call *call, void *arguments,
                               struct ppn_failure *failure)
{
    struct api_image_ref *image = arguments;
    enum ppn_error error = no_body(call, failure);
    return error != PPN_OK ? error : parse_image_name(call->argument, image->name, failure);
}

enum ppn_error api_parse_image_put(const struct api_call *call, void *arguments,
                                   struct ppn_failure *failure)
{
    struct api_image_put *put = arguments;
    const char *sha256 = api_query_get(call->query, "sha256");
    if (sha256 != NULL && ppn_unhex(sha256, put->sha256, sizeof(put->sha256)) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "parameter \"sha256\" must be 64 hexadecimal digits");
    const char *firmware = api_query_get(call->query, "firmware");
    if (firmware != NULL && ppn_firmware_parse(firmware, &put->firmware) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_INVALID, "parameter \"firmware\" must be bios or uefi");
    const char *boot = api_query_get(call->query, "boot");
    if (boot != NULL && strcmp(boot, "unchecked") != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "parameter \"boot\" can only be unchecked");
    put->has_sha256 = sha256 != NULL;
    put->has_firmware = firmware != NULL;
    put->boot_unchecked = boot != NULL;
    put->size_bytes = call->question->body_size == UINT64_MAX ? 0 : call->question->body_size;
    return parse_image_name(call->argument, put->name, failure);
}

enum ppn_error api_parse_labels(const struct api_call *call, void *arguments,
                                struct ppn_failure *failure)
{
    struct api_labels *labels = arguments;
    const char *key;
    json_t *value, *object;
    enum ppn_error error = api_body_object(call->body, &object, failure);
    if (error != PPN_OK)
        return error;
    if (json_object_size(object) == 0 || json_object_size(object) > PPN_LABELS_MAX)
        error = ppn_fail(failure, PPN_ERROR_INVALID,
                         "the body must be {\"key\":\"value\"} with 1 to %d labels, null removing",
                         PPN_LABELS_MAX);
    json_object_foreach(object, key, value)
    {
        if (error != PPN_OK)
            break;
        struct api_label_change *change = &labels->changes[labels->change_count++];
        const char *text = json_is_null(value) ? "" : json_string_value(value);
        change->remove = json_is_null(value);
        if (!ppn_name_valid(key) || text == NULL || !ppn_label_value_valid(text) ||
            !ppn_text_copy(change->label.key, sizeof(change->label.key), key) ||
            !ppn_text_copy(change->label.value, sizeof(change->label.value), text))
            error = ppn_fail(failure, PPN_ERROR_INVALID,
                             "label %u: a key is 1 to 63 of a-z, 0-9 and '-'; a value is up to 63 "
                             "printable characters without space, quote, backslash, comma or '='",
                             labels->change_count);
    }
    json_decref(object);
    return error;
}
