// SPDX-License-Identifier: ISC
#pragma once

/* The payload of the frame ALERTS, and the stored form of a ledger (docs/internals/monitoring.md). */

#include "lib/base/slice.h"
#include "services/monitor/core/notifier.h"

enum { WIRE_ALERT_MAX = 1024 + ALERT_LEDGER_MAX * 136 };

enum wire_alert_type { WIRE_ALERT_HEALTH, WIRE_ALERT_NOTIFIER, WIRE_ALERT_LATER /* never sent */ };

struct wire_alert {
    enum wire_alert_type type;
    bool answer; /* this is a reply, so it is not answered */
    struct alert_health health;

    char channel[PPN_NAME_MAX + 1];
    uint64_t revision; /* the revision of the channel's setting */
    enum alert_phase phase;
    uint64_t digest;
    bool has_ledger;
};

/* With has_ledger, the payload contains the ledger's attempt and its first `count` entries. */
enum ppn_error wire_alert_encode(const struct wire_alert *alert, const struct alert_ledger *ledger,
                                 uint32_t count, struct ppn_writer *writer) PPN_CHECK;
/* The entries are not sorted, so the decoded ledger may only be merged into another. */
enum ppn_error wire_alert_decode(struct ppn_slice bytes, struct wire_alert *alert,
                                 struct alert_ledger *ledger) PPN_CHECK;
