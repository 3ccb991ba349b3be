// SPDX-License-Identifier: ISC
#pragma once

/* Addresses that went with a VM to another member. They follow from the log; the list in the pool
 * is read once after each change. */

#include "admission/admission.h"

struct node_pool;

/* Reads the list again from the log. */
void node_loans_read(struct node_pool *pool);
void node_loans_free(struct node_pool *pool);

/* The loan of an address, IPv4 or IPv6; NULL: nobody has it on loan. */
const struct admission_loan *node_loan_at(const struct node_pool *pool,
                                          const uint8_t address[static 16]);
