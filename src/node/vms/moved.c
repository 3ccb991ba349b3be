// SPDX-License-Identifier: ISC
#include "node/vms/moved.h"

#include <stdlib.h>
#include <string.h>

#include "admission/admission.h"
#include "base/endpoint.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"

enum { AGAIN_S = 5 };

/* Notes about a local VM that has addresses of another machine. */
struct notice {
    struct ppn_request_id vm;
    uint32_t attempt;
    bool copied; /* another machine had it while this copy was here, too */
    bool said;   /* the entry was signed; a second try would not help */
};

struct node_moved {
    struct node_moved_config config;
    struct os_timer again;
    uint32_t notice_count; /* total so far; new notices overwrite the oldest */
    struct notice notices[PPN_VMS_MAX];
};

static struct notice *notice_of(struct node_moved *moved, const struct ppn_vm_info *info)
{
    struct notice *notice;
    for (uint32_t i = 0; i < PPN_VMS_MAX && i < moved->notice_count; i++) {
        notice = &moved->notices[i];
        if (ppn_request_id_equal(&notice->vm, &info->id) &&
            notice->attempt == info->ownership.assignment.attempt)
            return notice;
    }
    notice = &moved->notices[moved->notice_count++ % PPN_VMS_MAX];
    *notice = (struct notice){.vm = info->id, .attempt = info->ownership.assignment.attempt};
    return notice;
}

/* Whether that machine may be alive and may have the VM. */
static bool may_have(const struct node_moved *moved, const struct ppn_node_id *node,
                     const struct ppn_request_id *vm)
{
    const struct node_pool *pool = moved->config.pool;
    struct gossip_member member = {.state = GOSSIP_UNKNOWN};
    struct node_member host;
    if (ppn_node_id_is_zero(node) || !node_member_now(pool, node, &host) ||
        ppn_node_id_equal(&host.id, &pool->identity.id))
        return false;
    (void)!node_gossip_member(pool, &host.id, &member);
    if (member.state == GOSSIP_UNKNOWN)
        return !node_settled(pool);
    return member.state != GOSSIP_DEAD && member.state != GOSSIP_LEFT &&
           !node_directory_lacks(moved->config.directory, &host.id, vm);
}

/* Fills `next` with the entry that the log lacks. False: the log is already right, or it denies
 * this node the VM, or the home of the addresses is unknown. */
static bool is_unsaid(const struct node_pool *pool, const struct node_member *self,
                      const struct ppn_vm_info *info, struct admission_vm *said,
                      struct admission_vm *next)
{
    struct ppn_vm_info own = *info;
    *said = (struct admission_vm){.id = info->id};
    *next = (struct admission_vm){.id = info->id,
                                  .to = self->id,
                                  .attempt = info->ownership.assignment.attempt,
                                  .number = info->status.address.ipv6[15]};
    node_vm_own_addresses(pool, self, &own);
    if (next->number < ADMISSION_VM_FIRST || next->number > ADMISSION_VM_LAST ||
        !ppn_address_is_zero(own.status.address.ipv6))
        return false;
    if (admission_vm_find(pool->log, &info->id, said) &&
        (next->attempt <= said->attempt || node_member_was(pool, &self->id, &said->to)))
        return false;
    return admission_guest_home(pool->log, info->status.address.ipv6, &next->home);
}

/* The result of searching all lists for such a VM. */
struct search {
    const struct node_pool *pool;
    const struct ppn_vm_info *info;
    const struct admission_vm *said, *next;
    bool listed;  /* another machine has it, or had it when it was last heard */
    bool there;   /* that machine is alive */
    bool address; /* another VM has its address */
};

static bool compare(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    const struct node_pool *pool = search->pool;
    if (!ppn_request_id_equal(&vm->info.id, &search->info->id)) {
        search->address = search->address ||
                          memcmp(vm->info.status.address.ipv6, search->info->status.address.ipv6,
                                 sizeof(vm->info.status.address.ipv6)) == 0;
        return true;
    }
    /* A member without `operate` could list any VM, so not every list counts. */
    bool counts =
        vm->info.status.state != PPN_VM_TRASHED &&
        !ppn_node_id_equal(&vm->node, &pool->identity.id) &&
        (node_vm_trusted(pool, vm) || node_member_was(pool, &vm->node, &search->next->home) ||
         node_member_was(pool, &vm->node, &search->said->to));
    search->listed = search->listed || counts;
    search->there = search->there || (counts && node_member_alive(pool, &vm->node));
    return true;
}

/* A forgotten copy must not take over a running VM when the VM's machine is off for a moment. */
static bool may_say(struct node_moved *moved, const struct ppn_vm_info *info,
                    const struct admission_vm *said, const struct admission_vm *next)
{
    struct notice *notice = notice_of(moved, info);
    struct search search = {moved->config.pool, info, said, next, false, false, false};
    node_vm_each(moved->config.directory, compare, &search);
    notice->copied =
        search.listed && (notice->copied || (search.there && node_settled(moved->config.pool)));
    bool runs = info->status.state == PPN_VM_STARTING || info->status.state == PPN_VM_RUNNING ||
                info->status.state == PPN_VM_PAUSED;
    return runs && !notice->said && !notice->copied && !search.there && !search.address &&
           !may_have(moved, &next->home, &next->id) && !may_have(moved, &said->to, &next->id);
}

static void look(void *context)
{
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    struct node_moved *moved = context;
    const struct node_pool *pool = moved->config.pool;
    struct node_member self;
    struct admission_vm said, next;
    uint32_t count = vm_host_list(node_own_vms_host(moved->config.own_vms), infos, PPN_VMS_MAX);
    bool waits = false;
    if (!node_member_by_id(pool, &pool->identity.id, &self) ||
        (self.rights & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) != PPN_RIGHT_OPERATE)
        return;
    for (uint32_t i = 0; i < count; i++) {
        if (infos[i].status.state == PPN_VM_TRASHED || infos[i].status.state == PPN_VM_DAMAGED ||
            !is_unsaid(pool, &self, &infos[i], &said, &next))
            continue;
        waits = true;
        if (may_say(moved, &infos[i], &said, &next))
            notice_of(moved, &infos[i])->said = moved->config.say(moved->config.context, &next);
    }
    if (waits)
        os_timer_after(&moved->again, ppn_seconds(AGAIN_S));
}

void node_moved_touch(struct node_moved *moved)
{
    if (moved != NULL)
        os_timer_after(&moved->again, ppn_seconds(1));
}

enum ppn_error node_moved_open(const struct node_moved_config *config, struct node_moved **out,
                               struct ppn_failure *failure)
{
    struct node_moved *moved = calloc(1, sizeof(*moved));
    if (moved == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    moved->config = *config;
    os_timer_init(&moved->again, config->pool->loop, look, moved);
    *out = moved;
    return PPN_OK;
}

void node_moved_close(struct node_moved *moved)
{
    if (moved != NULL)
        os_timer_stop(&moved->again);
    free(moved);
}
