// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "api/api_fields.h"
#include "lib/base/assert.h"
#include "lib/model/disk_layout.h"
#include "lib/model/mac.h"
#include "lib/base/step.h"
#include "lib/input/ssh_key.h"
#include "lib/input/text.h"
#include "vm/json/vm_json.h"

enum { NAME_SUFFIX = 5 };

static const uint64_t memory_bytes_default = 1ULL << 30, disk_bytes_min = 1ULL << 20;

/* Installers with a desktop need more than a cloud image. Windows 11 refuses less than this. */
static const uint64_t iso_memory_bytes = 2ULL << 30;
static const struct ppn_vm_sizes windows_sizes = {
    .memory_bytes = 4ULL << 30, .disk_bytes = 64ULL << 30, .vcpus = 2};

static enum ppn_error read_key(const char *text, struct input_ssh_key *key,
                               struct ppn_failure *failure)
{
    struct input_ssh_reader reader = {.rest = input_string(text != NULL ? text : "")};
    struct input_ssh_key second;
    if (input_ssh_is_private(reader.rest))
        return ppn_fail(failure, PPN_ERROR_INVALID, "this is a private key; give the public one");
    enum ppn_error error = input_ssh_next(&reader, key, failure);
    enum ppn_error more =
        error == PPN_OK ? input_ssh_next(&reader, &second, NULL) : PPN_ERROR_NOT_FOUND;
    bool only_comment = more == PPN_ERROR_NOT_FOUND || (more != PPN_OK && second.line == key->line);
    if (error == PPN_ERROR_NOT_FOUND || !only_comment)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "give one public key as a string: \"ssh-ed25519 AAAA... comment\"");
    return error;
}

static void read_keys(struct api_fields *fields, struct ppn_vm_spec *spec)
{
    json_t *keys = api_field_take(fields, "ssh_keys");
    if (keys == NULL)
        return;
    if (!json_is_array(keys) || json_array_size(keys) > PPN_SSH_KEYS_MAX)
        api_fields_fail(fields, "field \"ssh_keys\" must be a list of at most %d keys",
                        PPN_SSH_KEYS_MAX);
    for (size_t i = 0; i < json_array_size(keys) && fields->error == PPN_OK; i++) {
        struct input_ssh_key key;
        struct ppn_failure cause;
        if (read_key(json_string_value(json_array_get(keys, i)), &key, &cause) == PPN_OK)
            memcpy(spec->ssh_keys[spec->ssh_key_count++], key.text, sizeof(key.text));
        else
            api_fields_fail(fields, "field \"ssh_keys\": key %zu: %s", i + 1, cause.text);
    }
    json_decref(keys);
}

/* As text, or as base64 where it is no UTF-8 (compressed user data). */
static void read_user_data(struct api_fields *fields, struct api_run *run)
{
    json_auto_t *plain = api_field_take(fields, "user_data");
    json_auto_t *coded = api_field_take(fields, "user_data_base64");
    json_t *json = plain != NULL ? plain : coded;
    if (plain != NULL && coded != NULL)
        api_fields_fail(fields, "give \"user_data\" or \"user_data_base64\", not both");
    else if (json != NULL && !json_is_string(json))
        api_fields_fail(fields, "field \"user_data\" must be a string");
    if (json == NULL || fields->error != PPN_OK)
        return;
    size_t size = json_string_length(json);
    if (json == plain && size <= sizeof(run->user_data))
        memcpy(run->user_data, json_string_value(json), size);
    else if (json == plain ||
             sodium_base642bin(run->user_data, sizeof(run->user_data), json_string_value(json),
                               size, NULL, &size, NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
        api_fields_fail(fields,
                        json == plain ? "field \"user_data\" is over %d bytes"
                                      : "field \"user_data_base64\" is not valid base64, or is "
                                        "over %d bytes",
                        PPN_USER_DATA_MAX);
    run->spec.user_data = run->user_data;
    run->spec.user_data_size = (uint32_t)size;
}

bool api_password_hash_valid(const char *text)
{
    return text[0] == '$' && strpbrk(text, ": \n") == NULL;
}

/* Returns the bit of the field if the body has it. */
static ppn_field_set read_field(struct api_fields *fields, uint32_t row,
                                struct ppn_vm_config *config)
{
    const struct ppn_field *field = &ppn_vm_config_fields.rows[row];
    struct ppn_failure cause;
    json_t *value = api_field_take(fields, field->key);
    if (value == NULL)
        return 0;
    if (vm_json_read_value(field, value, config, &cause) != PPN_OK)
        api_fields_fail(fields, "%s", cause.text);
    json_decref(value);
    return ppn_field_bit(row);
}

/* The level "sealed" is a flag in the config, because 0.3.0 refuses a level that it does not know. */
static bool take_sealed_level(struct api_fields *fields)
{
    const char *level = json_string_value(json_object_get(fields->object, "isolation_min"));
    if (level == NULL || strcmp(level, "sealed") != 0)
        return false;
    json_decref(api_field_take(fields, "isolation_min"));
    return true;
}

void api_field_vm_change(struct api_fields *fields, struct ppn_vm_change *change)
{
    if (take_sealed_level(fields) && fields->error == PPN_OK)
        fields->error = ppn_fail_with(
            fields->failure, PPN_ERROR_INVALID, PPN_NEXT(SEAL_VM),
            "an existing VM needs a new key to become sealed, and then stays sealed: {next}");
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[i];
        if (field->change != PPN_CHANGE_NEVER)
            change->fields |= read_field(fields, i, &change->to);
        else if (api_fields_has(fields, field->key))
            api_fields_fail(fields, "field \"%s\" cannot be changed", field->key);
    }
    if (strcmp(change->to.group, "default") == 0)
        memset(change->to.group, 0, sizeof(change->to.group));
}

/* A request leaves a text out instead of making it empty. */
static ppn_field_set read_config(struct api_fields *fields, struct ppn_vm_config *config)
{
    ppn_field_set given = 0;
    bool level = take_sealed_level(fields);
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[i];
        ppn_field_set bit = field->flags & PPN_FIELD_ASKED ? read_field(fields, i, config) : 0;
        bool automatic = field->valid == ppn_mac_valid && ppn_field_is_zero(field, config);
        if (bit != 0 && !automatic && field->valid != NULL &&
            !field->valid(ppn_field_at(field, config)))
            api_fields_fail(fields, "field \"%s\": %s", field->key, field->rule);
        given |= bit;
    }
    if (level && !config->demand.sealed && (given & ppn_vm_field_bit("sealed")) != 0)
        api_fields_fail(fields, "\"isolation_min\" sealed contradicts \"sealed\" false");
    config->demand.sealed |= level;
    if (config->demand.sealed && (given & ppn_vm_field_bit("encrypted")) == 0) {
        config->demand.encrypted = true;
        given |= ppn_vm_field_bit("encrypted");
    }
    return given;
}

static void read_network(struct api_fields *fields, struct ppn_vm_spec *spec)
{
    bool network = true;
    api_field_bool(fields, "network", &network);
    spec->config.no_network = !network;
    if (!network && spec->ssh_key_count > 0 && !spec->config.demand.lan)
        api_fields_fail(fields, "\"ssh_keys\" cannot be used without a network: leave them out, "
                                "and use the VM's console instead");
}

/* "debian-12" becomes "debian-12-3f9ac": unique enough to try, and derived from the id, so that a
 * repeated request asks for the same name. */
static void default_name(struct ppn_vm_spec *spec)
{
    static const char alphabet[] = "abcdefghijkmnpqrstuvwxyz23456789";
    char stem[PPN_NAME_MAX - NAME_SUFFIX];
    (void)ppn_text_copy(stem, sizeof(stem), spec->config.demand.image);
    for (char *c = stem; *c != '\0'; c++)
        *c = *c == '.' ? '-' : *c;
    size_t size = strlen(stem);
    while (size > 0 && stem[size - 1] == '-')
        stem[--size] = '\0';
    char suffix[NAME_SUFFIX + 1] = "";
    for (size_t i = 0; i < NAME_SUFFIX; i++)
        suffix[i] = alphabet[spec->id.bytes[PPN_REQUEST_ID_SIZE - 1 - i] % 32];
    (void)snprintf(spec->config.name, sizeof(spec->config.name), "%s-%s", stem, suffix);
    PPN_ASSERT(ppn_name_valid(spec->config.name));
}

/* The first CD also stands as the image, which is what the list of VMs shows. */
static void settle_by_hand(struct api_fields *fields, struct ppn_vm_spec *spec, ppn_field_set given)
{
    struct ppn_demand *demand = &spec->config.demand;
    demand->from_iso = demand->image[0] == '\0';
    if (demand->from_iso)
        memcpy(demand->image, demand->cds[0].name, sizeof(demand->image));
    if (!ppn_demand_by_hand(demand)) {
        if (demand->cds[0].name[0] != '\0' || demand->cds[1].name[0] != '\0')
            api_fields_fail(fields, "give \"image\" or \"iso\", not both; you can insert a CD "
                                    "once the VM exists");
        return;
    }
    if (spec->ssh_key_count > 0 || spec->user_data != NULL || spec->password_hash[0] != '\0')
        api_fields_fail(fields, "keys, a password and user data need cloud-init, which a VM from "
                                "an ISO or for Windows does not get; leave them out");
    if ((given & ppn_vm_field_bit("memory_bytes")) == 0)
        demand->memory_bytes = demand->windows ? windows_sizes.memory_bytes : iso_memory_bytes;
    if (!demand->windows)
        return;
    if ((given & ppn_vm_field_bit("vcpus")) == 0)
        demand->vcpus = windows_sizes.vcpus;
    if (demand->disk_bytes == 0 && demand->from_iso)
        demand->disk_bytes = windows_sizes.disk_bytes;
    demand->tpm |= (given & ppn_vm_field_bit("tpm")) == 0;
}

/* The fields of a request that lib/model/vm_fields.c does not describe. */
static const struct api_field run_fields[] = {
    {API_NAME(struct api_run, spec.config.demand.node, "node")},
    {API_FIELD(struct api_run, spec.password_hash, "password_hash", TEXT, .flags = PPN_FIELD_EMPTY,
               .valid = api_password_hash_valid, .rule = API_PASSWORD_HASH_RULE)},
    {API_BOOL(struct api_run, spec.allow_rented, "allow_rented")},
    {API_BOOL(struct api_run, fresh, "fresh")},
    {API_BOOL(struct api_run, wait_ready, "wait_ready")},
    API_FIELDS_END};

static void read_run(struct api_fields *fields, struct api_run *run)
{
    struct ppn_vm_spec *spec = &run->spec;
    struct ppn_demand *demand = &spec->config.demand;
    struct ppn_failure cause;
    demand->memory_bytes = memory_bytes_default;
    demand->vcpus = 1;
    spec->config.protection.copy = PPN_REPLICA_OWN;
    (void)ppn_text_copy(spec->config.user, sizeof(spec->config.user), "ppn");
    if (!api_fields_has(fields, "image") && !api_fields_has(fields, "iso"))
        api_fields_fail(fields, "field \"image\" is missing: choose an image from GET /v1/images");
    ppn_field_set given = read_config(fields, &spec->config);
    run->given = given;
    demand->has_firmware = (given & ppn_vm_field_bit("firmware")) != 0;
    run->has_encrypted = (given & ppn_vm_field_bit("encrypted")) != 0;
    run->has_copy = (given & ppn_vm_field_bit("copy")) != 0;
    if (demand->disk_bytes != 0 && demand->disk_bytes < disk_bytes_min)
        api_fields_fail(fields, "field \"disk_bytes\" must be 0 (the image's own size) or at "
                                "least 1 MiB");
    api_fields_read(fields, run_fields, run);
    read_keys(fields, spec);
    read_user_data(fields, run);
    read_network(fields, spec);
    settle_by_hand(fields, spec, given);
    struct ppn_demand placed = *demand; /* a trial: the VM's machine knows the final sizes */
    placed.disk_bytes = demand->disk_bytes > 0 ? demand->disk_bytes : disk_bytes_min;
    if (ppn_vm_config_settle(&spec->config, given, &cause) != PPN_OK || ppn_disks_place(&placed, &cause) != PPN_OK)
        api_fields_fail(fields, "%s", cause.text);
    if (spec->allow_rented && !run->has_copy)
        spec->config.protection.copy = PPN_REPLICA_ANY;
    if (fields->error == PPN_OK && spec->config.name[0] == '\0')
        default_name(spec);
}

void api_read_run(struct api_fields *fields, void *run)
{
    api_field_id(fields, &((struct api_run *)run)->spec.id);
    read_run(fields, run);
}

void api_read_placement(struct api_fields *fields, void *run)
{
    struct ppn_request_id *id = &((struct api_run *)run)->spec.id;
    if (api_fields_has(fields, "id"))
        api_field_id(fields, id);
    else
        randombytes_buf(id->bytes, sizeof(id->bytes));
    read_run(fields, run);
}
