// SPDX-License-Identifier: ISC
#pragma once

/* Rewrites text so that it can be shared. Pure.
 *
 * A word is kept only if it is a short number or part of PPN's own vocabulary (vocabulary.h).
 * Everything else gets an alias, such as "ipv4-2" or "word-7". So keys, file names and the names of
 * deleted VMs are hidden even though the redactor does not know them. Names are often ordinary
 * words, so add them first: they then get an alias even if they are in the vocabulary.
 *
 * A redactor always gives a word the same alias. Aliases count up, and reveal nothing of the word. */

enum {
    REPORT_TEXT_MAX = 2048,     /* a longer result is cut between words */
    REPORT_ALIASES_MAX = 49152, /* further words all become "removed" */
};

enum report_kind {
    REPORT_POOL,
    REPORT_NODE,
    REPORT_VM,
    REPORT_PERSON,
    REPORT_DEVICE,
    REPORT_NAME, /* the name of anything else */
    REPORT_IPV4,
    REPORT_ADDRESS,
    REPORT_URL,
    REPORT_ID,
    REPORT_WORD,
    REPORT_KINDS
};

struct report_redactor;

/* Returns NULL if memory runs out. Release the result with free. */
struct report_redactor *report_redactor_new(void);

void report_add_name(struct report_redactor *redactor, enum report_kind kind, const char *name);
/* Adds the names in a line of the log, which are the values of keys such as "vm" and "node". */
void report_add_logged_names(struct report_redactor *redactor, const char *line);

/* The result is printable ASCII. Returns `out`. */
const char *report_redact(struct report_redactor *redactor, const char *text,
                          char out[static REPORT_TEXT_MAX]);
