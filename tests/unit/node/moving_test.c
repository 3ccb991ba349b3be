// SPDX-License-Identifier: ISC
/* The addresses and ports of a VM that moves. The log and the table of records are real; the linker
 * substitutes the functions below for gossip and the lists of VMs. */
#include <stdio.h>

#include "../admission/fixture.h"
#include "lib/model/endpoint.h"
#include "node/pool/loans.h"
#include "node/pool/pool.h"
#include "node/reach/answering.h"
#include "node/reach/movable.h"
#include "node/reach/transit.h"
#include "node/vms/directory.h"
#include "pool/ownership/table.h"

enum { HOME = 10, NEAR, FAR, RENTED, OTHER, MACHINES_END };
enum { NUMBER = 5 };

static const struct ppn_request_id shop_id = {{7}};

static struct fixture f;
static struct node_pool pool;
static struct ownership_table table;
static struct ppn_profile profiles[MACHINES_END];
static bool away[MACHINES_END];
static struct node_vm shop;
static uint64_t epochs[MACHINES_END]; /* of the VM as each machine lists it; 0: not listed */
static uint8_t lister;                /* the machine that lists the ports of shop; 0: none */

// NOLINTBEGIN(*-reserved-identifier,cert-dcl*,readability-identifier-naming)
bool __wrap_node_profile_by_id(const struct node_pool *of, const struct ppn_node_id *id,
                               struct ppn_profile *profile);
bool __wrap_node_member_alive(const struct node_pool *of, const struct ppn_node_id *id);
void __wrap_node_publication_each(const struct node_directory *directory, node_publication_fn *fn,
                                  void *context);
void __wrap_node_vm_each(const struct node_directory *directory, node_vm_fn *fn, void *context);
bool __wrap_node_directory_listed(const struct node_directory *directory,
                                  const struct ppn_node_id *id, const struct ppn_request_id *vm,
                                  struct ppn_vm_info *info);

/* 0: none of them. */
static uint8_t machine_of(const struct ppn_node_id *id)
{
    static struct ppn_node_id ids[MACHINES_END];
    for (uint8_t i = HOME; i < (uint8_t)MACHINES_END; i++) {
        if (ppn_node_id_is_zero(&ids[i]))
            ids[i] = node_id(i);
        if (ppn_node_id_equal(id, &ids[i]))
            return i;
    }
    return 0;
}

bool __wrap_node_profile_by_id(const struct node_pool *of, const struct ppn_node_id *id,
                               struct ppn_profile *profile)
{
    (void)of;
    *profile = profiles[machine_of(id)];
    return machine_of(id) != 0;
}

bool __wrap_node_member_alive(const struct node_pool *of, const struct ppn_node_id *id)
{
    (void)of;
    return !away[machine_of(id)];
}

void __wrap_node_publication_each(const struct node_directory *directory, node_publication_fn *fn,
                                  void *context)
{
    (void)directory;
    struct ppn_node_id host = node_id(lister);
    for (uint32_t i = 0; lister != 0 && i < shop.info.config.publication_count; i++)
        fn(context, &shop.info.config.publications[i], &host);
}

void __wrap_node_vm_each(const struct node_directory *directory, node_vm_fn *fn, void *context)
{
    (void)directory;
    (void)fn;
    (void)context;
}

bool __wrap_node_directory_listed(const struct node_directory *directory,
                                  const struct ppn_node_id *id, const struct ppn_request_id *vm,
                                  struct ppn_vm_info *info)
{
    (void)directory;
    *info = (struct ppn_vm_info){.id = *vm,
                                 .config = shop.info.config,
                                 .ownership.epoch = epochs[machine_of(id)],
                                 .status.state = PPN_VM_TRASHED};
    return info->ownership.epoch != 0;
}
// NOLINTEND(*-reserved-identifier,cert-dcl*,readability-identifier-naming)

/* The machine is in 192.168.`lan`.0/24, behind the router 203.0.113.`router`. */
static void set_location(uint8_t machine, uint8_t lan, uint8_t router)
{
    struct ppn_profile *profile = &profiles[machine];
    *profile = (struct ppn_profile){.features = PPN_FEATURES_ALL, .candidate_count = 2};
    profile->candidates[0].kind = PPN_ENDPOINT_LAN;
    profile->candidates[1].kind = PPN_ENDPOINT_OBSERVED;
    ppn_address_from_ipv4(0xc0a80000U | (uint32_t)lan << 8 | machine,
                          profile->candidates[0].endpoint.address);
    ppn_address_from_ipv4(0xcb007100U | router, profile->candidates[1].endpoint.address);
}

static void join(uint8_t machine, const char *name, uint32_t rights)
{
    struct admission_keypair *founder = &f.founder;
    admit(&f, founder, machine, name);
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS,
                                    .as.rights = {node_id(machine), rights}};
    struct admission_made made = make_by(&f, &founder, 1, entry);
    cr_assert_eq(ingest(&f, &made), ADMISSION_ACCEPTED, "%s", f.why.text);
}

static void begin(void)
{
    struct ppn_failure failure;
    struct node_member home;
    f = fixture_new();
    join(HOME, "home", PPN_RIGHTS_OWN);
    join(NEAR, "near", PPN_RIGHTS_OWN);
    join(FAR, "far", PPN_RIGHTS_OWN);
    join(RENTED, "cloud", PPN_RIGHTS_RENTED);
    join(OTHER, "other", PPN_RIGHTS_RENTED);
    set_location(HOME, 1, 1);
    set_location(NEAR, 1, 1);
    set_location(FAR, 2, 2);
    set_location(RENTED, 3, 3);
    set_location(OTHER, 4, 4);
    pool.log = f.log;
    pool.owners = &table;
    pool.identity.id = node_id(HOME);
    cr_assert(node_member_by_id(&pool, &pool.identity.id, &home));
    memcpy(pool.mesh_address, home.address, 16);
    cr_assert_eq(os_loop_open(&pool.loop, &failure), PPN_OK);
    shop = (struct node_vm){.info = {.id = shop_id, .config.name = "shop"}, .node = home.id};
    struct vm_address *address = &shop.info.status.address;
    memcpy(address->ipv4, home.guests4, 16);
    memcpy(address->ipv6, home.guests6, 16);
    address->ipv4[15] = address->ipv6[15] = NUMBER;
}

static void end(void)
{
    node_loans_free(&pool);
    ownership_table_free(&table);
    os_loop_close(pool.loop);
    fixture_free(&f);
}

TestSuite(moving, .init = begin, .fini = end);

static void record(uint8_t to, uint32_t number, bool ended)
{
    static uint32_t epoch = 1;
    static uint8_t from = HOME;
    struct ppn_request_id dropped;
    epoch++;
    struct ppn_ownership_record next = {.vm = shop_id,
                                        .epoch = epoch,
                                        .attempt = epoch,
                                        .node = node_id(to),
                                        .from = node_id(from),
                                        .home = node_id(HOME),
                                        .number = number,
                                        .ended_unix_ms = ended};
    (void)ownership_table_put(&table, &next, &dropped);
    from = to;
    node_loans_read(&pool);
}

static void move_to(uint8_t to)
{
    record(to, NUMBER, false);
}

static void expel(uint8_t machine)
{
    struct admission_key key = pair(machine).key;
    revoke(&f, &f.founder, &key);
    node_loans_read(&pool);
}

/* ---- addresses ---- */

static uint8_t borrower(void)
{
    const struct admission_loan *loan = node_loan_at(&pool, shop.info.status.address.ipv4);
    cr_assert_eq(loan, node_loan_at(&pool, shop.info.status.address.ipv6));
    return loan != NULL ? machine_of(&loan->to) : 0;
}

static bool is_lent(void)
{
    bool lent[ADMISSION_VM_LAST + 1] = {false};
    node_loans_lent(&pool, lent);
    return lent[NUMBER];
}

Test(moving, addresses_go_to_a_rented_machine_and_home_again)
{
    move_to(RENTED);
    cr_expect(borrower() == RENTED && is_lent());
    move_to(NEAR);
    cr_expect(borrower() == NEAR && is_lent());
    move_to(HOME);
    cr_expect(borrower() == 0 && !is_lent());
}

Test(moving, a_number_is_free_when_its_vm_or_its_machine_is_gone)
{
    move_to(NEAR);
    record(NEAR, NUMBER, true);
    cr_expect(borrower() == 0 && !is_lent());
    move_to(RENTED);
    expel(RENTED);
    cr_expect(borrower() == 0 && !is_lent());
}

Test(moving, addresses_stay_when_their_home_is_revoked)
{
    move_to(RENTED);
    expel(HOME);
    cr_expect_eq(borrower(), RENTED);
}

Test(moving, no_record_lends_the_address_of_a_machine_or_a_device)
{
    static const uint32_t numbers[] = {0, 1, ADMISSION_VM_LAST + 1, 256 + NUMBER};
    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++) {
        record(RENTED, numbers[i], false);
        cr_expect(pool.loan_count == 0 && !is_lent(), "%u", numbers[i]);
    }
}

Test(moving, a_record_replaces_an_earlier_entry_of_the_log)
{
    struct admission_keypair near = pair(NEAR), *author = &near;
    struct admission_entry entry = {
        .kind = ADMISSION_VM,
        .as.vm = {.id = shop_id, .home = node_id(HOME), .to = node_id(NEAR), .number = NUMBER}};
    struct admission_made made = make_by(&f, &author, 1, entry);
    cr_assert_eq(ingest(&f, &made), ADMISSION_ACCEPTED, "%s", f.why.text);
    node_loans_read(&pool);
    cr_expect(borrower() == NEAR && is_lent());
    move_to(HOME);
    cr_expect(borrower() == 0 && !is_lent());
}

static bool note_machine(void *context, const struct node_vm *vm)
{
    cr_expect_neq(vm->info.status.state, PPN_VM_TRASHED);
    cr_expect_arr_eq(&vm->info.status.address, &shop.info.status.address,
                     sizeof(struct vm_address));
    *(uint8_t *)context = machine_of(&vm->node);
    return true;
}

static uint8_t on_its_way_to(void)
{
    uint8_t machine = 0;
    node_transit_vms(&pool, NULL, note_machine, &machine);
    return machine;
}

Test(moving, the_old_list_stands_in_until_the_new_machine_lists_the_vm)
{
    epochs[HOME] = 1;
    move_to(NEAR);
    cr_expect_eq(on_its_way_to(), NEAR);
    epochs[NEAR] = 2;
    cr_expect_eq(on_its_way_to(), 0);
    move_to(HOME);
    cr_expect_eq(on_its_way_to(), HOME, "its old copy there does not count");
    epochs[HOME] = 3;
    cr_expect_eq(on_its_way_to(), 0);
}

/* ---- ports ---- */

/* Port 8080 of a machine; 0: of an address in the LAN of HOME. */
static struct ppn_publication *publish(uint8_t on)
{
    struct ppn_vm_config *config = &shop.info.config;
    struct ppn_publication *publication = &config->publications[config->publication_count++];
    *publication = (struct ppn_publication){
        .vm = shop_id, .port = 8080, .vm_port = 80, .signer = node_id(FAR)};
    memcpy(publication->ipv4, shop.info.status.address.ipv4, 16);
    memcpy(publication->ipv6, shop.info.status.address.ipv6, 16);
    if (on != 0) {
        publication->node = node_id(on);
    } else {
        ppn_address_from_ipv4(0xc0a801c8U, publication->address);
        publication->address_bits = 24;
    }
    return publication;
}

static uint8_t answering(const struct ppn_publication *publication, uint8_t host)
{
    struct node_member member;
    struct ppn_node_id id = node_id(host);
    return node_publication_answering(&pool, publication, &id, &member) ? machine_of(&member.id)
                                                                        : 0;
}

Test(moving, a_lan_address_stays_in_its_lan)
{
    struct ppn_publication *publication = publish(0);
    move_to(RENTED);
    expel(HOME);
    cr_expect_eq(answering(publication, RENTED), NEAR);
    set_location(FAR, 1, 2);
    publication->signer = node_id(NEAR);
    cr_expect_eq(answering(publication, RENTED), NEAR, "of two such LANs the signer's");
    cr_expect_eq(answering(publication, FAR), FAR, "or the one of the VM's machine");
}

static bool note_host(void *context, const struct ppn_publication *publication,
                      const struct ppn_node_id *host)
{
    (void)publication;
    cr_expect_eq(*(uint8_t *)context, 0, "it comes once");
    *(uint8_t *)context = machine_of(host);
    return true;
}

static uint8_t served_for(struct node_transit *transit)
{
    uint8_t host = 0;
    (void)node_transit_each(transit, &pool, NULL, note_host, &host);
    return host;
}

Test(moving, a_port_stays_open_until_the_new_machine_lists_it)
{
    static struct node_transit transit;
    (void)publish(OTHER);
    lister = HOME;
    cr_expect_eq(served_for(&transit), HOME);
    move_to(NEAR);
    cr_expect_eq(served_for(&transit), NEAR, "the old list does not count");
    lister = 0;
    cr_expect_eq(served_for(&transit), NEAR);
    lister = NEAR;
    cr_expect_eq(served_for(&transit), NEAR);
    lister = 0;
    cr_expect_eq(served_for(&transit), 0, "it was unpublished");
}

Test(moving, a_port_does_not_wait_for_ever)
{
    static struct node_transit transit;
    uint8_t host = 0;
    (void)publish(OTHER);
    lister = HOME;
    (void)served_for(&transit);
    lister = 0;
    move_to(NEAR);
    struct ppn_instant again = node_transit_each(&transit, &pool, NULL, note_host, &host);
    cr_expect_eq(again.ns, ppn_after(os_now(pool.loop), ppn_seconds(NODE_TRANSIT_S)).ns);
    transit.ports[0].until = os_now(pool.loop);
    cr_expect_eq(served_for(&transit), 0);
}

/* ---- before a move ---- */

/* "refused: CAUSE", or all notes. */
static const char *said(uint8_t target)
{
    static struct node_reach_notes notes;
    static char text[sizeof(notes)];
    struct ppn_failure failure = {0};
    struct ppn_node_id id = node_id(target);
    size_t size = 0;
    text[0] = '\0';
    if (node_reach_movable(&pool, &shop, &id, &notes, &failure) != PPN_OK)
        (void)snprintf(text, sizeof(text), "refused: %s", failure.text);
    else
        for (uint32_t i = 0; i < notes.count; i++)
            size += (size_t)snprintf(text + size, sizeof(text) - size, "%s\n", notes.list[i]);
    return text;
}

#define SAYS(target, words) cr_expect_not_null(strstr(said(target), words), "%s", said(target))

Test(moving, nothing_is_said_when_nothing_changes)
{
    (void)publish(0);
    (void)publish(OTHER);
    cr_expect_str_empty(said(NEAR));
    cr_expect_str_empty(said(FAR));
}

Test(moving, people_hear_what_a_rented_machine_changes)
{
    SAYS(RENTED,
         "cloud is rented, and its provider can read the VM. There, shop cannot reach other VMs");
    shop.info.config.demand.lan = true;
    SAYS(RENTED, "refused: shop has a LAN interface");
    move_to(RENTED);
    shop.node = node_id(RENTED);
    SAYS(NEAR, "on near, shop can reach the VMs of its group");
}

Test(moving, people_hear_of_ports_that_need_the_old_machine)
{
    publish(HOME)->udp = true;
    SAYS(NEAR, "ppn unpublish shop 8080/udp, then ppn publish shop 8080:80/udp --on near");
    (void)ppn_text_copy(publish(HOME)->domain, PPN_DOMAIN_MAX + 1, "shop.test");
    SAYS(NEAR, "shop.test stays on home");
    (void)publish(0);
    set_location(NEAR, 2, 2);
    SAYS(NEAR, "port 8080 stays at 192.168.1.200, and needs home");
    set_location(NEAR, 1, 2);
    SAYS(NEAR, "goes to another network");
    SAYS(RENTED, "refused: port 8080 of shop would be lost");
}
