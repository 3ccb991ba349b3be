// SPDX-License-Identifier: ISC
#pragma once

/* Describes the log in words, for `ppn log`. */

#include "pool/admission/admission.h"

enum { ADMISSION_TEXT_MAX = 512, ADMISSION_AUDIT_LINES_MAX = 64 };

/* One line that says what the entry does and who made it ("admits laptop (1f2e-...) by key
 * 9ab3-..."). The names are those in the entry. Always ends with NUL. */
void admission_describe(const struct admission *log, uint32_t index,
                        char text[static ADMISSION_TEXT_MAX]);

/* The same for an entry that may not be in the log yet, without its author: "revokes ...". */
void admission_describe_entry(const struct admission *log, const struct admission_entry *entry,
                              char text[static ADMISSION_TEXT_MAX]);

/* "in force", or why the entry does not count, and which entry caused that. */
void admission_explain(const struct admission *log, uint32_t index,
                       char text[static ADMISSION_TEXT_MAX]);

/* The name under which a node was last admitted, even if it is no longer a member; or NULL. It lives
 * until the next change of the log. */
const char *admission_last_name(const struct admission *log, const struct ppn_node_id *node);

/* All entries about a node, in order: who admitted it, when, who gave that admin the power, back to
 * the genesis, and what happened later. */
struct admission_audit {
    uint32_t count;
    bool truncated; /* there are more lines than fit */
    struct {
        uint32_t index;       /* of the entry */
        int64_t time_unix_ms; /* the author's clock */
        char text[ADMISSION_TEXT_MAX];
    } lines[ADMISSION_AUDIT_LINES_MAX];
};

/* NOT_FOUND: no entry names the node. */
enum ppn_error admission_audit_node(const struct admission *log, const struct ppn_node_id *node,
                                    struct admission_audit *audit) PPN_CHECK;
