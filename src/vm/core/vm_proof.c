// SPDX-License-Identifier: ISC
#include "vm/core/vm_proof.h"

const char *const vm_proof_sign_words[] = {"none", "disk", "login", "cloud-init"};

/* ppn_vm_problem_text does not fit here: its advice is for a VM that people can log in to. */
static const char *const causes[PPN_PROBLEMS] = {
    [PPN_PROBLEM_NO_LOADER] = "no boot loader starts",
    [PPN_PROBLEM_NO_UEFI_LOADER] = "no UEFI boot loader starts",
    [PPN_PROBLEM_HUNG] = "it hangs before its system starts",
    [PPN_PROBLEM_MEMORY] = "it runs out of memory",
    [PPN_PROBLEM_CPU] = "it needs a newer CPU",
    [PPN_PROBLEM_FILE_SYSTEM] = "it cannot mount a file system",
    [PPN_PROBLEM_PANIC] = "its kernel panics",
    [PPN_PROBLEM_RESTARTS] = "it restarts again and again",
};

struct vm_proof vm_proof_begin(struct ppn_instant now, bool kvm, bool reports)
{
    return (struct vm_proof){.boot = vm_boot_begin(now),
                             .kvm = kvm,
                             .reports = reports,
                             .began = now,
                             .prompted = PPN_NEVER};
}

static bool passed(const struct vm_proof *proof, struct ppn_instant since, struct ppn_instant now,
                   int64_t seconds)
{
    return ppn_due(ppn_after(since, ppn_seconds(seconds * (proof->kvm ? 1 : VM_BOOT_EMULATED))),
                   now);
}

static void is_up(struct vm_proof *proof, enum vm_proof_sign sign, struct ppn_instant since)
{
    proof->sign = sign;
    proof->boot_s = (uint32_t)((ppn_to_ms(ppn_between(proof->began, since)) + 999) / 1000);
}

void vm_proof_ready(struct vm_proof *proof, struct ppn_instant now)
{
    if (!vm_proof_decided(proof))
        is_up(proof, VM_PROOF_CLOUD_INIT, now);
}

void vm_proof_sample(struct vm_proof *proof, struct ppn_instant now,
                     const struct vm_boot_sample *sample)
{
    struct vm_boot *boot = &proof->boot;
    if (vm_proof_decided(proof))
        return;
    vm_boot_diagnose(boot, now, sample);
    proof->prompted = boot->prompt ? ppn_earlier(proof->prompted, now) : PPN_NEVER;
    bool reports = proof->reports || boot->cloud_init;
    bool late = passed(proof, proof->began, now, VM_PROOF_LIMIT_S);
    bool wrote = sample->written_bytes - boot->written_before >= VM_PROOF_WRITTEN_BYTES;
    if (causes[boot->problem] != NULL)
        proof->failure = causes[boot->problem];
    else if (boot->prompt &&
             (!reports || late || passed(proof, proof->prompted, now, VM_PROOF_CLOUD_INIT_S)))
        is_up(proof, VM_PROOF_LOGIN, proof->prompted);
    else if (!reports && wrote && passed(proof, boot->busy, now, VM_PROOF_CALM_S))
        is_up(proof, VM_PROOF_DISK, boot->busy);
    else if (sample->console_bytes > VM_PROOF_CONSOLE_BYTES)
        proof->failure = "it prints without end";
    else if (late)
        proof->failure =
            proof->kvm ? "it is not up after 10 minutes" : "it is not up after 40 minutes";
}
_Static_assert(VM_PROOF_LIMIT_S == 600 && VM_BOOT_EMULATED == 4, "the texts above name them");
