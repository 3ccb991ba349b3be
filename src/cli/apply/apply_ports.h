// SPDX-License-Identifier: ISC
#pragma once

/* The published ports and domains in the file of ppn apply. A "port" here is either the body of
 * POST /v1/vms/VM/ports or an item of GET /v1/ports. */

#include <jansson.h>

#include "services/app/core/recipe_yaml.h"

/* Returns a new array with {"request", "line"} for each item. An error is recorded in `yaml`. */
json_t *apply_ports_read(struct app_yaml *yaml, const yaml_node_t *list);

/* Appends the requests that the VM still needs to `publish`, and its surplus ports to `unpublish`.
 * `wanted` comes from apply_ports_read, and `published` has the ports of all VMs. If the VM has an
 * internal domain, the domains in `wanted` that do not say otherwise are marked as internal. */
void apply_ports_diff(const json_t *wanted, const json_t *published, const char *vm_id,
                      json_t *publish, json_t *unpublish);

/* A new array with the items of `published` that belong to this VM. */
json_t *apply_ports_of(const json_t *published, const char *vm_id);
/* Returns a new array in the format of apply_ports_read, with requests for these published ports. A
 * port whose machine is unknown cannot be published again, so it is included only if it is in
 * `now`. */
json_t *apply_ports_wanted(const json_t *published, const json_t *now);

/* These two functions change a VM's published ports as the pool does. Unpublishing closes a port on
 * all machines; the closed items are appended to `closed`. */
void apply_ports_open(json_t *published, json_t *request, const char *vm_id);
void apply_ports_close(json_t *published, const json_t *port, json_t *closed);

bool apply_port_is_on_lan(const json_t *port);

/* Whether the two ports cannot both be published, by the rules of lib/model/publication.h. */
bool apply_ports_collide(const json_t *a, const json_t *b, bool same_vm);

/* Whether a published port that is being removed must be unpublished before this request is sent. A
 * domain that does not name a machine may be assigned to any machine. The second function tests all
 * pairs. */
bool apply_port_blocks(const json_t *published, const json_t *request, bool same_vm);
bool apply_ports_block(const json_t *published, const json_t *requests, bool same_vm);

/* Whether a VM's requests replace everything that unpublishing `port` would close. */
bool apply_ports_replace(const json_t *requests, const json_t *published, const json_t *port);

/* A new string such as "8080:80", "53:53/udp on attic" or "shop.example.com". */
json_t *apply_port_text(const json_t *port);
