// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "vm/core/vm_boot_verdict.h"

#define MIB (UINT64_C(1) << 20)

static struct ppn_instant second(int64_t s)
{
    return (struct ppn_instant){ppn_seconds(s).ns};
}

/* A guest that reads for ten seconds, and then shows `console`. Returns the second of the verdict. */
static int64_t boot(struct vm_boot_verdict *proof, uint64_t read, uint64_t written,
                    const char *console)
{
    int64_t s = 0;
    while (!vm_boot_verdict_decided(proof) && ++s < 5000) {
        size_t size = s >= 10 ? strlen(console) : 0;
        vm_boot_verdict_sample(proof, second(s),
                               &(struct vm_boot_sample){read * (uint64_t)(s < 10 ? s : 10) / 10,
                                                        s >= 10 ? written : 0, size,
                                                        ppn_slice(console, size)});
    }
    return s;
}

Test(proof, each_kind_of_guest_gets_its_verdict_in_time)
{
    static const struct {
        bool reports;
        uint64_t read, written;
        const char *console;
        enum vm_boot_verdict_sign sign;
        int64_t decided_s;
        const char *failure;
    } guests[] = {
        {false, 50 * MIB, 0, "web login: ", VM_BOOT_VERDICT_LOGIN, 10, NULL},
        {true, 50 * MIB, MIB, "web login: ", VM_BOOT_VERDICT_LOGIN,
         10 + VM_BOOT_VERDICT_CLOUD_INIT_S, NULL},
        {false, 50 * MIB, MIB, "", VM_BOOT_VERDICT_DISK, 10 + VM_BOOT_VERDICT_CALM_S, NULL},
        {true, 50 * MIB, MIB, "", VM_BOOT_VERDICT_NONE, VM_BOOT_VERDICT_LIMIT_S, "not up"},
        {false, 50 * MIB, 1024, "", VM_BOOT_VERDICT_NONE, VM_BOOT_VERDICT_LIMIT_S, "not up"},
        {false, 50 * MIB, 0, "", VM_BOOT_VERDICT_NONE, 10 + VM_BOOT_HUNG_S, "hangs"},
        {false, 512, 0, "", VM_BOOT_VERDICT_NONE, 10 + VM_BOOT_NO_LOADER_S, "boot loader"},
        {false, 50 * MIB, MIB, "You are in emergency mode", VM_BOOT_VERDICT_NONE, 10,
         "file system"},
        {true, 50 * MIB, MIB, "Kernel panic - not syncing", VM_BOOT_VERDICT_NONE, 10, "panics"},
    };
    for (size_t i = 0; i < sizeof(guests) / sizeof(guests[0]); i++) {
        struct vm_boot_verdict proof = vm_boot_verdict_begin(second(0), true, guests[i].reports);
        int64_t decided_s = boot(&proof, guests[i].read, guests[i].written, guests[i].console);
        cr_assert(decided_s == guests[i].decided_s && proof.sign == guests[i].sign, "guest %zu", i);
        if (guests[i].failure != NULL)
            cr_assert(strstr(proof.failure, guests[i].failure), "guest %zu", i);
        else
            cr_assert(proof.failure == NULL && proof.boot_s == 10, "guest %zu", i);
    }
}

Test(proof, an_emulated_guest_has_longer_and_a_verdict_stays)
{
    struct vm_boot_verdict proof = vm_boot_verdict_begin(second(0), false, true);
    cr_assert_eq(boot(&proof, 50 * MIB, MIB, ""),
                 (int64_t)VM_BOOT_EMULATED * VM_BOOT_VERDICT_LIMIT_S);
    vm_boot_verdict_ready(&proof, second(9999));
    cr_assert_eq(proof.sign, VM_BOOT_VERDICT_NONE);
    proof = vm_boot_verdict_begin(second(5), false, true);
    vm_boot_verdict_ready(&proof, second(46));
    cr_assert(proof.sign == VM_BOOT_VERDICT_CLOUD_INIT && proof.boot_s == 41);
}
