// SPDX-License-Identifier: ISC
#include "services/encryption/state_key/wrap/wrap.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/os/os_address.h"
#include "pool/wire/codec.h"
#include "pool/wire/keys.h"

enum { MAJOR = 1, LABEL_SIZE = 16, ROW_SIZE = PPN_ID_SIZE + STATE_KEY_BOX_SIZE, ITEMS_MAX = 64 };
enum { NO_DISK_MAJOR = 2 }; /* an older member must not mistake that message for a locked disk */
enum { MARK_SIZE = 6, PREFIX_SIZE = MARK_SIZE + 4 };

static const uint8_t label[LABEL_SIZE] = "ppn-state-key-1";
static const uint8_t mark[MARK_SIZE] = {'s', 'e', 'a', 'l', 'e', 'd'};
static const struct wire_scan_limits limits = {.bytes_max = STATE_KEY_QUESTION_MAX,
                                               .items_max = ITEMS_MAX,
                                               .depth_max = WIRE_DEPTH_MAX,
                                               .minimal = true};

/* The label and the id keep a member from opening another ciphertext, or another machine's key. */
struct content {
    uint8_t label[LABEL_SIZE];
    struct ppn_node_id machine;
    struct state_key key;
};

_Static_assert(sizeof(struct content) + crypto_box_SEALBYTES == STATE_KEY_BOX_SIZE, "a sealed box");

bool state_key_is_sealed(const struct state_key *key)
{
    return memcmp(key->bytes, mark, sizeof(mark)) == 0;
}

bool state_key_seal(const struct state_key *key, const struct ppn_node_id *machine,
                    const struct admission_key *recipient, struct state_key_box *box)
{
    struct content content = {.machine = *machine, .key = *key};
    uint8_t public[crypto_box_PUBLICKEYBYTES];
    memcpy(content.label, label, sizeof(label));
    bool sealed =
        crypto_sign_ed25519_pk_to_curve25519(public, recipient->bytes) == 0 &&
        crypto_box_seal(box->bytes, (const uint8_t *)&content, sizeof(content), public) == 0;
    sodium_memzero(&content, sizeof(content));
    return sealed;
}

bool state_key_open(const struct state_key_box *box, const struct ppn_node_id *machine,
                    const struct admission_keypair *recipient, struct state_key *key)
{
    struct content content = {0};
    uint8_t public[crypto_box_PUBLICKEYBYTES], secret[crypto_box_SECRETKEYBYTES];
    bool opened =
        crypto_sign_ed25519_pk_to_curve25519(public, recipient->key.bytes) == 0 &&
        crypto_sign_ed25519_sk_to_curve25519(secret, recipient->secret) == 0 &&
        crypto_box_seal_open((uint8_t *)&content, box->bytes, sizeof(*box), public, secret) == 0 &&
        memcmp(content.label, label, sizeof(label)) == 0 &&
        ppn_node_id_equal(&content.machine, machine);
    if (opened)
        *key = content.key;
    sodium_memzero(&content, sizeof(content));
    sodium_memzero(secret, sizeof(secret));
    return opened;
}

/* ---- what goes to the pool: a signature, and then the label and the fields that it covers ---- */

static void wrapped_fields(struct wire_codec *c, struct state_key_wrapped *wrapped)
{
    wire_message(c, MAJOR, 5);
    wire_bytes(c, wrapped->network.bytes, PPN_HASH_SIZE);
    wire_bytes(c, wrapped->machine.bytes, PPN_ID_SIZE);
    wire_bytes(c, wrapped->check.bytes, PPN_HASH_SIZE);
    wire_packed(c, &wrapped->boxes, ROW_SIZE, STATE_KEY_MEMBERS_MAX);
    wire_end(c);
}

static json_t *encode(struct state_key_wrapped *wrapped, const struct admission_keypair *machine)
{
    uint8_t bytes[STATE_KEY_WRAPPED_MAX];
    struct ppn_writer writer =
        ppn_writer(bytes + crypto_sign_BYTES, sizeof(bytes) - crypto_sign_BYTES);
    ppn_write(&writer, ppn_slice(label, sizeof(label)));
    struct wire_codec c = wire_writing(&writer);
    wrapped_fields(&c, wrapped);
    PPN_ASSERT(wire_finish(&c) == PPN_OK);
    (void)crypto_sign_detached(bytes, NULL, writer.data, writer.size, machine->secret);
    return ppn_json_hex(bytes, crypto_sign_BYTES + writer.size);
}

bool state_key_decode(struct ppn_slice bytes, struct state_key_wrapped *wrapped)
{
    const size_t head = crypto_sign_BYTES + sizeof(label);
    if (bytes.size <= head || bytes.size > STATE_KEY_WRAPPED_MAX ||
        memcmp(bytes.data + crypto_sign_BYTES, label, sizeof(label)) != 0)
        return false;
    struct wire_codec c = wire_reading(ppn_slice(bytes.data + head, bytes.size - head), &limits);
    *wrapped = (struct state_key_wrapped){0};
    wrapped_fields(&c, wrapped);
    return wire_finish(&c) == PPN_OK &&
           crypto_sign_verify_detached(bytes.data, bytes.data + crypto_sign_BYTES,
                                       bytes.size - crypto_sign_BYTES, wrapped->machine.bytes) == 0;
}

bool state_key_box_of(const struct state_key_wrapped *wrapped, const struct ppn_node_id *member,
                      struct state_key_box *box)
{
    for (size_t at = 0; at < wrapped->boxes.size; at += ROW_SIZE) {
        if (memcmp(wrapped->boxes.data + at, member->bytes, PPN_ID_SIZE) == 0) {
            memcpy(box->bytes, wrapped->boxes.data + at + PPN_ID_SIZE, sizeof(*box));
            return true;
        }
    }
    return false;
}

static struct ppn_hash hash_with(const struct state_key *key, const void *bytes, size_t size)
{
    struct ppn_hash hash;
    (void)crypto_generichash(hash.bytes, sizeof(hash), bytes, size, key->bytes, sizeof(*key));
    return hash;
}

bool state_key_fits(const struct state_key_wrapped *wrapped, const struct state_key *key)
{
    struct ppn_hash check = hash_with(key, label, sizeof(label));
    return ppn_hash_equal(&check, &wrapped->check);
}

/* ---- the question of a locked machine ---- */

static void question_fields(struct wire_codec *c, struct state_key_question *question)
{
    wire_message(c, MAJOR, 3);
    wire_bin(c, &question->wrapped, 1, STATE_KEY_WRAPPED_MAX);
    question->has_evidence = wire_present(c, question->has_evidence);
    if (question->has_evidence)
        wire_evidence_fields(c, &question->evidence);
    wire_end(c);
}

static void no_disk_fields(struct wire_codec *c, struct state_key_question *question)
{
    wire_message(c, NO_DISK_MAJOR, 3);
    wire_bin(c, &question->wrapped, 1, STATE_KEY_WRAPPED_MAX);
    wire_text(c, question->missing_disk, STATE_KEY_DISK_MAX);
    wire_end(c);
}

void state_key_question_encode(struct state_key_question *question, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    if (question->missing_disk[0] != '\0')
        no_disk_fields(&c, question);
    else
        question_fields(&c, question);
    PPN_ASSERT(wire_finish(&c) == PPN_OK);
}

bool state_key_question_decode(struct ppn_slice bytes, struct state_key_question *question)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    *question = (struct state_key_question){0};
    question_fields(&c, question);
    if (wire_finish(&c) != PPN_ERROR_VERSION)
        return wire_finish(&c) == PPN_OK;
    c = wire_reading(bytes, &limits);
    *question = (struct state_key_question){0};
    no_disk_fields(&c, question);
    return wire_finish(&c) == PPN_OK && question->missing_disk[0] != '\0';
}

struct ppn_hash state_key_nonce(const struct state_key_wrapped *wrapped,
                                const struct ppn_node_id *asker)
{
    uint8_t bytes[sizeof(label) + PPN_HASH_SIZE + (2 * sizeof(*asker))];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct ppn_hash nonce;
    ppn_write(&writer, ppn_slice(label, sizeof(label)));
    ppn_write(&writer, ppn_slice(&wrapped->network, PPN_HASH_SIZE));
    ppn_write(&writer, ppn_slice(&wrapped->machine, sizeof(*asker)));
    ppn_write(&writer, ppn_slice(asker, sizeof(*asker)));
    (void)crypto_generichash(nonce.bytes, sizeof(nonce), bytes, writer.size, NULL, 0);
    return nonce;
}

/* ---- what the machine stores ---- */

bool state_key_unhex(const json_t *text, void *bytes, size_t size)
{
    return json_is_string(text) && ppn_unhex(json_string_value(text), bytes, size) == PPN_OK;
}

/* Boxes differ each time, so the digest covers what they were made from. */
static json_t *digest(const struct state_key *key, const struct admission_key *machine,
                      const struct state_key_plan *plan)
{
    uint8_t bytes[sizeof(*machine) + sizeof(*plan)];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    ppn_write(&writer, ppn_slice(machine, sizeof(*machine)));
    ppn_write(&writer, ppn_slice(&plan->network, sizeof(plan->network)));
    ppn_write(&writer, ppn_slice(plan->name, strlen(plan->name) + 1));
    ppn_write_u32(&writer, plan->phrase_count);
    ppn_write(&writer, ppn_slice(plan->phrases, plan->phrase_count * sizeof(plan->phrases[0])));
    ppn_write_u32(&writer, plan->member_count);
    ppn_write(&writer, ppn_slice(plan->members, plan->member_count * sizeof(plan->members[0])));
    ppn_write(&writer,
              ppn_slice(plan->endpoints, plan->endpoint_count * sizeof(plan->endpoints[0])));
    struct ppn_hash hash = hash_with(key, bytes, writer.size);
    return ppn_json_hex(&hash, sizeof(hash));
}

/* The prefix changes with the recipients, so that a former recipient's box holds only a key that is
 * no longer used. */
static json_t *prefix(const struct state_key_plan *plan)
{
    uint8_t bytes[MARK_SIZE + PPN_HASH_SIZE];
    memcpy(bytes, mark, sizeof(mark));
    (void)crypto_generichash(bytes + MARK_SIZE, PPN_HASH_SIZE, (const uint8_t *)plan->members,
                             plan->member_count * sizeof(plan->members[0]), plan->phrases[0].bytes,
                             sizeof(plan->phrases[0]));
    return ppn_json_hex(bytes, plan->sealed ? PREFIX_SIZE : 0);
}

json_t *state_key_wrap(const struct state_key *key, const struct admission_keypair *machine,
                       const struct state_key_plan *plan)
{
    uint8_t rows[STATE_KEY_MEMBERS_MAX * ROW_SIZE];
    struct ppn_writer boxes = ppn_writer(rows, sizeof(rows));
    struct ppn_node_id id = admission_key_node(&machine->key);
    struct state_key_box box = {0};
    json_t *phrases = json_array(), *endpoints = json_array();
    bool ok = true;
    for (uint32_t i = 0; ok && i < plan->member_count; i++) {
        ok = state_key_seal(key, &id, &plan->members[i], &box);
        ppn_write(&boxes, ppn_slice(&plan->members[i], PPN_ID_SIZE));
        ppn_write(&boxes, ppn_slice(&box, sizeof(box)));
    }
    for (uint32_t i = 0; ok && i < plan->phrase_count; i++)
        ok = state_key_seal(key, &id, &plan->phrases[i], &box) &&
             json_array_append_new(phrases, ppn_json_hex(&box, sizeof(box))) == 0;
    for (uint32_t i = 0; ok && i < plan->endpoint_count; i++) {
        char text[OS_ENDPOINT_TEXT];
        os_endpoint_text(&plan->endpoints[i], text);
        ok = json_array_append_new(endpoints, json_string(text)) == 0;
    }
    struct state_key_wrapped wrapped = {plan->network, id, hash_with(key, label, sizeof(label)),
                                        ppn_written(&boxes)};
    json_t *object = json_pack("{so ss so so so so}", "for", digest(key, &machine->key, plan),
                               "name", plan->name, "pool", encode(&wrapped, machine), "papers",
                               phrases, "endpoints", endpoints, "prefix", prefix(plan));
    if (ok)
        return object;
    json_decref(object);
    return NULL;
}

/* A damaged box or endpoint is skipped, because the others may still open the disk. */
static void read_lists(const json_t *object, struct state_key_file *file)
{
    const json_t *phrases = json_object_get(object, "papers");
    const json_t *endpoints = json_object_get(object, "endpoints");
    for (size_t i = 0; i < json_array_size(phrases) && i < STATE_KEY_PHRASES_MAX; i++)
        file->phrase_count += state_key_unhex(
            json_array_get(phrases, i), &file->phrases[file->phrase_count], STATE_KEY_BOX_SIZE);
    for (size_t i = 0; i < json_array_size(endpoints) && i < STATE_KEY_ENDPOINTS_MAX; i++) {
        const char *text = json_string_value(json_array_get(endpoints, i));
        file->endpoint_count +=
            text != NULL &&
            os_endpoint_parse(text, 0, &file->endpoints[file->endpoint_count]) == PPN_OK;
    }
}

bool state_key_file_read(struct ppn_slice text, struct state_key_file *file)
{
    json_auto_t *object = json_loadb((const char *)text.data, text.size, 0, NULL);
    const json_t *pool = json_object_get(object, "pool");
    const char *name = json_string_value(json_object_get(object, "name"));
    *file = (struct state_key_file){.size = json_string_length(pool) / 2};
    (void)ppn_text_copy(file->name, sizeof(file->name),
                        name != NULL && ppn_name_valid(name) ? name : "NODE");
    read_lists(object, file);
    return file->size <= sizeof(file->bytes) && state_key_unhex(pool, file->bytes, file->size) &&
           state_key_decode(ppn_slice(file->bytes, file->size), &file->wrapped);
}
