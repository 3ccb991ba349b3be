// SPDX-License-Identifier: ISC
#pragma once

/* The rights that the admission log gives a member, and whether its machine is rented. Any member
 * may ask for VMs and manage its own VMs; each right allows more. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"

/* The numbers are the bits on the wire and never change. */
enum ppn_right {
    PPN_RIGHT_RELAY = 1u << 0,   /* it forwards packets of other members */
    PPN_RIGHT_HOST = 1u << 1,    /* it runs VMs that others ask for */
    PPN_RIGHT_OPERATE = 1u << 2, /* its users may manage all VMs of the pool */
    PPN_RIGHT_RENTED = 1u << 3,  /* not a right: somebody else provides and can read the machine */
    PPN_RIGHTS_ALL = (1u << 4) - 1,
    /* The default rights of an admission. */
    PPN_RIGHTS_OWN = PPN_RIGHT_HOST | PPN_RIGHT_OPERATE,
    PPN_RIGHTS_RENTED = PPN_RIGHT_HOST | PPN_RIGHT_RENTED
};

enum { PPN_RIGHTS_TEXT = 32 };

/* "host,operate"; "none" for 0. */
const char *ppn_rights_text(uint32_t rights, char text[static PPN_RIGHTS_TEXT]);
/* The same words in any order. PPN_ERROR_INVALID for any other word. */
enum ppn_error ppn_rights_parse(const char *text, uint32_t *rights) PPN_CHECK;
