// SPDX-License-Identifier: ISC
/* A node with one VM, of `ant`; the linker puts the functions below in the place of the real ones.
 */
#include <criterion/criterion.h>
#include <sodium.h>

#include "node/images/images.h"
#include "node/pool/pool.h"
#include "node/vms/assignment.h"
#include "node/vms/spawn/share.h"
#include "node/vms/spawn/spawn.h"
#include "node/vms/spawn/spawn_target.h"
#include "pool/wire/vm.h"

static const struct ppn_node_id self = {{1}}, ant = {{2}}, bee = {{3}};
static const struct ppn_request_id vm = {{4}};
static struct ppn_node_id owner;
static struct fleet_event last;
static uint32_t removals, fetches;
static bool operates, is_out;
static struct ppn_vm_lock brought;

bool __wrap_vm_host_find(const struct vm_host *host, const struct ppn_request_id *id,
                         struct ppn_vm_info *info);
enum ppn_error __wrap_vm_host_disown(struct vm_host *host, const struct ppn_request_id *id,
                                     const char *reason);
void __wrap_node_spawn_event(struct node_spawn *spawn, const struct fleet_event *event);
const struct fleet *__wrap_node_spawn_core(const struct node_spawn *spawn);

static enum fleet_hold_state hold_state;
uint32_t __wrap_vm_host_list(const struct vm_host *host, struct ppn_vm_info *infos,
                             uint32_t capacity);
bool __wrap_fleet_hold_next(const struct fleet *fleet, uint32_t *cursor,
                            struct fleet_hold_view *view);
const char *__wrap_node_member_name(const struct node_pool *pool, const struct ppn_node_id *id,
                                    char *scratch);
struct image_store *__wrap_node_images_store(struct node_images *images);
const struct image *__wrap_image_store_by_hash(const struct image_store *store,
                                               const struct ppn_hash *hash);
bool __wrap_node_member_operates(const struct node_pool *pool, const struct ppn_node_id *id);
bool __wrap_node_member_now(const struct node_pool *pool, const struct ppn_node_id *id,
                            struct node_member *member);
bool __wrap_node_member_was(const struct node_pool *pool, const struct ppn_node_id *member,
                            const struct ppn_node_id *id);
bool __wrap_vm_host_is_off(const struct vm_host *host);
void __wrap_node_images_fetch(struct node_images *images, const struct ppn_hash *hash,
                              uint64_t file_bytes, const struct ppn_node_id *from,
                              const struct node_fetch_caller *caller);
void __wrap_node_images_fetch_cancel(struct node_images *images, void *context);

uint32_t __wrap_vm_host_list(const struct vm_host *host, struct ppn_vm_info *infos,
                             uint32_t capacity)
{
    (void)host;
    (void)infos;
    (void)capacity;
    return 0;
}

bool __wrap_fleet_hold_next(const struct fleet *fleet, uint32_t *cursor,
                            struct fleet_hold_view *view)
{
    (void)fleet;
    *view = (struct fleet_hold_view){.id = {{9}}, .origin = bee, .state = hold_state};
    return (*cursor)++ < NODE_SHARE_VMS_MAX;
}

const char *__wrap_node_member_name(const struct node_pool *pool, const struct ppn_node_id *id,
                                    char *scratch)
{
    (void)pool;
    (void)id;
    (void)scratch;
    return "bee";
}

struct image_store *__wrap_node_images_store(struct node_images *images)
{
    (void)images;
    return NULL;
}

const struct image *__wrap_image_store_by_hash(const struct image_store *store,
                                               const struct ppn_hash *hash)
{
    (void)store;
    (void)hash;
    return NULL;
}

bool __wrap_node_member_operates(const struct node_pool *pool, const struct ppn_node_id *id)
{
    (void)pool;
    (void)id;
    return operates;
}

bool __wrap_node_member_now(const struct node_pool *pool, const struct ppn_node_id *id,
                            struct node_member *member)
{
    (void)pool;
    *member = (struct node_member){.id = *id, .rights = operates ? PPN_RIGHT_OPERATE : 0};
    return !is_out;
}

bool __wrap_node_member_was(const struct node_pool *pool, const struct ppn_node_id *member,
                            const struct ppn_node_id *id)
{
    (void)pool;
    return ppn_node_id_equal(member, id);
}

bool __wrap_vm_host_is_off(const struct vm_host *host)
{
    (void)host;
    return true;
}

void __wrap_node_images_fetch(struct node_images *images, const struct ppn_hash *hash,
                              uint64_t file_bytes, const struct ppn_node_id *from,
                              const struct node_fetch_caller *caller)
{
    (void)images;
    (void)hash;
    (void)file_bytes;
    (void)from;
    (void)caller;
    fetches++;
}

void __wrap_node_images_fetch_cancel(struct node_images *images, void *context)
{
    (void)images;
    (void)context;
}

bool __wrap_vm_host_find(const struct vm_host *host, const struct ppn_request_id *id,
                         struct ppn_vm_info *info)
{
    (void)host;
    *info = (struct ppn_vm_info){
        .id = *id, .status.state = PPN_VM_RUNNING, .ownership.assignment.owner = owner};
    return ppn_request_id_equal(id, &vm);
}

enum ppn_error __wrap_vm_host_disown(struct vm_host *host, const struct ppn_request_id *id,
                                     const char *reason)
{
    (void)host;
    (void)id;
    (void)reason;
    removals++;
    return PPN_ERROR_NOT_FOUND;
}

void __wrap_node_spawn_event(struct node_spawn *spawn, const struct fleet_event *event)
{
    (void)spawn;
    last = *event;
}

const struct fleet *__wrap_node_spawn_core(const struct node_spawn *spawn)
{
    (void)spawn;
    return NULL;
}

static struct node_pool pool = {.identity.id = {{1}}};

static struct node_spawn_target *open_target(void)
{
    struct node_spawn_target_config config = {.pool = &pool};
    if (pool.loop == NULL)
        cr_assert_eq(os_loop_open(&pool.loop, NULL), PPN_OK);
    struct node_spawn_target *target;
    struct ppn_failure failure;
    cr_assert_eq(node_spawn_target_open(&config, &target, &failure), PPN_OK);
    return target;
}

static void act(const struct fleet_action *action)
{
    struct node_spawn_target *target = open_target();
    node_spawn_target_act(target, action);
    node_spawn_target_close(target);
}

static uint32_t removed_by(const struct ppn_node_id *member)
{
    struct fleet_action action = {
        .kind = FLEET_DO_RELEASE, .request = vm, .origin = *member, .attempt = 1};
    removals = 0;
    act(&action);
    cr_assert_eq(last.kind, FLEET_EVENT_RELEASED);
    return removals;
}

Test(spawn_target, a_member_cancels_no_vm_of_another)
{
    owner = ant;
    cr_expect_eq(removed_by(&bee), 0);
    cr_expect_eq(removed_by(&ant), 1);
    owner = (struct ppn_node_id){{0}};
    cr_expect_eq(removed_by(&bee), 0);
    cr_expect_eq(removed_by(&self), 1);
}

Test(spawn_target, a_member_prepares_no_vm_with_the_id_of_anothers)
{
    struct fleet_action action = {
        .kind = FLEET_DO_CHECK_FIT, .request = vm, .origin = bee, .attempt = 1};
    owner = ant;
    act(&action);
    cr_expect_eq(last.kind, FLEET_EVENT_FIT);
    cr_expect_eq(last.code, PPN_ERROR_CONFLICT);
}

/* A member cannot ask in the name of another, and so escape its share. */
static enum ppn_error answer_to(const struct ppn_node_id *origin, const struct ppn_node_id *named,
                                uint32_t attempt, const uint8_t *secret_key)
{
    static uint8_t bytes[FLEET_SPEC_MAX];
    struct ppn_vm_spec spec = {
        .id = {{9}}, .config.name = "web", .config.demand.image = "debian-12"};
    struct node_assignment_about about = {&pool.network, &spec.id, spec.config.name,
                                          spec.config.group, &self};
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    spec.config.lock = brought;
    spec.config.demand.encrypted = brought.key_id[0] != 0;
    node_assignment_sign(&about, named, attempt, secret_key, &spec.ownership.assignment);
    cr_assert_eq(wire_spec_encode(&spec, &writer), PPN_OK);
    struct fleet_action action = {.kind = FLEET_DO_CHECK_FIT,
                                  .request = spec.id,
                                  .origin = *origin,
                                  .attempt = 1,
                                  .spec = ppn_written(&writer)};
    act(&action);
    return last.code;
}

Test(spawn_target, only_the_owner_asks_for_its_vms)
{
    struct ppn_node_id cat, dog;
    uint8_t secret[64], other[64];
    cr_assert_eq(crypto_sign_keypair(cat.bytes, secret), 0);
    cr_assert_eq(crypto_sign_keypair(dog.bytes, other), 0);
    cr_expect_eq(answer_to(&cat, &cat, 1, secret), PPN_ERROR_REFUSED, "this node is off");
    cr_expect_eq(answer_to(&cat, &cat, 1, other), PPN_ERROR_INVALID);
    cr_expect_eq(answer_to(&cat, &cat, 2, secret), PPN_ERROR_INVALID);
    cr_expect_eq(answer_to(&cat, &dog, 1, secret), PPN_ERROR_INVALID);
    cr_expect_eq(answer_to(&cat, &dog, 1, other), PPN_ERROR_INVALID, "one that was seen once");
}

Test(spawn_target, a_request_brings_no_lock)
{
    struct ppn_node_id cat;
    uint8_t secret[64];
    cr_assert_eq(crypto_sign_keypair(cat.bytes, secret), 0);
    cr_expect_eq(answer_to(&cat, &cat, 1, secret), PPN_ERROR_REFUSED, "this node is off");
    memset(&brought, 1, sizeof(brought));
    cr_expect_eq(answer_to(&cat, &cat, 1, secret), PPN_ERROR_INVALID);
}

/* How many images are fetched when the member asks for two VMs with different ones. */
static uint32_t fetched_for(const struct ppn_node_id *member)
{
    static uint8_t bytes[FLEET_SPEC_MAX];
    struct node_spawn_target *target = open_target();
    fetches = 0;
    for (uint8_t i = 1; i <= 2; i++) {
        struct ppn_vm_spec spec = {
            .id = {{i}}, .config.name = "web", .config.demand.image = "debian-12"};
        struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
        spec.config.demand.image_hash.bytes[0] = i;
        cr_assert_eq(wire_spec_encode(&spec, &writer), PPN_OK);
        struct fleet_action action = {.kind = FLEET_DO_PREPARE,
                                      .request = spec.id,
                                      .origin = *member,
                                      .attempt = 1,
                                      .spec = ppn_written(&writer)};
        node_spawn_target_act(target, &action);
    }
    node_spawn_target_close(target);
    return fetches;
}

Test(spawn_target, a_member_has_one_fetch_at_a_time)
{
    cr_expect_eq(fetched_for(&bee), 1);
    cr_expect_eq(last.code, PPN_ERROR_BUSY);
    cr_expect_eq(fetched_for(&self), 2);
    operates = true;
    cr_expect_eq(fetched_for(&bee), 2);
}

Test(spawn_target, a_share_counts_what_is_reserved_and_no_tombstones)
{
    struct node_share_ask ask = {.member = &bee, .vm = &vm};
    struct ppn_failure why = {0};
    hold_state = FLEET_HOLD_TOMB;
    cr_expect(node_share_fits(&pool, NULL, NULL, &ask, &why));
    hold_state = FLEET_HOLD_PREPARING;
    cr_expect_not(node_share_fits(&pool, NULL, NULL, &ask, &why));
    is_out = true;
    cr_expect(node_share_fits(&pool, NULL, NULL, &ask, &why), "its VMs are the pool's");
}

uint64_t __wrap_vm_host_snapshot_bytes(const struct vm_host *host, const struct ppn_request_id *id);
uint64_t __wrap_vm_host_snapshot_bytes(const struct vm_host *host, const struct ppn_request_id *id)
{
    (void)host;
    (void)id;
    return 0;
}

struct node_image_pin **__wrap_node_images_pins(struct node_images *images);
struct node_image_pin **__wrap_node_images_pins(struct node_images *images)
{
    static struct node_image_pin *pins;
    (void)images;
    return &pins;
}
