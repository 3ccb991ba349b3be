// SPDX-License-Identifier: ISC
/* Which guests move live between the laptops of a pool. A laptop has the features of QEMU's model of
 * its generation, as the installed QEMU lists them, with the differences that libvirt's
 * tests/cputestdata records for real CPUs of that generation. The rates are Intel's base clocks. */

#include <criterion/criterion.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/host/cpu_type.h"
#include "lib/model/features.h"
#include "vm/host/state/vm_file.h"
#include "vm/qemu/vm_argv.h"

#define BY_KVM    ",+ss,+vmx,+tsc-adjust"
#define MICROCODE ",+spec-ctrl,+stibp,+ssbd,+md-clear"

enum { IVY_I3, SANDY, IVY, HASWELL, KABY, KABY_R, ICE, LAPTOPS };

static struct laptop {
    const char *cpu;
    uint32_t address_bits, tsc_khz;
    enum ppn_cpu_type best;
    struct vm_offer offer;
} laptops[LAPTOPS] = {
    [IVY_I3] = {"IvyBridge-v1,+pcid,-aes,-rdrand" BY_KVM MICROCODE, 36, 2400000, PPN_CPU_NEHALEM},
    [SANDY] = {"SandyBridge-v1,+pcid" BY_KVM MICROCODE, 36, 2600000, PPN_CPU_SANDY_BRIDGE},
    [IVY] = {"IvyBridge-v1,+pcid" BY_KVM MICROCODE, 36, 2700000, PPN_CPU_IVY_BRIDGE},
    [HASWELL] = {"Haswell-v1,+pdpe1gb" BY_KVM MICROCODE, 39, 2100000, PPN_CPU_HASWELL},
    /* The i7-7600U has MPX and TSX, the i7-8550U only MPX, and Ice Lake neither. */
    [KABY] = {"Skylake-Client-v1,+mpx" BY_KVM MICROCODE, 39, 2800000, PPN_CPU_BROADWELL},
    [KABY_R] = {"Skylake-Client-v3,+mpx" BY_KVM MICROCODE, 39, 1800000, PPN_CPU_BROADWELL},
    [ICE] = {"Icelake-Server-v3,-la57,-clwb" BY_KVM MICROCODE, 39, 1300000, PPN_CPU_BROADWELL},
};

/* The features of an argument of -cpu, before any machine has filtered them. */
static void expand(const char *argument, char features[static VM_FEATURES_TEXT])
{
    char words[VM_CPU_TEXT], *command = NULL, *line = NULL, *rest = NULL;
    size_t capacity = 0;
    json_t *props = json_object(), *answer = NULL, *value;
    const char *name;
    (void)snprintf(words, sizeof(words), "%s", argument);
    const char *model = strtok_r(words, ",", &rest);
    for (char *word; (word = strtok_r(NULL, ",", &rest));)
        if (word[0] == '+' || word[0] == '-')
            json_object_set_new(props, word + 1, json_boolean(word[0] == '+'));
    char *text = json_dumps(props, 0);
    cr_assert(asprintf(&command,
                       "echo '{\"execute\":\"qmp_capabilities\"} {\"execute\":"
                       "\"query-cpu-model-expansion\",\"arguments\":{\"type\":\"static\",\"model\":"
                       "{\"name\":\"%s\",\"props\":%s}}} {\"execute\":\"quit\"}' | "
                       "qemu-system-x86_64 -M none -nodefaults -display none -qmp stdio",
                       model, text) > 0);
    FILE *qemu = popen(command, "r"); // NOLINT(cert-env33-c): the command is the test's own
    while (getline(&line, &capacity, qemu) > 0)
        if (strstr(line, "\"props\""))
            answer = json_loads(line, 0, NULL);
    (void)pclose(qemu);
    cr_assert_not_null(answer, "QEMU does not know %s", argument);
    strcpy(features, "kvmclock "); /* each model has it under KVM, and this QEMU has no KVM */
    json_t *all =
        json_object_get(json_object_get(json_object_get(answer, "return"), "model"), "props");
    json_object_foreach(all, name, value)
    {
        if (json_is_true(value))
            cr_assert(vm_words_add(features, VM_FEATURES_TEXT, name));
    }
    json_decref(answer);
    json_decref(props);
    free(text);
    free(command);
    free(line);
}

static const struct vm_offer *offer_of(int which)
{
    struct laptop *laptop = &laptops[which];
    if (!laptop->offer.kvm) {
        laptop->offer = (struct vm_offer){.kvm = true,
                                          .types = "pc-q35-7.2 ",
                                          .cpu = {.vendor = "GenuineIntel",
                                                  .address_bits = laptop->address_bits,
                                                  .tsc_khz = laptop->tsc_khz}};
        expand(laptop->cpu, laptop->offer.cpu.features);
    }
    return &laptop->offer;
}

/* What the node finds in a /proc/cpuinfo with these numbers and features. */
static struct host_cpu found(const char *vendor, int family, int model, int stepping,
                             const char *features)
{
    char root[] = "/tmp/ppn-cpu-XXXXXX", folder[64], path[80], word[VM_WORD_MAX + 1];
    cr_assert_not_null(mkdtemp(root));
    (void)snprintf(folder, sizeof(folder), "%s/proc", root);
    (void)snprintf(path, sizeof(path), "%s/cpuinfo", folder);
    cr_assert_eq(mkdir(folder, 0700), 0);

    FILE *file = fopen(path, "w");
    (void)fprintf(file,
                  "processor\t: 0\nvendor_id\t: %s\ncpu family\t: %d\nmodel\t\t: %d\n"
                  "model name\t: 99\nstepping\t: %d\nflags\t\t:",
                  vendor, family, model, stepping);
    while (vm_words_next(&features, word))
        (void)fprintf(file, " %s", strcmp(word, "sse4.2") == 0 ? "sse4_2" : word);
    (void)fputs("\nbugs\t\t: aes avx2\n", file);
    (void)fclose(file);

    struct host_cpu cpu = host_cpu(root);
    cr_assert(unlink(path) == 0 && rmdir(folder) == 0 && rmdir(root) == 0);
    return cpu;
}

static enum ppn_cpu_type detected(const char *vendor, const char *features)
{
    return found(vendor, 6, 1, 1, features).type;
}

/* A guest as it runs on a laptop that has all features of its type. */
static struct vm_machine boot(enum ppn_cpu_type type, int on)
{
    static char known[PPN_CPU_TYPES][VM_FEATURES_TEXT];
    char argument[VM_CPU_MODEL_TEXT];
    struct vm_machine guest = {.generation = VM_DEVICES_GENERATION,
                               .kvm = true,
                               .type = "pc-q35-7.2",
                               .cpu = offer_of(on)->cpu};
    if (type <= PPN_CPU_HOST)
        return guest;
    vm_cpu_for_boot(&(struct vm_cpu_request){.type = type, .kvm = true}, 4ULL << 30, argument);
    guest.cpu.address_bits = (uint32_t)strtoul(strrchr(argument, '=') + 1, NULL, 10);
    if (!known[type][0])
        expand(argument, known[type]);
    memcpy(guest.cpu.features, known[type], VM_FEATURES_TEXT);
    return guest;
}

static struct vm_cpu_pool pool_of(enum ppn_cpu_type own, enum ppn_cpu_type other, bool rented)
{
    struct vm_cpu_pool pool = {0};
    struct ppn_profile member = {.features = PPN_FEATURES_ALL, .cpu_type = own};

    vm_cpu_pool_add(&pool, "own", &member, false);
    member.cpu_type = other;
    vm_cpu_pool_add(&pool, "other", &member, rented);
    return pool;
}

static enum ppn_cpu_type shared(enum ppn_cpu_type own, enum ppn_cpu_type other, bool rented)
{
    struct vm_cpu_pool pool = pool_of(own, other, rented);
    return vm_cpu_default_type(&pool, own);
}

Test(cpu, a_new_guest_moves_between_any_two_laptops)
{
    char why[PPN_REASON_MAX + 1];
    for (int from = 0; from < LAPTOPS; from++) {
        cr_expect_eq(detected("GenuineIntel", offer_of(from)->cpu.features), laptops[from].best,
                     "%s", laptops[from].cpu);
        for (int to = 0; to < LAPTOPS; to++) {
            struct vm_machine guest =
                boot(shared(laptops[from].best, laptops[to].best, false), from);
            cr_expect(vm_machine_fits(&guest, offer_of(to), why), "%d to %d: %s", from, to, why);
        }
    }
    cr_expect_eq(detected("AuthenticAMD", offer_of(ICE)->cpu.features), PPN_CPU_DEFAULT);
    cr_expect_eq(detected("GenuineIntel", "sse2 ssse3 "), PPN_CPU_DEFAULT);
}

static void refused(struct vm_machine guest, const struct vm_offer *offer, const char *words)
{
    char why[PPN_REASON_MAX + 1];
    cr_expect(!vm_machine_fits(&guest, offer, why) && strstr(why, words), "%s: %s", words, why);
}

Test(cpu, what_would_break_a_guest_is_still_refused)
{
    struct vm_offer without_microcode = *offer_of(IVY);
    expand("IvyBridge-v1,+pcid" BY_KVM, without_microcode.cpu.features);
    refused(boot(PPN_CPU_HOST, KABY), offer_of(KABY_R), "rtm");
    refused(boot(PPN_CPU_HOST, KABY_R), offer_of(ICE), "mpx");
    refused(boot(PPN_CPU_HOST, KABY_R), offer_of(KABY), "kHz");
    refused(boot(PPN_CPU_HASWELL, ICE), offer_of(IVY), "does not have");
    refused(boot(PPN_CPU_IVY_BRIDGE, ICE), &without_microcode, "intel-microcode");
}

Test(cpu, a_machine_without_pcid_keeps_its_type_and_takes_no_guest_that_has_pcid)
{
    char why[PPN_REASON_MAX + 1], model[VM_CPU_MODEL_TEXT], argument[VM_CPU_TEXT];
    struct vm_offer without = *offer_of(KABY_R);

    expand("Skylake-Client-v3,-hypervisor", without.cpu.features);
    cr_expect_not(found("GenuineIntel", 6, 190, 0, without.cpu.features).old_microcode);
    expand("Skylake-Client-v3,-hypervisor,-pcid", without.cpu.features);
    struct host_cpu cpu = found("GenuineIntel", 6, 190, 0, without.cpu.features);
    cr_expect(cpu.type == PPN_CPU_BROADWELL && cpu.old_microcode);
    expand("Skylake-Client-v3,-pcid" BY_KVM MICROCODE, without.cpu.features);
    cr_expect_not(found("GenuineIntel", 6, 190, 0, without.cpu.features).old_microcode, "in a VM");

    struct vm_machine guest = boot(PPN_CPU_BROADWELL, KABY_R);
    refused(guest, &without, "does not have pcid, which the package intel-microcode");

    /* A guest that has booted there moves away, and does not gain the flag. */
    expand("Broadwell-v4,-pcid,-tsc-deadline", guest.cpu.features);
    cr_expect(vm_machine_fits(&guest, offer_of(KABY_R), why), "%s", why);
    vm_cpu_model(&(struct vm_cpu_request){.type = PPN_CPU_BROADWELL, .kvm = true}, model);
    vm_machine_cpu(&guest, offer_of(KABY_R), model, argument);
    expand(argument, guest.cpu.features);
    cr_expect(vm_words_have(guest.cpu.features, "avx2") &&
              !vm_words_have(guest.cpu.features, "pcid"));
}

Test(cpu, the_machine_that_limits_the_pool_is_named)
{
    struct vm_cpu_pool pool = pool_of(PPN_CPU_HASWELL, PPN_CPU_NEHALEM, false);
    cr_expect_str_eq(vm_cpu_pool_limit(&pool), "other");
    pool = pool_of(PPN_CPU_NEHALEM, PPN_CPU_HASWELL, false);
    cr_expect_str_eq(vm_cpu_pool_limit(&pool), "own");
    pool = pool_of(PPN_CPU_HASWELL, PPN_CPU_HASWELL, false);
    cr_expect_null(vm_cpu_pool_limit(&pool));
    pool = pool_of(PPN_CPU_HASWELL, PPN_CPU_NEHALEM, true);
    cr_expect_null(vm_cpu_pool_limit(&pool));
}

Test(cpu, who_counts_for_the_pool)
{
    cr_expect_eq(shared(PPN_CPU_HASWELL, PPN_CPU_NEHALEM, true), PPN_CPU_HASWELL);
    cr_expect_eq(shared(PPN_CPU_HASWELL, PPN_CPU_DEFAULT, false), PPN_CPU_HASWELL);
    cr_expect_eq(shared(PPN_CPU_DEFAULT, PPN_CPU_HASWELL, false), PPN_CPU_DEFAULT);
    cr_expect_eq(vm_cpu_given(PPN_CPU_HASWELL, PPN_CPU_IVY_BRIDGE), PPN_CPU_IVY_BRIDGE);
    cr_expect_eq(vm_cpu_given(PPN_CPU_HASWELL, PPN_CPU_DEFAULT), PPN_CPU_DEFAULT);
    cr_expect_eq(vm_cpu_given(PPN_CPU_DEFAULT, PPN_CPU_HASWELL), PPN_CPU_DEFAULT);
    cr_expect_eq(vm_cpu_given(PPN_CPU_HOST, PPN_CPU_HASWELL), PPN_CPU_HOST);
}

static bool starts_with(struct vm_qemu qemu, const char *text)
{
    static struct vm_argv argv;
    qemu.program = "qemu";
    qemu.name = "web";
    qemu.kvm = true;
    cr_assert_eq(vm_argv_build(&argv, &qemu), PPN_OK);
    for (uint32_t i = 0; i < argv.count; i++)
        if (strstr(argv.list[i], text))
            return true;
    return false;
}

/* Release 0.3.0 accepts guests of generation 2, and would give them its full host CPU. */
Test(cpu, only_a_guest_with_the_old_cpu_has_the_old_generation)
{
    cr_expect(starts_with((struct vm_qemu){0}, "devices-2"));
    cr_expect(!starts_with((struct vm_qemu){0}, "hv-"));
    cr_expect(starts_with((struct vm_qemu){.cpu_type = PPN_CPU_HASWELL}, "devices-3"));
    cr_expect(starts_with((struct vm_qemu){.windows = true}, "devices-3"));
    cr_expect(starts_with((struct vm_qemu){.windows = true}, "host,hv-relaxed=on"));
}

Test(cpu, a_large_guest_gets_the_addresses_of_its_machine)
{
    struct vm_qemu qemu = {.cpu_type = PPN_CPU_IVY_BRIDGE, .memory_bytes = 28ULL << 30};
    cr_expect(starts_with(qemu, "phys-bits=36"));
    qemu.memory_bytes = 32ULL << 30;
    cr_expect(starts_with(qemu, "host-phys-bits=on"));
}

Test(cpu, windows_11_accepts_what_microsofts_script_accepts)
{
    static const struct {
        const char *vendor;
        int family, model, stepping, passes;
    } cpus[] = {{"GenuineIntel", 6, 61, 4, false},   {"GenuineIntel", 6, 95, 1, false},
                {"GenuineIntel", 6, 85, 4, true},    {"GenuineIntel", 6, 122, 8, true},
                {"GenuineIntel", 6, 142, 9, false},  {"GenuineIntel", 6, 142, 10, true},
                {"GenuineIntel", 6, 158, 9, false},  {"GenuineIntel", 6, 190, 0, true},
                {"AuthenticAMD", 21, 101, 1, false}, {"AuthenticAMD", 23, 1, 1, false},
                {"AuthenticAMD", 23, 17, 0, false},  {"AuthenticAMD", 23, 24, 1, true},
                {"AuthenticAMD", 25, 1, 1, true},    {"CentaurHauls", 7, 107, 0, false}};

    for (size_t i = 0; i < sizeof(cpus) / sizeof(cpus[0]); i++) {
        struct host_cpu cpu =
            found(cpus[i].vendor, cpus[i].family, cpus[i].model, cpus[i].stepping, "");
        cr_expect_eq(cpu.windows_11, cpus[i].passes, "row %zu", i);
        cr_expect_eq(cpu.amd, cpus[i].vendor[0] == 'A');
    }
}

/* Whether QEMU gives this feature to such a guest. The model stands for the machine's own CPU. */
static bool has(struct vm_cpu_request request, const char *feature)
{
    char argument[VM_CPU_MODEL_TEXT], features[VM_FEATURES_TEXT];

    request.kvm = true;
    request.host = request.machine.amd ? "EPYC,+svm,+arch-capabilities"
                                       : "Skylake-Client,+vmx,+arch-capabilities";
    vm_cpu_for_boot(&request, 4ULL << 30, argument);
    expand(argument, features);
    return vm_words_have(features, feature);
}

Test(cpu, the_windows_profile_hides_what_harms_windows)
{
    struct vm_cpu_request intel = {0}, amd = {.machine.amd = true};
    cr_expect(has(amd, "svm") && has(amd, "arch-capabilities"), "an existing VM keeps its CPU");

    intel.profile = amd.profile = PPN_CPU_PROFILE_WINDOWS;
    cr_expect(!has(intel, "vmx") && has(intel, "arch-capabilities"));

    /* A VM with a named type has failed over to AMD. */
    amd.type = vm_cpu_given(PPN_CPU_HASWELL, PPN_CPU_DEFAULT);
    cr_expect(!has(amd, "svm") && !has(amd, "arch-capabilities"));

    amd.type = vm_cpu_given(PPN_CPU_HOST, PPN_CPU_DEFAULT);
    cr_expect(has(amd, "svm") && !has(amd, "arch-capabilities"), "host asks for nesting");
}

Test(cpu, a_supported_model_needs_the_profile_and_supported_hardware)
{
    struct vm_qemu qemu = {
        .cpu_type = PPN_CPU_WESTMERE, .windows = true, .cpu_machine.windows_11 = true};
    cr_expect_not(starts_with(qemu, "model="));

    qemu.cpu_profile = PPN_CPU_PROFILE_WINDOWS;
    cr_expect(starts_with(qemu, ",model=142,stepping=10"));

    qemu.cpu_machine.windows_11 = false;
    cr_expect_not(starts_with(qemu, "model="));
}

Test(cpu, only_a_new_windows_vm_gets_the_profile)
{
    struct ppn_demand asked = {0};
    cr_expect_eq(vm_cpu_default_profile(&asked), PPN_CPU_PROFILE_DEFAULT);

    asked.windows = true;
    cr_expect_eq(vm_cpu_default_profile(&asked), PPN_CPU_PROFILE_WINDOWS);
    asked.cpu_profile = PPN_CPU_PROFILE_STANDARD;
    cr_expect_eq(vm_cpu_default_profile(&asked), PPN_CPU_PROFILE_STANDARD);
    asked = (struct ppn_demand){.windows = true, .cpu_type = PPN_CPU_HOST};
    cr_expect_eq(vm_cpu_default_profile(&asked), PPN_CPU_PROFILE_WINDOWS);
    asked.cpu_type = PPN_CPU_HASWELL;
    cr_expect_eq(vm_cpu_default_profile(&asked), PPN_CPU_PROFILE_DEFAULT);
}

Test(cpu, the_profile_raises_the_version_of_the_record)
{
    static struct vm_record record = {.config.demand.cpu_profile = PPN_CPU_PROFILE_STANDARD};
    cr_expect_leq(vm_file_version(&record), VM_FILE_DISKS_VERSION);

    record.config.demand.cpu_profile = PPN_CPU_PROFILE_WINDOWS;
    cr_expect_gt(vm_file_version(&record), VM_FILE_DISKS_VERSION);
}

Test(cpu, pcommit_is_named_only_to_a_qemu_that_emulates_it)
{
    char argument[VM_CPU_MODEL_TEXT];
    cr_expect(vm_cpu_emulates_pcommit("QEMU emulator version 7.2.22 (Debian 1:7.2+dfsg-7)\n"));
    cr_expect(vm_cpu_emulates_pcommit("QEMU emulator version 9.0.2\n"));
    cr_expect_not(vm_cpu_emulates_pcommit("QEMU emulator version 9.1.0\n"));
    cr_expect_not(vm_cpu_emulates_pcommit("QEMU emulator version 11.1.0\n"));
    cr_expect_not(vm_cpu_emulates_pcommit("QEMU emulator version "));
    cr_expect_not(vm_cpu_emulates_pcommit(""));

    vm_cpu_for_boot(&(struct vm_cpu_request){0}, 0, argument);
    cr_expect_str_eq(argument, "max,la57=off");
    vm_cpu_for_boot(&(struct vm_cpu_request){.machine.pcommit = true}, 0, argument);
    cr_expect_str_eq(argument, "max,la57=off,-pcommit");
}
