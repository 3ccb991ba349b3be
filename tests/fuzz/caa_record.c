// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "node/reach/caa.h"

/* A record either names one account, which it contains, or protects nothing. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct node_caa caa = {};
    node_caa_add(&caa, ppn_slice(data, size));
    PPN_ASSERT(caa.account_count + caa.open <= 1);
    PPN_ASSERT(node_caa_protects(&caa, "") == (caa.account_count == 1));
    if (caa.account_count == 1) {
        const char *account = caa.accounts[0];
        PPN_ASSERT(account[0] != '\0' && memmem(data, size, account, strlen(account)) != NULL);
        PPN_ASSERT(node_caa_protects(&caa, account));
    }

    for (uint32_t i = 0; i < NODE_CAA_ACCOUNTS_MAX; i++)
        node_caa_add(&caa, ppn_slice(data, size));
    PPN_ASSERT(caa.account_count <= NODE_CAA_ACCOUNTS_MAX);
    return 0;
}
