// SPDX-License-Identifier: ISC
#include "services/change/encrypt_task.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "node/pool/flows.h"
#include "services/replica/replicas.h"
#include "vm/host/operations/vm_conversion.h"
#include "vm/host/vm_host.h"
#include "vm/scrub/vm_scrub.h"

enum { START_S = 30 }; /* the task waits this long for the guest to run again */

enum step { BEGUN, DECIDING, SCRUBBING, STEPS };

struct work {
    struct node_task *task;
    const struct node_flows *flows;
    struct vm_scrub_waiter *scrub;
    struct vm_hold *hold;
    struct vm_conversion *conversion;
    bool awaits_guest, wiped;
};

struct node_task_step node_encrypt_first_step(const struct ppn_vm_info *vm, const char *node,
                                              const char *target, uint32_t grace_seconds,
                                              bool sealed, char text[static NODE_ENCRYPT_TEXT])
{
    const struct ppn_demand *demand = &vm->config.demand;
    bool ran = vm->status.state == PPN_VM_RUNNING || vm->status.state == PPN_VM_STARTING;
    char old_key_id[PPN_HEX_MAX] = "";
    if (demand->encrypted)
        ppn_hex(vm->config.lock.key_id, PPN_KEY_ID_SIZE, old_key_id);
    (void)snprintf(text, NODE_ENCRYPT_TEXT, "%s %s", sealed ? "Sealing" : "Encrypting",
                   vm->config.name);

    /* The new disk gets new checksums and replaces the replica, so this is the last chance to detect
     * and repair damage. Without a replica or an earlier scrub, there is nothing to compare with. */
    bool scrubs = vm->status.protection.replica_node[0] != '\0' ||
                  vm->status.damage.scrubbed_unix_ms != 0 || ppn_is_damaged(&vm->status.damage);
    return (struct node_task_step){
        .row = scrubs ? SCRUBBING : BEGUN,
        .text = text,
        .state = json_pack("{s:I, s:b, s:b, s:s, s:s, s:s, s:s}", "grace_seconds",
                           (json_int_t)grace_seconds, "ran", ran, "sealed", sealed, "old_key_id",
                           old_key_id, "node", node, "holder", target, "image",
                           ppn_hash_is_zero(&demand->image_hash) ? "" : demand->image)};
}

static bool state_flag(const struct work *work, const char *key)
{
    return json_is_true(json_object_get(node_task_state(work->task), key));
}

static bool had_key(const struct work *work)
{
    return node_task_state_text(work->task, "old_key_id")[0] != '\0';
}

/* ---- the final message ---- */

/* The locations that may still contain the VM's old data, and the advice for each. */
struct remains {
    json_t *texts, *advice;
};

__attribute__((format(printf, 3, 4))) static void add(struct remains list, struct ppn_advice advice,
                                                      const char *format, ...)
{
    char text[2 * PPN_FAILURE_TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(text, sizeof(text), &advice, format, arguments);
    va_end(arguments);
    (void)json_array_append_new(list.texts, json_string(text));
    (void)json_array_append_new(list.advice, ppn_advice_add(json_object(), &advice));
}

static struct remains list_remains(const struct work *work)
{
    const char *vm = node_task_subject(work->task),
               *node = node_task_state_text(work->task, "node");
    const char *target = node_task_state_text(work->task, "holder"),
               *image = node_task_state_text(work->task, "image");
    struct remains list = {json_array(), json_array()};
    add(list, PPN_NEXT(TRIM, node),
        "Unused blocks on %s: those of files that were deleted earlier and, on an SSD or a "
        "copy-on-write file system, those that were just overwritten. On that machine, run: {next}",
        node);
    if (!work->wiped)
        add(list, PPN_CAUSE(NONE),
            "Some old files that could only be deleted, because they have a hard link, were in "
            "use, or could not be overwritten.");
    if (target[0] != '\0')
        add(list, PPN_NEXT(SHOW_VM, vm),
            "Its replica on %s until that is replaced, and then the free blocks there. See: {next}",
            target);
    if (image[0] != '\0')
        add(list, PPN_NEXT(REMOVE_IMAGE, image),
            "Its image %s, which it no longer needs. If you created the image from a disk of your "
            "own, see: {next}",
            image);
    add(list, PPN_NEXT(LIST_TRASH),
        "Machines that previously had the VM or its replica, including their trash ({next}).");
    add(list, PPN_CAUSE(NONE), "Earlier backups, exports and clones.");
    if (!had_key(work))
        add(list, PPN_CAUSE(NONE),
            "The user-data, password hash and SSH keys given to `ppn run`, in the stores of the "
            "node where you ran it and of the VM's first node.");
    if (!had_key(work))
        add(list, PPN_CAUSE(NONE), "Swap that was not encrypted while it ran.");
    return list;
}

/* Describes the VM's current state, as the end of a sentence. */
static const char *guest_text(const struct work *work)
{
    const struct vm_record *record = vm_hold_record(work->hold);
    if (vm_hold_guest(work->hold) == VM_HOLD_RUNS)
        return ", and is running again";
    return record != NULL && record->want_running ? ", and is waiting to start" : "";
}

/* Only the guest can stop trusting its login secret, which it does at the first boot of a clone. */
static const char *final_message(const struct work *work)
{
    if (!had_key(work) && !state_flag(work, "sealed"))
        return "You should therefore change its most important passwords and keys.";
    return "Anyone who could read the VM before still has what they saw: its passwords, SSH host "
           "keys and TPM secrets, and the login secret that `ppn ssh` uses. A clone gets a new "
           "login secret and new host keys, so create one (ppn clone), remove this VM, and change "
           "the passwords and keys in the clone. If someone may have altered the guest, create a "
           "new VM.";
}

static void succeed(void *context)
{
    const struct work *work = context;
    const char *outcome = had_key(work) ? "has a new key" : "is encrypted";
    struct remains list = list_remains(work);
    json_t *remains = list.texts;
    json_t *message =
        json_sprintf("%s %s%s. Its old data may remain %s here:", node_task_subject(work->task),
                     state_flag(work, "sealed") ? "is sealed" : outcome, guest_text(work),
                     had_key(work) ? "under the old key" : "unencrypted");
    for (size_t i = 0; message != NULL && i <= json_array_size(remains); i++) {
        const char *item = json_string_value(json_array_get(remains, i));
        json_t *longer =
            json_sprintf("%s\n%s%s", json_string_value(message), item != NULL ? "- " : "",
                         item != NULL ? item : final_message(work));
        json_decref(message);
        message = longer;
    }
    node_task_end(work->task, NULL,
                  json_pack("{s:o, s:o, s:o}", "message", message, "remains", remains,
                            "remains_advice", list.advice));
}

/* ---- the steps ---- */

static void on_guest(void *context)
{
    struct work *work = context;
    if (work->awaits_guest && vm_hold_guest(work->hold) == VM_HOLD_RUNS)
        succeed(work);
}

/* Starts the guest if a restarted daemon left it off, not knowing why it had stopped. In that case
 * the VM's status has a reason. After a user's `ppn kill` it has none. */
static void let_run(const struct work *work)
{
    const struct vm_record *record = vm_hold_record(work->hold);
    vm_hold_allow_start(work->hold, true);
    if (record != NULL && node_task_resumed(work->task) && state_flag(work, "ran") &&
        record->status.state == PPN_VM_STOPPED && record->status.reason[0])
        (void)!vm_host_want(work->flows->host, node_task_vm(work->task));
}

static void on_step(void *context, const char *step, uint32_t state, uint32_t states)
{
    const struct work *work = context;
    struct node_task *task = work->task;
    node_task_log_step(node_task_kind_name(task), step, node_task_id(task));
    if (strcmp(step, "stopping") == 0 && vm_hold_guest(work->hold) != VM_HOLD_OFF)
        node_task_note(task, "Shutting down %s first.", node_task_subject(task));
    if (strcmp(step, "copying") == 0 && state + 1 < states)
        node_task_note(task, "Copying and comparing snapshot %u of %u.", state + 1, states - 1);
    else if (strcmp(step, "copying") == 0)
        node_task_note(task, "Copying and comparing the disk.");
    if (strcmp(step, "wiping") == 0) {
        let_run(work);
        node_replicas_touch(work->flows->replicas);
    }
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    const struct work *work = context;
    node_task_progress(work->task, done_bytes, total_bytes);
}

static void on_ready(void *context)
{
    const struct work *work = context;
    node_task_go(work->task, DECIDING);
}

static void on_done(void *context, bool wiped, const struct ppn_failure *failure)
{
    struct work *work = context;
    const struct vm_record *record = vm_hold_record(work->hold);
    struct ppn_failure told;
    work->conversion = NULL;
    work->wiped = wiped;
    if (failure != NULL) {
        (void)ppn_fail_with(&told, failure->code, failure->advice,
                            "%s is unchanged and remains %s: %s", node_task_subject(work->task),
                            had_key(work) ? "under its old key" : "unencrypted", failure->text);
        let_run(work);
        node_task_end(work->task, &told, NULL);
    } else if (record != NULL && record->want_running &&
               vm_hold_guest(work->hold) != VM_HOLD_RUNS) {
        work->awaits_guest = true;
        node_task_after(work->task, ppn_seconds(START_S), succeed);
    } else {
        succeed(work);
    }
}

static void on_scrubbed(void *context, const struct vm_scrub_report *,
                        const struct ppn_failure *failure)
{
    struct work *work = context;

    work->scrub = NULL;
    if (failure != NULL)
        node_task_end(work->task, failure, NULL);
    else
        node_task_go(work->task, BEGUN);
}

static void scrub(void *context)
{
    struct work *work = context;
    struct vm_scrub_request request = {.vm = *node_task_vm(work->task),
                                       .scope = VM_SCRUB_DISK,
                                       .done = on_scrubbed,
                                       .context = work};
    struct ppn_failure failure;

    node_task_note(work->task, "Checking the disk for damage.");
    if (vm_scrub_begin(work->flows->host, &request, &work->scrub, &failure) != PPN_OK)
        node_task_end(work->task, &failure, NULL);
}

/* A task resumes while the daemon is still starting, when scrubs may not be available yet. */
static void scrub_soon(void *context)
{
    const struct work *work = context;
    node_task_after(work->task, ppn_ms(0), scrub);
}

static void convert(void *context)
{
    static const struct vm_conversion_hooks hooks = {
        .on_step = on_step, .on_progress = on_progress, .on_ready = on_ready, .done = on_done};
    struct work *work = context;
    struct vm_host *host = work->flows->host;
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    const struct ppn_request_id *vm = node_task_vm(work->task);
    json_int_t grace_s =
        json_integer_value(json_object_get(node_task_state(work->task), "grace_seconds"));
    const char *old_key_id = node_task_state_text(work->task, "old_key_id");
    struct vm_conversion_request request = {.sealed = state_flag(work, "sealed"),
                                            .stop_timeout = ppn_seconds(grace_s)};
    /* A wrong id would be mistaken for a conversion that has passed its point of no return. */
    if (had_key(work) && ppn_unhex(old_key_id, request.old_key_id, PPN_KEY_ID_SIZE) != PPN_OK)
        (void)ppn_fail(&failure, PPN_ERROR_CORRUPT, "the stored task is damaged; try again");
    else if (vm_hold_take(host, vm, "it is being encrypted", on_guest, work, &work->hold,
                          &failure) == PPN_OK)
        work->conversion = vm_conversion_begin(host, vm, work->hold, &request, &hooks, work);
    if (work->conversion == NULL)
        node_task_end(work->task, &failure, NULL);
}

static void decide(void *context)
{
    const struct work *work = context;
    vm_conversion_decide(work->conversion);
}

static const struct node_step_row steps[STEPS] = {
    [SCRUBBING] = {"scrubbing", .run = scrub_soon},
    [BEGUN] = {"begun", "Encrypting the disk", .run = convert},
    [DECIDING] = {"deciding", "Replacing and overwriting the old files", .run = decide,
                  .no_return = true},
};

static bool open_work(void *work, struct node_task *task, void *flows)
{
    *(struct work *)work = (struct work){.task = task, .flows = flows};
    if (node_task_row(task) != SCRUBBING)
        node_task_rewind(task, BEGUN);
    return true;
}

static void give_up(void *context, const struct ppn_failure *failure)
{
    struct work *work = context;
    vm_scrub_cancel(work->scrub);
    work->scrub = NULL;

    if (work->conversion != NULL)
        vm_conversion_cancel(work->conversion, failure);
    else if (work->hold == NULL)
        node_task_end(work->task, failure, NULL);
}

static void cancel(void *work)
{
    static const struct ppn_failure cancelled = {.code = PPN_ERROR_CANCELLED,
                                                 .text = "the task was cancelled"};
    give_up(work, &cancelled);
}

static void close_work(void *context)
{
    const struct work *work = context;
    vm_scrub_cancel(work->scrub);
    vm_conversion_abandon(work->conversion);
    vm_hold_release(work->hold);
}

const struct node_task_kind node_encrypt_kind = {.name = "encrypt",
                                                 .version = 1,
                                                 .replicated = true,
                                                 /* all snapshots are sent again */
                                                 .adds_snapshots = true,
                                                 .steps = steps,
                                                 .step_count = STEPS,
                                                 .work_size = sizeof(struct work),
                                                 .open_work = open_work,
                                                 .resumes_at_once = true,
                                                 .on_failure = give_up,
                                                 .on_cancel = cancel,
                                                 .close_work = close_work};
