// SPDX-License-Identifier: ISC
#include "cli/vm/cli_fields.h"

#include <inttypes.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/vm/cli_data_disks.h"
#include "cli/vm/cli_firewall.h"
#include "cli/vm/cli_tags.h"
#include "cli/vm/cli_windows.h"
#include "lib/input/name.h"
#include "lib/input/size.h"
#include "lib/model/mac.h"
#include "lib/model/vlan.h"
#include "lib/model/vm_fields.h"

enum { VALUE_TEXT = PPN_LABELS_MAX * (PPN_NAME_MAX + PPN_LABEL_VALUE_MAX + 2) };

static bool is_rate(const struct ppn_field *field)
{
    return strcmp(field->key, "io_limit_bytes_per_s") == 0;
}

/* There is no upper check here, because the node's refusal names its limit. */
static int take_size(const struct cli_arg *arg, const struct ppn_field *field)
{
    enum input_size_use use =
        strstr(arg->name, "memory") != NULL ? INPUT_SIZE_MEMORY : INPUT_SIZE_DISK;
    struct ppn_failure why;
    uint64_t bytes = 0;
    if (input_size(arg->value, &bytes, &why) != PPN_OK ||
        input_size_plausible(arg->value, bytes, use, &why) != PPN_OK)
        return cli_usage(arg->cli, "--%s: %s", arg->name, why.text);
    if (bytes < field->min)
        return cli_usage(arg->cli, "--%s: %s is too little for a VM", arg->name, arg->value);
    return cli_put(arg, json_integer(bytes > INT64_MAX ? INT64_MAX : (json_int_t)bytes));
}

/* Accepts "20M" and "20M/s". */
static int take_rate(const struct cli_arg *arg, const struct ppn_field *field)
{
    char size[CLI_TEXT_MAX];
    struct ppn_failure why;
    uint64_t bytes = 0;

    bool fits = ppn_text_copy(size, sizeof(size), arg->value);
    char *slash = strrchr(size, '/');
    if (slash != NULL && strcmp(slash, "/s") == 0)
        *slash = '\0';

    if (!fits || input_size(size, &bytes, &why) != PPN_OK || bytes > field->max ||
        (bytes != 0 && bytes < PPN_IO_BYTES_PER_S_MIN))
        return cli_usage(arg->cli,
                         "--%s: expected bytes per second from 1M to 1T, such as 20M, or 0 for no "
                         "limit",
                         arg->name);
    return cli_put(arg, json_integer((json_int_t)bytes));
}

int cli_field_take(const struct cli_arg *arg)
{
    const struct ppn_field *field = ppn_field_by_key(&ppn_vm_config_fields, arg->option->key);
    struct ppn_failure why;
    uint32_t count = 0;
    switch ((int)field->type) {
    case PPN_FIELD_BOOL:
        return cli_put(arg, json_true());
    case PPN_FIELD_SIZE:
        return is_rate(field) ? take_rate(arg, field) : take_size(arg, field);
    case PPN_FIELD_SIZES:
        return cli_data_disk_take(arg);
    case PPN_FIELD_NUMBER:
        if (!cli_parse_count(arg->value, (uint32_t)field->min, (uint32_t)field->max, &count))
            return cli_usage(arg->cli, "--%s: expected a number from %" PRIu64 " to %" PRIu64,
                             arg->name, field->min, field->max);
        return cli_put(arg, json_integer(count));
    case PPN_FIELD_LABELS:
        return cli_take_label(arg);
    default:
        if (field->valid == ppn_name_valid && input_new_name(arg->value, &why) != PPN_OK)
            return cli_usage(arg->cli, "--%s: %s", arg->name, why.text);
        return cli_take_json(arg);
    }
}

/* "+1G" is stored as a negative size, until ppn change has looked up the current size. */
static int take_disk_change(const struct cli_arg *arg)
{
    struct cli_arg size = *arg;
    size.value += arg->value[0] == '+';

    int code = cli_field_take(&size);
    if (code != CLI_OK || size.value == arg->value)
        return code;
    return cli_put(arg, json_integer(-cli_number(arg->cli->body, "disk_bytes", 0)));
}

static const struct cli_option thin_options[] = {
    {"--thin",
     "reserve disk space only for data that the VM has written; the VM pauses if its machine runs "
     "out of space",
     CLI_FIELD("thin")},
    {"--no-thin", "reserve the full size of the VM's disks", .key = "thin", .json = "false"},
    {0}};

const struct cli_option cli_size_options[] = {
    {"-m, --memory SIZE", "amount of memory; takes effect at the next start",
     CLI_FIELD("memory_bytes")},
    {"--cpus N", "number of virtual CPUs; takes effect at the next start", CLI_FIELD("vcpus")},
    {"--disk SIZE", "new disk size, or +SIZE to add; the disk grows immediately, and cannot shrink",
     .take = take_disk_change, .key = "disk_bytes"},
    {.include = thin_options},
    {0}};

const struct cli_option cli_tuning_options[] = {
    {"--priority N",
     "from 0 (default) to 100; after a power cut or a failover, VMs with a higher priority start "
     "first and get the available memory",
     CLI_FIELD("priority")},
    {"--min-memory SIZE",
     "allow PPN to shrink the VM's memory to SIZE while a machine is down; 0 means never",
     CLI_FIELD("min_memory_bytes")},
    {"--io-limit SIZE",
     "limit the VM's disk reads and writes to SIZE per second, such as 20M; 0 means no limit",
     CLI_FIELD("io_limit_bytes_per_s")},
    {"--iops-limit N", "limit the VM to N disk operations per second; 0 means no limit",
     CLI_FIELD("iops_limit")},
    {0}};

static int take_mac(const struct cli_arg *arg)
{
    uint8_t mac[PPN_MAC_SIZE];
    char text[PPN_MAC_TEXT];
    if (!ppn_mac_parse(arg->value, mac) && strcmp(arg->value, "auto") != 0)
        return cli_usage(arg->cli, "--mac: " PPN_MAC_RULE);

    ppn_mac_text(mac, text);
    return cli_put(arg, json_string(text));
}

static int take_vlan(const struct cli_arg *arg)
{
    uint32_t id = 0;
    if (strcmp(arg->value, "all") == 0)
        (void)json_object_set_new(arg->cli->body, "vlan_tags", json_string("pass"));
    else if (!cli_parse_count(arg->value, 1, PPN_VLAN_ID_MAX, &id))
        return cli_usage(arg->cli, "--vlan: expected a VLAN ID from 1 to %d, or all",
                         PPN_VLAN_ID_MAX);
    return cli_put(arg, json_integer(id));
}

#define LAN  .key = "lan", .error = "give --lan or --no-lan, not both"
#define VLAN .key = "vlan", .error = "give --vlan once, or --no-vlan"

const struct cli_option cli_lan_options[] = {
    {"--lan", "also give the VM an address on your LAN, where anyone can reach it", LAN,
     .json = "true"},
    {"--no-lan", "do not connect the VM to your LAN", LAN, .json = "false"},
    {"--mac MAC", "use this MAC address on the LAN, or auto to let PPN choose one; implies --lan",
     .take = take_mac, .key = "mac"},
    {"--vlan ID",
     "connect the VM to this VLAN (1 to 4094), or with all let it use its own tags; implies --lan",
     .take = take_vlan, VLAN},
    {"--no-vlan", "connect the VM's LAN interface only to the untagged LAN", VLAN, .json = "0"},
    {0}};

const struct cli_option cli_change_options[] = {
    {"--group NAME", "put the VM in this group; VMs can only reach other VMs in the same group",
     CLI_FIELD("group")},
    {"--no-group", "return the VM to the default group", .key = "group", .json = "\"\""},
    {"--restart WHEN", "whether to restart the VM after a crash or power cut: always or never",
     CLI_FIELD("restart"), .complete = "always never"},
    {.include = cli_tuning_options},
    {"--node NODE", "allow the VM to move only to NODE", CLI_FIELD("required_node")},
    {"--no-node", "allow the VM to move to any machine", .key = "required_node", .json = "\"\""},
    {"--label K=V", "allow the VM to move only to machines with this label (repeatable)",
     CLI_FIELD("labels")},
    {"--no-label", "remove all label requirements", .key = "labels", .json = "{}"},
    {"--private", "keep the VM off rented machines, where the provider could read it",
     CLI_FIELD("private")},
    {"--no-private", "allow the VM on rented machines, where the provider could read it",
     .key = "private", .json = "false"},
    {"--allow-emulation",
     "allow the VM to run without KVM; emulation is slow and does not isolate the VM from its host",
     CLI_FIELD("allow_emulation")},
    {"--no-allow-emulation", "run the VM only with KVM", .key = "allow_emulation", .json = "false"},
    {"--isolation MIN", "minimum isolation level: kvm or kvm+sandbox", CLI_FIELD("isolation_min"),
     .complete = "kvm kvm+sandbox"},
    {"--cpu-type TYPE", "CPU model (see ppn help run); takes effect at the next start",
     CLI_FIELD("cpu_type"), .complete = CLI_CPU_TYPES},
    {"--cpu-profile PROFILE",
     "windows or standard (see ppn help run); takes effect at the next start",
     CLI_FIELD("cpu_profile"), .complete = CLI_CPU_PROFILES},
    {.include = cli_lan_options},
    {.include = cli_firewall_change_options},
    {"--iso ISO", "insert an ISO file or an added ISO image into the CD drive", CLI_FIELD("iso")},
    {"--no-iso", "eject the CD", .key = "iso", .json = "\"\""},
    {"--rescue",
     "boot from the CD until it is ejected (default unless the VM was created with --iso or "
     "--windows)",
     CLI_FIELD("rescue")},
    {"--no-rescue", "boot from the disk, even with a CD in the drive", .key = "rescue",
     .json = "false"},
    {"--iso2 ISO", "insert an ISO into the second CD drive", CLI_FIELD("iso2")},
    {"--no-iso2", "eject the second CD", .key = "iso2", .json = "\"\""},
    {.include = cli_windows_change_options},
    {"--name NAME", "rename the VM", CLI_FIELD("name")},
    {.include = cli_size_options},
    {0}};

const struct cli_option cli_clone_options[] = {
    {"--stopped", "do not start the new VM", .key = "stopped", .json = "true"},
    {"-m, --memory SIZE", "amount of memory (default: same as the original)",
     CLI_FIELD("memory_bytes")},
    {"--cpus N", "number of virtual CPUs (default: same as the original)", CLI_FIELD("vcpus")},
    {"--disk SIZE", "disk size (default and minimum: same as the original)",
     CLI_FIELD("disk_bytes")},
    {.include = thin_options},
    {"--group NAME", "put the VM in this group; VMs can only reach other VMs in the same group",
     CLI_FIELD("group")},
    {"--private", "keep the VM off rented machines, where the provider could read it",
     CLI_FIELD("private")},
    {"--restart WHEN", "whether to restart the VM after a crash or power cut: always or never",
     CLI_FIELD("restart"), .complete = "always never"},
    {"--isolation MIN", "minimum isolation level; see ppn help run", CLI_FIELD("isolation_min"),
     .complete = "kvm kvm+sandbox"},
    {"--allow-emulation",
     "allow the VM to run without KVM; emulation is slow and does not isolate the VM from its host",
     CLI_FIELD("allow_emulation")},
    {.include = cli_lan_options},
    {.include = cli_firewall_change_options},
    {"--tag TAG", "use this tag instead of the original's tags (repeatable)", CLI_TAGS("tags")},
    {"--no-tag", "do not copy the original's tags", .key = "tags", .json = "[]"},
    {.include = cli_change_options, .hidden = true},
    {0}};

static void labels_text(const json_t *labels, char *text, size_t capacity)
{
    const char *key = NULL;
    json_t *value = NULL;
    text[0] = '\0';
    json_object_foreach((json_t *)labels, key, value)
    {
        size_t size = strlen(text);
        (void)snprintf(text + size, capacity - size, "%s%s=%s", size > 0 ? " " : "", key,
                       cli_text(labels, key));
    }
}

void cli_field_text(const struct ppn_field *field, const json_t *value, char *text, size_t capacity)
{
    char size[CLI_TEXT_MAX], tags[PPN_TAGS_TEXT_MAX + 1];
    if ((field->flags & PPN_FIELD_TAGS) != 0) {
        (void)ppn_text_copy(text, capacity, cli_tags_text(value, tags));
        return;
    }
    if ((field->flags & PPN_FIELD_RULES) != 0) {
        cli_outbound_text(value, text, capacity);
        return;
    }
    switch ((int)field->type) {
    case PPN_FIELD_BOOL:
        (void)snprintf(text, capacity, "%s", json_is_true(value) ? "yes" : "no");
        return;
    case PPN_FIELD_SIZE:
        cli_size_text((uint64_t)json_integer_value(value), size);
        (void)snprintf(text, capacity, is_rate(field) ? "%s/s" : "%s", size);
        return;
    case PPN_FIELD_SIZES:
        cli_data_disks_text(value, text, capacity);
        return;
    case PPN_FIELD_NUMBER:
        (void)snprintf(text, capacity, "%lld", (long long)json_integer_value(value));
        if (json_integer_value(value) == 0 && strcmp(field->key, "vlan") == 0)
            text[0] = '\0';
        return;
    case PPN_FIELD_LABELS:
        labels_text(value, text, capacity);
        return;
    default:
        (void)snprintf(text, capacity, "%s", json_is_string(value) ? json_string_value(value) : "");
    }
}

static bool is_zero(const struct ppn_field *field, const json_t *vm)
{
    const json_t *value = json_object_get(vm, field->key);
    if (field->type == PPN_FIELD_WORD && json_is_string(value))
        return strcmp(json_string_value(value), field->words[0]) == 0;
    return !json_is_true(value) && json_integer_value(value) == 0 &&
           json_string_length(value) == 0 && json_object_size(value) == 0 &&
           json_array_size(value) == 0;
}

void cli_fields_show(const struct cli *cli, const json_t *vm)
{
    const char *limit = cli_text(vm, "cpu_type_limited_by");
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[i];
        char text[VALUE_TEXT];
        if (field->heading == NULL || is_zero(field, vm))
            continue;
        cli_field_text(field, json_object_get(vm, field->key), text, sizeof(text));
        if (strcmp(field->key, "cpu_type") == 0 && limit[0] != '\0')
            cli_fact(cli, field->heading, CLI_PLAIN, "%s (the newest that %s supports)", text,
                     limit);
        else
            cli_fact(cli, field->heading, CLI_PLAIN, "%s", text);
    }
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[i];
        const json_t *pending = json_object_get(json_object_get(vm, "pending"), field->key);
        char now[VALUE_TEXT], next[VALUE_TEXT];
        if (pending == NULL)
            continue;
        cli_field_text(field, json_object_get(pending, "now"), now, sizeof(now));
        cli_field_text(field, json_object_get(pending, "next"), next, sizeof(next));
        cli_fact(cli, "pending", CLI_YELLOW, "%s %s at its next start; it has %s now",
                 field->option, next, now[0] != '\0' ? now : "none");
    }
    cli_virtio_show(cli, vm);
}
