// SPDX-License-Identifier: ISC
#include "node/vms/assignment.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "lib/base/slice.h"

static const char domain[] = "ppn-vm-assignment-1";

enum {
    TRANSCRIPT_MAX = sizeof(domain) + PPN_HASH_SIZE + PPN_REQUEST_ID_SIZE + 2 * PPN_ID_SIZE +
                     sizeof(uint32_t) + PPN_NAME_MAX + 1 + PPN_NAME_MAX
};

_Static_assert(PPN_ASSIGNMENT_SIGNATURE == crypto_sign_BYTES, "an Ed25519 signature");

/* A zero byte ends the VM's name; names contain none. */
static struct ppn_slice transcript(const struct node_assignment_about *about,
                                   const struct ppn_vm_assignment *assignment,
                                   uint8_t to[static TRANSCRIPT_MAX])
{
    struct ppn_writer writer = ppn_writer(to, TRANSCRIPT_MAX);
    ppn_write(&writer, ppn_slice(domain, sizeof(domain)));
    ppn_write(&writer, ppn_slice(about->network->bytes, PPN_HASH_SIZE));
    ppn_write(&writer, ppn_slice(about->vm->bytes, PPN_REQUEST_ID_SIZE));
    ppn_write(&writer, ppn_slice(assignment->owner.bytes, PPN_ID_SIZE));
    ppn_write(&writer, ppn_slice(about->host->bytes, PPN_ID_SIZE));
    ppn_write_u32(&writer, assignment->attempt);
    ppn_write(&writer, ppn_slice(about->name, strnlen(about->name, PPN_NAME_MAX)));
    ppn_write(&writer, ppn_slice("", 1));
    ppn_write(&writer, ppn_slice(about->group, strnlen(about->group, PPN_NAME_MAX)));
    PPN_ASSERT(!writer.overflow);
    return ppn_written(&writer);
}

void node_assignment_sign(const struct node_assignment_about *about,
                          const struct ppn_node_id *owner, uint32_t attempt,
                          const uint8_t *secret_key, struct ppn_vm_assignment *assignment)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    assignment->owner = *owner;
    assignment->attempt = attempt;
    struct ppn_slice bytes = transcript(about, assignment, buffer);
    crypto_sign_detached(assignment->signature, NULL, bytes.data, bytes.size, secret_key);
}

bool node_assignment_check(const struct node_assignment_about *about,
                           const struct ppn_vm_assignment *assignment)
{
    uint8_t buffer[TRANSCRIPT_MAX];
    struct ppn_slice bytes = transcript(about, assignment, buffer);
    return crypto_sign_verify_detached(assignment->signature, bytes.data, bytes.size,
                                       assignment->owner.bytes) == 0;
}

bool node_assignment_is_of(const struct ppn_vm_ownership *ownership, const struct ppn_node_id *node,
                           const struct ppn_node_id *member)
{
    const struct ppn_node_id *requester = ppn_vm_requester(ownership);
    return ppn_node_id_equal(ppn_node_id_is_zero(requester) ? node : requester, member);
}
