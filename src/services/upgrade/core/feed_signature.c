// SPDX-License-Identifier: ISC
#include "services/upgrade/core/feed_signature.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/input/text.h"

#define TRUSTED "trusted comment: "

enum { COMMENT_MAX = 8192 };

struct part {
    struct ppn_slice text, comment;
    struct {
        uint8_t algorithm[2], key_id[8], ed25519[crypto_sign_BYTES];
    } signature;
    uint8_t comment_signature[crypto_sign_BYTES];
};

static bool decode(struct ppn_slice text, void *bytes, size_t size)
{
    size_t found = 0;
    return text.size > 0 && input_only(text, INPUT_LETTERS INPUT_DIGITS "+/=\r") &&
           sodium_base642bin(bytes, size, (const char *)text.data, text.size, "\r", &found, NULL,
                             sodium_base64_VARIANT_ORIGINAL) == 0 &&
           found == size;
}

/* Returns false unless exactly one word of the text is a key. */
static bool find_key(struct ppn_slice text, struct feed_key *key)
{
    unsigned count = 0;
    struct feed_key read;
    for (struct ppn_slice word; (word = input_word(&text)).size > 0;) {
        if (decode(input_unquote(word), &read, sizeof(read)) &&
            memcmp(read.algorithm, "Ed", 2) == 0 && count++ == 0)
            *key = read;
    }
    return count == 1;
}

enum ppn_error feed_setting_read(const char *url, struct ppn_slice key_text, struct feed_key *key,
                                 struct ppn_failure *failure)
{
    struct ppn_slice text = input_string(url);
    bool is_web = input_begins(text, "http://") || input_begins(text, "https://");
    const char *host = is_web ? strchr(url, '/') + 2 : "";
    size_t host_size = strcspn(host, "/?#");
    if (host_size == 0 || memchr(host, '@', host_size) != NULL ||
        text.size + strlen(feed_url_suffix(url)) > FEED_URL_MAX ||
        !input_only(text, INPUT_LETTERS INPUT_DIGITS "-._~:/?#[]@!$&'()*+,;=%"))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the address of a release feed begins with https:// or http://, and has no "
                        "login, spaces or accents; copy it from the publisher's website");
    if (!find_key(input_skip_mark(key_text), key))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the key of a release feed is one minisign public key: 56 characters that "
                        "begin with RW; copy it from the publisher's website");
    return PPN_OK;
}

const char *feed_key_text(const struct feed_key *key, char text[static FEED_KEY_TEXT])
{
    return sodium_bin2base64(text, FEED_KEY_TEXT, (const uint8_t *)key, sizeof(*key),
                             sodium_base64_VARIANT_ORIGINAL);
}

const char *feed_url_suffix(const char *url)
{
    return url[strlen(url) - 1] == '/' ? "feed.txt" : "";
}

struct ppn_hash feed_setting_hash(const char *url, const struct feed_key *key)
{
    struct ppn_hash hash;
    char key_text[FEED_KEY_TEXT], both[FEED_KEY_TEXT + FEED_URL_MAX];
    (void)snprintf(both, sizeof(both), "%s%s%s", feed_key_text(key, key_text), url,
                   feed_url_suffix(url));
    (void)crypto_hash_sha256(hash.bytes, (const uint8_t *)both, strlen(both));
    return hash;
}

static bool take_part(struct ppn_slice *rest, struct part *part)
{
    part->text = *rest;
    while (rest->size > 0 && !input_begins(*rest, "untrusted comment:"))
        (void)input_line(rest);
    part->text.size -= rest->size;
    (void)input_line(rest);
    struct ppn_slice signature = input_line(rest), comment = input_line(rest);
    if (!input_begins(comment, TRUSTED) || comment.size > COMMENT_MAX)
        return false;
    comment.size -= comment.data[comment.size - 1] == '\r';
    part->comment = input_after(comment, strlen(TRUSTED));
    return decode(signature, &part->signature, sizeof(part->signature)) &&
           decode(input_line(rest), part->comment_signature, sizeof(part->comment_signature));
}

/* minisign signs the BLAKE2b of the text, or in its legacy format the text itself. It then signs
 * that signature together with the comment. */
static bool is_signed(const struct part *part, const struct feed_key *key)
{
    uint8_t hash[crypto_generichash_BYTES_MAX], both[crypto_sign_BYTES + COMMENT_MAX];
    (void)crypto_generichash(hash, sizeof(hash), part->text.data, part->text.size, NULL, 0);
    bool legacy = memcmp(part->signature.algorithm, "Ed", 2) == 0;
    struct ppn_slice message = legacy ? part->text : ppn_slice(hash, sizeof(hash));

    memcpy(both, part->signature.ed25519, crypto_sign_BYTES);
    memcpy(both + crypto_sign_BYTES, part->comment.data, part->comment.size);
    return (legacy || memcmp(part->signature.algorithm, "ED", 2) == 0) &&
           memcmp(part->signature.key_id, key->id, sizeof(key->id)) == 0 &&
           crypto_sign_verify_detached(both, message.data, message.size, key->ed25519) == 0 &&
           crypto_sign_verify_detached(part->comment_signature, both,
                                       crypto_sign_BYTES + part->comment.size, key->ed25519) == 0;
}

enum ppn_error feed_verify(struct ppn_slice file, const struct feed_key *key,
                           struct feed_signed *found)
{
    *found = (struct feed_signed){.key = *key};
    for (struct part part; file.size <= FEED_MAX && take_part(&file, &part);) {
        bool good = is_signed(&part, &found->key);
        if (!input_begins(part.text, "ppn-feed-key ")) {
            found->text = part.text;
            if (input_trim(file).size > 0)
                break;
            return good ? PPN_OK : PPN_ERROR_SIGNATURE;
        }
        if (good && !find_key(part.text, &found->key))
            break;
        found->key_changes += good; /* the other parts predate the owner's key */
    }
    return PPN_ERROR_INVALID;
}
