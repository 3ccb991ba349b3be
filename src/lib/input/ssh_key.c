// SPDX-License-Identifier: ISC
#include "lib/input/ssh_key.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/input/text.h"

/* OpenSSH's largest key, RSA with 16384 bits, has 2760 digits. */
enum { DIGITS_MAX = 4096, FIELDS_MAX = 3, ANY_SIZE = 1 };

#define BASE64 INPUT_LETTERS INPUT_DIGITS "+/="

/* The sizes of the fields that follow the name in a key: RFC 4253, 5656 and 8709, and OpenSSH's
 * PROTOCOL.u2f. */
static const struct kind {
    const char *name;
    uint32_t fields[FIELDS_MAX];
} kinds[] = {{"sk-ssh-ed25519@openssh.com", {32, ANY_SIZE}},
             {"sk-ecdsa-sha2-nistp256@openssh.com", {8, 65, ANY_SIZE}},
             {"ssh-ed25519", {32}},
             {"ssh-rsa", {ANY_SIZE, ANY_SIZE}},
             {"ecdsa-sha2-nistp256", {8, 65}},
             {"ecdsa-sha2-nistp384", {8, 97}},
             {"ecdsa-sha2-nistp521", {8, 133}}};

enum { KINDS = sizeof(kinds) / sizeof(kinds[0]) };

/* A key while its lines are collected. */
struct draft {
    char digits[DIGITS_MAX];
    struct ppn_writer written; /* writes into `digits` */
    uint8_t blob[DIGITS_MAX];
    size_t blob_size;
    const struct kind *kind; /* the blob's kind; NULL while the blob is incomplete */
    struct ppn_slice comment;
};

bool input_ssh_is_private(struct ppn_slice text)
{
    return input_has(text, "PRIVATE KEY--") || input_has(text, "PRIVATE KEY --") ||
           input_has(text, "PuTTY-User-Key-File-");
}

static const struct kind *kind_named(struct ppn_slice name)
{
    for (size_t i = 0; i < KINDS; i++) {
        if (ppn_slice_equal(name, input_string(kinds[i].name)))
            return &kinds[i];
    }
    return NULL;
}

/* The result is empty if the field is missing or truncated. */
static struct ppn_slice take_field(struct ppn_slice *blob)
{
    if (blob->size < 4 || ppn_read_u32(blob->data) > blob->size - 4)
        return ppn_slice(blob->data, 0);
    struct ppn_slice field = ppn_slice(blob->data + 4, ppn_read_u32(blob->data));
    *blob = input_after(*blob, 4 + field.size);
    return field;
}

static const struct kind *kind_of_blob(struct ppn_slice blob)
{
    const struct kind *kind = kind_named(take_field(&blob));
    for (size_t i = 0; kind != NULL && i < FIELDS_MAX && kind->fields[i] != 0; i++) {
        size_t size = take_field(&blob).size;
        if (size == 0 || (kind->fields[i] != ANY_SIZE && size != kind->fields[i]))
            return NULL;
    }
    return blob.size == 0 ? kind : NULL;
}

static void add_digits(struct draft *draft, struct ppn_slice digits)
{
    ppn_write(&draft->written, digits);
    draft->kind = NULL;
    if (!draft->written.overflow &&
        sodium_base642bin(draft->blob, sizeof(draft->blob), draft->digits, draft->written.size, "=",
                          &draft->blob_size, NULL, sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0)
        draft->kind = kind_of_blob(ppn_slice(draft->blob, draft->blob_size));
}

/* Returns the index at which "KIND AAAA" begins, or text.size if it does not occur. */
static size_t find_key(struct ppn_slice text)
{
    for (size_t at = 0; at < text.size; at++) {
        struct ppn_slice rest = input_after(text, at);
        for (size_t i = 0; i < KINDS; i++) {
            if (!input_begins(rest, kinds[i].name))
                continue;
            struct ppn_slice after = input_after(rest, strlen(kinds[i].name));
            if (input_begins(after, " AAAA") || input_begins(after, "\tAAAA"))
                return at;
        }
    }
    return text.size;
}

static struct ppn_slice next_line(struct input_ssh_reader *reader)
{
    reader->lines_read++;
    /* Files that were joined with cat also have byte order marks in the middle. */
    return input_unquote(input_trim(input_skip_mark(input_line(&reader->rest))));
}

/* Whether a key that directly follows this comment is the result of joining two files. After a
 * space or a '#', the key may instead have options, or be commented out. In that case the entire
 * comment is read as a line, and refused. */
static bool is_joined(struct ppn_slice comment)
{
    return comment.size == 0 ||
           (!input_has(comment, "#") && !input_only(input_after(comment, comment.size - 1), " \t"));
}

/* `line` is what follows the name of the kind. */
static void read_openssh(struct input_ssh_reader *reader, struct ppn_slice line,
                         struct draft *draft)
{
    struct input_ssh_reader ahead = *reader;
    add_digits(draft, input_word(&line));
    while (line.size == 0 && !draft->written.overflow) {
        struct input_ssh_reader further = ahead;
        struct ppn_slice next = next_line(&further), more = input_word(&next);
        /* A wrapped key is complete before its padding, so only '=' may follow a complete key. */
        if (more.size == 0 || !input_only(more, draft->kind == NULL ? BASE64 : "="))
            break;
        add_digits(draft, more);
        ahead = further;
        line = next;
    }
    if (draft->kind != NULL)
        *reader = ahead;
    /* cat puts the next key into the comment if a file has no final line ending. */
    draft->comment = ppn_slice(line.data, find_key(line));
    if (draft->comment.size < line.size && draft->kind != NULL) {
        const uint8_t *next = line.data + (is_joined(draft->comment) ? draft->comment.size : 0);
        reader->rest = ppn_slice(next, (size_t)(reader->rest.data - next) + reader->rest.size);
        reader->lines_read--;
    }
}

/* Reads the lines between BEGIN and END. A header that ends in a backslash continues on the next
 * line. */
static void read_block(struct input_ssh_reader *reader, struct draft *draft)
{
    bool continued = false;
    while (reader->rest.size > 0) {
        struct input_ssh_reader before = *reader;
        struct ppn_slice line = next_line(reader);
        bool header = continued || input_has(line, ":");
        if (!header && input_has(line, " ")) {
            if (!input_has(line, "END "))
                *reader = before;
            return;
        }
        continued = header && line.size > 0 && line.data[line.size - 1] == '\\';
        if (input_begins(line, "Comment:"))
            draft->comment = input_unquote(input_trim(input_after(line, strlen("Comment:"))));
        if (!header)
            add_digits(draft, line);
    }
}

/* A comment that is not UTF-8 is left out, because the key works without it. */
static void write_comment(struct ppn_slice comment, struct input_ssh_key *key)
{
    struct ppn_writer out = ppn_writer(key->text, PPN_SSH_KEY_TEXT_MAX);
    key->comment_not_utf8 = input_utf8_size(comment) < comment.size;
    if (key->comment_not_utf8)
        return;
    out.size = key->key_size;
    if (comment.size > 0)
        ppn_write_u8(&out, ' ');
    for (size_t i = 0; i < comment.size; i++)
        ppn_write_u8(&out,
                     comment.data[i] < ' ' || comment.data[i] == 0x7f ? ' ' : comment.data[i]);
    key->comment_cut = out.overflow;
    /* Cut the comment before anything that a later reader would mistake for a second key. */
    out.size = key->key_size + find_key(input_after(ppn_written(&out), key->key_size));
    key->text[input_trim(ppn_slice(out.data, input_utf8_size(ppn_written(&out)))).size] = '\0';
}

static enum ppn_error finish(const struct draft *draft, struct input_ssh_key *key,
                             struct ppn_failure *failure)
{
    if (draft->kind == NULL)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the key is cut off or mistyped; copy all of it again");
    size_t start = strlen(draft->kind->name) + 1;
    key->key_size = start + (draft->blob_size + 2) / 3 * 4;
    if (key->key_size > PPN_SSH_KEY_TEXT_MAX)
        return ppn_fail(
            failure, PPN_ERROR_TOO_BIG,
            "the key has %zu characters, and the limit is %d (RSA of 4096 bits fits); put it into "
            "ssh_authorized_keys of user-data, or create a shorter one: ssh-keygen -t ed25519",
            key->key_size, PPN_SSH_KEY_TEXT_MAX);
    (void)snprintf(key->text, sizeof(key->text), "%s ", draft->kind->name);
    (void)sodium_bin2base64(key->text + start, sizeof(key->text) - start, draft->blob,
                            draft->blob_size, sodium_base64_VARIANT_ORIGINAL);
    write_comment(input_trim(draft->comment), key);
    return PPN_OK;
}

static enum ppn_error explain(struct ppn_slice line, struct ppn_failure *failure)
{
    if (input_has(line, "-cert-v01@openssh.com "))
        return ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                        "this is a certificate; give the public key that it was issued for");
    if (input_begins(line, "ssh-dss "))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "SSH servers refuse DSA keys; create a new one with ssh-keygen -t ed25519");
    if (input_begins(line, "-----BEGIN "))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "this is in PEM format; convert it with ssh-keygen -i -m PKCS8 -f FILE");
    /* Without its options, a key would get more access than its owner intended. */
    if (find_key(line) < line.size)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "there are options or other words before the key; remove them, or use "
                        "ssh_authorized_keys in user-data to keep the options");
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "this is not a public key; one looks like \"ssh-ed25519 AAAA... comment\"");
}

enum ppn_error input_ssh_next(struct input_ssh_reader *reader, struct input_ssh_key *key,
                              struct ppn_failure *failure)
{
    struct draft draft = {0};
    struct ppn_slice line = {0};
    draft.written = ppn_writer(draft.digits, sizeof(draft.digits));
    while (line.size == 0 || line.data[0] == '#') {
        if (reader->rest.size == 0)
            return PPN_ERROR_NOT_FOUND;
        line = next_line(reader);
    }
    *key = (struct input_ssh_key){.line = reader->lines_read};
    struct ppn_slice rest = line;
    const struct kind *named = kind_named(input_word(&rest));
    if (named != NULL) {
        read_openssh(reader, rest, &draft);
        draft.kind = draft.kind == named ? named : NULL;
        return finish(&draft, key, failure);
    }
    if (input_begins(line, "---- BEGIN SSH2 PUBLIC KEY")) {
        read_block(reader, &draft);
        return finish(&draft, key, failure);
    }
    if (input_begins(line, "-----BEGIN "))
        read_block(reader, &draft);
    return explain(line, failure);
}
