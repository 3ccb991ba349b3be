// SPDX-License-Identifier: ISC

/* ppn-certify creates keys and certificates, so that the daemon needs no OpenSSL. It reads one JSON
 * object on standard input, and writes one. Keys and certificates are PEM.
 *
 *   {"now_unix_s","pool"}                           {"name","root","sha256","sha1","issuer","key"}
 *   {"now_unix_s","authority","name"}               {"root","chain","key"}
 *   {"now_unix_s","authority","name","public_key"}  {"root","chain"}
 *
 * "authority" is the first answer, "name" a label below .ppn, and "public_key" DER in hex. */

#include <jansson.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/os/os_process.h"

enum {
    AUTHORITY_DAYS = 20 * 365,
    SERVER_DAYS = 7,
    BACKDATED_DAYS = 1, /* for a client whose clock is behind */
    SERIAL_BITS = 127,
    TEXT_MAX = 128
};

/* A type of name that the constraints do not mention would be unrestricted, so all IP addresses are
 * excluded. The purpose serverAuth rules out signatures on mail and on programs. */
#define CONSTRAINTS "critical,permitted;DNS:ppn,excluded;IP:0.0.0.0/0.0.0.0,excluded;IP:::/::"

struct party {
    X509 *certificate;
    EVP_PKEY *key;
};

static time_t now;

/* Any failure ends the program, so no caller has anything to undo. */
static void need(bool success, const char *what)
{
    if (success)
        return;
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    (void)fprintf(stderr, "cannot %s: %s\n", what, reason != NULL ? reason : "bad input");
    _Exit(EXIT_FAILURE);
}

static void free_party(struct party party)
{
    X509_free(party.certificate);
    EVP_PKEY_free(party.key);
}

/* ---- certificates ---- */

/* P-256, because browsers accept no certificate with Ed25519. */
static EVP_PKEY *new_key(void)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");
    need(key != NULL, "create a key");
    return key;
}

static struct party begin(EVP_PKEY *key, const char *field, const char *subject, int days)
{
    X509 *certificate = X509_new();
    BIGNUM *serial = BN_new();
    need(certificate != NULL && serial != NULL && X509_set_version(certificate, X509_VERSION_3) &&
             BN_rand(serial, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
             BN_to_ASN1_INTEGER(serial, X509_get_serialNumber(certificate)) != NULL &&
             X509_time_adj_ex(X509_getm_notBefore(certificate), -BACKDATED_DAYS, 0, &now) != NULL &&
             X509_time_adj_ex(X509_getm_notAfter(certificate), days, 0, &now) != NULL &&
             X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), field, MBSTRING_UTF8,
                                        (const uint8_t *)subject, -1, -1, 0) &&
             X509_set_pubkey(certificate, key),
         "create a certificate");
    BN_free(serial);
    return (struct party){certificate, key};
}

static void extend(struct party subject, struct party issuer, int nid, const char *value)
{
    X509V3_CTX context = {0};
    X509V3_set_ctx(&context, issuer.certificate, subject.certificate, NULL, NULL, 0);
    X509_EXTENSION *extension = X509V3_EXT_nconf_nid(NULL, &context, nid, value);
    need(extension != NULL && X509_add_ext(subject.certificate, extension, -1), "add an extension");
    X509_EXTENSION_free(extension);
}

static void sign(struct party subject, struct party issuer)
{
    need(X509_set_issuer_name(subject.certificate, X509_get_subject_name(issuer.certificate)),
         "name the issuer");
    extend(subject, issuer, NID_ext_key_usage, "serverAuth");
    extend(subject, issuer, NID_subject_key_identifier, "hash");
    if (subject.certificate != issuer.certificate)
        extend(subject, issuer, NID_authority_key_identifier, "keyid:always");
    need(X509_sign(subject.certificate, issuer.key, EVP_sha256()) > 0, "sign");
}

static void sign_authority(struct party subject, struct party issuer, const char *basic_constraints)
{
    extend(subject, issuer, NID_basic_constraints, basic_constraints);
    extend(subject, issuer, NID_key_usage, "critical,keyCertSign,cRLSign");
    extend(subject, issuer, NID_name_constraints, CONSTRAINTS);
    sign(subject, issuer);
}

/* ---- text ---- */

/* Each of the three arguments may be NULL. */
static json_t *pem(X509 *first, X509 *second, EVP_PKEY *key)
{
    char *text;
    BIO *out = BIO_new(BIO_s_mem());
    need(out != NULL && (first == NULL || PEM_write_bio_X509(out, first)) &&
             (second == NULL || PEM_write_bio_X509(out, second)) &&
             (key == NULL || PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL)),
         "write PEM");
    size_t size = (size_t)BIO_get_mem_data(out, &text);
    json_t *json = json_stringn(text, size);
    BIO_free(out);
    return json;
}

static json_t *fingerprint(const X509 *certificate, const EVP_MD *type)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    char text[2 * EVP_MAX_MD_SIZE + 1];
    unsigned size = 0;
    need(X509_digest(certificate, type, digest, &size), "hash the root");
    ppn_hex(digest, size, text);
    return json_string(text);
}

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    need(text != NULL, "read the order");
    return text;
}

static struct party read_issuer(const json_t *authority)
{
    BIO *certificate = BIO_new_mem_buf(text_of(authority, "issuer"), -1);
    BIO *key = BIO_new_mem_buf(text_of(authority, "key"), -1);
    need(certificate != NULL && key != NULL, "read the authority");
    struct party issuer = {PEM_read_bio_X509(certificate, NULL, NULL, NULL),
                           PEM_read_bio_PrivateKey(key, NULL, NULL, NULL)};
    need(issuer.certificate != NULL && issuer.key != NULL &&
             X509_check_private_key(issuer.certificate, issuer.key),
         "read the authority");
    BIO_free(certificate);
    BIO_free(key);
    return issuer;
}

static EVP_PKEY *read_public_key(const char *hex)
{
    long size = 0;
    uint8_t *bytes = OPENSSL_hexstr2buf(hex, &size);
    const uint8_t *at = bytes;
    EVP_PKEY *key = bytes != NULL ? d2i_PUBKEY(NULL, &at, size) : NULL;
    need(key != NULL, "read the public key");
    OPENSSL_free(bytes);
    return key;
}

/* ---- orders ---- */

/* The root signs one intermediate, and its key is then discarded. So the constraints also apply in
 * a client that ignores the constraints of a root. */
static json_t *make_authority(const char *pool)
{
    char name[TEXT_MAX], issuer_name[TEXT_MAX + 16];
    uint32_t tag = 0; /* distinguishes this root from an earlier one in a device's list */
    need(RAND_bytes((uint8_t *)&tag, sizeof(tag)) == 1, "generate a random number");
    (void)snprintf(name, sizeof(name), "PPN %.32s %08x", pool, tag);
    (void)snprintf(issuer_name, sizeof(issuer_name), "%s intermediate", name);
    struct party root = begin(new_key(), "CN", name, AUTHORITY_DAYS);
    struct party issuer = begin(new_key(), "CN", issuer_name, AUTHORITY_DAYS);
    sign_authority(root, root, "critical,CA:TRUE,pathlen:1");
    sign_authority(issuer, root, "critical,CA:TRUE,pathlen:0");
    json_t *answer =
        json_pack("{ss so so so so so}", "name", name, "root", pem(root.certificate, NULL, NULL),
                  "sha256", fingerprint(root.certificate, EVP_sha256()), "sha1",
                  fingerprint(root.certificate, EVP_sha1()), "issuer",
                  pem(issuer.certificate, NULL, NULL), "key", pem(NULL, NULL, issuer.key));
    free_party(root);
    free_party(issuer);
    return answer;
}

static json_t *certify(const json_t *authority, const char *label, const char *public_key)
{
    char host[TEXT_MAX], alternative[TEXT_MAX + 8];
    need(ppn_name_valid(label), "use this name");
    bool fits = snprintf(host, sizeof(host), "%s.ppn", label) <= ub_common_name;
    (void)snprintf(alternative, sizeof(alternative), "DNS:%s", host);
    struct party issuer = read_issuer(authority);
    struct party server = begin(public_key != NULL ? read_public_key(public_key) : new_key(),
                                fits ? "CN" : "OU", fits ? host : label, SERVER_DAYS);
    extend(server, issuer, NID_basic_constraints, "critical,CA:FALSE");
    extend(server, issuer, NID_key_usage, "critical,digitalSignature");
    extend(server, issuer, NID_subject_alt_name, alternative);
    sign(server, issuer);
    json_t *answer = json_pack("{ss so so*}", "root", text_of(authority, "root"), "chain",
                               pem(server.certificate, issuer.certificate, NULL), "key",
                               public_key == NULL ? pem(NULL, NULL, server.key) : NULL);
    free_party(server);
    free_party(issuer);
    return answer;
}

int main(void)
{
    need(!os_process_is_root() || os_process_become(OS_NOBODY, NULL) == PPN_OK,
         "drop root privileges");
    os_process_harden();
    json_t *order = json_loadf(stdin, 0, NULL);
    const json_t *authority = json_object_get(order, "authority");
    now = (time_t)json_integer_value(json_object_get(order, "now_unix_s"));
    need(now > 0, "read the order");
    json_t *answer = authority == NULL
                         ? make_authority(text_of(order, "pool"))
                         : certify(authority, text_of(order, "name"),
                                   json_string_value(json_object_get(order, "public_key")));
    need(answer != NULL && json_dumpf(answer, stdout, JSON_COMPACT) == 0 && fflush(stdout) == 0,
         "write the answer");
    /* LeakSanitizer cannot inspect a hardened process, and would fail it at a normal exit. */
    _Exit(EXIT_SUCCESS);
}
