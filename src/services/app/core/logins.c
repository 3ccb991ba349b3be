// SPDX-License-Identifier: ISC
#include "services/app/core/logins.h"

#include "lib/input/text.h"

static bool read_line(struct ppn_slice line, struct app_login *login)
{
    struct ppn_slice *const columns[] = {&login->person, &login->user, &login->password};
    size_t column = 0;
    *login = (struct app_login){.person = ppn_slice(line.data, 0)};
    for (size_t i = 0; i < line.size; i++) {
        if (line.data[i] == '\t' && column < 2)
            *columns[++column] = ppn_slice(line.data + i + 1, 0);
        else if (line.data[i] == '\t' && login->password.size == 0)
            break;
        else if (line.data[i] < ' ' || line.data[i] == 0x7f)
            return false;
        else
            columns[column]->size++;
    }
    if (column < 2 || login->person.size == 0 || input_utf8_size(line) != line.size)
        return false;
    if (ppn_slice_equal(login->person, input_string("-")))
        login->person.size = 0;
    return true;
}

bool app_login_next(struct ppn_slice *rest, struct app_login *login)
{
    while (rest->size > 0) {
        size_t before = rest->size;
        struct ppn_slice line = input_line(rest);
        if (line.size < before && read_line(line, login))
            return true;
    }
    return false;
}
