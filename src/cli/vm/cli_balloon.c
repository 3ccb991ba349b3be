// SPDX-License-Identifier: ISC
#include "cli/vm/cli_balloon.h"

#include "cli/common/cli_print.h"
#include "lib/model/vm_fields.h"

static enum ppn_balloon_state state_of(const json_t *vm)
{
    const struct ppn_field *field = ppn_field_by_key(&ppn_vm_status_fields, "balloon_state");

    for (uint32_t state = 0; state <= field->max; state++)
        if (ppn_json_is(vm, field->key, field->words[state]))
            return (enum ppn_balloon_state)state;
    return PPN_BALLOON_OFF;
}

static const char *remedy(enum ppn_balloon_state state)
{
    if (state == PPN_BALLOON_NO_DRIVER)
        return "; load virtio_balloon, or on Windows install the balloon service";
    if (state == PPN_BALLOON_REFUSED || state == PPN_BALLOON_IN_USE)
        return "; raise --min-memory";
    return "";
}

void cli_balloon_show(const struct cli *cli, const json_t *vm)
{
    enum ppn_balloon_state state = state_of(vm);
    int64_t share = cli_number(vm, "memory_share_bytes", 0);
    int64_t boot = cli_number(vm, "boot_memory_bytes", 0);
    char size[CLI_TEXT_MAX];

    if (state != PPN_BALLOON_OFF)
        cli_fact(cli, "balloon", CLI_PLAIN, "the guest %s%s", ppn_balloon_text(state),
                 remedy(state));
    if (state == PPN_BALLOON_READY && boot > cli_number(vm, "min_memory_bytes", 0)) {
        cli_size_text((uint64_t)boot, size);
        cli_fact(cli, "", CLI_PLAIN, "it needs %s to boot", size);
    }
    if (share > 0) {
        cli_size_text((uint64_t)share, size);
        cli_fact(cli, "shrunk to", CLI_PLAIN, "%s, until its machine has more free memory", size);
    }
}
