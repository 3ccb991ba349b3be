// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/api_views.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/image/catalog.h"
#include "cli/image/download_cache.h"
#include "cli/image/http.h"
#include "cli/image/image_add.h"
#include "cli/image/published.h"
#include "cli/image/pull.h"
#include "lib/input/text.h"

enum { RECEIPT_MAX = 2 * CLI_CHECKSUM_MAX };

/* The publisher's current file. Its checksum comes from the same publisher: that detects a damaged
 * download, but is only as trustworthy as the publisher's certificate. */
struct release {
    char *url; /* for curl_free */
    char checksum[CLI_CHECKSUM_MAX + 1];
};

/* Follows the link. A '*' in the file's name becomes the highest version in its folder. */
static int locate(const struct cli *cli, const char *base, const char *link, char **url)
{
    char pattern[CLI_FILE_NAME_MAX + 1], name[CLI_FILE_NAME_MAX + 1], *listing = NULL;
    *url = cli_url_follow(base, link);
    if (*url == NULL)
        return cli_http_fail(cli, "the image catalog has a malformed URL for this image");
    cli_url_file_name(*url, pattern, sizeof(pattern));
    if (strchr(pattern, '*') == NULL)
        return CLI_OK;
    char *folder = cli_url_follow(*url, "./");
    int code = cli_http_text(cli, folder != NULL ? folder : "", &listing);
    if (code == CLI_OK && !cli_find_newest(input_string(listing), pattern, name))
        code = cli_fail(cli, PPN_ERROR_IO, PPN_NEXT(ADD_IMAGE_URL),
                        "the publisher lists no file like %s. Upgrade ppn, or find the file "
                        "in a browser and use {next}",
                        pattern);
    curl_free(*url);
    *url = code == CLI_OK ? cli_url_follow(folder, name) : NULL;
    curl_free(folder);
    free(listing);
    return code == CLI_OK && *url == NULL ? cli_http_fail(cli, "out of memory") : code;
}

static int read_checksum(const struct cli *cli, const char *link, struct release *release)
{
    char file[CLI_FILE_NAME_MAX + 1], beside[2 * CLI_FILE_NAME_MAX], *url = NULL, *list = NULL;
    cli_url_file_name(release->url, file, sizeof(file));
    if (input_begins(input_string(link), CLI_CATALOG_FILE_MARK)) {
        (void)snprintf(beside, sizeof(beside), "%s%s", file, link + strlen(CLI_CATALOG_FILE_MARK));
        link = beside;
    }
    int code = locate(cli, release->url, link, &url);
    if (code == CLI_OK)
        code = cli_http_text(cli, url, &list);
    if (code == CLI_OK && cli_is_web_page(input_string(list)))
        code = cli_http_fail(cli,
                             "the server returned a web page instead of the checksum of %s. Does "
                             "this network require a login first?",
                             file);
    else if (code == CLI_OK && !cli_find_checksum(input_string(list), file, release->checksum))
        code = cli_fail(cli, PPN_ERROR_IO, PPN_NEXT(ADD_IMAGE_URL),
                        "the publisher's checksum file does not name %s. Upgrade ppn, or find "
                        "the file in a browser and use {next}",
                        file);
    curl_free(url);
    free(list);
    return code;
}

static int find_release(const struct cli *cli, const json_t *entry, const char *url,
                        const char *sha256, struct release *release)
{
    int code = locate(cli, url, url, &release->url);
    (void)ppn_text_copy(release->checksum, sizeof(release->checksum),
                        sha256 != NULL ? sha256 : cli_text(entry, "sha256"));
    if (code == CLI_OK && release->checksum[0] == '\0')
        code = read_checksum(cli, cli_text(entry, "checksums"), release);
    return code;
}

static json_t *image_named(const json_t *images, const char *name, bool here)
{
    for (size_t i = 0; i < json_array_size(images); i++) {
        json_t *image = json_array_get(images, i);
        if (strcmp(cli_text(image, "name"), name) == 0 && (!here || cli_flag(image, "here")))
            return image;
    }
    return NULL;
}

/* False also if the node does not answer: the caller's own request will say why. */
static bool pool_lacks(struct cli *cli, const char *name)
{
    json_t *images = cli_fetch_list(cli, "/v1/images");
    bool lacks = images != NULL && image_named(images, name, false) == NULL;
    json_decref(images);
    return lacks;
}

/* Adding may unpack or convert a file, so the image's hash need not be the publisher's. A receipt
 * in the cache pairs the two. Returns this node's image, which the caller releases, or NULL. */
static json_t *make_receipt(struct cli *cli, const char *name, const struct release *release,
                            char receipt[static RECEIPT_MAX])
{
    json_t *images = cli_fetch_list(cli, "/v1/images");
    json_t *image = json_incref(image_named(images, name, true));
    memset(receipt, 0, RECEIPT_MAX);
    (void)snprintf(receipt, RECEIPT_MAX, "%s %s", release->checksum, cli_text(image, "sha256"));
    json_decref(images);
    return image;
}

static bool report_if_current(struct cli *cli, const char *name, const struct release *release,
                              int receipt_fd)
{
    char wanted[RECEIPT_MAX], stored[RECEIPT_MAX] = "";
    json_t *image = make_receipt(cli, name, release, wanted);
    bool current = image != NULL && !cli_flag(image, "damaged") &&
                   pread(receipt_fd, stored, RECEIPT_MAX, 0) == RECEIPT_MAX &&
                   memcmp(stored, wanted, RECEIPT_MAX) == 0;
    if (current && cli->json)
        cli_print_json(json_pack("{s:O}", "image", image));
    else if (current)
        (void)printf("%s is here, and up to date\n", name);
    json_decref(image);
    return current;
}

static int download_and_add(struct cli *cli, const char *name, const struct release *release,
                            int receipt_fd, bool *server_failed)
{
    char receipt[RECEIPT_MAX];
    struct cli_image_request request = {.name = name, .source = name, .sha256 = release->checksum};
    int code = cli_image_add_url(cli, release->url, request, server_failed);
    if (code != CLI_OK)
        return code;
    json_decref(make_receipt(cli, name, release, receipt));
    if (pwrite(receipt_fd, receipt, RECEIPT_MAX, 0) != RECEIPT_MAX)
        (void)fputs("The cache is full, so the next pull will download it again.\n", stderr);
    return CLI_OK;
}

/* Each server gives its own checksum, since a mirror may still have the build before. If all fail,
 * the exit code is that of the first. */
static int pull_from_any(struct cli *cli, const json_t *entry, const char *name, const char *sha256,
                         int receipt_fd)
{
    const json_t *mirrors = json_object_get(entry, "mirrors");
    const char *url = cli_text(entry, "url");
    int first_code = CLI_OK;
    for (size_t next = 0;; next++) {
        struct release release = {0};
        bool server_failed = true;
        int code = find_release(cli, entry, url, sha256, &release);
        if (code == CLI_OK && !report_if_current(cli, name, &release, receipt_fd))
            code = download_and_add(cli, name, &release, receipt_fd, &server_failed);
        curl_free(release.url);
        if (code == CLI_OK || !server_failed)
            return code;
        first_code = next == 0 ? code : first_code;
        url = json_string_value(json_array_get(mirrors, next));
        if (url == NULL)
            return first_code;
        (void)fprintf(stderr, "Trying another server for %s.\n", name);
    }
}

/* The receipt's lock makes a second pull of the name wait, and then find the image. */
static int pull(struct cli *cli, const json_t *entry, const char *as, const char *sha256)
{
    char file[PPN_NAME_MAX + CLI_TEXT_MAX], path[OS_PATH_MAX];
    const char *name = as != NULL ? as : cli_text(entry, "name");
    int code = CLI_OK;
    json_t *answer = cli_call(cli, API_GET, "/v1/images", NULL, NULL, &code);
    json_decref(answer);
    if (code != CLI_OK)
        return code; /* before a long download that nobody would take */
    (void)snprintf(file, sizeof(file), "%s.receipt", name);
    int receipt_fd = cli_cache_open(cli, file, path);
    if (receipt_fd < 0)
        return CLI_FAILED;
    code = pull_from_any(cli, entry, name, sha256, receipt_fd);
    (void)close(receipt_fd);
    return cli_finish(code);
}

static void print_entry(struct cli_table *table, const json_t *entry)
{
    char text[CLI_CELL_MAX + 1] = "";
    struct ppn_writer writer = ppn_writer(text, CLI_CELL_MAX);
    const json_t *aliases = json_object_get(entry, "aliases");
    for (size_t i = 0; i < json_array_size(aliases); i++) {
        ppn_write(&writer, input_string(i > 0 ? " " : ""));
        ppn_write(&writer, input_string(json_string_value(json_array_get(aliases, i))));
    }
    cli_cell(table, CLI_BOLD, "%s", cli_text(entry, "name"));
    cli_cell(table, CLI_DIM, "%s", text);
    cli_cell(table, CLI_PLAIN, "%s", cli_text(entry, "description"));
}

/* URLs are left out, because an owner's may hold passwords. */
static int list(const struct cli *cli, const json_t *catalog)
{
    static const char *const heads[] = {"NAME", "ALIASES", "DESCRIPTION"};
    struct cli_table table;
    if (cli->json) {
        json_t *entries = json_array();
        for (size_t i = 0; i < json_array_size(catalog); i++) {
            const json_t *entry = json_array_get(catalog, i);
            json_t *aliases = json_incref(json_object_get(entry, "aliases"));
            (void)json_array_append_new(
                entries, json_pack("{s:s,s:o,s:s}", "name", cli_text(entry, "name"), "aliases",
                                   aliases != NULL ? aliases : json_array(), "description",
                                   cli_text(entry, "description")));
        }
        cli_print_json(json_pack("{s:i,s:o}", "schema", API_SCHEMA, "catalog", entries));
        return cli_finish(CLI_OK);
    }
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < json_array_size(catalog); i++)
        print_entry(&table, json_array_get(catalog, i));
    cli_table_print(cli, &table, stdout);
    return cli_finish(CLI_OK);
}

static int unknown(const struct cli *cli, const json_t *catalog, const char *name)
{
    const char *nearest = cli_catalog_nearest(catalog, name);
    if (cli_is_url(name))
        (void)cli_http_fail(cli, "pull needs a name; for a URL use \"ppn image add URL\"");
    else if (json_array_size(catalog) == 0)
        (void)cli_fail(cli, PPN_ERROR_IO, PPN_NEXT(ADD_IMAGE_URL),
                       "the image catalog is empty or missing. Unset PPN_IMAGE_CATALOG, "
                       "or install ppn again; or use {next}");
    else
        (void)cli_fail(
            cli, PPN_ERROR_NOT_FOUND, PPN_NEXT_OR(PPN_STEP(LIST_CATALOG), PPN_STEP(ADD_IMAGE_URL)),
            "\"%s\" is not known here. %s%s%s{next} lists the names; {other} adds any other image",
            name, nearest != NULL ? "Did you mean " : "", nearest != NULL ? nearest : "",
            nearest != NULL ? "? " : "");
    return CLI_NOT_FOUND;
}

int cli_image_pull(struct cli *cli, const char *name, const char *as, const char *sha256)
{
    struct ppn_failure failure;
    json_t *catalog = cli_catalog_load(&failure);
    if (catalog == NULL)
        return cli_http_fail(cli, "%s", failure.text);
    const json_t *entry = name != NULL ? cli_catalog_find(catalog, name) : NULL;
    int code = CLI_OK;
    if (name == NULL)
        code = list(cli, catalog);
    else
        code = entry != NULL ? pull(cli, entry, as, sha256) : unknown(cli, catalog, name);
    json_decref(catalog);
    return code;
}

int cli_image_pull_aside(struct cli *cli, const char *name)
{
    bool json = cli->json;
    (void)fflush(stdout);
    int output = dup(STDOUT_FILENO);
    if (output < 0)
        return cli_http_fail(cli, "standard output is closed");
    (void)fprintf(stderr, "No machine has %s yet; downloading it.\n", name);
    (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    cli->json = false;
    int code = cli_image_pull(cli, name, NULL, NULL);
    cli->json = json;
    (void)dup2(output, STDOUT_FILENO);
    (void)close(output);
    return code;
}

bool cli_image_can_pull(const char *name)
{
    json_t *catalog = cli_catalog_load(NULL);
    const json_t *entry = cli_catalog_find(catalog, name);
    bool known = entry != NULL && strcmp(cli_text(entry, "name"), name) == 0;
    json_decref(catalog);
    return known;
}

bool cli_image_needs_pull(struct cli *cli, const char *name)
{
    struct ppn_failure failure;
    json_t *catalog = cli_catalog_load(&failure);
    /* A broken catalog must not stop the images that the pool has. */
    if (catalog == NULL && pool_lacks(cli, name))
        (void)cli_http_fail(cli, "%s", failure.text);
    json_decref(catalog);
    return cli_image_can_pull(name) && pool_lacks(cli, name);
}

const char *cli_image_full_name(struct cli *cli, const char *typed,
                                char name[static PPN_NAME_MAX + 1])
{
    json_t *catalog = cli_catalog_load(NULL);
    (void)ppn_text_copy(name, PPN_NAME_MAX + 1, cli_text(cli_catalog_find(catalog, typed), "name"));
    json_decref(catalog);
    bool short_form = name[0] != '\0' && strcmp(name, typed) != 0;
    return short_form && (!ppn_image_name_valid(typed) || pool_lacks(cli, typed)) ? name : typed;
}
