// SPDX-License-Identifier: ISC
/* Asks a QEMU which hardware it actually presents to its guest. The expansion of the model "max"
 * lists all CPU features that this QEMU can provide on this machine, and the first CPU reports
 * which of them it has. */

#include <string.h>

#include "lib/base/name.h"
#include "vm/job/vm_control.h"
#include "vm/migrate/vm_migrate_internal.h"

static const char first_cpu[] = "/machine/unattached/device[0]";

static void ask_cpu(struct vm_script *script, const char *property)
{
    vm_script_command(script, "qom-get",
                      json_pack("{s:s, s:s}", "path", first_cpu, "property", property));
}

static void ask_features(struct vm_script *script)
{
    vm_script_command(script, "query-cpu-model-expansion",
                      json_pack("{s:s, s:{s:s}}", "type", "static", "model", "name", "max"));
}

static void read_features(struct vm_script *script)
{
    struct vm_inspection *inspection = script->scope->inspection;
    json_t *all = json_object_get(json_object_get(script->result, "model"), "props"), *value;
    const char *name;
    bool complete = json_object_size(all) > 0;
    *inspection = (struct vm_inspection){.next = inspection->candidates};
    json_object_foreach(all, name, value)
    {
        /* These two follow from the number of CPUs. */
        if (json_is_true(value) && strcmp(name, "ht") != 0 && strcmp(name, "cmp-legacy") != 0)
            complete &= vm_words_add(inspection->candidates, sizeof(inspection->candidates), name);
    }
    if (!complete)
        vm_script_fail(script, PPN_ERROR_UNSUPPORTED, "QEMU's list of CPU features cannot be read");
}

static void each_feature(struct vm_script *script)
{
    struct vm_inspection *inspection = script->scope->inspection;
    struct vm_cpu *cpu = &inspection->cpu;
    if (inspection->asked[0] && json_is_true(script->result))
        (void)vm_words_add(cpu->features, sizeof(cpu->features), inspection->asked);
    if (!vm_words_next(&inspection->next, inspection->asked))
        return;
    vm_script_again(script);
    ask_cpu(script, inspection->asked);
}

static void each_number(struct vm_script *script)
{
    static const char *const names[] = {"family",    "model",         "stepping",
                                        "phys-bits", "tsc-frequency", "vendor"};
    struct vm_inspection *inspection = script->scope->inspection;
    struct vm_cpu *cpu = &inspection->cpu;
    uint32_t *const numbers[] = {&cpu->family, &cpu->model, &cpu->stepping, &cpu->address_bits,
                                 &cpu->tsc_khz};
    uint32_t at = inspection->property++;
    if (at == sizeof(names) / sizeof(names[0])) {
        const char *vendor = json_string_value(script->result);
        if (!vendor || !ppn_text_copy(cpu->vendor, sizeof(cpu->vendor), vendor))
            vm_script_fail(script, PPN_ERROR_UNSUPPORTED, "QEMU does not report the CPU's vendor");
        return;
    }
    if (at > 0)
        *numbers[at - 1] = (uint32_t)(json_integer_value(script->result) /
                                      (numbers[at - 1] == &cpu->tsc_khz ? 1000 : 1));
    vm_script_again(script);
    ask_cpu(script, names[at]);
}

void vm_inspect_cpu(struct vm_script *script)
{
    static vm_script_step *const steps[] = {ask_features, read_features, each_feature, each_number,
                                            NULL};
    vm_script_call(script, steps);
}

/* query-rx-filter lists only virtio NICs, which a Windows guest may not have. */
void vm_inspect_nics(struct vm_script *script)
{
    if (vm_record_of(script)->config.demand.windows)
        vm_control_query_devices(script);
    else
        vm_script_command(script, "query-rx-filter", NULL);
}

size_t vm_inspect_nic_count(const struct vm_script *script)
{
    size_t count = 0;
    if (!vm_record_of(script)->config.demand.windows)
        return json_array_size(script->result);
    for (size_t i = 0; i < json_array_size(script->result); i++) {
        const char *name =
            json_string_value(json_object_get(json_array_get(script->result, i), "name"));
        count += name && strncmp(name, VM_CARD_DEVICE, strlen(VM_CARD_DEVICE)) == 0;
    }
    return count;
}

void vm_inspect_machine_types(struct vm_script *script)
{
    vm_script_command(script, "query-machines", NULL);
}
