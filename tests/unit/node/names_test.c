// SPDX-License-Identifier: ISC
#include "pool/admission/newcomer.h"
#include "node/reach/names_text.h"

#include <criterion/criterion.h>
#include <stdlib.h>

#define IP4(last)                                                                                  \
    {                                                                                              \
        [10] = 0xff, 0xff, 198, 18, 1, last                                                        \
    }
#define IP6(last)                                                                                  \
    {                                                                                              \
        0xfd, [15] = last                                                                          \
    }
#define OWN(id)                                                                                    \
    {                                                                                              \
        .vm = {{id}}, .trusted = true, .alive = true                                               \
    }

Test(names, text)
{
    struct node_named_machine machines[] = {{"bee", IP6(2)}, {"ant", IP6(1)}};
    struct node_named_vm vms[] = {
        {"web", "bee", IP4(9), IP6(9), OWN(1)},
        {"shop", "ant", {0}, IP6(5), OWN(2)},
        /* Two of one name: each is found at its machine alone. */
        {"mail", "bee", IP4(7), {0}, OWN(3)},
        {"mail", "ant", IP4(6), {0}, OWN(4)},
        /* Somebody who may do little takes no name, whether another has it or not. */
        {"web", "ant", IP4(10), {0}, {.vm = {{5}}, .alive = true}},
        {"free", "ant", IP4(11), {0}, {.vm = {{6}}, .alive = true}},
        /* A machine's name stays the machine's. */
        {"bee", "ant", IP4(12), {0}, OWN(7)},
        /* A VM without addresses holds its name. */
        {"old", "ant", {0}, {0}, OWN(8)},
        {"old", "bee", IP4(13), {0}, OWN(9)},
    };
    size_t size = 0;
    char *text = node_names_text(machines, 2, vms, sizeof(vms) / sizeof(*vms), &size);
    cr_assert_not_null(text);
    cr_expect_str_eq(text, "fd00::1 ant.ppn\n"
                           "fd00::2 bee.ppn\n"
                           "198.18.1.12 bee.ant.ppn\n"
                           "198.18.1.11 free.ant.ppn\n"
                           "198.18.1.6 mail.ant.ppn\n"
                           "198.18.1.7 mail.bee.ppn\n"
                           "198.18.1.13 old.bee.ppn\n"
                           "fd00::5 shop.ant.ppn shop.ppn\n"
                           "198.18.1.10 web.ant.ppn\n"
                           "198.18.1.9 web.bee.ppn web.ppn\n"
                           "fd00::9 web.bee.ppn web.ppn\n");
    cr_expect_eq(size, strlen(text));
    free(text);
}

Test(names, a_rented_machine_cannot_take_the_name_of_the_web_ui)
{
    struct node_named_vm vms[] = {{"pool", "far", IP4(1), {}, OWN(1)},
                                  {"shop", "far", IP4(2), {}, OWN(2)}};
    size_t size;
    char *own = node_names_text(NULL, 0, vms, 1, &size);
    vms[0].word.rented = vms[1].word.rented = true;
    char *rented = node_names_text(NULL, 0, vms, 2, &size);

    cr_expect_str_eq(own, "198.18.1.1 pool.far.ppn pool.ppn\n");
    cr_expect_str_eq(rented, "198.18.1.1 pool.far.ppn\n198.18.1.2 shop.far.ppn shop.ppn\n");
    free(own);
    free(rented);
}

Test(names, a_rented_machine_is_not_listed_under_the_name_of_the_web_ui)
{
    cr_expect_not(node_names_lists_machine(ADMISSION_RESERVED_NAME, PPN_RIGHTS_RENTED));
    cr_expect(node_names_lists_machine(ADMISSION_RESERVED_NAME, PPN_RIGHTS_OWN));
    cr_expect(node_names_lists_machine("cloud", PPN_RIGHTS_RENTED));
}

Test(names, of_nobody)
{
    size_t size = 1;
    char *text = node_names_text(NULL, 0, NULL, 0, &size);
    cr_assert_not_null(text);
    cr_expect_eq(size, 0);
    free(text);
}
