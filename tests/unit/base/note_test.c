// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/model/note.h"

Test(note, a_long_text_keeps_its_machine_and_its_cause)
{
    static const char *const cases[][2] = {
        {"on n2, /var/lib: full\n", "on n2, /var/lib: full?"},
        {"on n2, cannot open /var/lib/ppn/replicas/in.qcow2: read-only",
         "on n2, cannot open in.qcow2: read-only"},
        {"on n2, a sentence and/or another that never ends: read-only",
         "on n2, a sentence ...er ends: read-only"}};
    char note[40];

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        ppn_note_copy(note, sizeof(note), cases[i][0]);
        cr_expect_str_eq(note, cases[i][1]);
    }
}
