// SPDX-License-Identifier: ISC
#include "node/vms/vm_word.h"

/* A VM with a trusted owner wins a name or an id. For names, a rented machine ranks lower, because
 * it can list a VM that was removed long ago. */
static uint32_t rank_of(const struct node_vm_word *word, bool by_name)
{
    if (!word->trusted)
        return 0;
    return by_name && word->rented ? 1 : 2;
}

enum pick { OLD, NEW, UNCLEAR };

/* Chooses between two statements of equal rank. */
static enum pick pick(const struct node_vm_word *old, const struct node_vm_word *new)
{
    if (!ppn_request_id_equal(&old->vm, &new->vm) || old->trashed)
        return UNCLEAR;
    if (old->here || new->here)
        return old->here ? OLD : NEW;
    if (ppn_node_id_equal(&old->owner, &new->owner) && old->attempt != new->attempt)
        return old->attempt > new->attempt ? OLD : NEW;
    if (old->alive != new->alive && old->trusted)
        return old->alive ? OLD : NEW;
    return UNCLEAR;
}

bool node_vm_choose(struct node_vm_choice *choice, const struct node_vm_word *word)
{
    uint32_t rank = rank_of(word, choice->by_name), best = rank_of(&choice->best, choice->by_name);
    if (choice->count > 0 && rank < best)
        return false;
    enum pick picked = NEW;
    if (choice->count == 0 || rank > best)
        choice->count = 1;
    else
        picked = pick(&choice->best, word);
    choice->count += picked == UNCLEAR;
    if (picked == NEW)
        choice->best = *word;
    return picked == NEW;
}

enum node_vm_witness node_vm_witness(const struct node_vm_word *word,
                                     const struct node_vm_word *other)
{
    if (!ppn_request_id_equal(&word->vm, &other->vm) || word->trashed || other->trashed ||
        (!other->here && !other->alive))
        return NODE_VM_SILENT;
    return ppn_node_id_equal(&word->owner, &other->owner) ? NODE_VM_AGREES : NODE_VM_CONTRADICTS;
}
