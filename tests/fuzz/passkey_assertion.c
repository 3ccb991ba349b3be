// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "lib/base/assert.h"
#include "services/devices/passkey/verify/assertion.h"

/* An assertion that is accepted has a usable key, and approves no other body. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_t *order = json_loadb((const char *)data, size, 0, NULL);
    bool usable = passkey_check_key(order) == NULL;
    if (passkey_check_assertion(order) == NULL) {
        const char *body = json_string_value(json_object_get(order, "body"));
        PPN_ASSERT(usable);
        (void)json_object_set_new(order, "body", json_sprintf("%s ", body != NULL ? body : ""));
        PPN_ASSERT(passkey_check_assertion(order) != NULL);
    }
    json_decref(order);
    return 0;
}
