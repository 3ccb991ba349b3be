// SPDX-License-Identifier: ISC
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/host.h"
#include "lib/base/random.h"

Test(host, names_and_plain_addresses_pass)
{
    static const char *const texts[] = {"",
                                        "nas",
                                        "007.example.org",
                                        "1password.com:443",
                                        "10.0.0.0",
                                        "2001:db8::010",
                                        "[::010]:80",
                                        "http://010@nas/010.0.0.1",
                                        "nas/a://010",
                                        "https://10.0.0.1:0443?010"};

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        cr_expect_eq(ppn_host_check(texts[i], NULL), PPN_OK, "%s", texts[i]);
}

Test(host, leading_zeros_are_found_in_every_form)
{
    static const char *const texts[] = {"192.168.001.050",
                                        "192.168.001.050:25",
                                        "anna@firm@192.168.001.050",
                                        "192.168.001.050/24",
                                        "smtps://192.168.001.050:465",
                                        "https://anna:secret@192.168.001.050?key=secret"};
    struct ppn_failure why;

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        cr_expect_eq(ppn_host_check(texts[i], NULL), PPN_ERROR_INVALID, "%s", texts[i]);
        cr_assert_eq(ppn_host_check_stored(texts[i], &why), PPN_ERROR_INVALID, "%s", texts[i]);
        cr_expect(strstr(why.text, "write 192.168.1.50") != NULL, "%s", why.text);
        cr_expect_null(strstr(why.text, "secret"));
    }
}

Test(host, other_numeric_forms_are_refused_only_as_new_input)
{
    static const char *const texts[] = {"10.1",      "167772161", "0xa.0.0.1",
                                        "10.0.0.1.", "1.2.3.4.5", "10.0.0.007"};

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        cr_expect_eq(ppn_host_check(texts[i], NULL), PPN_ERROR_INVALID, "%s", texts[i]);
        cr_expect_eq(ppn_host_check_stored(texts[i], NULL), PPN_OK, "%s", texts[i]);
    }
}

Test(host, a_stored_address_passes_exactly_if_the_c_library_reads_what_people_read)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);

    for (int round = 0; round < 5000; round++) {
        char text[32] = "";
        uint32_t meant = 0;
        struct in_addr read;
        for (int part = 0; part < 4; part++) {
            unsigned byte = (unsigned)ppn_random_below(&random, round % 2 == 0 ? 12 : 256);
            size_t size = strlen(text);
            (void)snprintf(text + size, sizeof(text) - size, "%s%0*u", part > 0 ? "." : "",
                           (int)ppn_random_below(&random, 4), byte);
            meant = meant << 8 | byte;
        }

        bool same = inet_aton(text, &read) == 1 && ntohl(read.s_addr) == meant;
        cr_assert_eq(ppn_host_check_stored(text, NULL) == PPN_OK, same, "%s", text);
        cr_assert_eq(ppn_host_check(text, NULL) == PPN_OK, inet_pton(AF_INET, text, &read) == 1,
                     "%s", text);
    }
}
