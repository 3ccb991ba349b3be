// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/input/text.h"
#include "services/app/core/logins.h"

static void check(struct ppn_slice column)
{
    PPN_ASSERT(input_utf8_size(column) == column.size);
    for (size_t i = 0; i < column.size; i++)
        PPN_ASSERT(column.data[i] >= ' ');
}

/* Each column can be put into JSON, and no password is cut short. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_slice rest = ppn_slice(data, size);
    struct app_login login;
    while (app_login_next(&rest, &login)) {
        check(login.person);
        check(login.user);
        check(login.password);
        PPN_ASSERT(login.password.size == 0 || login.password.data[login.password.size] == '\n');
    }
    PPN_ASSERT(rest.size == 0);
    return 0;
}
