// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/hash.h"
#include "services/backup/restic/restic_pieces.h"
#include "services/backup/restic/restic_snapshot.h"

enum { ROUNDS = 20000 };

static uint64_t draw(void)
{
    static uint64_t count;
    count++;
    return ppn_hash64((struct ppn_hash_key){1, 2}, ppn_slice(&count, sizeof(count)));
}

static void fill(void *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++)
        ((uint8_t *)bytes)[i] = (uint8_t)draw();
}

Test(location, each_destination_has_one_spelling)
{
    static const char *const cases[][2] = {
        {"/media/usb/ppn", "here:/media/usb/ppn"},
        {"attic:/media//./usb/Büro 2/", "attic:/media/usb/Büro 2"},
        {"sftp:anna@nas:backups/", "sftp:anna@nas:backups"},
        {"sftp://anna@nas//srv/b", "sftp:anna@nas:/srv/b"},
        {"sftp://anna@nas:22/b", "sftp:anna@nas:b"},
        {"sftp://anna@nas:2222//b", "sftp://anna@nas:2222//b"},
        {"sftp:anna@[fd00::1]:b", "sftp://anna@[fd00::1]/b"},
        {"sftp:me@example.org@nas:a@b", "sftp:me@example.org@nas:a@b"},
        {"SFTP://SHOP\\jörg@nas/~/b", "sftp:SHOP\\jörg@nas:b"},
        {" \"/media/Shop's disk/ppn\"", "here:/media/Shop's disk/ppn"},
        /* These mean what they meant to PPN 0.3.0, which may have stored them. */
        {"sftp:me@nas:2222/backups", "sftp:me@nas:2222/backups"},
        {"nfs:/media/usb ", "nfs:/media/usb "},
        {"s3:s3.example.com/bucket/", "s3:https://s3.example.com/bucket"},
        {"\\\\nas\\backup", "smb://nas/backup/ppn"},
        {"\"\\\\nas\\Büro 2\\a\\b\\\"", "smb://nas/Büro 2/a/b"},
        {"//nas/backup/", "smb://nas/backup/ppn"},
        {"SMB://[fd00::1]:1445/b/c", "smb://[fd00::1]:1445/b/c"},
        {"s3://nas:9000/b", "s3:https://nas:9000/b"},
        {"s3://s3.example.com/b", "s3:https://s3.example.com/b"},
        {"s3:https://nas:443/b/c", "s3:https://nas/b/c"},
        {"s3:http://nas:9000/b", "s3:http://nas:9000/b"}};
    struct restic_location location;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_assert_eq(restic_location_parse(cases[i][0], "here", &location, NULL), PPN_OK, "%s",
                     cases[i][0]);
        cr_assert_str_eq(location.text, cases[i][1]);
    }
}

Test(location, options_secrets_and_other_backends_are_refused)
{
    static const char *const cases[] = {"",
                                        "/",
                                        "usb",
                                        "./usb",
                                        "/media/../etc",
                                        "/a\nb",
                                        "sftp:a'b@nas:b",
                                        "sftp:a\\@nas:b",
                                        "/a\xff",
                                        "sftp:nas:b",
                                        "sftp:-oProxyCommand@nas:b",
                                        "sftp:anna@-nas:b",
                                        "sftp:a b@nas:b",
                                        "sftp:anna@nas:",
                                        "sftp:anna@nas:~bert/b",
                                        "sftp://anna:hunter2@nas/b",
                                        "sftp://anna@nas:65536/b",
                                        "s3:https://nas",
                                        "s3:https://key:hunter2@nas/b",
                                        "s3:https://nas/b?x",
                                        "smb://anna:hunter2@nas/b",
                                        "smb://nas/b/../c",
                                        "smb://nas/b,user=x:c",
                                        "smb://-nas/b",
                                        "rclone:remote:b",
                                        "rest:http://nas/b",
                                        "https://nas/b"};
    struct restic_location location;
    struct ppn_failure failure;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_assert_eq(restic_location_parse(cases[i], "here", &location, &failure),
                     PPN_ERROR_INVALID, "%s", cases[i]);
        cr_assert_null(strstr(failure.text, "hunter2"));
    }
}

Test(location, a_refusal_names_the_wrong_part)
{
    static const char *const cases[][2] = {{"sftp:nas:b", "user is missing"},
                                           {"sftp:a,b@nas:b", "the user may"},
                                           {"sftp://a:b@nas/b", "password"},
                                           {"sftp:a@n s:b", "the host"},
                                           {"sftp:a@nas/b", "colon"},
                                           {"sftp://a@nas:b", "the port"},
                                           {"sftp:a@nas", "folder is missing"},
                                           {"a@nas:b", "must begin with sftp:"},
                                           {"s3://bucket/b", "provider's server"},
                                           {"s3://my.bucket/b", "https:// and"},
                                           {"s3:https://b.s3.example.com", "host name begins"},
                                           {"s3:https://nas", "bucket is missing"},
                                           {"https://nas/b", "s3: is missing"},
                                           {"\\\\nas", "share is missing"},
                                           {"\\nasbackup", "two backslashes"},
                                           {"nfs://nas/b", "mounted"},
                                           {"E:\\b", "Windows"}};
    struct restic_location location;
    struct ppn_failure failure;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_assert_neq(restic_location_parse(cases[i][0], "", &location, &failure), PPN_OK);
        cr_assert_not_null(strstr(failure.text, cases[i][1]), "%s", failure.text);
    }
}

Test(location, nothing_is_made_where_the_meaning_is_in_doubt)
{
    static const struct {
        const char *typed;
        bool refused, noted;
    } cases[] = {{"sftp:a@nas:2222/b", true, false},    {"sftp:a@nas:22:/b", true, false},
                 {"sftp:a@nas:2222", true, false},      {"/media/usb ", true, false},
                 {"sftp:a@nas:./2222/b", false, false}, {"sftp:a@nas:2026-b", false, false},
                 {"sftp://a@nas:2/srv/b", false, true}, {"sftp://a@nas:2//srv", false, false},
                 {"sftp://a@nas/~/b", false, false},    {"/2222/b", false, false},
                 {"smb://nas/a%20b", true, false},      {"sftp://a@nas//B%C3%BCro", true, false},
                 {"smb://nas/a%20b/./", false, false},  {"//nas/a%20b", false, false},
                 {"smb://nas/100%", false, false}};
    struct restic_location location;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *typed = cases[i].typed;
        cr_assert_eq(restic_location_parse(typed, "", &location, NULL), PPN_OK, "%s", typed);
        cr_assert_eq(restic_location_check_new(typed, &location, NULL) != PPN_OK, cases[i].refused,
                     "%s", typed);
        cr_assert_eq(restic_location_seems_absolute(typed, &location), cases[i].noted, "%s", typed);
    }
}

Test(repo, keeps_the_first_version_while_older_nodes_can_use_it)
{
    static struct restic_repository repo = {.password = "p"}, read;
    static const struct {
        const char *location, *ca;
        int version;
    } cases[] = {{"sftp:a@nas:2222/b", "", 1}, {"s3:nas/b", "", 1},    {"s3:nas/b", "PEM", 2},
                 {"sftp:a@b@nas:b", "", 2},    {"smb://nas/b", "", 2}, {"n:/a'b", "", 2}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_assert_eq(restic_location_parse(cases[i].location, "", &repo.location, NULL), PPN_OK);
        cr_assert(ppn_text_copy(repo.ca, sizeof(repo.ca), cases[i].ca));
        json_t *stored = restic_repository_json(&repo);
        cr_assert_eq(json_integer_value(json_object_get(stored, "version")), cases[i].version);
        cr_assert(restic_repository_read(stored, &read));
        cr_assert_str_eq(read.ca, cases[i].ca);
        json_decref(stored);
    }
}

Test(location, its_spelling_reads_back_the_same)
{
    static const char *const starts[] = {"/",   "n:/",        "sftp:a@b", "sftp://a@",
                                         "s3:", "s3:http://", "smb://",   "\\\\a\\"};
    static const char *const parts[] = {"/", "/",     ".", ":", "a", "b", "22",
                                        "7", "[::1]", "~", " ", "@", "'", "\\"};
    unsigned valid = 0;
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct restic_location first, second;
        char text[128];
        size_t size = (size_t)snprintf(text, sizeof(text), "%s", starts[draw() % 8]);
        for (uint64_t count = draw() % 8; count > 0; count--)
            size += (size_t)snprintf(text + size, sizeof(text) - size, "%s", parts[draw() % 14]);
        if (restic_location_parse(text, "here", &first, NULL) != PPN_OK)
            continue;
        valid++;
        cr_assert_eq(restic_location_parse(first.text, "", &second, NULL), PPN_OK, "%s", text);
        cr_assert_arr_eq(&first, &second, sizeof(first), "%s", text);
    }
    cr_assert_gt(valid, ROUNDS / 20);
}

Test(snapshot, tags_keep_everything_and_each_is_needed)
{
    struct restic_snapshot made = {.format = 1,
                                   .unix_ms = 1790000000123,
                                   .data_bytes = 5 << 20,
                                   .sequence = 3},
                           read;
    fill(&made.pool, sizeof(made.pool));
    fill(&made.vm, sizeof(made.vm));
    fill(&made.point, sizeof(made.point));
    fill(&made.checksums, sizeof(made.checksums));
    memset(made.id, 'a', RESTIC_ID_TEXT - 1);
    memset(made.name, 'w', PPN_NAME_MAX);
    json_t *entry = restic_snapshot_json(&made), *tags = json_object_get(entry, "tags");
    cr_assert(restic_snapshot_read(entry, &read));
    cr_assert_arr_eq(&made, &read, offsetof(struct restic_snapshot, complete) + 1);
    for (size_t i = 0; i < json_array_size(tags); i++) {
        json_t *without = json_deep_copy(entry);
        json_array_remove(json_object_get(without, "tags"), i);
        cr_assert_not(restic_snapshot_read(without, &read));
        json_decref(without);
    }
    json_array_append_new(tags, json_string("completely-broken"));
    json_array_append_new(tags, json_string("filled=1048576"));
    cr_assert(restic_snapshot_read(entry, &read) && !read.complete && read.filled_bytes == 1 << 20);
    json_array_append_new(tags, json_string("complete"));
    cr_assert(restic_snapshot_read(entry, &read) && read.complete && read.filled_bytes == 0);
    json_decref(entry);

    made.origin = (struct restic_origin){made.point, made.unix_ms - 1};
    entry = restic_snapshot_json(&made);
    cr_assert(restic_snapshot_read(entry, &read));
    cr_assert_arr_eq(&made.origin, &read.origin, sizeof(made.origin));
    json_decref(entry);
}

Test(pieces, a_path_names_one_piece)
{
    for (unsigned round = 0; round < ROUNDS; round++) {
        uint32_t number = round < VM_FIRMWARE_STATES ? RESTIC_FIRMWARE_PIECE + round
                                                     : (uint32_t)(draw() % RESTIC_PIECES_MAX),
                 again;
        char path[RESTIC_PIECE_PATH];
        struct vm_checksum sum, read;
        fill(&sum, sizeof(sum));
        restic_piece_path(number, &sum, path);
        cr_assert(restic_piece_parse(path, &again, &read));
        cr_assert(again == number && vm_checksum_matches(&sum, &read));
        char *changed = &path[draw() % strlen(path)];
        *changed = (char)(*changed ^ (1 << draw() % 7));
        cr_assert(!restic_piece_parse(path, &again, &read) || again != number ||
                  !vm_checksum_matches(&sum, &read));
    }
}

Test(pieces, a_tar_header_names_no_more_than_a_piece)
{
    for (unsigned round = 0; round < ROUNDS; round++) {
        char header[RESTIC_TAR_BLOCK] = "", path[RESTIC_PIECE_PATH];
        size_t length = draw() % 100, size = draw() % (2 * (size_t)RESTIC_PIECE_BYTES), read;
        memset(header, 'p', length);
        (void)snprintf(header + 124, 12, "%011zo", size);
        bool valid = restic_tar_parse((const uint8_t *)header, path, &read);
        cr_assert_eq(valid, size <= RESTIC_PIECE_BYTES);
        cr_assert(!valid || (read == size && strlen(path) == (length < sizeof(path) ? length : 0)));
        header[124 + draw() % 11] = '8';
        cr_assert_not(restic_tar_parse((const uint8_t *)header, path, &read));
    }
}

static bool is_present(void *, struct ppn_slice id)
{
    return id.size == strlen("present");
}

Test(pieces, a_folder_counts_only_if_all_its_pieces_have_their_data)
{
    static const char *const contents[] = {
        "[\"present\"]", "[\"present\",\"present\"]", "[]", "null",
        "[\"lost\"]",    "[\"present\",\"lost\"]"};
    enum { INTACT = 2, CONTENTS = 6, FILES = 4, FIRST = 3 * RESTIC_FOLDER_PIECES };
    struct restic_pieces *pieces = calloc(1, sizeof(*pieces));

    for (unsigned round = 0; round < ROUNDS / 10; round++) {
        char text[1024] = "{\"nodes\":[", path[RESTIC_PIECE_PATH];
        struct vm_checksum sums[FILES];
        bool intact = true;

        fill(sums, sizeof(sums));
        for (uint32_t i = 0; i < FILES; i++) {
            uint64_t content = draw() % (draw() % 4 == 0 ? CONTENTS : INTACT);
            intact &= content < INTACT;
            restic_piece_path(FIRST + i, &sums[i], path);
            (void)snprintf(text + strlen(text), sizeof(text) - strlen(text),
                           "{\"name\":\"%s\",\"type\":\"file\",\"content\":%s}%s",
                           strrchr(path, '/') + 1, contents[content], i + 1 < FILES ? "," : "]}");
        }

        struct ppn_slice tree = ppn_slice(text, strlen(text));
        cr_assert_eq(restic_pieces_add_folder(pieces, 2, tree, is_present, NULL), 0);
        cr_assert_eq(restic_pieces_add_folder(pieces, 3, tree, is_present, NULL),
                     intact ? FILES : 0, "%s", text);
        cr_assert_arr_eq(&pieces->checksums[FIRST], sums, sizeof(sums));
    }
    free(pieces);
}

/* The values are those of b2sum. Stored backups depend on them. */
Test(pieces, sums_are_as_the_format_says)
{
    struct restic_pieces *pieces = calloc(1, sizeof(*pieces));
    struct vm_checksum sum = vm_checksum_of(ppn_slice("abc", 3));
    char hex[PPN_HEX_MAX], path[RESTIC_PIECE_PATH];
    uint32_t count;
    restic_piece_path(1025, &sum, path);
    cr_assert_str_eq(path, "disk/1/1025.cf4ab791c62b8d2b2109c90275287816");
    restic_pieces_set(pieces, RESTIC_FIRMWARE_PIECE, &sum);
    restic_pieces_set(pieces, 1025, &sum);
    restic_pieces_set(pieces, 2000, &sum);
    restic_pieces_cut(pieces, 2000);
    struct ppn_hash digest = restic_pieces_digest(pieces, &count);
    ppn_hex(digest.bytes, sizeof(digest.bytes), hex);
    cr_assert_eq(count, 2);
    cr_assert_str_eq(hex, "f66e22a6c930655fb7ab63d52ce079e6eb2293b5ab57e959b6ae35a8c5946fb7");
    free(pieces);
}
