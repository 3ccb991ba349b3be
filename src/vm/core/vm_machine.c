// SPDX-License-Identifier: ISC
#include "vm/core/vm_machine.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "vm/core/vm_cpu.h"

enum { ENCODING_VERSION = 1 };
enum { FLAG_KVM = 1, FLAG_UEFI = 2, FLAG_NETWORK = 4, FLAG_LAN = 8, FLAG_USB = 16 };
enum { FLAGS_KNOWN = 31 };

/* Without TSC scaling, the guest's TSC runs at the rate of its new host. Its clock is kvmclock and
 * stays right, but a timer that counts TSC ticks is off by the difference. */
enum { TSC_TOLERANCE_PPM = 10000 };

enum { CPU_MODEL_CAPACITY = VM_CPU_MODEL_TEXT + 128 };
_Static_assert(VM_CPU_TEXT >= VM_FEATURES_TEXT + VM_FEATURES_TEXT / 3 + CPU_MODEL_CAPACITY,
               "a word takes at least 3 bytes, and one more in the argument of -cpu");

static bool word_valid(const char *word, size_t length)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    return length >= 2 && length <= VM_WORD_MAX && word[0] != '-' &&
           strspn(word, allowed) == length;
}

bool vm_words_add(char *words, size_t capacity, const char *word)
{
    size_t used = strlen(words), length = strlen(word);
    if (!word_valid(word, length) || used + length + 2 > capacity)
        return false;
    (void)snprintf(words + used, capacity - used, "%s ", word);
    return true;
}

bool vm_words_next(const char **at, char word[static VM_WORD_MAX + 1])
{
    size_t length = strcspn(*at, " ");
    if ((*at)[length] != ' ' || !word_valid(*at, length))
        return false;
    memcpy(word, *at, length);
    word[length] = 0;
    *at += length + 1;
    return true;
}

bool vm_words_have(const char *words, const char *word)
{
    char each[VM_WORD_MAX + 1];
    while (vm_words_next(&words, each))
        if (strcmp(each, word) == 0)
            return true;
    return false;
}

[[gnu::format(printf, 2, 3)]] static bool refuse(char *why, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(why, PPN_REASON_MAX + 1, format, arguments);
    va_end(arguments);
    return false;
}

static bool features_fit(const struct vm_cpu *guest, const struct vm_cpu *offer, char *why)
{
    enum { NAMED_MAX = 3 };
    char word[VM_WORD_MAX + 1], named[NAMED_MAX * (VM_WORD_MAX + 2) + 1] = "";
    uint32_t missing = 0;
    bool by_microcode = true;
    for (const char *at = guest->features; vm_words_next(&at, word);) {
        if (vm_words_have(offer->features, word))
            continue;
        by_microcode = by_microcode && vm_words_have("spec-ctrl stibp ssbd md-clear pcid ", word);
        if (++missing > NAMED_MAX)
            continue;
        size_t used = strlen(named);
        (void)snprintf(named + used, sizeof(named) - used, "%s%s", used > 0 ? ", " : "", word);
    }
    if (missing > 0 && by_microcode && strcmp(offer->vendor, "GenuineIntel") == 0)
        return refuse(why,
                      "the target's CPU does not have %s, which the package intel-microcode may "
                      "add after a reboot",
                      named);
    if (missing > NAMED_MAX)
        return refuse(
            why, "the target's CPU does not have %s and %" PRIu32 " more features of the guest",
            named, missing - NAMED_MAX);
    return missing == 0 ||
           refuse(why, "the target's CPU does not have %s, which the guest uses", named);
}

static bool clock_fits(const struct vm_cpu *guest, const struct vm_offer *offer)
{
    uint64_t ours = offer->cpu.tsc_khz, its = guest->tsc_khz;
    uint64_t apart = ours > its ? ours - its : its - ours;
    bool indifferent = vm_words_have(guest->features, "kvmclock") &&
                       !vm_words_have(guest->features, "tsc-deadline") &&
                       !vm_words_have(guest->features, "invtsc");
    return indifferent || offer->tsc_scaling || its == 0 ||
           apart * 1000000 <= ours * TSC_TOLERANCE_PPM;
}

static bool cpu_fits(const struct vm_machine *guest, const struct vm_offer *offer, char *why)
{
    /* An emulated named model reports the same vendor on every machine. */
    bool own_maker = !guest->kvm && guest->generation >= VM_DEVICES_CPU_TYPES;
    if (!own_maker && strcmp(guest->cpu.vendor, offer->cpu.vendor) != 0)
        return refuse(why, "the target's CPU is from another vendor");
    if (!features_fit(&guest->cpu, &offer->cpu, why))
        return false;
    if (guest->cpu.address_bits > offer->cpu.address_bits)
        return refuse(
            why, "the target's CPU has addresses of %" PRIu32 " bits, but the guest needs %" PRIu32,
            offer->cpu.address_bits, guest->cpu.address_bits);
    if (guest->kvm && !clock_fits(&guest->cpu, offer))
        return refuse(why,
                      "the target's CPU has a clock of %" PRIu32
                      " kHz, and cannot provide the guest's %" PRIu32 " kHz",
                      offer->cpu.tsc_khz, guest->cpu.tsc_khz);
    return true;
}

bool vm_machine_fits(const struct vm_machine *guest, const struct vm_offer *offer,
                     char why[static PPN_REASON_MAX + 1])
{
    why[0] = 0;
    if (guest->generation < VM_DEVICES_OLDEST)
        return refuse(why, "an older version of PPN started it, with different devices");
    if (guest->generation > VM_DEVICES_GENERATION)
        return refuse(why, "the target has an older version of PPN, with different devices");
    if (guest->kvm != offer->kvm)
        return refuse(why, guest->kvm ? "it runs with KVM, and the target would emulate it"
                                      : "it is emulated, and the target would run it with KVM");
    if (!vm_words_have(offer->types, guest->type))
        return refuse(why, "the target's QEMU does not know its machine type %s", guest->type);
    if (guest->uefi && !offer->uefi)
        return refuse(why, "the target does not have the UEFI firmware");
    if (guest->network && !offer->network)
        return refuse(why, "the target cannot give it a network interface");
    return cpu_fits(guest, offer, why);
}

void vm_machine_cpu(const struct vm_machine *guest, const struct vm_offer *offer, const char *model,
                    char text[static VM_CPU_TEXT])
{
    const struct vm_cpu *cpu = &guest->cpu;
    char word[VM_WORD_MAX + 1];
    int used = snprintf(text, CPU_MODEL_CAPACITY,
                        "%s,family=%" PRIu32 ",model=%" PRIu32 ",stepping=%" PRIu32
                        ",host-phys-bits=off,phys-bits=%" PRIu32,
                        model, cpu->family, cpu->model, cpu->stepping, cpu->address_bits);
    PPN_ASSERT(used > 0 && used < CPU_MODEL_CAPACITY);
    for (const char *at = offer->cpu.features; vm_words_next(&at, word);)
        if (!vm_words_have(cpu->features, word))
            used += snprintf(text + used, VM_CPU_TEXT - (size_t)used, ",-%s", word);
}

/* ---- the encoding: version, flags, numbers, MAC, and three texts that each end with a NUL ---- */

enum { NUMBERS = 7, FIXED_BYTES = 2 + 8 + 4 * NUMBERS + 6 };

size_t vm_machine_encode(const struct vm_machine *machine,
                         uint8_t bytes[static VM_MACHINE_BYTES_MAX])
{
    const struct vm_cpu *cpu = &machine->cpu;
    const uint32_t numbers[NUMBERS] = {machine->generation, machine->vcpus, cpu->family,
                                       cpu->model,          cpu->stepping,  cpu->address_bits,
                                       cpu->tsc_khz};
    const char *const texts[] = {machine->type, cpu->vendor, cpu->features};
    struct ppn_writer writer = ppn_writer(bytes, VM_MACHINE_BYTES_MAX);
    ppn_write_u8(&writer, ENCODING_VERSION);
    ppn_write_u8(&writer,
                 (uint8_t)((machine->kvm ? FLAG_KVM : 0) | (machine->uefi ? FLAG_UEFI : 0) |
                           (machine->network ? FLAG_NETWORK : 0) | (machine->lan ? FLAG_LAN : 0) |
                           (machine->usb ? FLAG_USB : 0)));
    ppn_write_u64(&writer, machine->memory_bytes);
    for (size_t i = 0; i < NUMBERS; i++)
        ppn_write_u32(&writer, numbers[i]);
    ppn_write(&writer, ppn_slice(machine->gateway_mac, sizeof(machine->gateway_mac)));
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        ppn_write(&writer, ppn_slice(texts[i], strlen(texts[i]) + 1));
    PPN_ASSERT(!writer.overflow);
    return writer.size;
}

static bool take_text(struct ppn_slice *rest, char *text, size_t capacity)
{
    size_t length = 0;
    for (; length < rest->size && rest->data[length] != 0; length++)
        if (rest->data[length] < ' ' || rest->data[length] > '~')
            return false;
    if (length == rest->size || length >= capacity)
        return false;
    memcpy(text, rest->data, length + 1);
    *rest = ppn_slice(rest->data + length + 1, rest->size - length - 1);
    return true;
}

static bool words_valid(const char *words)
{
    char word[VM_WORD_MAX + 1];
    while (vm_words_next(&words, word))
        continue;
    return words[0] == 0;
}

enum ppn_error vm_machine_decode(struct ppn_slice bytes, struct vm_machine *machine)
{
    struct vm_cpu *cpu = &machine->cpu;
    uint32_t *const numbers[NUMBERS] = {&machine->generation, &machine->vcpus, &cpu->family,
                                        &cpu->model,          &cpu->stepping,  &cpu->address_bits,
                                        &cpu->tsc_khz};
    memset(machine, 0, sizeof(*machine));
    if (bytes.size > 0 && bytes.data[0] > ENCODING_VERSION)
        return PPN_ERROR_VERSION;
    if (bytes.size < FIXED_BYTES || bytes.data[0] == 0 || bytes.data[1] > FLAGS_KNOWN)
        return PPN_ERROR_INVALID;
    machine->kvm = (bytes.data[1] & FLAG_KVM) != 0;
    machine->uefi = (bytes.data[1] & FLAG_UEFI) != 0;
    machine->network = (bytes.data[1] & FLAG_NETWORK) != 0;
    machine->lan = (bytes.data[1] & FLAG_LAN) != 0;
    machine->usb = (bytes.data[1] & FLAG_USB) != 0;
    machine->memory_bytes = ppn_read_u64(bytes.data + 2);
    for (size_t i = 0; i < NUMBERS; i++)
        *numbers[i] = ppn_read_u32(bytes.data + 2 + 8 + 4 * i);
    memcpy(machine->gateway_mac, bytes.data + FIXED_BYTES - 6, 6);
    struct ppn_slice rest = ppn_slice(bytes.data + FIXED_BYTES, bytes.size - FIXED_BYTES);
    bool valid = take_text(&rest, machine->type, sizeof(machine->type)) &&
                 take_text(&rest, cpu->vendor, sizeof(cpu->vendor)) &&
                 take_text(&rest, cpu->features, sizeof(cpu->features)) && rest.size == 0 &&
                 words_valid(cpu->features);
    return valid ? PPN_OK : PPN_ERROR_INVALID;
}
