// SPDX-License-Identifier: ISC
#include "services/replica/recovery_fetch.h"

#include <stdio.h>

#include "lib/base/json.h"
#include "lib/model/disk_fit.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_random.h"
#include "node/api/rpc.h"
#include "node/pool/pool.h"
#include "node/transfer/transfer.h"
#include "services/replica/target_recovery.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/operations/vm_fetched.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_pack.h"

enum { POLL_MS = 500, ANSWER_S = 20, ANSWER_MAX = 4096, ROUTE_MAX = 192, FIRST_ANSWER_S = 60 };

struct node_recovery_fetch {
    struct node_recovery_fetch_config config;
    struct vm_script script;
    struct vm_scope scope;
    char folder[VM_PATH_MAX + 1], paths[NODE_RECOVERY_BLOCKS + 1][VM_PATH_MAX + 1];

    struct node_rpc rpc;
    struct ppn_request_id session;
    char route[ROUTE_MAX];
    const char *request;
    struct ppn_instant give_up_at;
    json_t *answer; /* the target's latest answer */

    struct node_pull *pull;
    struct vm_checksums *checksums;
    struct vm_checksums_result compared;
};

bool node_recovery_may_offer(const struct node_member *member, const char *replica_node)
{
    return (member->rights & PPN_RIGHT_RENTED) == 0 || strcmp(member->name, replica_node) == 0;
}

/* ---- asking the target ---- */

static bool send_request(struct node_recovery_fetch *fetch)
{
    json_auto_t *body =
        json_pack("{so ss}", "id", ppn_json_uuid(&fetch->session), "step", fetch->request);
    return node_rpc_send(&fetch->rpc, WIRE_API_POST, fetch->route, "", body);
}

static void on_answer(void *context, json_t *answer, const struct ppn_failure *failure)
{
    struct node_recovery_fetch *fetch = context;
    struct ppn_instant now = os_now(fetch->script.loop);
    if (answer != NULL && failure != NULL) {
        vm_script_fail(&fetch->script, failure->code, "%s", failure->text);
        return;
    }

    if (answer != NULL) {
        json_decref(fetch->answer);
        fetch->answer = json_incref(answer);
        fetch->give_up_at = ppn_after(now, ppn_seconds(NODE_RECOVERY_TIMEOUT_S));
    }
    if (ppn_due(fetch->give_up_at, now))
        vm_script_fail(&fetch->script, PPN_ERROR_UNREACHABLE,
                       "the machine with the recovery point is not responding; switch it on and "
                       "try again");
    else
        node_rpc_repeat(&fetch->rpc, ppn_ms(POLL_MS));
}

static void ask(void *context)
{
    if (!send_request(context))
        on_answer(context, NULL, NULL);
}

static void await_answer(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    if (fetch->answer == NULL)
        vm_script_wait(script, NULL);
}

static void request_blocks(struct vm_script *script)
{
    struct node_recovery_fetch *fetch = script->owner;
    struct ppn_hash key = node_recovery_key(&fetch->session, NODE_RECOVERY_LIST);
    struct ppn_failure failure;

    node_replica_log_step(vm_record_of(script)->config.name, "recovery-extract", false);
    fetch->request = "extract";
    if (node_transfer_offer(fetch->config.flows->transfers, &key, &fetch->config.target,
                            fetch->paths[NODE_RECOVERY_LIST], &failure) != PPN_OK)
        vm_script_fail_with(script, &failure);
}

static void await_blocks(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    if (!json_is_true(json_object_get(fetch->answer, "extracted")))
        vm_script_wait(script, NULL);
}

/* ---- pulling files ---- */

static uint64_t file_bytes_of(const struct vm_script *script)
{
    const struct ppn_vm_config *config = &vm_record_of(script)->config;
    return ppn_vm_image_bytes(config);
}

static void stop_work(struct vm_script *script)
{
    struct node_recovery_fetch *fetch = script->owner;
    node_pull_forget(fetch->pull);
    vm_checksums_cancel(fetch->checksums);
    fetch->pull = NULL;
    fetch->checksums = NULL;
}

static void on_progress(void *context, const struct node_pull_progress *progress)
{
    const struct node_recovery_fetch *fetch = context;
    fetch->config.progress(fetch->config.context, progress->done_bytes, progress->total_bytes);
}

static void on_pulled(void *context, const struct ppn_failure *failure)
{
    struct node_recovery_fetch *fetch = context;
    fetch->pull = NULL;
    vm_script_resume(&fetch->script, failure);
}

static void pull(struct vm_script *script, enum node_recovery_file file, uint64_t max_bytes)
{
    struct node_recovery_fetch *fetch = script->owner;
    struct ppn_failure failure;
    struct node_pull_config config = {.key = node_recovery_key(&fetch->session, file),
                                      .from = fetch->config.target,
                                      .path = fetch->paths[file],
                                      .max_bytes = max_bytes,
                                      .use.work = PPN_WORK_REPAIR,
                                      .context = fetch,
                                      .progress = file == NODE_RECOVERY_BLOCKS ? on_progress : NULL,
                                      .done = on_pulled};

    if (node_pull_start(fetch->config.flows->transfers, &config, &fetch->pull, &failure) != PPN_OK)
        vm_script_fail_with(script, &failure);
    else
        vm_script_suspend(script, stop_work);
}

static void pull_pack(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    struct ppn_failure failure;
    if (os_delete(fetch->folder, &failure) || os_directory_make(fetch->folder, 0700, &failure))
        vm_script_fail_with(script, &failure);
    else
        pull(script, NODE_RECOVERY_PACK, VM_REPLICA_PACK_MAX);
}

static void pull_table(struct vm_script *script)
{
    uint64_t blocks = vm_checksums_blocks(file_bytes_of(script), VM_REPLICA_BLOCK_BITS);
    pull(script, NODE_RECOVERY_TABLE, node_replica_increment_max(vm_checksums_offset(blocks)));
}

static void pull_blocks(struct vm_script *script)
{
    pull(script, NODE_RECOVERY_BLOCKS, node_replica_increment_max(file_bytes_of(script)));
}

/* ---- the pack ---- */

struct unpacking {
    struct ppn_request_id vm;
    char path[VM_PATH_MAX + 1];
    struct vm_replica_pack pack; /* only its record and hash outlive the work */
};

static enum ppn_error write_firmware(struct vm_work *work)
{
    struct unpacking *unpacking = work->data;
    struct vm_replica_pack *pack = &unpacking->pack;
    uint8_t *bytes = NULL;
    size_t size = 0;
    enum ppn_error error =
        os_file_read(unpacking->path, VM_REPLICA_PACK_MAX, &bytes, &size, &work->failure);
    if (!error)
        error = vm_replica_pack_parse(ppn_slice(bytes, size), &unpacking->vm, pack, &work->failure);

    for (enum vm_firmware_state which = 0; !error && which < VM_FIRMWARE_STATES; which++) {
        char path[VM_PATH_MAX + 1];
        vm_replica_file(work->other, vm_firmware_state_kind(which)->name, path);
        if (vm_firmware_state_wanted(which, &pack->record.config.demand))
            error = os_file_replace(path, pack->firmware[which], 0600, &work->failure);
    }
    free(bytes);
    return error ? error : os_directory_sync(work->directory, &work->failure);
}

static void unpack(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    struct unpacking *unpacking = calloc(1, sizeof(*unpacking));
    struct vm_work work = {.run = write_firmware, .data = unpacking};
    if (unpacking == NULL) {
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }

    unpacking->vm = fetch->config.vm;
    memcpy(unpacking->path, fetch->paths[NODE_RECOVERY_PACK], sizeof(unpacking->path));
    memcpy(work.other, fetch->folder, sizeof(work.other));
    vm_script_work(script, &work);
}

static void check_pack(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    const struct vm_replica_pack *pack = &((const struct unpacking *)script->data)->pack;
    const struct ppn_vm_config *then = &pack->record.config, *now = &vm_record_of(script)->config;
    struct ppn_failure misfit;
    char hash[PPN_HEX_MAX];
    ppn_hex(pack->hash.bytes, sizeof(pack->hash.bytes), hash);

    if (strcmp(hash, ppn_json_text(fetch->answer, "pack_hash")) != 0)
        vm_script_fail(script, PPN_ERROR_CORRUPT,
                       "the recovery point is damaged; restore another one, or a backup");
    else if (memcmp(then->lock.key_id, now->lock.key_id, PPN_KEY_ID_SIZE) != 0)
        vm_script_fail(script, PPN_ERROR_CONFLICT,
                       "the recovery point is older than the VM's current encryption key");
    else if (ppn_disks_check_fit(now, &then->demand, "the recovery point", &misfit) != PPN_OK)
        vm_script_fail_with(script, &misfit);
}

/* ---- the disk ---- */

static void stop_guest(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    vm_hold_stop(fetch->config.hold, fetch->config.stop_timeout);
}

static void await_guest(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    enum vm_hold_guest guest = vm_hold_guest(fetch->config.hold);
    if (guest == VM_HOLD_GONE)
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM is no longer on this machine");
    else if (guest != VM_HOLD_OFF)
        vm_script_wait(script, NULL);
}

static void on_compared(void *context, const struct vm_checksums_result *result,
                        const struct ppn_failure *failure)
{
    struct node_recovery_fetch *fetch = context;
    fetch->checksums = NULL;
    if (result != NULL)
        fetch->compared = *result;
    vm_script_resume(&fetch->script, failure);
}

static void compare(struct vm_script *script, struct vm_checksums_config config)
{
    struct node_recovery_fetch *fetch = script->owner;
    struct ppn_failure failure;
    config.loop = script->loop;
    config.block_bits = VM_REPLICA_BLOCK_BITS;
    config.table = fetch->paths[NODE_RECOVERY_TABLE];
    config.done = on_compared;
    config.context = fetch;

    if (vm_checksums_run(&config, &fetch->checksums, &failure) != PPN_OK)
        vm_script_fail_with(script, &failure);
    else
        vm_script_suspend(script, stop_work);
}

static void compare_disk(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    bool standalone = vm_standalone(vm_record_of(script));
    struct vm_image image = {0};
    char disk[VM_PATH_MAX + 1];
    if (!standalone && !vm_hold_image(fetch->config.hold, &image)) {
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM's base image is missing");
        return;
    }

    vm_replica_file(script->directory, VM_REPLICA_DISK, disk);
    compare(script,
            (struct vm_checksums_config){.layers = {{.path = disk, .format = IMAGE_QCOW2},
                                                    {.path = image.path, .format = image.format}},
                                         .direct = true,
                                         .layer_count = standalone ? 1 : 2,
                                         .list = fetch->paths[NODE_RECOVERY_LIST]});
}

/* The file is another machine's, so its header is checked before qemu-img opens it. */
static enum ppn_error read_header(struct vm_work *work)
{
    uint8_t header[VM_LAYER_HEADER];
    uint64_t disk_bytes = 0;
    FILE *file = fopen(work->other, "rbe");
    if (file == NULL)
        return os_fail(&work->failure, "%s", work->other);

    size_t size = fread(header, 1, sizeof(header), file);
    (void)fclose(file);
    return vm_layer_check(ppn_slice(header, size), &disk_bytes, &work->failure);
}

static void check_header(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    struct vm_work work = {.run = read_header};
    memcpy(work.other, fetch->paths[NODE_RECOVERY_BLOCKS], sizeof(work.other));
    vm_script_work(script, &work);
}

static void compare_blocks(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    compare(script,
            (struct vm_checksums_config){
                .layers = {{.path = fetch->paths[NODE_RECOVERY_BLOCKS], .format = IMAGE_QCOW2}},
                .layer_count = 1,
                .top_only = true});
}

static void evaluate_blocks(struct vm_script *script)
{
    const struct node_recovery_fetch *fetch = script->owner;
    if (fetch->compared.listed > 0 || fetch->compared.disk_bytes > file_bytes_of(script))
        vm_script_fail(script, PPN_ERROR_CORRUPT,
                       "the fetched blocks do not match the recovery point; try again");
}

/* ---- beginning and ending ---- */

static vm_script_step *const steps[] = {
    vm_check_marked, await_answer,   pull_pack,       unpack,
    check_pack,      pull_table,     stop_guest,      await_guest,
    compare_disk,    request_blocks, await_blocks,    pull_blocks,
    check_header,    compare_blocks, evaluate_blocks, NULL};

static void begin_asking(struct node_recovery_fetch *fetch)
{
    const struct node_recovery_fetch_config *config = &fetch->config;
    char vm[PPN_UUID_TEXT];
    ppn_request_id_text(&config->vm, vm);
    (void)snprintf(fetch->route, sizeof(fetch->route), "/v1/copies/%s/recovery-points/%s", vm,
                   config->point);

    os_random_bytes(&fetch->session, sizeof(fetch->session));
    fetch->request = "open";
    fetch->give_up_at = ppn_after(os_now(fetch->script.loop), ppn_seconds(FIRST_ANSWER_S));
    fetch->rpc = (struct node_rpc){.flows = config->flows,
                                   .member = config->target,
                                   .timeout_s = ANSWER_S,
                                   .answer_max = ANSWER_MAX,
                                   .context = fetch,
                                   .answered = on_answer,
                                   .ask = ask};
    node_rpc_repeat(&fetch->rpc, ppn_ms(0));
}

struct node_recovery_fetch *
node_recovery_fetch_begin(const struct node_recovery_fetch_config *config)
{
    static const char *const names[] = {"sums", "pack", "list", VM_FETCHED_CHANGES};
    const char *directory = vm_hold_directory(config->hold);
    struct node_recovery_fetch *fetch = calloc(1, sizeof(*fetch));
    if (fetch == NULL)
        return NULL;

    fetch->config = *config;
    vm_replica_file(directory, VM_FETCHED_FOLDER, fetch->folder);
    for (enum node_recovery_file file = 0; file <= NODE_RECOVERY_BLOCKS; file++)
        vm_replica_file(fetch->folder, names[file], fetch->paths[file]);

    vm_scope_init(&fetch->scope, &fetch->script, config->flows->host, &config->vm, directory,
                  fetch);
    fetch->scope.on_instance = true;
    vm_script_begin(
        &fetch->script,
        &(struct vm_plan){.steps = steps, .done = config->done, .context = config->context});
    begin_asking(fetch);
    return fetch;
}

void node_recovery_fetch_close(struct node_recovery_fetch *fetch)
{
    if (fetch == NULL)
        return;

    struct ppn_hash key = node_recovery_key(&fetch->session, NODE_RECOVERY_LIST);
    node_transfer_withdraw(fetch->config.flows->transfers, &key);
    fetch->request = "close";
    (void)send_request(fetch); /* if it is lost, the target times out */
    node_rpc_detach(&fetch->rpc);

    vm_script_close(&fetch->script);
    json_decref(fetch->answer);
    free(fetch);
}
