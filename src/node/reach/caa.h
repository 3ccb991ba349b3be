// SPDX-License-Identifier: ISC
#pragma once

/* Reads the CAA records of one name (RFC 8659), to find out whether only known ACME accounts
 * (RFC 8657) can get a certificate for it. Pure. */

#include <stdint.h>

#include "lib/base/slice.h"
#include "lib/model/guest_report.h"

enum {
    NODE_CAA_ACCOUNTS_MAX = 16, /* further accounts are not remembered */
    NODE_CAA_RECORD_TEXT = PPN_ACME_ACCOUNT_MAX + 64
};

/* All zeros for a name without records. */
struct node_caa {
    bool open; /* a record lets every customer of an authority get a certificate */
    uint32_t account_count;
    char accounts[NODE_CAA_ACCOUNTS_MAX][PPN_ACME_ACCOUNT_MAX + 1];
};

/* Adds the data of one record, which may contain anything. */
void node_caa_add(struct node_caa *caa, struct ppn_slice data);
/* Whether this account can get a certificate, and no unnamed one can. If `account` is "", any named
 * account will do. */
bool node_caa_protects(const struct node_caa *caa, const char *account);
/* The value of the record that this account needs, as a zone file writes it. */
void node_caa_record(const char *account, char text[static NODE_CAA_RECORD_TEXT]);
