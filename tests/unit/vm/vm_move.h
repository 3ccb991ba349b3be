// SPDX-License-Identifier: ISC
#pragma once

/* Shared by vm_move.c and vm_move_given.c. */

#include "move_rig.h"

extern struct node *here, *there;
extern struct vm_departure *departure;
extern struct vm_arrival *arrival;

void restart_there(void);
/* Ends the departure with a merge, which must leave no overlay. */
void merged(void);
void remove_guest(struct node *node);

void given_disks(void);
