// SPDX-License-Identifier: ISC
/* What is believed of the VMs that a member lists; the linker puts the functions below in the place of
 * the real ones. */
#include "node/vms/directory.h"

#include <criterion/criterion.h>
#include <sodium.h>

#include "gossip/gossip.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/vms/own_vms.h"
#include "node/vms/publication.h"
#include "node/vms/vm_times.h"
#include "pool/wire/publication.h"
#include "pool/wire/vm.h"

static const struct ppn_node_id bee = {{2}};
static struct node_pool ant; /* this node */
static struct node_member member;
static struct ppn_vm_info sent;
static struct ppn_publications published;
static bool disowned;
static uint64_t told; /* the digest of its list, as bee said last */
static int64_t replica_ms; /* in the stored list */
static uint32_t view_writes;

bool __wrap_node_member_by_id(const struct node_pool *pool, const struct ppn_node_id *id,
                              struct node_member *out);
bool __wrap_node_vm_assigned(const struct node_pool *pool, const struct node_vm *vm);
bool __wrap_node_vm_disowned(const struct node_pool *pool, const struct node_vm *vm);
uint32_t __wrap_node_own_vms_list(const struct node_own_vms *own, struct ppn_vm_info *infos);
struct vm_host *__wrap_node_own_vms_host(const struct node_own_vms *own);
bool __wrap_vm_host_find(const struct vm_host *host, const struct ppn_request_id *id,
                         struct ppn_vm_info *info);
void __wrap_vm_host_publications(const struct vm_host *host, struct ppn_publications *publications);
enum ppn_error __wrap_store_scan(struct store *store, enum store_table table,
                                 struct ppn_slice prefix, store_scan_fn *fn, void *context);

enum ppn_error __wrap_store_get(struct store *store, enum store_table table, struct ppn_slice key,
                                store_value_fn *fn, void *context);

enum ppn_error __wrap_store_get(struct store *store, enum store_table table, struct ppn_slice key,
                                store_value_fn *fn, void *context)
{
    (void)store;
    (void)table;
    (void)key;
    (void)fn;
    (void)context;
    return PPN_ERROR_NOT_FOUND;
}

void __wrap_store_view_put(struct store *store, enum store_table table, struct ppn_slice key,
                           struct ppn_slice value);

void __wrap_store_view_put(struct store *store, enum store_table table, struct ppn_slice key,
                           struct ppn_slice value)
{
    (void)store;
    (void)table;
    (void)key;
    (void)value;
    view_writes++;
}

enum ppn_error __wrap_node_gossip_member(const struct node_pool *pool, const struct ppn_node_id *id,
                                         struct gossip_member *out);
bool __wrap_node_member_load(const struct gossip_member *from, struct ppn_load *load);
uint64_t __wrap_node_vm_list_digest(const struct node_pool *pool, const struct ppn_node_id *id,
                                    uint64_t digest);
enum ppn_error __wrap_node_exchange_open(struct node_peers *peers, const struct ppn_node_id *id,
                                         struct node_exchange *exchange,
                                         struct ppn_duration patience,
                                         struct wire_peer_frame *frame);

enum ppn_error __wrap_node_gossip_member(const struct node_pool *pool, const struct ppn_node_id *id,
                                         struct gossip_member *out)
{
    (void)pool;
    (void)id;
    *out = (struct gossip_member){.state = GOSSIP_ALIVE};
    return PPN_OK;
}

bool __wrap_node_member_load(const struct gossip_member *from, struct ppn_load *load)
{
    (void)from;
    *load = (struct ppn_load){.vm_digest = told};
    return true;
}

uint64_t __wrap_node_vm_list_digest(const struct node_pool *pool, const struct ppn_node_id *id,
                                    uint64_t digest)
{
    (void)pool;
    (void)id;
    return digest;
}

/* Bee does not answer. */
enum ppn_error __wrap_node_exchange_open(struct node_peers *peers, const struct ppn_node_id *id,
                                         struct node_exchange *exchange,
                                         struct ppn_duration patience,
                                         struct wire_peer_frame *frame)
{
    (void)peers;
    (void)id;
    (void)exchange;
    (void)patience;
    (void)frame;
    return PPN_ERROR_BUSY;
}

bool __wrap_node_member_by_id(const struct node_pool *pool, const struct ppn_node_id *id,
                              struct node_member *out)
{
    (void)pool;
    (void)id;
    *out = member;
    return true;
}

bool __wrap_node_vm_assigned(const struct node_pool *pool, const struct node_vm *vm)
{
    (void)pool;
    (void)vm;
    return true;
}

bool __wrap_node_vm_disowned(const struct node_pool *pool, const struct node_vm *vm)
{
    (void)pool;
    (void)vm;
    return disowned;
}

uint32_t __wrap_node_own_vms_list(const struct node_own_vms *own, struct ppn_vm_info *infos)
{
    (void)own;
    (void)infos;
    return 0;
}

struct vm_host *__wrap_node_own_vms_host(const struct node_own_vms *own)
{
    (void)own;
    return NULL;
}

bool __wrap_vm_host_find(const struct vm_host *host, const struct ppn_request_id *id,
                         struct ppn_vm_info *info)
{
    (void)host;
    (void)id;
    (void)info;
    return false;
}

void __wrap_vm_host_publications(const struct vm_host *host, struct ppn_publications *publications)
{
    (void)host;
    publications->count = 0;
}

/* The list that bee sent before this start. */
enum ppn_error __wrap_store_scan(struct store *store, enum store_table table,
                                 struct ppn_slice prefix, store_scan_fn *fn, void *context)
{
    static uint8_t bytes[WIRE_VM_INFO_MAX + WIRE_PUBLICATION_MAX + 64];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    (void)store;
    (void)table;
    (void)prefix;
    cr_assert_eq(wire_vm_list_encode(7, &sent, 1, &published, &writer), PPN_OK);
    cr_assert(fn(context, ppn_slice(bee.bytes, sizeof(bee.bytes)), ppn_written(&writer), PPN_OK));
    return PPN_OK;
}

static void on_vm(void *context, const struct node_vm *vm, bool removed)
{
    (void)context;
    (void)vm;
    (void)removed;
}

static void on_news(void *context)
{
    (void)context;
}

static void on_time(void *context, const struct node_vm *vm)
{
    (void)context;
    (void)vm;
}

static void open_directory(struct node_directory **directory)
{
    const struct node_directory_config config = {.pool = &ant,
                                                 .hooks = {NULL, on_vm, on_news, on_time}};
    struct ppn_failure failure;
    sent = (struct ppn_vm_info){.id = {{1}},
                                .config.name = "web",
                                .config.demand.image = "debian-12",
                                .status.state = PPN_VM_RUNNING,
                                .status.protection.replica_unix_ms = replica_ms,
                                .status.address.ipv4 = {[10] = 0xff, 0xff, 198, 18, 4, 2},
                                .status.address.ipv6 = {0xfc, [11] = 4, [15] = 2}};
    member = (struct node_member){
        .name = "bee", .guests4 = {[10] = 0xff, 0xff, 198, 18, 4}, .guests6 = {0xfc, [11] = 4}};
    ant.news = (struct node_news){NULL, on_news, on_news};
    cr_assert_eq(os_loop_open(&ant.loop, &failure), PPN_OK);
    cr_assert_eq(node_directory_open(&config, directory, &failure), PPN_OK);
}

static bool take(void *context, const struct node_vm *vm)
{
    *(struct ppn_vm_info *)context = vm->info;
    return true;
}

static struct ppn_vm_info read_vm(const struct node_directory *directory)
{
    struct ppn_vm_info info = {0};
    node_vm_each(directory, take, &info);
    cr_assert_str_eq(info.config.name, "web");
    return info;
}

Test(directory, a_vm_has_only_addresses_that_the_log_gives_its_member)
{
    static const uint8_t none[16];
    struct node_directory *directory;
    open_directory(&directory);
    cr_expect_arr_eq(read_vm(directory).status.address.ipv4, sent.status.address.ipv4, 16);
    cr_expect_arr_eq(read_vm(directory).status.address.ipv6, sent.status.address.ipv6, 16);
    member.guests4[14] = 5; /* a partition healed: another member has the block */
    cr_expect_arr_eq(read_vm(directory).status.address.ipv4, none, 16);
    cr_expect_arr_eq(read_vm(directory).status.address.ipv6, sent.status.address.ipv6, 16);
    member.guests4[14] = 4;
    cr_expect_arr_eq(read_vm(directory).status.address.ipv4, sent.status.address.ipv4, 16,
                     "it needs no new list");
    memset(member.guests6, 0, sizeof(member.guests6));
    cr_expect_arr_eq(read_vm(directory).status.address.ipv6, none, 16);
    struct ppn_vm_info info = {0};
    disowned = true;
    node_vm_each(directory, take, &info);
    cr_expect_str_eq(info.config.name, "", "the log says that bee has it no more");
    node_directory_close(directory);
    os_loop_close(ant.loop);
}

static void count(void *context, const struct ppn_publication *publication,
                  const struct ppn_node_id *host)
{
    (void)publication;
    (void)host;
    ++*(uint32_t *)context;
}

/* Whoever saw a signed publication could list it again after it was closed. */
Test(directory, a_member_publishes_ports_of_its_own_vms_only)
{
    uint8_t secret[crypto_sign_SECRETKEYBYTES];
    struct ppn_node_id signer;
    struct node_directory *directory;
    uint32_t shown = 0;
    struct ppn_publication *publication = &published.list[published.count++];
    cr_assert_geq(sodium_init(), 0);
    crypto_sign_keypair(signer.bytes, secret);
    *publication = (struct ppn_publication){.port = 8080,
                                            .vm_port = 80,
                                            .ipv4 = {[10] = 0xff, 0xff, 198, 18, 4, 2},
                                            .ipv6 = {0xfc, [11] = 4, [15] = 2}};
    node_publication_sign(&ant.network, &signer, secret, publication);
    open_directory(&directory);
    node_publication_each(directory, count, &shown);
    cr_expect_eq(shown, 1);
    member.guests6[11] = member.guests4[14] = 5;
    node_publication_each(directory, count, &shown);
    cr_expect_eq(shown, 1, "the VM runs elsewhere");
    node_directory_close(directory);
    os_loop_close(ant.loop);
}

Test(directory, a_member_lacks_a_vm_only_by_its_present_list)
{
    static const struct ppn_request_id web = {{1}}, other = {{9}};
    struct node_directory *directory;
    open_directory(&directory);
    told = 7;
    cr_expect_not(node_directory_lacks(directory, &bee, &other),
                  "the list is from before the start");
    node_directory_check(directory, &bee);
    cr_expect(node_directory_lacks(directory, &bee, &other));
    cr_expect_not(node_directory_lacks(directory, &bee, &web));
    told = 8;
    cr_expect_not(node_directory_lacks(directory, &bee, &other), "its list changed");
    node_directory_check(directory, &bee);
    cr_expect_not(node_directory_lacks(directory, &bee, &other), "the new list is not here yet");
    node_directory_close(directory);
    os_loop_close(ant.loop);
}

/* Returns the time that the directory has afterwards. */
static int64_t send_time(struct node_directory *directory, const struct ppn_node_id *from,
                         uint64_t digest, int64_t unix_ms)
{
    uint8_t bytes[WIRE_VM_TIME_SIZE];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    sent.status.protection.replica_unix_ms = unix_ms;
    node_vm_times_write(&writer, &sent);

    node_directory_times(directory, from,
                         &(struct wire_vm_times){.digest = digest, .times = ppn_written(&writer)});
    return read_vm(directory).status.protection.replica_unix_ms;
}

Test(directory, times_apply_only_to_the_list_of_their_sender)
{
    struct node_directory *directory;
    replica_ms = 1000;
    open_directory(&directory);
    cr_expect_eq(send_time(directory, &(struct ppn_node_id){{3}}, 7, 2000), 1000);
    cr_expect_eq(send_time(directory, &bee, 8, 2000), 1000, "they belong to another list");
    cr_expect_eq(send_time(directory, &bee, 7, 2000), 2000);
    node_directory_close(directory);
    os_loop_close(ant.loop);
}

Test(directory, only_a_time_that_goes_back_is_stored_at_once)
{
    struct node_directory *directory;
    replica_ms = 1000;
    open_directory(&directory);
    cr_expect_eq(send_time(directory, &bee, 7, 2000), 2000);
    cr_expect_eq(view_writes, 0);
    cr_expect_eq(send_time(directory, &bee, 7, 500), 500);
    cr_expect_eq(view_writes, 1);
    node_directory_close(directory);
    os_loop_close(ant.loop);
}

Test(directory, a_list_is_the_same_only_while_its_times_advance)
{
    static struct node_vm_times_history history;
    static struct ppn_vm_info before = {.config.name = "web", .config.demand.image = "debian-12"},
                              after;
    before.status.protection.replica_unix_ms = 1000;
    uint64_t digest = node_vm_times_list_digest(&history, &before, 1, &published);

    memcpy(&after, &before, sizeof(after));
    after.status.protection.replica_unix_ms = 2000;
    cr_expect(node_vm_only_time_advanced(&before, &after));
    cr_expect_eq(node_vm_times_list_digest(&history, &after, 1, &published), digest);

    cr_expect_not(node_vm_only_time_advanced(&after, &before));
    cr_expect_neq(node_vm_times_list_digest(&history, &before, 1, &published), digest);
    cr_expect_neq(node_vm_times_list_digest(&history, &after, 1, &published), digest,
                  "a member may have missed the earlier time");
}
