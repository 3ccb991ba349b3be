// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "host/advice.h"

Test(advice, names_the_key_or_the_page)
{
    static const struct {
        const char *text, *page, *plain; /* NULL: as the one before it */
    } cases[] = {
        {"then run there: sudo systemctl restart ppn-node.",
         "then use there: a restart (key o on its screen).", NULL},
        {"the paper (ppn unlock --paper)", "the paper (keys p, u on its screen)", NULL},
        {"if it is off: ppn takeover attic", NULL, "if it is off: on the page, takeover attic"},
        {"add one: sudo ppn enroll USER@HOST", NULL, "add one: \"Add a machine\" on the page"},
        {"sudo ppn-node --rejoin --found a", NULL, NULL},
        {"ppn device: web.ppn start, Büro: sudo apt install ovmf", NULL, NULL},
        {"", NULL, NULL}};
    char out[HOST_ADVICE_MAX];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *text = cases[i].text, *page = cases[i].page != NULL ? cases[i].page : text;
        const char *plain = cases[i].plain != NULL ? cases[i].plain : page;
        cr_expect_str_eq(host_advice_for(HOST_ADVICE_DEBIAN, text, out, sizeof(out)), text);
        cr_expect_str_eq(host_advice_for(HOST_ADVICE_PAGE, text, out, sizeof(out)), page);
        cr_expect_str_eq(host_advice_for(HOST_ADVICE_PLAIN, text, out, sizeof(out)), plain);
    }
    cr_expect_str_eq(host_advice_for(HOST_ADVICE_PAGE, "Büro", out, 3), "B");
}

Test(advice, names_both_steps_once_in_a_mixed_pool)
{
    static const char *const text = "On attic: sudo ppn unlock --paper.";
    static const char *const both =
        "On attic: sudo ppn unlock --paper; on PPN OS: keys p, u on its screen.";
    char out[HOST_ADVICE_MAX];
    cr_expect_str_eq(host_advice_for(HOST_ADVICE_BOTH, text, out, sizeof(out)), both);
    cr_expect_str_eq(host_advice_for(HOST_ADVICE_BOTH, both, out, sizeof(out)), both);
    cr_expect_str_eq(host_advice_for(HOST_ADVICE_PLAIN, both, out, sizeof(out)), both);
    cr_expect_str_eq(host_advice_for(HOST_ADVICE_BOTH, text, out, 40), text);
    cr_expect_str_eq(host_advice_for(HOST_ADVICE_BOTH, "ppn ls", out, sizeof(out)), "ppn ls");
}
