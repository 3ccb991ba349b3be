// SPDX-License-Identifier: ISC
#pragma once

/* Authenticates the firewall settings of a sealed VM with its key. Without this, whoever stores a
 * replica could add a rule to the record, or remove --no-internet.
 *
 * A VM without these settings has no tag, so a tag alone could be removed together with them. The
 * login secret, which every record has, therefore shows whether a tag is required: it is then
 * encrypted with another derived key. */

#include "pool/keys/vm_key.h"
#include "vm/core/vm_msg.h"

/* Whether this config needs a tag. */
bool vm_firewall_tag_applies(const struct ppn_vm_config *config);

/* Sets or clears the tag. Only vm_login_encrypt calls it, so that the two always agree. */
void vm_firewall_tag_set(struct vm_record *record, const struct vm_key *key);

/* Fails with CORRUPT if the settings of a sealed VM were changed without its key, or may have been. */
enum ppn_error vm_firewall_tag_check(const struct vm_record *record, const struct vm_key *key,
                                     struct ppn_failure *failure) PPN_CHECK;
