// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "lib/base/assert.h"
#include "services/encryption/state_key/wrap/wrap.h"

/* The input is read as the stored object, and as what the join port gets. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct state_key_file file;
    struct state_key_wrapped wrapped;
    struct state_key_box box;
    struct state_key_question question;
    if (state_key_question_decode(ppn_slice(data, size), &question)) {
        PPN_ASSERT(question.has_evidence == (question.evidence.quote_size > 0));
        PPN_ASSERT(!question.has_evidence || question.missing_disk[0] == '\0');
        for (const char *at = question.missing_disk; *at != '\0'; at++)
            PPN_ASSERT(*at >= ' ' && *at <= '~');
    }
    if (state_key_decode(ppn_slice(data, size), &wrapped))
        PPN_ASSERT(wrapped.boxes.size % (PPN_ID_SIZE + sizeof(box)) == 0);
    if (state_key_file_read(ppn_slice(data, size), &file))
        PPN_ASSERT(!state_key_box_of(&file.wrapped, &file.wrapped.machine, &box));
    PPN_ASSERT(file.phrase_count <= STATE_KEY_PHRASES_MAX &&
               file.endpoint_count <= STATE_KEY_ENDPOINTS_MAX);
    return 0;
}
