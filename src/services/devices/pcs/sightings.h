// SPDX-License-Identifier: ISC
#pragma once

/* What each machine finds at the addresses of the office PCs. A machine writes that to its private
 * setting "pcs-seen/NODE", which maps the id of a PC to a word. Its firewall follows from the same
 * findings. */

#include "lib/base/error.h"
#include "services/devices/pcs/pcs.h"

struct node_flows;

#define PCS_SEEN_PREFIX "pcs-seen/"

enum { PCS_SEEN_SETTING = sizeof(PCS_SEEN_PREFIX) + 2 * (size_t)PPN_ID_SIZE };

/* Of the sightings of several machines, the last in this list describes the PC. */
enum pc_sighting {
    PC_UNSEEN,       /* nothing shows that the machine is on the PC's LAN */
    PC_STRANGER,     /* another device answers, perhaps on another LAN with the same addresses */
    PC_OFFLINE,      /* the PC has answered on this link, but nothing does now */
    PC_REPLACED,     /* the PC has answered on this link, but another device does now */
    PC_POOL_ADDRESS, /* the pool uses the address */
    PC_FAILED,       /* the PC answers, but the firewall cannot be loaded */
    PC_ONLINE
};

/* Whether the machine is known to be on the PC's LAN. */
static inline bool pc_is_found(enum pc_sighting sighting)
{
    return sighting == PC_OFFLINE || sighting == PC_REPLACED || sighting == PC_ONLINE;
}

/* The sighting after a machine has asked for the PC's address. `mac` has answered, or is NULL. Pure. */
enum pc_sighting pc_sighting_after(enum pc_sighting before, const struct pc *pc,
                                   const uint8_t *mac);
const char *pc_sighting_word(enum pc_sighting sighting);
void pcs_seen_setting(const struct ppn_node_id *machine, char name[static PCS_SEEN_SETTING]);

/* A machine that is down or not trusted sees nothing. */
enum pc_sighting pc_sighting_by(const struct node_flows *flows, const struct ppn_node_id *machine,
                                const struct pc *pc);
/* Whether the machine has found any PC, even if it is down now. */
bool pcs_found_by(const struct node_flows *flows, const struct ppn_node_id *machine);

struct pc_status {
    bool online;
    /* Why nobody can reach it, as the end of a sentence. "" if it is online or only switched off. */
    char problem[PPN_FAILURE_TEXT_MAX];
};

/* Appends the names of the machines that have found the PC to `machines`, which may be NULL. */
struct pc_status pc_status(const struct node_flows *flows, const struct pc *pc, json_t *machines);
