// SPDX-License-Identifier: ISC
#include "lib/model/vm.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"

const char *const ppn_vm_state_words[] = {"prepared", "starting", "running", "paused",
                                          "stopping", "stopped",  "waiting", "failed",
                                          "trashed",  "damaged",  "lost",    "unknown"};
const char *const ppn_restart_words[] = {"always", "never"};
const char *const ppn_isolation_words[] = {"tcg", "kvm", "kvm+sandbox", "sev-snp", "tdx"};

_Static_assert(sizeof(ppn_vm_state_words) / sizeof(ppn_vm_state_words[0]) == PPN_VM_UNKNOWN + 1,
               "a word for each state");

struct ppn_cd ppn_demand_file(const struct ppn_demand *demand, uint32_t number)
{
    PPN_ASSERT(number < PPN_DEMAND_FILES);
    if (number > 0)
        return demand->cds[number - 1];
    struct ppn_cd base = {.hash = demand->image_hash, .bytes = demand->image_bytes};
    memcpy(base.name, demand->image, sizeof(base.name));
    return base;
}

bool ppn_demand_uses(const struct ppn_demand *demand, const struct ppn_hash *hash)
{
    for (uint32_t i = 0; i < PPN_CDS; i++)
        if (ppn_hash_equal(&demand->cds[i].hash, hash))
            return true;
    return ppn_hash_equal(&demand->image_hash, hash);
}

static bool has_hardware_id(const struct ppn_demand *demand)
{
    return !ppn_request_id_equal(&demand->hardware_id, &(struct ppn_request_id){0});
}

struct ppn_request_id ppn_vm_hardware_id(const struct ppn_request_id *id,
                                         const struct ppn_demand *demand)
{
    return has_hardware_id(demand) ? demand->hardware_id : *id;
}

const char *ppn_vm_state_name(enum ppn_vm_state state)
{
    return ppn_vm_state_words[state < PPN_VM_UNKNOWN ? state : PPN_VM_UNKNOWN];
}

struct ppn_advice ppn_vm_problem_text(enum ppn_vm_problem problem, const char *vm,
                                      char text[static PPN_REASON_MAX + 1])
{
    static const struct {
        const char *before;
        enum ppn_action action;
        const char *after;
    } rows[PPN_PROBLEMS] = {
        [PPN_PROBLEM_NONE] = {.before = ""},
        [PPN_PROBLEM_CLOUD_INIT] = {"cloud-init failed: see ", PPN_ACTION_LOGS,
                                    ", or cloud-init status --long in the guest"},
        [PPN_PROBLEM_INTERRUPTED] = {.before =
                                         "its first boot was interrupted: check that its user-data "
                                         "took effect. Its next start clears this note"},
        [PPN_PROBLEM_NO_LOADER] =
            {"it does not boot: its disk has no BIOS boot loader. The image may need ",
             PPN_ACTION_RUN_UEFI, ", or be for a CPU other than x86-64"},
        [PPN_PROBLEM_HUNG] =
            {"it does not boot: it seems to hang in its boot loader or kernel; see ",
             PPN_ACTION_LOGS, ". If they are empty, it may need a larger --memory"},
        [PPN_PROBLEM_MEMORY] = {.before = "it does not boot: the guest ran out of memory; this "
                                          "image needs a larger --memory"},
        [PPN_PROBLEM_CPU] = {.before = "it does not boot: the image needs a newer CPU than it got; "
                                       "give it --cpu-type host, on a newer machine if necessary"},
        [PPN_PROBLEM_FILE_SYSTEM] = {"it does not boot: the guest cannot mount a file system, or "
                                     "has no virtio drivers; see ",
                                     PPN_ACTION_CONSOLE, ""},
        [PPN_PROBLEM_PANIC] = {"it does not boot: the guest's kernel panicked; see ",
                               PPN_ACTION_LOGS, ""},
        [PPN_PROBLEM_RESTARTS] =
            {"it does not boot: the guest keeps restarting; it may need more memory; see ",
             PPN_ACTION_LOGS, ""},
        [PPN_PROBLEM_NO_UEFI_LOADER] =
            {"it does not boot: no UEFI boot loader starts. The image may be for BIOS only, or for "
             "a CPU other than x86-64; see ",
             PPN_ACTION_CONSOLE, ""},
    };
    size_t row = problem < PPN_PROBLEMS ? problem : PPN_PROBLEM_NONE;
    struct ppn_advice advice = {.next = ppn_step(rows[row].action, vm, NULL)};
    ppn_advise(text, PPN_REASON_MAX + 1, &advice, "%s{next}%s", rows[row].before,
               rows[row].after != NULL ? rows[row].after : "");
    return advice;
}

void ppn_vm_explain(struct ppn_vm_status *status, struct ppn_advice advice, const char *format, ...)
{
    char text[sizeof(status->reason)] = ""; /* an argument may be the present reason */
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(text, sizeof(text), &advice, format, arguments);
    va_end(arguments);
    /* QEMU's messages may contain any byte. Only printable ASCII is stored and sent. */
    for (char *at = text; *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
    memcpy(status->reason, text, sizeof(text));
    status->reason_advice = ppn_advice_pack(advice);
}

struct ppn_advice ppn_vm_state_advice(enum ppn_vm_state state)
{
    if (state == PPN_VM_STOPPING)
        return PPN_CAUSE(VM_STOPPING);
    return state == PPN_VM_FAILED ? PPN_CAUSE(VM_FAILED) : PPN_CAUSE(NONE);
}

enum ppn_error ppn_firmware_parse(const char *name, enum ppn_firmware *firmware)
{
    bool uefi = strcmp(name, ppn_firmware_name(PPN_FIRMWARE_UEFI)) == 0;
    *firmware = uefi ? PPN_FIRMWARE_UEFI : PPN_FIRMWARE_BIOS;
    return strcmp(name, ppn_firmware_name(*firmware)) == 0 ? PPN_OK : PPN_ERROR_INVALID;
}

const char *ppn_isolation_name(enum ppn_isolation isolation)
{
    return isolation <= PPN_ISOLATION_TDX ? ppn_isolation_words[isolation] : "unknown";
}
