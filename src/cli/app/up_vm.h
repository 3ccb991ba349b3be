// SPDX-License-Identifier: ISC
#pragma once

/* What a recipe needs from the pool: the VM's fields, its ports and HTTPS. `options` is the body of
 * a request for a new VM, filled in from the user's options. `changes` is an array of descriptions
 * for the user. The functions that return an int print any error, and return an exit code. */

#include "cli/vm/run_request.h"
#include "lib/model/app.h"
#include "services/app/core/recipe.h"

/* Completes the request for a new VM. Options take precedence over the recipe. */
int up_vm_new(struct cli *cli, const struct app_recipe *recipe, struct run_request *ask,
              json_t *changes);

/* The body of the change that an existing VM needs; it may be empty. The recipe's sizes are lower
 * bounds, so what the owner has added stays. No disk shrinks. */
json_t *up_vm_fields(const struct app_recipe *recipe, const json_t *options, const json_t *vm,
                     json_t *changes);

/* Adds the recipe's ports to the array, and then removes those that the VM has already published.
 * For a VM that does not exist yet, `vm` is the request that creates it. */
void up_vm_ports(struct cli *cli, const struct app_recipe *recipe, const json_t *vm, json_t *ports,
                 json_t *changes);

/* Whether the recipe has a web port, and the pool has no HTTPS yet. */
bool up_vm_needs_https(struct cli *cli, const struct app_recipe *recipe);
/* Prints a message if the pool refuses; the app then uses plain HTTP. */
void up_vm_switch_https_on(struct cli *cli);

/* Finds the address at which the app can be reached now. */
void up_vm_address(struct cli *cli, const struct app_recipe *recipe, const json_t *vm,
                   struct ppn_app *app);

/* Whether the VM's domains are internal. If it has none, as after a restore, the guest's record of
 * its last one decides. `vm` is NULL for a new VM. */
bool up_vm_is_internal(struct cli *cli, const json_t *vm, bool guest_says_so);
