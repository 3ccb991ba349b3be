// SPDX-License-Identifier: ISC
#include "services/backup/s3/s3_address.h"

#include <stdio.h>
#include <string.h>

#include "lib/input/text.h"

#define AMAZON    ".amazonaws.com"
#define DUALSTACK "s3.dualstack."

static struct ppn_slice host_of(const char *url)
{
    const char *host = strchrnul(url, '/') + strlen("//");
    return ppn_slice(host, strcspn(host, "/"));
}

static const char *path_of(const char *url)
{
    struct ppn_slice host = host_of(url);
    return (const char *)host.data + host.size;
}

static int scheme_size(const char *url)
{
    return (int)((const char *)host_of(url).data - url);
}

/* A name such as eu-west-1 or us-gov-east-1. Its first part has two letters, which tells it from
 * fips-us-gov-west-1 and external-1. */
static bool is_amazon_region(struct ppn_slice name)
{
    return name.size >= strlen("eu-x-1") && input_find(name, "-") == 2 &&
           input_only(name, "abcdefghijklmnopqrstuvwxyz-" INPUT_DIGITS) &&
           input_only(input_after(name, name.size - 1), INPUT_DIGITS);
}

/* Amazon's FIPS, accelerated and private endpoints do not count, since the owner chose them on
 * purpose. */
static bool is_amazon(struct ppn_slice host)
{
    static const char *const starts[] = {DUALSTACK, "s3.", "s3-"};
    struct ppn_slice name = ppn_slice(host.data, input_find(host, AMAZON));
    if (!input_is(input_after(host, name.size), AMAZON))
        return false;

    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++)
        if (input_begins(name, starts[i]) && is_amazon_region(input_after(name, strlen(starts[i]))))
            return true;
    return input_is(name, "s3") || input_is(name, "s3-external-1");
}

bool s3_endpoint(const char *url, const char *region, char endpoint[static S3_URL_TEXT])
{
    bool regional = is_amazon(host_of(url)) && is_amazon_region(input_string(region));

    if (regional)
        (void)snprintf(endpoint, S3_URL_TEXT, "%.*s%s%s" AMAZON, scheme_size(url), url,
                       input_begins(host_of(url), DUALSTACK) ? DUALSTACK : "s3.", region);
    else
        (void)snprintf(endpoint, S3_URL_TEXT, "%.*s", (int)(path_of(url) - url), url);
    return regional;
}

/* The regions in the table of restic 0.14, the oldest version that PPN supports. */
static bool restic_knows(const char *region)
{
    static const char *const regions[] = {
        "af-south-1",   "ap-east-1",    "ap-northeast-1", "ap-northeast-2", "ap-northeast-3",
        "ap-south-1",   "ca-central-1", "ap-southeast-1", "ap-southeast-2", "ap-southeast-3",
        "eu-central-1", "eu-central-2", "eu-north-1",     "eu-south-1",     "eu-south-2",
        "eu-west-1",    "eu-west-2",    "eu-west-3",      "me-central-1",   "me-south-1",
        "sa-east-1",    "us-east-1",    "us-east-2",      "us-gov-east-1",  "us-gov-west-1",
        "us-west-1",    "us-west-2"};

    for (size_t i = 0; i < sizeof(regions) / sizeof(regions[0]); i++)
        if (strcmp(regions[i], region) == 0)
            return true;
    return false;
}

/* restic replaces Amazon's hosts from its table, and sends any other region to us-east-1. Version 0.14
 * leaves a host with a port alone. Version 0.18 does not, but knows more regions. */
bool s3_url_for_restic(const char *url, const char *region, char result[static S3_URL_TEXT])
{
    const char *port = input_begins(input_string(url), "https:") ? ":443" : ":80";
    bool is_new = s3_endpoint(url, region, result) && !restic_knows(region);

    if (is_new)
        (void)snprintf(result + strlen(result), S3_URL_TEXT - strlen(result), "%s%s", port,
                       path_of(url));
    else
        (void)snprintf(result, S3_URL_TEXT, "%s", url);
    return is_new;
}

/* A bucket's name may contain dots, so it ends at a label such as s3 if the host has one. */
bool s3_move_bucket_to_path(const char *url, char result[static S3_URL_TEXT])
{
    struct ppn_slice host = host_of(url);
    size_t size = input_find(host, ".s3.");
    if (size == host.size)
        size = input_find(host, ".s3-");
    if (size == host.size)
        size = input_find(host, ".");
    if (size == host.size || host.data[0] == '[' || input_only(host, INPUT_DIGITS ".:"))
        return false;

    struct ppn_slice server = input_after(host, size + 1);
    (void)snprintf(result, S3_URL_TEXT, "%.*s%.*s/%.*s%s", scheme_size(url), url, (int)server.size,
                   (const char *)server.data, (int)size, (const char *)host.data, path_of(url));
    return true;
}
