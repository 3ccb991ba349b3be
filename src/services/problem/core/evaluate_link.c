// SPDX-License-Identifier: ISC
#include "services/problem/core/evaluate_link.h"

static enum problem_row row_of_blocked(uint32_t blocked)
{
    if ((blocked & ADDRESS_UDP) == ADDRESS_UDP)
        return PROBLEM_RELAY_NO_UDP;
    return (blocked & ADDRESS_UDP) != 0 ? PROBLEM_RELAY_BLOCKED : PROBLEM_RELAY_NO_TCP;
}

void problem_evaluate_link(struct problem_list *list, const struct problem_link *link)
{
    if (link->down && link->remote_relay && link->no_path)
        PROBLEM_ADD(list, RELAY_UNREACHABLE, &link->subject, link->address);
    if (link->down && link->lost_on_lan)
        PROBLEM_ADD(list, NOT_FOUND_ON_LAN, &link->subject);
    if (!link->alive)
        return;

    if (link->blocked != 0)
        PROBLEM_ADD_ROW(list, row_of_blocked(link->blocked), &link->subject, link->rule);
    if (link->outdated)
        PROBLEM_ADD(list, ADDRESS_OUTDATED, &link->subject, link->address);
    if (link->no_path)
        PROBLEM_ADD(list, NO_PATH, &link->subject);
    if (link->needed_mtu != 0)
        PROBLEM_ADD(list, LINK_NARROW, &link->subject, PROBLEM_NUMBER(link->needed_mtu));
}

void problem_blame_relays(struct problem_list *list)
{
    bool broken = false;
    for (uint32_t i = 0; i < list->count; i++)
        broken |= list->items[i].row == PROBLEM_RELAY_BLOCKED ||
                  list->items[i].row == PROBLEM_RELAY_UNREACHABLE;

    for (uint32_t i = 0; i < list->count; i++) {
        if (list->items[i].row == PROBLEM_NO_PATH)
            list->items[i].implied = broken;
    }
}
