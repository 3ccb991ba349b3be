// SPDX-License-Identifier: ISC
#include "base/vm.h"

#include <string.h>

#include "base/assert.h"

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

uint64_t ppn_demand_features(const struct ppn_demand *demand)
{
    return (demand->firmware == PPN_FIRMWARE_UEFI ? PPN_FEATURE_UEFI : 0U) |
           (ppn_demand_by_hand(demand) ? PPN_FEATURE_SCREEN : 0U) |
           (demand->cpu_type != PPN_CPU_DEFAULT ? PPN_FEATURE_CPU_TYPES : 0U) |
           (ppn_app_is_set(&demand->app) ? PPN_FEATURE_APPS : 0U) |
           (demand->sealed ? PPN_FEATURE_SEALING : 0U) |
           (demand->tpm ? PPN_FEATURE_TPM : 0U) | (demand->encrypted ? PPN_FEATURE_ENCRYPTION : 0U);
}

const char *ppn_vm_state_name(enum ppn_vm_state state)
{
    return ppn_vm_state_words[state < PPN_VM_UNKNOWN ? state : PPN_VM_UNKNOWN];
}

enum ppn_vm_state ppn_vm_state_parse(const char *name)
{
    uint32_t state = 0;
    while (state < PPN_VM_UNKNOWN && strcmp(ppn_vm_state_words[state], name) != 0)
        state++;
    return (enum ppn_vm_state)state;
}

const char *ppn_vm_problem_text(enum ppn_vm_problem problem)
{
    static const char *const texts[PPN_PROBLEMS] = {
        [PPN_PROBLEM_NONE] = "",
        [PPN_PROBLEM_CLOUD_INIT] =
            "cloud-init failed: see ppn logs, or cloud-init status --long in the guest",
        [PPN_PROBLEM_INTERRUPTED] = "its first boot was interrupted: check that its user-data took "
                                    "effect. Its next start clears this note",
        [PPN_PROBLEM_NO_LOADER] = "it does not boot: its disk has no BIOS boot loader. The image "
                                  "may need ppn run --uefi, or be for another CPU than x86-64",
        [PPN_PROBLEM_HUNG] =
            "it does not boot: it seems to hang in its boot loader or kernel; see ppn logs. If "
            "they are empty, it may need a larger --memory",
        [PPN_PROBLEM_MEMORY] =
            "it does not boot: the guest ran out of memory; this image needs a larger --memory",
        [PPN_PROBLEM_CPU] = "it does not boot: the image needs a newer CPU than it got; "
                            "give it --cpu-type host, on a newer machine if need be",
        [PPN_PROBLEM_FILE_SYSTEM] = "it does not boot: the guest cannot mount a file system, or "
                                    "lacks virtio drivers; see ppn console",
        [PPN_PROBLEM_PANIC] = "it does not boot: the guest's kernel panicked; see ppn logs",
        [PPN_PROBLEM_RESTARTS] = "it does not boot: the guest keeps restarting, perhaps for lack "
                                 "of memory; see ppn logs",
        [PPN_PROBLEM_NO_UEFI_LOADER] =
            "it does not boot: its disk has no UEFI boot loader. The image may be for BIOS only, "
            "or for another CPU than x86-64; see ppn console",
    };
    return problem < PPN_PROBLEMS ? texts[problem] : "";
}

const char *ppn_restart_name(enum ppn_restart restart)
{
    return ppn_restart_words[restart == PPN_RESTART_NEVER];
}

enum ppn_error ppn_restart_parse(const char *name, enum ppn_restart *restart)
{
    bool never = strcmp(name, ppn_restart_words[PPN_RESTART_NEVER]) == 0;
    *restart = never ? PPN_RESTART_NEVER : PPN_RESTART_ALWAYS;
    return never || strcmp(name, ppn_restart_words[PPN_RESTART_ALWAYS]) == 0 ? PPN_OK
                                                                             : PPN_ERROR_INVALID;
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

enum ppn_error ppn_isolation_parse(const char *name, enum ppn_isolation *isolation)
{
    uint32_t level = 0;
    while (level <= PPN_ISOLATION_TDX && strcmp(ppn_isolation_words[level], name) != 0)
        level++;
    *isolation = (enum ppn_isolation)level;
    return level <= PPN_ISOLATION_TDX ? PPN_OK : PPN_ERROR_INVALID;
}
