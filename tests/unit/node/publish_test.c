// SPDX-License-Identifier: ISC
/* What a node answers to the questions before a port is published; the linker puts the functions below
 * in the place of the real ones. */
#include "node/reach/publish.h"

#include <criterion/criterion.h>
#include <string.h>

#include "node/pool/pool.h"
#include "node/reach/answering.h"
#include "node/reach/lan_address.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"

static struct ppn_publications own;

uint32_t __wrap_node_rights(const struct node_pool *pool);
struct vm_host *__wrap_node_own_vms_host(const struct node_own_vms *own_vms);
void __wrap_vm_host_publications(const struct vm_host *host, struct ppn_publications *publications);
bool __wrap_node_publication_counts(const struct node_pool *pool,
                                    const struct ppn_publication *publication,
                                    const struct ppn_node_id *node);
void __wrap_node_lan_search(struct node_lan_search *search);

uint32_t __wrap_node_rights(const struct node_pool *pool)
{
    (void)pool;
    return PPN_RIGHTS_OWN;
}

struct vm_host *__wrap_node_own_vms_host(const struct node_own_vms *own_vms)
{
    (void)own_vms;
    return NULL;
}

void __wrap_vm_host_publications(const struct vm_host *host, struct ppn_publications *publications)
{
    (void)host;
    *publications = own;
}

bool __wrap_node_publication_counts(const struct node_pool *pool,
                                    const struct ppn_publication *publication,
                                    const struct ppn_node_id *node)
{
    (void)pool;
    (void)publication;
    (void)node;
    return true;
}

/* Finds 10.0.0.200. */
void __wrap_node_lan_search(struct node_lan_search *search)
{
    search->lan = (struct node_lan){.address = {[10] = 0xff, 0xff, 10, 0, 0, 200}, .bits = 24};
    search->done(search->context, NULL);
}

static void take(void *context, const struct ppn_publication *answer,
                 const struct ppn_failure *failure)
{
    cr_assert_null(failure);
    *(struct ppn_publication *)context = *answer;
}

/* The address for another port of VM 1, which has one at 192.168.1.200. */
static uint8_t second_port_at(struct node_pool *pool, struct node_publish *publish)
{
    const struct ppn_publication asked = {.vm = {{1}}, .port = 443, .vm_port = 443};
    struct ppn_publication answer = {0};
    struct node_publish_ask ask = {.context = &answer, .done = take};
    node_publish_ask(publish, &pool->identity.id, &asked, &ask);
    return answer.address[12];
}

Test(publish, all_ports_of_a_vm_are_at_one_address_until_the_router_has_another_network)
{
    static struct node_pool pool = {.identity.id = {{1}}, .profile.candidate_count = 1};
    uint8_t *address = pool.profile.candidates[0].endpoint.address;
    const struct node_publish_config config = {.pool = &pool};
    struct node_publish *publish;
    struct ppn_failure failure;
    own = (struct ppn_publications){.count = 1};
    own.list[0] = (struct ppn_publication){.vm = {{1}},
                                           .port = 80,
                                           .address = {[10] = 0xff, 0xff, 192, 168, 1, 200},
                                           .address_bits = 24};
    cr_assert_eq(os_loop_open(&pool.loop, &failure), PPN_OK);
    cr_assert_eq(node_publish_open(&config, &publish, &failure), PPN_OK);
    memcpy(address, (uint8_t[16]){[10] = 0xff, 0xff, 192, 168, 1, 5}, 16);
    cr_expect_eq(second_port_at(&pool, publish), 192);
    memcpy(address, (uint8_t[16]){[10] = 0xff, 0xff, 10, 0, 0, 5}, 16);
    cr_expect_eq(second_port_at(&pool, publish), 10);
    node_publish_close(publish);
    os_loop_close(pool.loop);
}
