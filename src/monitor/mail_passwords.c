// SPDX-License-Identifier: ISC
#include "monitor/mail_passwords.h"

#include "node/pool/pool.h"

bool node_pool_has_rented(const struct node_pool *pool)
{
    struct node_member member;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if ((member.rights & PPN_RIGHT_RENTED) != 0)
            return true;
    return false;
}
