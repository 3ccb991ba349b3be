// SPDX-License-Identifier: ISC
#include "services/replica/recovery_unpin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/api/rpc.h"
#include "node/pool/flows.h"
#include "node/vms/directory.h"

enum { TRIES_MAX = 5, PAUSE_MS = 1000, ANSWER_S = 5, ANSWER_MAX = 16 * 1024 };

struct node_recovery_unpin {
    char vm[PPN_UUID_TEXT];
    const char *point;
    char route[sizeof("/v1/trash//unpin") + PPN_UUID_TEXT]; /* "" until the entry is found */

    struct node_rpc rpc;
    uint32_t tries;
    void (*done)(void *context);
    void *context;
};

static bool find_entry(void *context, const struct node_vm *vm)
{
    struct node_recovery_unpin *unpin = context;
    const struct ppn_protection_status *status = &vm->info.status.protection;
    char entry[PPN_UUID_TEXT];
    if (!ppn_node_id_equal(&vm->node, &unpin->rpc.member) ||
        strcmp(status->rewound_vm, unpin->vm) != 0 ||
        strcmp(status->rewound_point, unpin->point) != 0)
        return true;

    ppn_request_id_text(&vm->info.id, entry);
    (void)snprintf(unpin->route, sizeof(unpin->route), "/v1/trash/%s/unpin", entry);
    return false;
}

static void on_answer(void *context, json_t *answer, const struct ppn_failure *)
{
    struct node_recovery_unpin *unpin = context;

    if (answer != NULL || ++unpin->tries == TRIES_MAX)
        unpin->done(unpin->context);
    else
        node_rpc_repeat(&unpin->rpc, ppn_ms(PAUSE_MS));
}

static void ask(void *context)
{
    struct node_recovery_unpin *unpin = context;
    if (!node_rpc_send(&unpin->rpc, WIRE_API_POST, unpin->route, "", NULL))
        on_answer(unpin, NULL, NULL);
}

struct node_recovery_unpin *node_recovery_unpin_begin(const struct node_flows *flows,
                                                      const struct ppn_request_id *vm,
                                                      const struct ppn_node_id *target,
                                                      const char *point,
                                                      void (*done)(void *context), void *context)
{
    struct node_recovery_unpin *unpin = malloc(sizeof(*unpin));
    if (unpin == NULL)
        return NULL;

    *unpin = (struct node_recovery_unpin){.point = point,
                                          .rpc = {.flows = flows,
                                                  .member = *target,
                                                  .timeout_s = ANSWER_S,
                                                  .answer_max = ANSWER_MAX,
                                                  .context = unpin,
                                                  .answered = on_answer,
                                                  .ask = ask},
                                          .done = done,
                                          .context = context};
    ppn_request_id_text(vm, unpin->vm);
    node_vm_each(flows->directory, find_entry, unpin);
    if (unpin->route[0] == '\0') {
        free(unpin);
        return NULL;
    }

    node_rpc_repeat(&unpin->rpc, ppn_ms(0));
    return unpin;
}

void node_recovery_unpin_close(struct node_recovery_unpin *unpin)
{
    if (unpin != NULL)
        node_rpc_close(&unpin->rpc);
    free(unpin);
}
