// SPDX-License-Identifier: ISC
/* What a machine does for publications that others list; the linker puts the functions below in the
 * place of the real ones. */
#include "node/reach/domains.h"
#include "node/reach/publish.h"

#include "../admission/fixture.h"
#include "lib/model/endpoint.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "node/vms/publication.h"
#include "lib/os/os_arp.h"
#include "lib/os/os_net.h"

enum { SELF = 10, OWN, RENTED, WEAK, BEFORE };

static struct {
    struct ppn_publication publication;
    struct ppn_node_id host;
} listed[4];
static uint32_t listed_count;
static struct vm_published answered[VM_PUBLISHED_MAX];
static uint32_t answered_count;
static struct node_domain served; /* the first one */
static uint32_t served_count;
static struct ppn_publications kept;
static struct ppn_vm_info vm;

void __wrap_node_publication_each(const struct node_directory *directory, node_publication_fn *fn,
                                  void *context);
enum ppn_error __wrap_node_vm_by_id(const struct node_directory *directory,
                                    const struct ppn_request_id *id, struct node_vm *vm);
struct vm_host *__wrap_node_own_vms_host(const struct node_own_vms *own);
enum ppn_error __wrap_vm_host_answer(struct vm_host *host, const struct vm_published *published,
                                     uint32_t count);
enum ppn_error __wrap_os_net_addresses(struct os_net_addresses *addresses,
                                       struct ppn_failure *failure);
void __wrap_os_net_lan_interface(char name[static OS_INTERFACE_NAME_MAX + 1]);
enum ppn_error __wrap_os_arp_hold(struct os_loop *loop, const char *interface,
                                  const uint8_t address[static 16], struct os_arp **arp,
                                  struct ppn_failure *failure);
void __wrap_os_arp_announce(struct os_arp *arp);
void __wrap_node_domains_serve(struct node_domains *domains, const struct node_domain *list,
                               uint32_t count);
bool __wrap_vm_host_find(const struct vm_host *host, const struct ppn_request_id *id,
                         struct ppn_vm_info *info);
void __wrap_vm_host_publications(const struct vm_host *host, struct ppn_publications *publications);
enum ppn_error __wrap_vm_host_publish(struct vm_host *host,
                                      const struct ppn_publication *publication);
bool __wrap_vm_host_written(const struct vm_host *host, const struct ppn_request_id *id);
bool __wrap_node_publication_check(const struct ppn_hash *network,
                                   const struct ppn_publication *publication);

void __wrap_node_publication_each(const struct node_directory *directory, node_publication_fn *fn,
                                  void *context)
{
    (void)directory;
    for (uint32_t i = 0; i < listed_count; i++)
        fn(context, &listed[i].publication, &listed[i].host);
}

/* All are named shop. */
enum ppn_error __wrap_node_vm_by_id(const struct node_directory *directory,
                                    const struct ppn_request_id *id, struct node_vm *found)
{
    (void)directory;
    (void)id;
    *found = (struct node_vm){.info.config.name = "shop"};
    return PPN_OK;
}

struct vm_host *__wrap_node_own_vms_host(const struct node_own_vms *own)
{
    (void)own;
    return NULL;
}

enum ppn_error __wrap_vm_host_answer(struct vm_host *host, const struct vm_published *published,
                                     uint32_t count)
{
    (void)host;
    if (count > 0)
        memcpy(answered, published, count * sizeof(*published));
    answered_count = count;
    return PPN_OK;
}

/* This machine is in 192.168.1.0/24. */
enum ppn_error __wrap_os_net_addresses(struct os_net_addresses *addresses,
                                       struct ppn_failure *failure)
{
    (void)failure;
    memset(addresses, 0, sizeof(*addresses));
    addresses->count = 1;
    addresses->list[0].up = true;
    memcpy(addresses->list[0].address, (uint8_t[16]){[10] = 0xff, 0xff, 192, 168, 1, 5}, 16);
    (void)ppn_text_copy(addresses->list[0].interface, sizeof(addresses->list[0].interface), "eth0");
    return PPN_OK;
}

void __wrap_os_net_lan_interface(char name[static OS_INTERFACE_NAME_MAX + 1])
{
    name[0] = '\0';
}

enum ppn_error __wrap_os_arp_hold(struct os_loop *loop, const char *interface,
                                  const uint8_t address[static 16], struct os_arp **arp,
                                  struct ppn_failure *failure)
{
    (void)loop;
    (void)interface;
    (void)address;
    (void)failure;
    *arp = NULL;
    return PPN_OK;
}

void __wrap_os_arp_announce(struct os_arp *arp)
{
    (void)arp;
}

void __wrap_node_domains_serve(struct node_domains *domains, const struct node_domain *list,
                               uint32_t count)
{
    (void)domains;
    if (count > 0)
        served = list[0];
    served_count = count;
}

bool __wrap_vm_host_find(const struct vm_host *host, const struct ppn_request_id *id,
                         struct ppn_vm_info *info)
{
    (void)host;
    (void)id;
    *info = vm;
    return true;
}

void __wrap_vm_host_publications(const struct vm_host *host, struct ppn_publications *publications)
{
    (void)host;
    *publications = kept;
}

enum ppn_error __wrap_vm_host_publish(struct vm_host *host,
                                      const struct ppn_publication *publication)
{
    (void)host;
    kept.list[kept.count++] = *publication;
    return PPN_OK;
}

bool __wrap_vm_host_written(const struct vm_host *host, const struct ppn_request_id *id)
{
    (void)host;
    (void)id;
    return true;
}

bool __wrap_node_publication_check(const struct ppn_hash *network,
                                   const struct ppn_publication *publication)
{
    (void)network;
    (void)publication;
    return true;
}

struct stage {
    struct node_pool pool;
    struct fixture f;
    struct node_publish *publish;
};

static void set_rights(struct fixture *f, uint8_t node, uint32_t rights)
{
    struct admission_keypair *founder = &f->founder;
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS, .as.rights = {node_id(node), rights}};
    struct admission_made made = make_by(f, &founder, 1, entry);
    cr_assert_eq(ingest(f, &made), ADMISSION_ACCEPTED, "%s", f->why.text);
}

static void admit_again(struct fixture *f, uint8_t node, uint8_t before, const char *name)
{
    struct admission_keypair *founder = &f->founder;
    struct admission_entry entry = {.kind = ADMISSION_ADMIT};
    entry.as.admit.node = node_id(node);
    entry.as.admit.replaces = node_id(before);
    wg_key(f, node, &entry.as.admit.node, entry.as.admit.wg_key, &(struct admission_wg_proof){0});
    (void)ppn_text_copy(entry.as.admit.name, sizeof(entry.as.admit.name), name);
    struct admission_made made = make_by(f, &founder, 1, entry);
    cr_assert_eq(ingest(f, &made), ADMISSION_ACCEPTED, "%s", f->why.text);
}

static void begin(struct stage *stage, uint8_t self)
{
    static struct node_pool empty;
    struct fixture f = fixture_new();
    struct ppn_failure failure;
    struct ppn_node_id before = node_id(BEFORE);
    struct admission_key old = admission_node_key(&before);
    admit(&f, &f.founder, BEFORE, "then");
    admit_again(&f, SELF, BEFORE, "self");
    revoke(&f, &f.founder, &old);
    admit(&f, &f.founder, OWN, "own");
    admit(&f, &f.founder, RENTED, "rented");
    admit(&f, &f.founder, WEAK, "weak");
    set_rights(&f, SELF, PPN_RIGHTS_OWN);
    set_rights(&f, OWN, PPN_RIGHTS_OWN);
    set_rights(&f, RENTED, PPN_RIGHTS_RENTED);
    set_rights(&f, WEAK, PPN_RIGHT_HOST);
    stage->f = f;
    stage->pool = empty;
    stage->pool.log = f.log;
    stage->pool.phase = NODE_MEMBER;
    stage->pool.identity.id = node_id(self);
    stage->pool.options.listen.port = 51820;
    cr_assert(
        node_member_address(&stage->pool, &stage->pool.identity.id, stage->pool.mesh_address));
    cr_assert_eq(os_loop_open(&stage->pool.loop, &failure), PPN_OK);
    const struct node_publish_config config = {.pool = &stage->pool};
    cr_assert_eq(node_publish_open(&config, &stage->publish, &failure), PPN_OK);
}

static void end(struct stage *stage)
{
    node_publish_close(stage->publish);
    os_loop_close(stage->pool.loop);
    fixture_free(&stage->f);
}

/* Port 8080 of SELF for a VM of `host`, as OWN signed it. */
static struct ppn_publication *list(const struct stage *stage, uint8_t host, uint8_t id)
{
    struct node_member member;
    struct ppn_publication *publication = &listed[listed_count].publication;
    listed[listed_count++].host = node_id(host);
    *publication = (struct ppn_publication){
        .vm = {{id}}, .port = 8080, .vm_port = 80, .node = node_id(SELF), .signer = node_id(OWN)};
    cr_assert(node_member_by_id(&stage->pool, &listed[listed_count - 1].host, &member));
    memcpy(publication->ipv4, member.guests4, 16);
    memcpy(publication->ipv6, member.guests6, 16);
    publication->ipv4[15] = publication->ipv6[15] = (uint8_t)(id + 1);
    return publication;
}

static void update(struct stage *stage)
{
    node_publish_changed(stage->publish);
    os_loop_turn(stage->pool.loop);
}

/* nft refuses the whole table when a port is there twice. */
Test(answered, a_port_has_one_vm_whatever_identity_the_machine_had)
{
    static struct stage stage;
    begin(&stage, SELF);
    list(&stage, OWN, 7);
    list(&stage, OWN, 3)->node = node_id(BEFORE);
    update(&stage);
    cr_assert_eq(answered_count, 1);
    cr_expect_eq(answered[0].ipv6[15], 8, "the newer VM; the other one is back from the trash");
    end(&stage);
}

/* It can go on listing what was closed. */
Test(answered, of_two_vms_at_one_port_the_one_that_was_signed_last_has_it)
{
    static struct stage stage;
    begin(&stage, SELF);
    list(&stage, RENTED, 9)->signed_unix_ms = 1;
    list(&stage, OWN, 7)->signed_unix_ms = 2;
    list(&stage, RENTED, 8)->signed_unix_ms = 1;
    update(&stage);
    cr_assert_eq(answered_count, 1);
    cr_expect_eq(answered[0].ipv6[15], 8);
    end(&stage);
}

static struct ppn_publication *list_domain(const struct stage *stage, uint8_t id,
                                           uint64_t signed_ms)
{
    struct ppn_publication *publication = list(stage, OWN, id);
    publication->port = publication->vm_port = PPN_PORT_HTTPS;
    publication->signed_unix_ms = signed_ms;
    (void)ppn_text_copy(publication->domain, sizeof(publication->domain), "shop.test");
    return publication;
}

/* haproxy refuses all domains when one is there twice. */
Test(answered, a_domain_has_one_vm_and_keeps_both_ports)
{
    static struct stage stage;
    begin(&stage, SELF);
    list_domain(&stage, 7, 2);
    list_domain(&stage, 3, 1)->node = node_id(BEFORE);
    struct ppn_publication *port = list(&stage, OWN, 5);
    port->port = PPN_PORT_HTTP;
    port->signed_unix_ms = 1;
    update(&stage);
    cr_expect_eq(answered_count, 2, "443 and 80");
    cr_assert_eq(served_count, 1);
    cr_expect_str_eq(served.name, "shop.test");
    cr_expect_eq(served.address[15], 8);
    port->signed_unix_ms = 3;
    update(&stage);
    cr_expect_eq(answered_count, 1, "the port was published last");
    cr_expect_eq(served_count, 0);
    end(&stage);
}

/* A machine that does not know internal domains may have stored the later, public one. */
Test(answered, the_public_machine_reaches_only_the_challenge_port_of_an_internal_domain)
{
    static struct stage stage;
    begin(&stage, SELF);
    for (uint32_t i = 0; i < 2; i++) {
        struct ppn_publication *domain = list(&stage, SELF, 7);
        domain->node = node_id(RENTED);
        domain->port = domain->vm_port = PPN_PORT_HTTPS;
        domain->signed_unix_ms = i;
        (void)ppn_text_copy(domain->domain, sizeof(domain->domain), "shop.ppn"); /* never looked up */
    }
    ppn_publication_set_internal(&listed[0].publication);
    update(&stage);
    cr_assert_eq(answered_count, 1);
    cr_expect(answered[0].vm_port == PPN_PORT_ACME && !ppn_address_is_zero(answered[0].from.ipv6));
    end(&stage);
}

Test(answered, an_internal_domain_in_the_list_of_another_machine_closes_nothing)
{
    static struct stage stage;
    begin(&stage, SELF);
    list(&stage, OWN, 7)->vm_port = PPN_PORT_HTTPS;
    struct ppn_publication *other = list(&stage, RENTED, 7);
    other->node = other->signer = node_id(RENTED);
    (void)ppn_text_copy(other->domain, sizeof(other->domain), "shop.ppn");
    ppn_publication_set_internal(other);
    update(&stage);
    cr_assert_eq(answered_count, 1);
    cr_expect_eq(answered[0].vm_port, PPN_PORT_HTTPS);
    end(&stage);
}

static void take_text(void *context, const struct ppn_publication *answer,
                      const struct ppn_failure *failure)
{
    (void)answer;
    (void)ppn_text_copy(context, PPN_FAILURE_TEXT_MAX, failure != NULL ? failure->text : "");
}

/* Mostly its own port, from before it had a domain. */
Test(answered, a_domain_whose_port_is_taken_is_told_how_to_free_it)
{
    static struct stage stage;
    char text[PPN_FAILURE_TEXT_MAX];
    struct node_publish_ask ask = {.context = text, .done = take_text};
    begin(&stage, SELF);
    struct ppn_publication asked = *list_domain(&stage, 7, 1);
    listed[0].publication.domain[0] = '\0';
    node_publish_ask(stage.publish, &stage.pool.identity.id, &asked, &ask);
    cr_expect_str_eq(text, "a domain needs TCP port 443 of self, but the VM shop is using it; "
                           "to free it: ppn unpublish shop 443");
    end(&stage);
}

/* It would be the address of a VM of another machine by now. */
Test(answered, a_domain_leads_to_no_address_that_its_machine_lost)
{
    static struct stage stage;
    begin(&stage, SELF);
    list_domain(&stage, 7, 1);
    listed[0].host = node_id(RENTED);
    update(&stage);
    cr_expect_eq(served_count, 0);
    end(&stage);
}

Test(answered, ports_of_ppn_are_never_those_of_a_vm)
{
    static struct stage stage;
    begin(&stage, SELF);
    list(&stage, OWN, 1)->port = 51820;
    update(&stage);
    cr_expect_eq(answered_count, 0, "this machine would leave the mesh for good");
    end(&stage);
}

Test(answered, an_address_of_a_lan_is_one_and_beside_no_node)
{
    static struct stage stage;
    static const uint8_t office[16] = {[10] = 0xff, 0xff, 192, 168, 1, 200};
    begin(&stage, SELF);
    stage.pool.profile.candidate_count = 1;
    memcpy(stage.pool.profile.candidates[0].endpoint.address, office, 16);
    struct ppn_publication *publication = list(&stage, SELF, 1);
    memcpy(publication->address, office, 16);
    publication->address_bits = 24;
    update(&stage);
    cr_expect_eq(answered_count, 0, "a node, too");
    publication->node = (struct ppn_node_id){{0}};
    update(&stage);
    cr_expect_eq(answered_count, 1);
    struct ppn_publication *other = list(&stage, SELF, 2);
    *other = *publication;
    other->port = 443;
    update(&stage);
    cr_expect_eq(answered_count, 2);
    other->address_bits = 25;
    update(&stage);
    cr_expect_eq(answered_count, 1, "nft refuses two prefixes for one address");
    other->port = publication->port;
    other->signed_unix_ms = 1;
    update(&stage);
    cr_expect_eq(answered_count, 1, "what cannot be answered takes no place");
    listed_count = 1;
    publication->address[0] = 0x20;
    update(&stage);
    cr_expect_eq(answered_count, 0, "IPv6");
    end(&stage);
}

Test(answered, who_may_not_publish_any_more_lets_nobody_in)
{
    static struct stage stage;
    begin(&stage, SELF);
    list(&stage, SELF, 1)->node = node_id(RENTED);
    update(&stage);
    cr_assert_eq(answered_count, 1);
    cr_expect_not(ppn_address_is_zero(answered[0].from.ipv6));
    set_rights(&stage.f, OWN, PPN_RIGHT_HOST);
    update(&stage);
    cr_expect_eq(answered_count, 0);
    end(&stage);
}

static void on_kept(void *context, const struct ppn_publication *answer,
                    const struct ppn_failure *failure)
{
    (void)answer;
    *(enum ppn_error *)context = failure != NULL ? failure->code : PPN_OK;
}

static enum ppn_error keep(struct stage *stage, uint8_t signer, uint8_t address)
{
    enum ppn_error error = PPN_ERROR_TIMEOUT;
    struct node_publish_ask ask = {.context = &error, .done = on_kept};
    struct ppn_publication publication = {
        .node = node_id(OWN), .address = {address}, .signer = node_id(signer), .signature = {1}};
    vm.ownership.assignment.owner = node_id(signer);
    node_publish_ask(stage->publish, &stage->pool.identity.id, &publication, &ask);
    return error;
}

Test(answered, members_without_rights_leave_room)
{
    static struct stage stage;
    begin(&stage, WEAK);
    for (uint32_t i = 0; i < PPN_PUBLICATIONS_MAX / 2; i++)
        cr_assert_eq(keep(&stage, WEAK, 0), PPN_OK, "%u", i);
    cr_expect_eq(keep(&stage, WEAK, 0), PPN_ERROR_FULL);
    set_rights(&stage.f, WEAK, PPN_RIGHTS_OWN);
    cr_expect_eq(keep(&stage, WEAK, 0), PPN_OK);
    end(&stage);
}

/* The record of the VM would be unreadable after the next start. */
Test(answered, an_address_that_is_none_is_not_kept)
{
    static struct stage stage;
    begin(&stage, SELF);
    cr_expect_eq(keep(&stage, SELF, 1), PPN_ERROR_INVALID);
    cr_expect_eq(keep(&stage, SELF, 0), PPN_OK);
    end(&stage);
}
