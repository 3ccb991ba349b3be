// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/keys/release_file.h"
#include "pool/keys/release.h"

static const struct keys_pool_secret secret = {{1, 2, 3}};

Test(exchange, only_the_helpers_answer_to_this_question_opens_a_share)
{
    struct keys_random random = {{1}};
    struct keys_scalar key, other, blind, again;
    struct keys_point ask, ask_again, answer;
    struct keys_pool_secret opened;
    struct keys_share share;
    cr_assert_geq(sodium_init(), 0);
    keys_random_scalar(&random, &key);
    keys_random_scalar(&random, &other);
    struct keys_point helper = keys_point_of(&key);
    cr_assert(keys_share_make(&secret, &helper, &random, &share));
    cr_assert(keys_share_ask(&share, &random, &blind, &ask));
    cr_assert(keys_share_ask(&share, &random, &again, &ask_again));
    cr_assert_not(keys_point_equal(&ask, &ask_again) || keys_point_equal(&ask, &share.point));
    cr_assert(keys_share_answer(&other, &ask, &answer));
    cr_assert_not(keys_share_open(&share, &blind, &answer, &opened));
    cr_assert(keys_share_answer(&key, &ask, &answer));
    cr_assert_not(keys_share_open(&share, &again, &answer, &opened));
    for (size_t i = 0; i < sizeof(share); i++) {
        struct keys_share changed = share;
        ((uint8_t *)&changed)[i] ^= 4;
        cr_assert_not(keys_share_open(&changed, &blind, &answer, &opened));
    }
    cr_assert(keys_share_open(&share, &blind, &answer, &opened));
    cr_assert_arr_eq(&opened, &secret, sizeof(secret));
}

Test(exchange, the_identity_and_points_that_are_not_canonical_are_refused)
{
    struct keys_random random = {{1}};
    struct keys_scalar key;
    struct keys_point bad[4] = {0}, answer;
    struct keys_share share;
    keys_random_scalar(&random, &key);
    bad[1] = keys_point_of(&key);
    bad[1].bytes[31] |= 0x80;
    bad[2].bytes[0] = 1;                   /* negative */
    memset(bad[3].bytes, 0xff, KEYS_SIZE); /* the field's prime, which is zero too */
    bad[3].bytes[0] = 0xed;
    bad[3].bytes[31] = 0x7f;
    for (size_t i = 0; i < 4; i++) {
        cr_assert_not(keys_share_answer(&key, &bad[i], &answer));
        cr_assert_not(keys_share_make(&secret, &bad[i], &random, &share));
    }
}

Test(exchange, signatures_hold_for_one_pool_and_one_visit)
{
    const struct ppn_hash network = {{1}}, other = {{2}};
    const struct ppn_node_id ant = {{1}}, bee = {{2}};
    struct keys_settings settings = {.revision = 1, .named_count = 1, .named = {{{1}}}};
    keys_settings_sign(&network, &secret, &settings, NULL);
    cr_assert(keys_settings_signed(&network, &settings, NULL) &&
              !keys_settings_signed(&other, &settings, NULL));
    struct keys_settings changed[4] = {settings, settings, settings, settings};
    changed[0].revision++;
    changed[1].by_default = true;
    changed[2].named[0] = bee;
    changed[3].pool.box[0] ^= 1;
    for (size_t i = 0; i < 4; i++)
        cr_assert_not(keys_settings_signed(&network, &changed[i], NULL));
    struct keys_signature pass = keys_pass_make(&network, &secret, &ant, 5);
    cr_assert(keys_pass_valid(&network, &settings.pool, &ant, 5, &pass));
    cr_assert_not(keys_pass_valid(&network, &settings.pool, &ant, 7, &pass));
    cr_assert_not(keys_pass_valid(&network, &settings.pool, &bee, 5, &pass));
    cr_assert_not(keys_pass_valid(&other, &settings.pool, &ant, 5, &pass));
}

static void damage(const char *path, off_t at)
{
    int fd = open(path, O_WRONLY);
    cr_assert_eq(pwrite(fd, "torn", 4, at), 4);
    close(fd);
}

Test(file, it_survives_a_torn_half_and_keeps_no_erased_key)
{
    static struct node_release_file file;
    static struct keys_stored stored, read;
    char folder[] = "/tmp/ppn-release-XXXXXX";
    uint8_t *bytes, erased[KEYS_SIZE];
    size_t size;
    cr_assert_not_null(mkdtemp(folder));
    cr_assert_eq(node_release_read(&file, folder, "release", &read, NULL), PPN_ERROR_NOT_FOUND);
    for (off_t half = 0; half <= 32768; half += 32768) {
        memset(erased, 'a' + (half != 0), KEYS_SIZE);
        memcpy(stored.release.bytes, erased, KEYS_SIZE);
        cr_assert_eq(node_release_write(&file, &stored, NULL), PPN_OK);
        damage(file.path, half + 5000);
        cr_assert_eq(node_release_read(&file, folder, "release", &read, NULL), PPN_OK);
        cr_assert_arr_eq(&read, &stored, sizeof(read));
        cr_assert(!file.in_sync && file.older == (half != 0), "the torn half is written first");
    }
    memset(&stored.release, 0, KEYS_SIZE);
    cr_assert_eq(node_release_write(&file, &stored, NULL), PPN_OK);
    cr_assert_eq(os_file_read(file.path, 1 << 20, &bytes, &size, NULL), PPN_OK);
    cr_assert_null(memmem(bytes, size, erased, KEYS_SIZE));
    free(bytes);
    damage(file.path, 40);
    damage(file.path, 32768 + 40);
    cr_assert_eq(node_release_read(&file, folder, "release", &read, NULL), PPN_ERROR_CORRUPT);
    cr_assert_eq(node_release_write(&file, &stored, NULL), PPN_OK);
    cr_assert_eq(node_release_read(&file, folder, "release", &read, NULL), PPN_OK);
    cr_assert(unlink(file.path) == 0 && rmdir(folder) == 0);
}
