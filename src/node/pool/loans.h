// SPDX-License-Identifier: ISC
#pragma once

/* Addresses that went with a VM to another member. They follow from the ownership records and the
 * log; the list in the pool is read once after each change of either. */

#include "pool/admission/admission.h"

struct node_pool;

/* Reads the list again. */
void node_loans_read(struct node_pool *pool);
void node_loans_free(struct node_pool *pool);

/* Marks the numbers of this node's addresses that no new VM may get. */
void node_loans_lent(const struct node_pool *pool, bool lent[static ADMISSION_VM_LAST + 1]);

/* The loan of an address, IPv4 or IPv6; NULL: nobody has it on loan. */
const struct admission_loan *node_loan_at(const struct node_pool *pool,
                                          const uint8_t address[static 16]);
