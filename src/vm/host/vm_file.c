// SPDX-License-Identifier: ISC
#include "vm/host/vm_file.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/endpoint.h"
#include "base/name.h"
#include "os/os_address.h"
#include "os/os_file.h"
#include "vm/core/vm.h"

static const char *const disks[] = {"fresh", "kept"};
static const char *const setups[] = {"none", "begun", "interrupted", "failed"};

_Static_assert(sizeof(disks) / sizeof(disks[0]) == VM_DISK_KEPT + 1, "a word for each");
_Static_assert(sizeof(setups) / sizeof(setups[0]) == VM_SETUP_FAILED + 1, "a word for each");

enum { ADDRESS_TEXT = OS_ENDPOINT_TEXT + 4 };

/* "A.B.C.D/BITS", "V6", or "" when there is none. */
static void address_text(const uint8_t address[static 16], uint8_t bits,
                         char text[static ADDRESS_TEXT])
{
    char ip[OS_ENDPOINT_TEXT] = "";
    if (!ppn_address_is_zero(address))
        os_address_text(address, ip);
    if (ip[0] && bits > 0)
        (void)snprintf(text, ADDRESS_TEXT, "%s/%u", ip, bits);
    else
        (void)snprintf(text, ADDRESS_TEXT, "%s", ip);
}

static json_t *publications_json(const struct vm_record *record)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < record->config.publication_count; i++) {
        const struct ppn_publication *publication = &record->config.publications[i];
        char node[2 * PPN_ID_SIZE + 1], signer[2 * PPN_ID_SIZE + 1];
        char signature[2 * PPN_PUBLICATION_SIGNATURE + 1], address[ADDRESS_TEXT];
        ppn_hex(publication->node.bytes, PPN_ID_SIZE, node);
        ppn_hex(publication->signer.bytes, PPN_ID_SIZE, signer);
        ppn_hex(publication->signature, PPN_PUBLICATION_SIGNATURE, signature);
        address_text(publication->address, publication->address_bits, address);
        (void)json_array_append_new(
            list, json_pack("{s:i, s:i, s:b, s:s, s:s, s:s, s:I, s:s, s:s}", "port",
                            (int)publication->port, "vm_port", (int)publication->vm_port, "udp",
                            publication->udp, "node", node, "address", address, "domain",
                            publication->domain, "signed_unix_ms",
                            (json_int_t)publication->signed_unix_ms, "signer", signer, "signature",
                            signature));
    }
    return list;
}

static int version_of(const struct vm_record *record)
{
    return record->config.demand.firmware == PPN_FIRMWARE_UEFI ? VM_FILE_UEFI_VERSION
                                                               : VM_FILE_VERSION;
}

char *vm_file_text(const struct vm_record *record)
{
    char id[PPN_UUID_TEXT], hash[2 * PPN_HASH_SIZE + 1], owner[2 * PPN_ID_SIZE + 1];
    char signature[2 * PPN_ASSIGNMENT_SIGNATURE + 1];
    char secret[2 * sizeof(record->login_secret) + 1];
    char ipv4[ADDRESS_TEXT], ipv6[ADDRESS_TEXT],
        lan_mac[2 * sizeof(record->status.address.lan_mac) + 1];
    ppn_request_id_text(&record->id, id);
    ppn_hex(record->config.demand.image_hash.bytes, PPN_HASH_SIZE, hash);
    ppn_hex(record->ownership.assignment.owner.bytes, PPN_ID_SIZE, owner);
    ppn_hex(record->ownership.assignment.signature, PPN_ASSIGNMENT_SIGNATURE, signature);
    ppn_hex(record->login_secret, sizeof(record->login_secret), secret);
    address_text(record->status.address.ipv4, record->status.address.ipv4_range, ipv4);
    address_text(record->status.address.ipv6, 0, ipv6);
    ppn_hex(record->status.address.lan_mac, sizeof(record->status.address.lan_mac), lan_mac);
    json_t *root = json_pack(
        "{s:i, s:s, s:s, s:s, s:s, s:s, s:I, s:I, s:i, s:i, s:b, s:b, s:s, s:b, s:b, s:b, s:b, "
        "s:s, "
        "s:s, s:i, s:s, s:I, s:s, s:b, s:s, s:I, s:s, s:s, s:s, s:s, s:s, s:s, s:o}",
        "version", version_of(record), "id", id, "name", record->config.name, "group",
        record->config.group, "image", record->config.demand.image, "image_hash", hash,
        "memory_bytes", (json_int_t)record->config.demand.memory_bytes, "disk_bytes",
        (json_int_t)record->config.demand.disk_bytes, "vcpus", (int)record->config.demand.vcpus,
        "slot", (int)record->slot, "kvm", record->kvm, "no_network", record->config.no_network,
        "restart", ppn_restart_name(record->config.restart), "want_running", record->want_running,
        "removing", record->removing, "served", record->served, "ready", record->status.ready,
        "disk", disks[record->disk], "state", ppn_vm_state_name(record->status.state),
        "trash_hours", (int)record->trash_hours, "isolation",
        ppn_isolation_name(record->status.isolation), "created_unix_ms",
        (json_int_t)record->status.created_unix_ms, "reason", record->status.reason, "private",
        record->config.demand.private_only, "owner", owner, "attempt",
        (json_int_t)record->ownership.assignment.attempt, "assignment", signature, "user",
        record->config.user, "login_secret", secret, "ipv4", ipv4, "ipv6", ipv6, "lan_mac", lan_mac,
        "published", publications_json(record));
    json_t *observed =
        json_pack("{s:s, s:s, s:s, s:b}", "setup", setups[record->setup], "machine_type",
                  record->status.hardware.machine_type, "cpu_model",
                  record->status.hardware.cpu_model, "no_cloud_init", record->status.no_cloud_init);
    json_t *firmware = json_string(ppn_firmware_name(record->config.demand.firmware));
    bool whole = json_object_set_new(root, "firmware", firmware) == 0;
    whole &= json_object_set_new(root, "observed", observed) == 0;
    char *text = whole ? json_dumps(root, JSON_INDENT(2)) : NULL;
    json_decref(root);
    return text;
}

/* Reads the fields in turn and remembers the first invalid one. */
struct fields {
    const json_t *root;
    const char *wrong;
};

static const json_t *field(struct fields *fields, const char *name, bool right_type)
{
    if (!right_type && !fields->wrong)
        fields->wrong = name;
    return json_object_get(fields->root, name);
}

static uint64_t number(struct fields *fields, const char *name, uint64_t max)
{
    const json_t *value = json_object_get(fields->root, name);
    json_int_t read = json_integer_value(value);
    bool right = json_is_integer(value) && read >= 0 && (uint64_t)read <= max;
    (void)field(fields, name, right);
    return right ? (uint64_t)read : 0;
}

static bool flag(struct fields *fields, const char *name)
{
    return json_is_true(field(fields, name, json_is_boolean(json_object_get(fields->root, name))));
}

static void text(struct fields *fields, const char *name, char *to, size_t capacity)
{
    const char *value = json_string_value(json_object_get(fields->root, name));
    bool right = value && ppn_text_copy(to, capacity, value);
    (void)field(fields, name, right);
    if (!right)
        to[0] = 0;
}

static void word_is(struct fields *fields, const char *name, bool right)
{
    (void)field(fields, name, right);
}

static void hex(struct fields *fields, const char *name, uint8_t *to, size_t size)
{
    char digits[2 * PPN_ASSIGNMENT_SIGNATURE + 1];
    text(fields, name, digits, sizeof(digits));
    word_is(fields, name, ppn_unhex(digits, to, size) == PPN_OK);
}

/* As address_text writes it. */
static void address(struct fields *fields, const char *name, uint8_t to[static 16], uint8_t *bits)
{
    char word[ADDRESS_TEXT];
    struct ppn_endpoint endpoint = {.port = 0};
    text(fields, name, word, sizeof(word));
    if (!word[0])
        return;
    char *slash = strchr(word, '/');
    int length = slash ? atoi(slash + 1) : 0;
    if (slash)
        *slash = 0;
    bool right = os_endpoint_parse(word, 0, &endpoint) == PPN_OK && endpoint.port == 0 &&
                 ppn_address_is_ipv4(endpoint.address) == (bits != NULL) &&
                 (slash != NULL) == (bits != NULL) && (!slash || (length >= 8 && length <= 30));
    word_is(fields, name, right);
    if (!right)
        return;
    memcpy(to, endpoint.address, 16);
    if (bits)
        *bits = (uint8_t)length;
}

/* The VM and its addresses are those of the record. */
static void read_publications(struct fields *fields, struct vm_record *record)
{
    json_t *list = json_object_get(fields->root, "published");
    size_t count = json_array_size(list);
    word_is(fields, "published", json_is_array(list) && count <= PPN_PUBLICATIONS_OF_VM_MAX);
    for (size_t i = 0; !fields->wrong && i < count; i++) {
        struct fields each = {.root = json_array_get(list, i)};
        struct ppn_publication *publication =
            &record->config.publications[record->config.publication_count++];
        publication->vm = record->id;
        memcpy(publication->ipv4, record->status.address.ipv4, sizeof(publication->ipv4));
        memcpy(publication->ipv6, record->status.address.ipv6, sizeof(publication->ipv6));
        publication->port = (uint16_t)number(&each, "port", UINT16_MAX);
        publication->vm_port = (uint16_t)number(&each, "vm_port", UINT16_MAX);
        publication->udp = flag(&each, "udp");
        hex(&each, "node", publication->node.bytes, PPN_ID_SIZE);
        address(&each, "address", publication->address, &publication->address_bits);
        text(&each, "domain", publication->domain, sizeof(publication->domain));
        word_is(&each, "domain", !publication->domain[0] || ppn_domain_valid(publication->domain));
        publication->signed_unix_ms = number(&each, "signed_unix_ms", INT64_MAX);
        hex(&each, "signer", publication->signer.bytes, PPN_ID_SIZE);
        hex(&each, "signature", publication->signature, PPN_PUBLICATION_SIGNATURE);
        word_is(fields, "published", !each.wrong);
    }
}

static void read_words(struct fields *fields, struct vm_record *record)
{
    char word[24];
    hex(fields, "image_hash", record->config.demand.image_hash.bytes, PPN_HASH_SIZE);
    text(fields, "restart", word, sizeof(word));
    word_is(fields, "restart", !ppn_restart_parse(word, &record->config.restart));
    text(fields, "isolation", word, sizeof(word));
    word_is(fields, "isolation", !ppn_isolation_parse(word, &record->status.isolation));
    text(fields, "state", word, sizeof(word));
    record->status.state = ppn_vm_state_parse(word);
    word_is(fields, "state", record->status.state <= PPN_VM_TRASHED);
    text(fields, "disk", word, sizeof(word));
    if (strcmp(word, "first-boot") == 0) { /* as 0.2.0 wrote it */
        record->disk = VM_DISK_KEPT;
        record->setup = VM_SETUP_BEGUN;
        return;
    }
    uint32_t disk = 0;
    while (disk <= VM_DISK_KEPT && strcmp(disks[disk], word) != 0)
        disk++;
    record->disk = disk <= VM_DISK_KEPT ? (enum vm_disk)disk : VM_DISK_KEPT;
    word_is(fields, "disk", disk <= VM_DISK_KEPT);
}

/* Optional: 0.2.0 does not write it, and a running guest tells it again. */
static void read_observed(struct fields *outer, struct vm_record *record)
{
    struct fields fields = {.root = json_object_get(outer->root, "observed")};
    struct ppn_vm_hardware *hardware = &record->status.hardware;
    char word[24];
    if (!fields.root)
        return;
    text(&fields, "machine_type", hardware->machine_type, sizeof(hardware->machine_type));
    text(&fields, "cpu_model", hardware->cpu_model, sizeof(hardware->cpu_model));
    text(&fields, "setup", word, sizeof(word));
    for (uint32_t setup = 0; setup <= VM_SETUP_FAILED; setup++)
        if (strcmp(setups[setup], word) == 0)
            record->setup = (enum vm_setup)setup;
    if (json_object_get(fields.root, "no_cloud_init"))
        record->status.no_cloud_init = flag(&fields, "no_cloud_init");
    word_is(outer, "observed", !fields.wrong);
}

/* A record of 0.2.0 names none. */
static void read_firmware(struct fields *fields, uint64_t version, struct vm_record *record)
{
    char word[24];
    if (version < VM_FILE_UEFI_VERSION && !json_object_get(fields->root, "firmware"))
        return;
    text(fields, "firmware", word, sizeof(word));
    word_is(fields, "firmware", !ppn_firmware_parse(word, &record->config.demand.firmware));
}

static void read_fields(struct fields *fields, struct vm_record *record)
{
    text(fields, "group", record->config.group, sizeof(record->config.group));
    text(fields, "image", record->config.demand.image, sizeof(record->config.demand.image));
    record->config.demand.memory_bytes = number(fields, "memory_bytes", VM_MEMORY_MAX);
    record->config.demand.disk_bytes = number(fields, "disk_bytes", VM_DISK_MAX);
    record->config.demand.vcpus = (uint32_t)number(fields, "vcpus", VM_VCPUS_MAX);
    record->slot = (uint32_t)number(fields, "slot", PPN_VMS_MAX - 1);
    address(fields, "ipv4", record->status.address.ipv4, &record->status.address.ipv4_range);
    address(fields, "ipv6", record->status.address.ipv6, NULL);
    if (json_object_get(fields->root, "lan_mac")) /* older records have none */
        hex(fields, "lan_mac", record->status.address.lan_mac,
            sizeof(record->status.address.lan_mac));
    record->kvm = flag(fields, "kvm");
    record->config.no_network = flag(fields, "no_network");
    record->want_running = flag(fields, "want_running");
    record->removing = flag(fields, "removing");
    record->served = flag(fields, "served");
    record->status.ready = flag(fields, "ready");
    record->trash_hours = (uint32_t)number(fields, "trash_hours", INT32_MAX);
    record->status.created_unix_ms = (int64_t)number(fields, "created_unix_ms", INT64_MAX);
    text(fields, "reason", record->status.reason, sizeof(record->status.reason));
    record->config.demand.private_only = flag(fields, "private");
    hex(fields, "owner", record->ownership.assignment.owner.bytes, PPN_ID_SIZE);
    record->ownership.assignment.attempt = (uint32_t)number(fields, "attempt", PPN_ATTEMPT_MAX);
    hex(fields, "assignment", record->ownership.assignment.signature, PPN_ASSIGNMENT_SIGNATURE);
    text(fields, "user", record->config.user, sizeof(record->config.user));
    hex(fields, "login_secret", record->login_secret, sizeof(record->login_secret));
    read_words(fields, record);
    read_observed(fields, record);
    read_publications(fields, record);
}

static enum ppn_error read_root(const json_t *root, struct vm_record *record,
                                struct ppn_failure *failure)
{
    struct fields fields = {.root = root};
    char id[PPN_UUID_TEXT];
    text(&fields, "name", record->config.name, sizeof(record->config.name));
    text(&fields, "id", id, sizeof(id));
    word_is(&fields, "id", !ppn_request_id_parse(id, &record->id));
    uint64_t version = number(&fields, "version", INT32_MAX);
    read_fields(&fields, record);
    read_firmware(&fields, version, record);
    /* A version above the one that we would write stands for something that we do not know. */
    bool damaged = fields.wrong && version <= VM_FILE_UEFI_VERSION;
    if (!damaged && version > (uint64_t)version_of(record))
        return ppn_fail(failure, PPN_ERROR_VERSION,
                        "a newer version of PPN wrote its record; upgrade this machine");
    if (fields.wrong)
        return ppn_fail(failure, PPN_ERROR_INVALID, VM_FILE_NAME ": \"%s\" is missing or wrong",
                        fields.wrong);
    if (version == 0 || vm_record_check(record))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        VM_FILE_NAME ": its fields contradict each other");
    return PPN_OK;
}

enum ppn_error vm_file_parse(struct ppn_slice bytes, struct vm_record *record,
                             struct ppn_failure *failure)
{
    json_error_t where;
    memset(record, 0, sizeof(*record));
    json_t *root = json_loadb((const char *)bytes.data, bytes.size, JSON_REJECT_DUPLICATES, &where);
    if (!json_is_object(root)) {
        json_decref(root);
        return ppn_fail(failure, PPN_ERROR_INVALID, VM_FILE_NAME " line %d: %s",
                        root ? 1 : where.line, root ? "no object" : where.text);
    }
    enum ppn_error error = read_root(root, record, failure);
    json_decref(root);
    return error;
}

enum ppn_error vm_file_read(const char *directory, const char *name, struct vm_record *record,
                            struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    memset(record, 0, sizeof(*record));
    enum ppn_error error = os_path_join(path, sizeof(path), directory, name);
    if (!error)
        error = os_file_read(path, VM_FILE_MAX, &bytes, &size, failure);
    if (!error)
        error = vm_file_parse(ppn_slice(bytes, size), record, failure);
    free(bytes);
    return error;
}

enum ppn_error vm_file_write(const char *directory, const char *text, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX], old[OS_PATH_MAX];
    enum ppn_error error = os_path_join(path, sizeof(path), directory, VM_FILE_NAME);
    if (!error)
        error = os_path_join(old, sizeof(old), directory, VM_FILE_OLD);
    return error ? error
                 : os_file_exchange(path, old, ppn_slice(text, strlen(text)), 0600, failure);
}
