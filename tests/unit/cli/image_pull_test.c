// SPDX-License-Identifier: ISC

/* The readers behind `ppn image pull`. tests/system/image/pull has the downloads. */

#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/image/catalog.h"
#include "cli/image/http.h"
#include "cli/image/published.h"
#include "lib/base/random.h"
#include "lib/input/text.h"

#define SUM   "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define OTHER "ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff"
#define REST  "\"url\": \"https://example.org/a\", \"sha256\": \"" SUM "\""

enum { ROUNDS = 500 };

static json_t *catalog;
static struct ppn_failure failure;

static void release_catalog(void)
{
    json_decref(catalog);
}

TestSuite(catalog, .fini = release_catalog);

static void load_shipped(void)
{
    cr_assert_eq(setenv("PPN_IMAGE_CATALOG", PPN_CATALOG, 1), 0);
    catalog = cli_catalog_load(&failure);
    cr_assert_not_null(catalog, "%s", failure.text);
}

static const char *meant(const char *typed)
{
    return cli_text(cli_catalog_find(catalog, typed), "name");
}

static const char *sum_of(const char *list, const char *file)
{
    static char checksum[CLI_CHECKSUM_MAX + 1];
    return cli_find_checksum(input_string(list), file, checksum) ? checksum : "";
}

static const char *newest(const char *listing, const char *pattern)
{
    static char name[CLI_FILE_NAME_MAX + 1];
    return cli_find_newest(input_string(listing), pattern, name) ? name : "";
}

Test(catalog, each_image_is_for_x86_and_comes_over_https)
{
    load_shipped();
    cr_assert_geq(json_array_size(catalog), 5);
    for (size_t i = 0; i < json_array_size(catalog); i++) {
        const char *url = cli_text(json_array_get(catalog, i), "url");
        cr_expect(strstr(url, "amd64") != NULL || strstr(url, "x86_64") != NULL, "%s", url);
        cr_expect_eq(strncmp(url, "https://", 8), 0, "%s", url);
    }
}

Test(catalog, the_names_lead_to_released_images)
{
    load_shipped();
    cr_expect_str_eq(
        cli_text(cli_catalog_find(catalog, "debian-12"), "url"),
        "https://cloud.debian.org/images/cloud/bookworm/latest/debian-12-generic-amd64.qcow2");
    cr_expect_str_eq(cli_text(cli_catalog_find(catalog, "ubuntu-24.04"), "url"),
                     "https://cloud-images.ubuntu.com/releases/noble/release/"
                     "ubuntu-24.04-server-cloudimg-amd64.img");
}

Test(catalog, mirrors_are_a_list_of_web_urls)
{
    static const char *const values[] = {"[\"http://b/a\"]", "\"http://b/a\"", "[\"b/a\"]", "[1]"};
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
        char text[256];
        json_t *own = json_array();
        int size = snprintf(text, sizeof(text),
                            "{\"images\": [{\"name\": \"a\", \"url\": \"http://a/a\", "
                            "\"checksums\": \"S\", \"mirrors\": %s}]}",
                            values[i]);
        cr_expect_eq(cli_catalog_read(own, ppn_slice(text, (size_t)size), NULL),
                     i == 0 ? PPN_OK : PPN_ERROR_INVALID, "%s", values[i]);
        json_decref(own);
    }
}

static const char *listed(const char *listing, const char *image, const char *link)
{
    char pattern[CLI_FILE_NAME_MAX + 1];
    const json_t *entry = cli_catalog_find(catalog, image);
    char *url = cli_url_follow(cli_text(entry, "url"), cli_text(entry, link));
    cr_assert_not_null(url);
    cli_url_file_name(url, pattern, sizeof(pattern));
    curl_free(url);
    return newest(listing, pattern);
}

Test(catalog, the_patterns_fit_the_file_names_of_fedora_and_alpine)
{
    static const char files[] =
        "Fedora-Cloud-45-1.4-x86_64-CHECKSUM Fedora-Cloud-Base-UEFI-UKI-45-1.4.x86_64.qcow2 "
        "Fedora-Cloud-Base-Generic-45-1.4.x86_64.qcow2 alpine-3.24.2-x86_64-tiny-r3.qcow2 "
        "alpine-3.24.2-x86_64-cloudinit-r0.qcow2 alpine-3.24.2-x86_64-cloudinit-r2.qcow2 "
        "alpine-3.24.2-x86_64-cloudinit-metal-r3.qcow2";
    load_shipped();
    cr_expect_str_eq(listed(files, "fedora-45", "url"),
                     "Fedora-Cloud-Base-Generic-45-1.4.x86_64.qcow2");
    cr_expect_str_eq(listed(files, "fedora-45", "checksums"),
                     "Fedora-Cloud-45-1.4-x86_64-CHECKSUM");
    cr_expect_str_eq(listed(files, "alpine", "url"), "alpine-3.24.2-x86_64-cloudinit-r2.qcow2");
    cr_expect_str_eq(listed(files, "alpine-3.24", "url"),
                     "alpine-3.24.2-x86_64-cloudinit-r2.qcow2");
}

Test(catalog, names_as_other_tools_write_them)
{
    load_shipped();
    cr_expect_str_eq(meant("debian"), "debian-13");
    cr_expect_str_eq(meant("Debian/12"), "debian-12");
    cr_expect_str_eq(meant("debian:latest"), "debian-13");
    cr_expect_str_eq(meant("ubuntu:24.04"), "ubuntu-24.04");
    cr_expect_str_eq(meant("alma:9"), "almalinux-9");
    cr_expect_str_eq(meant("debian:bookworm"), "debian-12");
    cr_expect_str_eq(meant("debian-1"), "");
    cr_expect_str_eq(meant(""), "");
    cr_expect_str_eq(cli_catalog_nearest(catalog, "debain-12"), "debian-12");
    cr_expect_str_eq(cli_catalog_nearest(catalog, "ubuntu2404"), "ubuntu-24.04");
    cr_expect_null(cli_catalog_nearest(catalog, "windows"));
}

Test(catalog, the_first_file_wins_and_a_name_beats_an_alias)
{
    static const char *const files[] = {
        "{\"images\": [{\"name\": \"a\", \"aliases\": [\"b\", \"c\"], " REST "}]}",
        "\xef\xbb\xbf{\"images\": [{\"name\": \"a\", \"aliases\": [\"d\"], " REST "},\r\n"
        "{\"name\": \"b\", \"aliases\": [\"c\"], " REST "}]}",
        " \n"};
    catalog = json_array();
    for (size_t i = 0; i < 3; i++)
        cr_assert_eq(cli_catalog_read(catalog, input_string(files[i]), &failure), PPN_OK);
    cr_expect_eq(json_array_size(catalog), 2);
    cr_expect_str_eq(meant("b"), "b");
    cr_expect_str_eq(meant("c"), "a");
    cr_expect_str_eq(meant("d"), "");
}

Test(catalog, a_fault_is_named_and_adds_nothing)
{
    static const char *const cases[][2] = {
        {"{\"name\": \"b\"}", "url"},
        {"{\"name\": \"B\", " REST "}", "image 2 (B): a name must"},
        {"{\"name\": \"a\", " REST "}", "the same name"},
        {"{\"name\": \"b\", \"alias\": \"c\", " REST "}", "alias"},
        {"{\"name\": \"b\", \"aliases\": \"c\", " REST "}", "a list of names"},
        {"{\"name\": \"b\", \"url\": \"http://a/b\"}", "either"},
        {"{\"name\": \"b\", \"url\": \"file:///b\", \"checksums\": \"S\"}", "must begin with"},
        {"{\"name\": \"b\", \"url\": \"http://a/b\", \"sha256\": \"12\"}", "64 hex"},
        {"\n\n", "line 3"}};
    char file[1024];
    catalog = json_array();
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        (void)snprintf(file, sizeof(file), "{\"images\": [{\"name\": \"a\", " REST "}, %s]}",
                       cases[i][0]);
        cr_expect_eq(cli_catalog_read(catalog, input_string(file), &failure), PPN_ERROR_INVALID);
        cr_expect_not_null(strstr(failure.text, cases[i][1]), "%s", failure.text);
        cr_expect_eq(json_array_size(catalog), 0);
    }
}

Test(catalog, a_damaged_file_is_read_completely_or_not_at_all)
{
    static const char good[] = "{\"images\": [{\"name\": \"a\", \"aliases\": [\"x\"], " REST
                               "}, {\"name\": \"b\", " REST "}]}";
    struct ppn_random random;
    char file[sizeof(good)];
    ppn_random_init(&random, 1);
    catalog = json_array();
    for (int round = 0; round < ROUNDS; round++) {
        memcpy(file, good, sizeof(good));
        file[ppn_random_below(&random, sizeof(good) - 1)] = (char)ppn_random_u64(&random);
        cr_assert_eq(json_array_clear(catalog), 0);
        enum ppn_error error = cli_catalog_read(catalog, ppn_slice(file, sizeof(good) - 1), NULL);
        cr_assert_eq(json_array_size(catalog), error == PPN_OK ? 2 : 0, "round %d", round);
    }
}

Test(published, the_checksum_forms_of_publishers)
{
    cr_expect_str_eq(sum_of(OTHER "  a.img.xz\n" SUM SUM "  a.img\n", "a.img"), SUM SUM);
    cr_expect_str_eq(sum_of(SUM " *a.img", "a.img"), SUM);
    cr_expect_str_eq(sum_of(SUM SUM "\n", "a.img"), SUM SUM);
    cr_expect_str_eq(sum_of("-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n\n# a.img: 5 bytes\n"
                            "SHA256 (b.img) = " OTHER "\nSHA256 (a.img) = " SUM
                            "\n-----BEGIN PGP SIGNATURE-----\n",
                            "a.img"),
                     SUM);
    cr_expect_str_eq(sum_of(SUM "  b.img\n", "a.img"), "");
    cr_expect_str_eq(sum_of(SUM "\n" OTHER "\n", "a.img"), "");
    cr_expect_str_eq(sum_of(SUM "0  a.img\n", "a.img"), "");
    cr_expect_str_eq(sum_of("SHA256 )a.img( = " SUM "\nSHA256 (a.img", "a.img"), "");
    cr_expect_str_eq(sum_of("", "a.img"), "");
}

Test(published, any_mix_of_forms_gives_each_file_its_own_sum)
{
    static const char *const between[] = {"  ", " *", "\t", "  ./"};
    static const char *const ends[] = {"\n", "\r\n", " \n\n"};
    struct ppn_random random;
    ppn_random_init(&random, 2);
    for (int round = 0; round < ROUNDS; round++) {
        char list[2048], file[16], sum[CLI_CHECKSUM_MAX + 1];
        unsigned wanted = (unsigned)ppn_random_below(&random, 12);
        size_t size = 0;
        for (unsigned i = 0; i < 12; i++) {
            const char *end = ends[ppn_random_below(&random, 3)];
            unsigned form = (unsigned)ppn_random_below(&random, 5);
            if (form == 4)
                size += (size_t)sprintf(list + size, "SHA256 (a%u) = %064X%s", i, i + 0xabc0, end);
            else
                size +=
                    (size_t)sprintf(list + size, "%064x%sa%u%s", i + 0xabc0, between[form], i, end);
        }
        (void)sprintf(file, "a%u", wanted);
        (void)sprintf(sum, "%064x", wanted + 0xabc0);
        cr_assert_str_eq(sum_of(list, file), sum, "%s", list);
    }
}

Test(published, a_listing_gives_the_highest_version_of_the_plain_image)
{
    static const char listing[] = "<a href=\"os-3.9.1-x86_64-r7.qcow2\">os-3.9.1-x86..&gt;</a>\n"
                                  "<a href='./os-3.10.2-x86_64-r1.qcow2'>\n"
                                  "<a href=\"/pub/os-3.10.2-x86_64-r0.qcow2\">\n"
                                  "os-4.0_rc1-x86_64-r0.qcow2 os-4.0-x86_64-r0.qcow2.sha512\n"
                                  "old_os-4.0-x86_64-r0.qcow2 os-4.0-aarch64-r0.qcow2";
    cr_expect_str_eq(newest(listing, "os-*-x86_64-r*.qcow2"), "os-3.10.2-x86_64-r1.qcow2");
    cr_expect_str_eq(newest(listing, "os-3.9.*-x86_64-r*.qcow2"), "os-3.9.1-x86_64-r7.qcow2");
    cr_expect_str_eq(newest(listing, "os-*-aarch64-r*.qcow2"), "os-4.0-aarch64-r0.qcow2");
    cr_expect_str_eq(newest(listing, "os-5.*-x86_64-r*.qcow2"), "");
}

Test(published, versions_compare_as_numbers_in_any_order)
{
    struct ppn_random random;
    ppn_random_init(&random, 3);
    for (int round = 0; round < ROUNDS; round++) {
        char listing[512], name[32];
        unsigned highest = 0;
        size_t size = 0;
        for (int i = 0; i < 10; i++) {
            unsigned version = (unsigned)ppn_random_below(&random, 150UL * 150);
            highest = version > highest ? version : highest;
            size +=
                (size_t)sprintf(listing + size, "\"a-%u.%u.img\"", version / 150, version % 150);
        }
        (void)sprintf(name, "a-%u.%u.img", highest / 150, highest % 150);
        cr_assert_str_eq(newest(listing, "a-*.img"), name, "%s", listing);
    }
}

Test(published, a_web_page_is_not_taken_for_a_disk)
{
    cr_expect(cli_is_web_page(input_string("\xef\xbb\xbf\r\n <!DOCTYPE html>")));
    cr_expect(cli_is_web_page(input_string("<HTML>")));
    cr_expect_not(cli_is_web_page(input_string("<<< Oracle VM VirtualBox Disk Image >>>")));
    cr_expect_not(cli_is_web_page(input_string("")));
}

Test(url, names_and_messages_hold_no_secret)
{
    static const char url[] = "https://ann:p%40ss@example.org/my%20disks/a b%2B.img?token=t#part";
    char name[32];
    struct cli cli = {.command = cli_find("image")};
    struct cli_http http;
    cli_url_file_name(url, name, sizeof(name));
    cr_expect_str_eq(name, "a b+.img");
    cr_assert_eq(cli_http_open(&cli, url, &http), CLI_OK);
    cr_expect_str_eq(http.shown, "https://example.org/my%20disks/a%20b%2B.img");
    curl_easy_cleanup(http.curl);
    cr_expect_not(cli_is_url("./http://a"));
}
