// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "cli/admin/cli_device.h"
#include "lib/base/random.h"

static bool is_taken(const char *host)
{
    char endpoint[CLI_ENDPOINT_MAX];
    cli_device_endpoint(host, endpoint);
    return cli_device_endpoint_valid(endpoint);
}

Test(endpoint, needs_a_host_and_a_port)
{
    static const char *const bad[] = {"", ":7", "h:", "h:0", "h:65536", "[::1", "[]:7", "a:b:z"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        cr_expect_not(is_taken(bad[i]), "'%s'", bad[i]);
}

Test(endpoint, takes_no_syntax_of_the_settings_anywhere)
{
    static const char *const good[] = {"Office.example.org", "192.0.2.1:7", "2001:db8::1",
                                       "[2001:db8::1]:7"};
    static const char syntax[] = "\n\r\t #=,;$\033\377";
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (uint32_t i = 0; i < 4000; i++) {
        char host[CLI_ENDPOINT_MAX] = "";
        memcpy(host, good[i % 4], strlen(good[i % 4]) + 1);
        cr_assert(is_taken(host), "'%s'", host);
        size_t at = ppn_random_below(&random, strlen(host) + 1);
        host[at] = syntax[ppn_random_below(&random, sizeof(syntax) - 1)];
        cr_assert_not(is_taken(host), "'%s'", host);
    }
}
