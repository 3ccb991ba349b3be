// SPDX-License-Identifier: ISC
#pragma once

/* The requests of locked machines for the key of their state volume, as one member keeps them in
 * memory. A request is identified by its machine and by its *asker*, a temporary key that the
 * machine has just created. The machine repeats the request every few seconds. This is a pure core,
 * and it sees keys only in sealed boxes.
 *
 *     FREE --asked--> WAITING --the owner agrees, here or on a trusted member--> AGREED
 *                        '-----the owner refuses, likewise---------------------> REFUSED
 *     FREE --told---> NO_DISK: the machine asks for nothing, and only reports a missing disk
 *     any state --not repeated for STATE_KEY_EXPIRY_S--> FREE
 *
 * Invariants:
 *   1. Only a trusted member decides, and only for the request whose words the owner names.
 *   2. A decision is final for that asker, and does not apply to any other.
 *   3. A machine that is not a member gets nothing, even after the owner has agreed.
 *
 *   failure                              result
 *   a member restarts                    the request comes again; the owner must decide again
 *   the locked machine restarts          it asks with other words, and the old request expires
 *   a machine has too many requests      the next one is refused, and repeated later
 *   the member joined after the wrap     it has no box, and refers the owner to another one */

#include "lib/attest/attest.h"
#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/time.h"

enum {
    STATE_KEY_REQUESTS_MAX = 16,
    STATE_KEY_REQUESTS_PER_MACHINE = 4,
    STATE_KEY_EXPIRY_S = 50,
    STATE_KEY_WORDS_TEXT = 42,
    STATE_KEY_DISK_MAX = 120,
    STATE_KEY_BOX_SIZE = 128
};

/* A state key and the id of its machine, sealed to one recipient (services/encryption/state_key/wrap/wrap.h). */
struct state_key_box {
    uint8_t bytes[STATE_KEY_BOX_SIZE];
};

enum state_key_state {
    STATE_KEY_FREE,
    STATE_KEY_WAITING,
    STATE_KEY_AGREED,
    STATE_KEY_REFUSED,
    STATE_KEY_NO_DISK
};

struct state_key_request {
    enum state_key_state state;
    struct ppn_node_id machine, asker;
    char words[STATE_KEY_WORDS_TEXT];
    struct state_key_box own;    /* sealed to this member; zero if there is none */
    struct state_key_box answer; /* in the state AGREED: the key, sealed to the asker */
    struct ppn_instant expires;
    /* GOOD if a TPM vouches for `boot` to this asker; otherwise why not */
    enum attest_verdict quote;
    struct attest_boot boot;
    char missing_disk[STATE_KEY_DISK_MAX + 1]; /* "" unless the state is NO_DISK */
};

/* The caller zeroes it. A request keeps its row in the table. */
struct state_key_requests {
    struct state_key_request rows[STATE_KEY_REQUESTS_MAX];
};

/* Returns NULL if there is no such request. */
struct state_key_request *state_key_find(struct state_key_requests *requests,
                                         const struct ppn_node_id *machine,
                                         const struct ppn_node_id *asker);

/* Adds or repeats a request, and returns its row. A repetition changes only the expiry. Returns
 * NULL with REFUSED if the machine is not a member, or with BUSY. */
struct state_key_request *state_key_asked(struct state_key_requests *requests,
                                          struct ppn_instant now,
                                          const struct state_key_request *asked, bool is_member,
                                          struct ppn_failure *failure);

/* Returns the machine's waiting request that has these words. If there is none, it returns NULL
 * with NOT_FOUND. */
struct state_key_request *state_key_by_words(struct state_key_requests *requests,
                                             const struct ppn_node_id *machine, const char *words,
                                             struct ppn_failure *failure);

/* Records the decision of a member, which may be this one. A NULL `answer` is a refusal. Returns
 * whether the request has changed. */
bool state_key_decide(struct state_key_request *request, bool by_trusted,
                      const struct state_key_box *answer);

/* Returns whether a request has ended. */
bool state_key_expire(struct state_key_requests *requests, struct ppn_instant now);
