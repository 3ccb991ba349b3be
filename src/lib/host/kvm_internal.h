// SPDX-License-Identifier: ISC
#pragma once

/* The probe's texts as pure functions: the child's output, the cache file, and its key. */

#include "lib/host/kvm.h"

#define HOST_KVM_GREETING "ppn-boots\n"

enum { HOST_KVM_KEY_MAX = 256, HOST_KVM_CACHE_MAX = 768 };

/* Parses the child's lines ("device", "runs", "rate N", "fast", each once and in this order) and
 * raises the report's level. It stops at the first other line. */
void host_kvm_output_parse(const char *text, struct host_kvm_report *report);

/* Builds the cache key from the kernel release, QEMU's version line, and the CPU's model and
 * microcode. */
void host_kvm_key(const char *root, const char *qemu_version, char key[static HOST_KVM_KEY_MAX]);

void host_kvm_cache_write(const struct host_kvm_report *report, const char *key,
                          char text[static HOST_KVM_CACHE_MAX]);

/* False: the text is damaged or has another key. Then the report is unchanged. */
bool host_kvm_cache_read(const char *text, const char *key, struct host_kvm_report *report);
