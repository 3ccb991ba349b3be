// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether a running guest can move live to another machine. Pure.
 *
 * A guest has seen its CPU and its devices, and must find the same ones after a live move. The
 * source describes them (struct vm_machine). The target compares that description with what its own
 * QEMU can provide (struct vm_offer), and later starts QEMU with exactly the guest's CPU. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/model/vm.h"

enum {
    VM_FEATURES_TEXT = 6144, /* QEMU 10 knows about 400 features, with names of 12 bytes */
    VM_TYPES_TEXT = 1024,
    VM_WORD_MAX = 47,
    VM_CPU_TEXT = 9216,
    VM_MACHINE_BYTES_MAX = VM_FEATURES_TEXT + 512 /* the size when encoded */
};

/* Increase the generation with any change to vm_argv.c that a running guest would notice. A guest
 * keeps its generation in a live move, so vm_argv.c must support every generation from
 * VM_DEVICES_OLDEST on. */
enum {
    VM_DEVICES_OLDEST = 1,
    VM_DEVICES_TABLET = 2,
    VM_DEVICES_CPU_TYPES = 3, /* named models, and the enlightenments for Windows */
    VM_DEVICES_GENERATION = 3
};

struct vm_cpu {
    char vendor[13];
    uint32_t family, model, stepping;
    uint32_t address_bits;           /* the width of physical addresses */
    uint32_t tsc_khz;                /* 0 if unknown */
    char features[VM_FEATURES_TEXT]; /* QEMU's names, each followed by a space */
};

/* What QEMU was started with. The record may have newer sizes, which wait for a restart. */
struct vm_machine {
    uint32_t generation; /* 0 if PPN 0.2.0 or older started the guest */
    bool kvm, uefi;
    bool network, lan;      /* whether the guest has the pool's interface, and a LAN interface */
    bool usb;               /* the guest has a USB controller only for the host's devices */
    uint8_t gateway_mac[6]; /* as in the guest's ARP cache */
    char type[PPN_MODEL_MAX + 1];
    uint64_t memory_bytes;
    uint32_t vcpus;
    struct vm_cpu cpu;
};

/* What a machine can provide to guests with one accelerator. */
struct vm_offer {
    bool kvm, uefi, network;
    bool tsc_scaling;
    char types[VM_TYPES_TEXT]; /* machine types, each followed by a space */
    struct vm_cpu cpu;
};

/* Whether the guest can move live. If not, `why` completes "It cannot move live: ...". */
bool vm_machine_fits(const struct vm_machine *guest, const struct vm_offer *offer,
                     char why[static PPN_REASON_MAX + 1]);

/* The argument of -cpu that gives the guest its CPU at a machine where it fits. `model` is
 * from vm_cpu_model. */
void vm_machine_cpu(const struct vm_machine *guest, const struct vm_offer *offer, const char *model,
                    char text[static VM_CPU_TEXT]);

/* These work on space-separated lists such as `features` and `types`. vm_words_add fails if the
 * list is full, or if the word is not safe on QEMU's command line. */
bool vm_words_add(char *words, size_t capacity, const char *word);
bool vm_words_have(const char *words, const char *word);
/* Copies the word at *at, and advances *at. Returns false at the end of the list. */
bool vm_words_next(const char **at, char word[static VM_WORD_MAX + 1]);

/* Returns the size. */
size_t vm_machine_encode(const struct vm_machine *machine,
                         uint8_t bytes[static VM_MACHINE_BYTES_MAX]);
/* The bytes are not trusted. Fails with VERSION if a newer PPN wrote them, and with INVALID if they
 * are malformed. */
enum ppn_error vm_machine_decode(struct ppn_slice bytes, struct vm_machine *machine) PPN_CHECK;
