// SPDX-License-Identifier: ISC
#include "node/reach/names_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/model/rights.h"
#include "node/vms/directory.h"
#include "lib/os/os_address.h"

bool node_names_may_shorten(const char *name, const struct ownership_listing *word)
{
    return word->trusted && !(word->rented && strcmp(name, NODE_PAGE_NAME) == 0);
}

bool node_names_lists_machine(const char *name, uint32_t rights)
{
    return (rights & PPN_RIGHT_RENTED) == 0 || strcmp(name, NODE_PAGE_NAME) != 0;
}

static int compare_machines(const void *a, const void *b)
{
    const struct node_named_machine *left = a, *right = b;
    return strcmp(left->name, right->name);
}

static int compare_vms(const void *a, const void *b)
{
    const struct node_named_vm *left = a, *right = b;
    int order = strcmp(left->name, right->name);
    if (order == 0)
        order = strcmp(left->machine, right->machine);
    return order != 0 ? order : memcmp(&left->word.vm, &right->word.vm, sizeof(left->word.vm));
}

/* Chooses among VMs with the same name. NULL: the choice is not clear. */
static const struct node_named_vm *choose(const struct node_named_vm *vms, uint32_t count)
{
    struct ownership_choice choice = {.by_name = true};
    const struct node_named_vm *best = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (ownership_choose(&choice, &vms[i].word))
            best = &vms[i];
    }
    return choice.count == 1 ? best : NULL;
}

static void write_vm(FILE *out, const struct node_named_vm *vm, bool meant)
{
    const uint8_t *const addresses[] = {vm->ipv4, vm->ipv6};
    for (uint32_t i = 0; i < 2; i++) {
        char text[OS_ENDPOINT_TEXT];
        if (ppn_address_is_zero(addresses[i]))
            continue;
        os_address_text(addresses[i], text);
        (void)fprintf(out, "%s %s.%s.ppn", text, vm->name, vm->machine);
        if (meant)
            (void)fprintf(out, " %s.ppn", vm->name);
        (void)fputc('\n', out);
    }
}

void node_names_write_domain(FILE *out, const struct ppn_publication *publication, bool ipv6)
{
    const uint8_t *const addresses[] = {publication->ipv4, publication->ipv6};
    for (uint32_t i = 0; i < (ipv6 ? 2U : 1U); i++) {
        char text[OS_ENDPOINT_TEXT];
        os_address_text(addresses[i], text);
        if (!ppn_address_is_zero(addresses[i]))
            (void)fprintf(out, "%s %s\n", text, publication->domain);
    }
}

/* All VMs of one name, by machine. */
static void write_namesakes(FILE *out, const struct node_named_vm *vms, uint32_t count,
                            bool is_machine)
{
    const struct node_named_vm *meant = is_machine ? NULL : choose(vms, count);
    uint32_t next;
    for (uint32_t i = 0; i < count; i = next) {
        for (next = i + 1; next < count && strcmp(vms[next].machine, vms[i].machine) == 0; next++)
            ;
        const struct node_named_vm *here = choose(vms + i, next - i);
        if (here != NULL)
            write_vm(out, here, here == meant && node_names_may_shorten(here->name, &here->word));
    }
}

char *node_names_text(struct node_named_machine *machines, uint32_t machine_count,
                      struct node_named_vm *vms, uint32_t vm_count, size_t *size)
{
    char *text = NULL;
    FILE *out = open_memstream(&text, size);
    if (out == NULL)
        return NULL;
    if (machine_count > 0)
        qsort(machines, machine_count, sizeof(*machines), compare_machines);
    if (vm_count > 0)
        qsort(vms, vm_count, sizeof(*vms), compare_vms);
    for (uint32_t i = 0; i < machine_count; i++) {
        char address[OS_ENDPOINT_TEXT];
        os_address_text(machines[i].address, address);
        (void)fprintf(out, "%s %s.ppn\n", address, machines[i].name);
    }
    uint32_t next;
    for (uint32_t i = 0; i < vm_count; i = next) {
        struct node_named_machine same = {.name = vms[i].name};
        for (next = i + 1; next < vm_count && strcmp(vms[next].name, vms[i].name) == 0; next++)
            ;
        write_namesakes(out, vms + i, next - i,
                        machine_count > 0 && bsearch(&same, machines, machine_count,
                                                     sizeof(*machines), compare_machines) != NULL);
    }
    if (fclose(out) == 0)
        return text;
    free(text);
    return NULL;
}
