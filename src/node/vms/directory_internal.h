// SPDX-License-Identifier: ISC
#pragma once

/* For directory.c, which keeps the lists, directory_find.c, which reads them,
 * directory_store.c, which stores them, and vanished.c, which watches them. */

#include "lib/model/features.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"

enum { NODE_LEFT_MAX = 32 }; /* more moves than one machine has under way when it dies */
enum { NODE_VANISHED_MAX = 4 * PPN_VMS_MAX };

/* The VM list of one member. It is kept in memory because every `ppn ps` reads it. */
struct list {
    struct node_directory *directory;
    struct list *next;
    struct ppn_node_id id;
    uint64_t digest;
    uint64_t wanted;                /* the digest that the member announced last */
    uint64_t asked;                 /* the digest that the open exchange asks for */
    uint64_t stored_digest;         /* of the list in the view */
    bool times_unstored;            /* the view has older times */
    bool times_missed;              /* the member may have sent times that did not arrive */
    bool newer;                     /* it has a format that this program does not know */
    bool answered;                  /* see node_directory_confirm */
    bool records_removals;          /* the member signed removal records when it had this list */
    char doubted[PPN_NAME_MAX + 1]; /* see node_directory_doubted */
    bool unassigned; /* the doubted VM has no assignment; false: another node lists it */
    uint32_t count;
    struct ppn_vm_info *infos;
    uint32_t publication_count;
    struct ppn_publication *publications;
    struct node_exchange exchange; /* the list was asked for */
    struct node_directory_wait *waiting;
    struct ppn_instant quiet; /* the earliest time for the next request */
    struct os_timer later;
};

struct node_directory {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_own_vms *own_vms;
    struct node_ownership *ownership;
    struct node_directory_hooks hooks;
    void (*describe)(void *context, struct node_vm *vm); /* may be NULL */
    void *describe_context;
    struct list *lists;
    struct os_timer store_times;
    uint32_t left_count; /* total so far; new ones overwrite the oldest */
    struct node_vm left[NODE_LEFT_MAX];

    /* May be NULL. It is called when the list has replaced these VMs. */
    void (*replaced)(const struct list *list, const struct ppn_vm_info *before, uint32_t count);
    uint32_t vanished_count;
    struct vanished_vm *vanished[NODE_VANISHED_MAX];
    struct os_timer review_vanished;
    struct ppn_instant remind_at;
};

/* Like node_vm_each for the VMs with this id, but without building an entry for any other. */
void node_vm_each_with_id(const struct node_directory *directory, const struct ppn_request_id *id,
                          node_vm_fn *fn, void *context);

void node_directory_store_list(struct list *list, struct ppn_slice bytes);
void node_directory_delete_list(struct node_directory *directory, const struct ppn_node_id *id);
void node_directory_store_times(struct list *list);
void node_directory_store_times_later(struct list *list);
void node_directory_store_all_times(void *context); /* the context is the directory */
void node_directory_restore_times(struct list *list);
/* Sets and stores `records_removals`. Call it when the list is known to be the member's current one. */
void node_directory_store_features(struct list *list);
void node_directory_restore_features(struct list *list);

bool node_directory_records_removals(const struct list *list);

/* The VM of a member, after the flow of node_directory_describe has added what it knows. */
static inline struct node_vm node_directory_described(const struct node_directory *directory,
                                                      struct node_vm *vm)
{
    if (directory->describe != NULL)
        directory->describe(directory->describe_context, vm);
    return *vm;
}

/* A VM of this list, with addresses of its member's blocks alone. The log may give these blocks to
 * another member after the list came. */
static inline struct node_vm node_directory_heard(const struct list *list,
                                                  const struct ppn_vm_info *info)
{
    struct node_vm vm = {*info, list->id};
    struct node_member member = {0};
    (void)node_member_by_id(list->directory->pool, &list->id, &member);
    node_vm_own_addresses(list->directory->pool, &member, &vm.info);
    return node_directory_described(list->directory, &vm);
}
