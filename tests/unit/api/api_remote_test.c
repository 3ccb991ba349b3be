// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>

#include "api/api_remote.h"
#include "lib/base/random.h"

Test(remote, an_origin_keeps_every_port_but_the_default)
{
    static const char *const hosts[] = {"pool.ppn", "10.0.0.80", "[fd00::80]", "[::443]"};
    struct ppn_random dice;
    ppn_random_init(&dice, 1);

    for (unsigned round = 0; round < 2000; round++) {
        char url[API_ORIGIN_MAX], origin[API_ORIGIN_MAX];
        bool tls = round % 2 == 0;
        unsigned port = 1 + (round / 2);
        int host_end = snprintf(url, sizeof(url), "%s://%s", tls ? "https" : "http",
                                hosts[ppn_random_below(&dice, 4)]);
        int end = host_end + snprintf(url + host_end, sizeof(":65535/"), ":%u/", port) - 1;

        cr_assert(api_remote_origin(url, origin), "%s", url);
        url[port == (tls ? 443 : 80) ? host_end : end] = '\0';
        cr_assert_str_eq(origin, url);
    }
}

Test(remote, a_malformed_url_has_no_origin)
{
    static const char *const wrong[] = {
        "ftp://pool.ppn", "http://",        "http://:80",     "http://a:",   "http://a:b",
        "http://a:80:80", "http://a:65536", "http://a:080",   "http://[::1", "http://[]",
        "http://fd00::1", "http://me@a",    "http://a/v1/vms"};
    char origin[API_ORIGIN_MAX];

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_not(api_remote_origin(wrong[i], origin), "%s", wrong[i]);
}
