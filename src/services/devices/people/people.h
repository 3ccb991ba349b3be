// SPDX-License-Identifier: ISC
#pragma once

/* People. Each is the shared setting "person/ID": {"name", "vms": [ID...], "operate": [ID...],
 * "pcs": [ID...], "teams": [ID...]}. A device's entry in the log names the person's id
 * (admission_device_for), and never changes.
 *
 * A team is the setting "team/ID", which has the same form without "teams". Its members get all that
 * it is granted (access.h). People and teams share one set of names and ids.
 *
 * Invariants:
 *   1. A person's device gets only what a setting grants. Without one it gets nothing.
 *   2. Ids are random, and names decide nothing. A new person or VM with an old name inherits nothing.
 *   3. A team's grants are never copied to a person. They end with the membership or with the team.
 *
 *   event or failure                  result
 *   a VM is renamed, moves, is taken over, or returns from the trash    the person keeps it
 *   it is cloned, imported, or restored from a backup as a new VM       the new VM is not granted
 *   a node has the device's entry, but not yet the setting              nothing is granted there
 *   a node has the person, but not yet their team                       the team grants nothing there
 *   a node runs 0.6.0                 it ignores teams and PCs, and a person whom it changes loses both
 *   a node is cut off at a change     it keeps the old list, but access needs both ends to allow it
 *   two nodes change one person       each VM, PC and team, and the name, are merged separately; in a
 *                                     conflict, a removal of access or of the person wins (people_rules.c) */

#include <jansson.h>
#include <stdint.h>
#include <wchar.h>

#include "lib/base/id.h"

struct node_flows;
struct node_shared;
struct node_vm;

#define PEOPLE_PREFIX      "person/"
#define PEOPLE_TEAM_PREFIX "team/"

enum { PEOPLE_MAX = 256, PEOPLE_VMS_MAX = 64, PEOPLE_NAME_MAX = 63, PEOPLE_ID_DIGITS = 16 };
enum { PEOPLE_TEAMS_MAX = 64, PEOPLE_MEMBERSHIPS_MAX = 16, PEOPLE_PCS_MAX = 64 };

extern const struct shared_rules people_rules, people_team_rules;

/* A person or a team. It borrows from the setting, so it is valid until the caller returns to the
 * loop. */
struct person {
    uint64_t id, revision;
    const char *name;
    const json_t *vms, *operate; /* lists of ids; `vms` includes `operate` */
    const json_t *teams;         /* a list of ids, which may name teams that were removed */
    /* Likewise for office PCs. They are not in `vms`, because 0.6.0 would write an outdated list
     * back without showing them. */
    const json_t *pcs;
    bool is_team;
};

/* UTF-8 without control characters, and without a blank at either end. */
bool people_name_valid(const char *name);
/* Gives equal keys to valid names that differ only in case, blanks, joiners, or the encoding of
 * accents. Returns false if the name is blank, or has a character that is invisible or reverses
 * text. */
bool people_name_key(const char *name, wchar_t key[static PEOPLE_NAME_MAX + 1]);
/* Earlier versions stored characters that reverse text. These become '?'. */
json_t *people_name_json(const char *name);
/* Returns 0 if the text is not an id. */
uint64_t people_id_parse(const char *text);
json_t *people_id_json(uint64_t id);

/* Returns false if the value does not describe a person. */
bool people_read(uint64_t id, const json_t *value, struct person *person);
/* Iterates over the people. Start with *cursor = 0. Returns false at the end. */
bool people_next(const struct node_shared *shared, uint32_t *cursor, struct person *person);
bool people_find(const struct node_shared *shared, uint64_t id, struct person *person);
/* The same for teams. */
bool people_next_team(const struct node_shared *shared, uint32_t *cursor, struct person *team);
bool people_find_team(const struct node_shared *shared, uint64_t id, struct person *team);

/* Whether one of a person's lists has this VM. */
bool people_list_has(const json_t *list, const struct ppn_request_id *vm);
/* Reads an id from such a list. Returns false if the id is malformed. */
bool people_list_at(const json_t *list, size_t index, struct ppn_request_id *vm);

/* Explains why people's devices cannot reach this VM now, as the end of a sentence. Returns NULL if
 * they can. */
const char *people_obstacle(const struct node_flows *flows, const struct node_vm *vm);
