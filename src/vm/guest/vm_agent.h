// SPDX-License-Identifier: ISC
#pragma once

/* Parses the answers of qemu-guest-agent, and defines how ppn-freeze talks to its parent. */

#include <stddef.h>
#include <stdint.h>

#include "lib/model/guest_report.h"

enum {
    VM_AGENT_LINE_MAX = 128 * 1024, /* about 300 file systems */
    VM_AGENT_SYNC_S = 10,           /* time for the agent to answer at all */
    VM_AGENT_USAGE_S = 5,           /* shorter, because a freeze may be waiting for the agent */
    VM_AGENT_PREPARE_S = 30,        /* time to recognize Windows, and to select copy-only VSS */
    VM_AGENT_FREEZE_S = 30,         /* time for the guest to flush its file systems */
    VM_AGENT_UNTIL_FROZEN_S = VM_AGENT_PREPARE_S + VM_AGENT_FREEZE_S,
    /* after this long the guest is thawed, whatever the daemon does */
    VM_AGENT_FROZEN_S = 60,
    VM_AGENT_THAW_S = 30,         /* time for each attempt to thaw */
    VM_AGENT_SHUTDOWN_SYNC_S = 5, /* short, because the request is repeated */
    VM_AGENT_SHUTDOWN_S = 15,     /* time for the agent to refuse */
    /* QEMU serves one client at a time, so setting the clock waits for a freeze to end. */
    VM_AGENT_TIME_S = VM_AGENT_UNTIL_FROZEN_S + VM_AGENT_FROZEN_S + VM_AGENT_THAW_S
};

/* ppn-freeze gets two sockets: the agent's, and one to its parent. It sends its parent one byte,
 * which says whether the guest is frozen. It thaws the guest when the parent closes the socket or
 * dies. */
enum { VM_AGENT_FD_GUEST = 3, VM_AGENT_FD_PARENT = 4 };
enum {
    VM_AGENT_FROZEN = 'F',
    VM_AGENT_NOT_FROZEN = 'N',
    VM_AGENT_VSS_OLD = 'O',    /* not frozen: the agent for Windows has no copy-only VSS */
    VM_AGENT_VSS_REFUSED = 'R' /* not frozen: copy-only VSS could not be selected */
};

enum vm_agent_answer {
    VM_AGENT_NOTHING, /* the line is incomplete, or is none of the answers below */
    VM_AGENT_NUMBER,  /* a command that returns nothing gives 0 */
    VM_AGENT_USAGE,   /* the answer to guest-get-fsinfo, which is stored in the reader */
    VM_AGENT_OBJECT,  /* any other answer with members; see `facts` in the reader */
    VM_AGENT_ERROR
};

/* What the last answer says. Each field is valid only after the command that is named. */
struct vm_agent_facts {
    bool windows;           /* guest-get-osinfo, guest-get-fsinfo */
    bool has_vss_option;    /* guest-info: an agent for Windows of this version reads VssOption */
    int64_t pid;            /* guest-exec */
    bool exited, succeeded; /* guest-exec-status */
};

/* Initialize it with zeros. */
struct vm_agent_reader {
    size_t size;
    bool too_long;
    struct ppn_disk_usage usage; /* the usage of the fullest relevant file system, or zeros */
    struct vm_agent_facts facts;
    char line[VM_AGENT_LINE_MAX];
};

/* Processes the next byte from the guest, which may send anything. Sets *number for NUMBER.
 * Pure. */
enum vm_agent_answer vm_agent_read(struct vm_agent_reader *reader, uint8_t byte, int64_t *number);
