// SPDX-License-Identifier: ISC
#include "cli/apply/apply_plan.h"

#include "cli/apply/apply_ports.h"
#include "cli/common/cli_print.h"
#include "cli/vm/cli_fields.h"
#include "lib/model/vm_fields.h"
#include "vm/json/vm_json.h"

enum { VALUE_TEXT = 1024 };

struct comparison {
    const struct apply_vm *vm;
    struct apply_plan *plan;
    struct ppn_vm_config now;
    struct ppn_vm_change wanted;
};

/* ---- fields ---- */

static bool is_field(const struct ppn_field *field, const char *key)
{
    return strcmp(field->key, key) == 0;
}

/* The name under which a field is shown. */
static const char *option_of(const struct ppn_field *field)
{
    static const char *const names[][2] = {{"copy", "replica"},
                                           {"copy_on", "replica-on"},
                                           {"copy_every_s", "replica-every"},
                                           {"encrypted", "encrypt"},
                                           {"restart_elsewhere", "restart-elsewhere"},
                                           {"no_backup", "no-backup"},
                                           {"no_network", "no-network"}};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (is_field(field, names[i][0]))
            return names[i][1];
    return field->option != NULL ? field->option : field->key;
}

static const char *value_text(const struct ppn_field *field, const struct ppn_vm_config *config,
                              char text[static VALUE_TEXT])
{
    json_auto_t *value = vm_json_value(field, config);

    if (is_field(field, "copy_every_s")) {
        (void)snprintf(text, VALUE_TEXT, "%us", config->protection.replica_every_s);
        return ppn_field_is_zero(field, config) ? "auto" : text;
    }
    cli_field_text(field, value, text, VALUE_TEXT);
    return text;
}

/* These fields go to POST /v1/vms/VM/protect, which also checks the replica's machine. */
static bool concerns_replica(const struct ppn_field *field)
{
    size_t start = offsetof(struct ppn_vm_config, protection);

    return field->offset >= start && field->offset < start + sizeof(struct ppn_protection) &&
           !is_field(field, "no_backup");
}

static bool has_row(const struct ppn_vm_change *change, uint32_t row)
{
    return (change->fields >> row & 1) != 0;
}

/* Reads the fields that the object has. Returns the first one that is invalid, or NULL. */
static const struct ppn_field *read_fields(const json_t *object, struct ppn_vm_change *change,
                                           struct ppn_failure *why)
{
    const struct ppn_field *invalid = NULL;

    for (uint32_t row = 0; row < ppn_vm_config_fields.count; row++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[row];
        const json_t *value = json_object_get(object, field->key);
        if (value == NULL)
            continue;
        if (vm_json_read_value(field, value, &change->to, invalid ? NULL : why) == PPN_OK)
            change->fields |= ppn_field_bit(row);
        else if (invalid == NULL)
            invalid = field;
    }
    return invalid;
}

/* ---- the two configs ---- */

static enum ppn_error find_listed(const struct apply_vm *vm, const json_t *vms,
                                  struct apply_plan *plan)
{
    size_t named = 0, trusted = 0;

    for (size_t i = 0; i < json_array_size(vms); i++) {
        json_t *one = json_array_get(vms, i);
        if (!ppn_json_is(one, "name", vm->name))
            continue;
        named++;
        if (!cli_flag(one, "by_id_only") && trusted++ == 0)
            plan->listed = json_incref(one);
    }

    if (named > 0 && trusted != 1)
        return ppn_fail(&plan->mistake, PPN_ERROR_CONFLICT,
                        "%s; find the VM's ID with ppn ls --json, and run ppn rename ID NAME",
                        trusted > 1 ? "several VMs have this name"
                                    : "a VM has this name, but no operator has confirmed it");
    if (named > 0 && json_object_get(plan->listed, "revision") == NULL)
        return ppn_fail(&plan->mistake, PPN_ERROR_CONFLICT,
                        "its machine does not report its settings; see ppn show %s", vm->name);
    return PPN_OK;
}

static void read_current(struct comparison *c)
{
    const json_t *listed = c->plan->listed;
    struct ppn_vm_change current = {.to.protection.copy = PPN_REPLICA_OWN};

    /* A new VM is compared with itself, which finds options that contradict each other. */
    (void)read_fields(listed != NULL ? listed : c->vm->fields, &current, NULL);
    c->now = current.to;

    if (listed != NULL) {
        c->now.no_network = cli_text(listed, "ipv6")[0] == '\0';
    } else {
        c->now.demand.encrypted |=
            c->now.demand.sealed && json_object_get(c->vm->fields, "encrypted") == NULL;
    }
}

/* Other settings in the file can turn replication on or off implicitly. */
static void derive_replica(struct comparison *c)
{
    struct ppn_protection *wanted = &c->wanted.to.protection;
    ppn_field_set copy = ppn_vm_field_bit("copy");
    bool needed = c->vm->needs_replica || wanted->replica_on[0] != '\0' ||
                  wanted->replica_every_s != 0 || wanted->restart_elsewhere || wanted->sync;

    if ((c->wanted.fields & copy) != 0) {
        if (wanted->copy == PPN_REPLICA_OFF)
            c->wanted.fields |= ppn_vm_field_bit("restart_elsewhere") | ppn_vm_field_bit("sync");
    } else if ((needed && c->now.protection.copy == PPN_REPLICA_OFF) ||
               (c->vm->not_rented && c->now.protection.copy == PPN_REPLICA_ANY)) {
        c->wanted.fields |= copy;
        wanted->copy = PPN_REPLICA_OWN;
    }
}

/* A VM with --alone uses its own ID as its group. */
static void derive_group(struct comparison *c)
{
    const char *id = cli_text(c->plan->listed, "id");
    struct ppn_vm_config *wanted = &c->wanted.to;

    if (strcmp(wanted->group, "default") == 0)
        memset(wanted->group, 0, sizeof(wanted->group));
    if (c->vm->request.alone)
        (void)ppn_text_copy(wanted->group, sizeof(wanted->group), id);
    if (c->vm->request.alone || (c->vm->not_alone && strcmp(c->now.group, id) == 0))
        c->wanted.fields |= ppn_vm_field_bit("group");
}

static void derive(struct comparison *c)
{
    struct ppn_demand *wanted = &c->wanted.to.demand;
    ppn_field_set disk = ppn_vm_field_bit("disk_bytes");

    derive_replica(c);
    derive_group(c);

    /* Any other VLAN setting ends "vlan: all". */
    if ((c->wanted.fields & ppn_vm_field_bit("vlan")) != 0 &&
        wanted->vlan_tags != PPN_VLAN_TAGS_PASS && c->now.demand.vlan_tags == PPN_VLAN_TAGS_PASS &&
        (wanted->lan || (c->wanted.fields & ppn_vm_field_bit("lan")) == 0)) {
        c->wanted.fields |= ppn_vm_field_bit("vlan_tags");
        wanted->vlan_tags = PPN_VLAN_TAGS_DROP;
    }

    /* The size of the disk is a minimum, because no VM gets a disk smaller than its image. */
    if ((c->wanted.fields & disk) != 0 && wanted->disk_bytes < c->now.demand.disk_bytes) {
        c->plan->disk_is_larger = wanted->disk_bytes != 0;
        c->wanted.fields &= ~disk;
    }

    /* The validation rules require a hash for each CD. The node looks up the real hash later. */
    for (uint32_t drive = 0; drive < PPN_CDS; drive++)
        wanted->cds[drive].hash.bytes[0] = 1;
}

/* ---- rules ---- */

static enum ppn_error check_fixed(const struct comparison *c, const struct ppn_field *field,
                                  struct ppn_failure *why)
{
    char now[VALUE_TEXT], wanted[VALUE_TEXT];
    bool encrypts = (is_field(field, "encrypted") || is_field(field, "sealed")) &&
                    ppn_field_is_zero(field, &c->now);

    if (field->change != PPN_CHANGE_NEVER || ppn_field_equal(field, &c->now, &c->wanted.to))
        return PPN_OK;
    return ppn_fail(why, PPN_ERROR_INVALID,
                    "%s cannot change from \"%.64s\" to \"%.64s\", because ppn apply never "
                    "recreates a VM; %s",
                    option_of(field), value_text(field, &c->now, now),
                    value_text(field, &c->wanted.to, wanted),
                    encrypts ? "convert it with ppn encrypt first" : "correct or remove this line");
}

static bool runs_on_lan(const json_t *listed)
{
    return ppn_json_is(listed, "state", "running") && cli_text(listed, "lan_mac")[0] != '\0';
}

/* Whether the VM would have exactly these values after the change. */
static enum ppn_error check_change(const struct comparison *c, const struct ppn_vm_change *change,
                                   struct ppn_failure *why)
{
    const struct ppn_field *rows = ppn_vm_config_fields.rows;
    struct ppn_vm_config next = c->now;

    for (uint32_t row = 0; row < ppn_vm_config_fields.count; row++)
        if (has_row(change, row) && check_fixed(c, &rows[row], why) != PPN_OK)
            return why->code;

    if (ppn_vm_config_change(&next, change, why) != PPN_OK)
        return why->code;

    for (uint32_t row = 0; row < ppn_vm_config_fields.count; row++)
        if (has_row(change, row) && !ppn_field_equal(&rows[row], &next, &change->to))
            return ppn_fail(why, PPN_ERROR_INVALID, "\"%s\" conflicts with its other settings",
                            option_of(&rows[row]));

    if (next.protection.copy == PPN_REPLICA_ANY && c->now.protection.copy != PPN_REPLICA_ANY &&
        next.demand.private_only)
        return ppn_fail(why, PPN_ERROR_INVALID, "a private VM cannot use \"allow-rented\"");
    if (c->now.demand.devices.virtio == PPN_VIRTIO_PREPARE &&
        next.demand.devices.virtio == PPN_VIRTIO_ON && !cli_flag(c->plan->listed, "saw_virtio"))
        return ppn_fail(why, PPN_ERROR_INVALID,
                        "Windows has not seen a virtio disk yet; first apply \"prepare-virtio: "
                        "true\" with --restart, and install the virtio drivers");
    if (!next.demand.private_only && runs_on_lan(c->plan->listed))
        return ppn_fail(why, PPN_ERROR_INVALID,
                        "it stays private until it has been restarted without its LAN interface; "
                        "first apply \"lan: false\" with --restart, and then add this line");
    return PPN_OK;
}

/* The validation rules do not report which field is at fault. This finds a field whose removal
 * changes the result, and returns its line. */
static uint32_t line_to_blame(const struct comparison *c)
{
    struct ppn_vm_change fewer = c->wanted;
    struct ppn_failure why;

    for (uint32_t row = 0; row < ppn_vm_config_fields.count; row++) {
        fewer.fields = c->wanted.fields & ~ppn_field_bit(row);
        if (check_change(c, &fewer, &why) == PPN_OK || strcmp(why.text, c->plan->mistake.text) != 0)
            return apply_line(c->vm, ppn_vm_config_fields.rows[row].key);
    }
    return c->vm->line;
}

/* ---- differences ---- */

static void add_difference(struct apply_plan *plan, const char *option, const char *from,
                           const char *to)
{
    (void)json_array_append_new(
        plan->differences, json_pack("{s:s, s:s, s:s}", "option", option, "from", from, "to", to));
}

/* This predicts a restart for the plan. After the change, the pool says what is pending. */
static bool waits_for_start(const struct ppn_field *field, const struct ppn_demand *now)
{
    if (is_field(field, "disk_bytes"))
        return ppn_demand_has_data_disks(now);
    if (is_field(field, "iso") || is_field(field, "iso2"))
        return !ppn_demand_by_hand(now);
    return field->change == PPN_CHANGE_AT_START;
}

static void compare_field(const struct comparison *c, const struct ppn_field *field,
                          json_t *pending)
{
    struct apply_plan *plan = c->plan;
    char from[VALUE_TEXT], to[VALUE_TEXT];

    if (plan->listed == NULL && json_object_get(c->vm->fields, field->key) != NULL &&
        value_text(field, &c->wanted.to, to)[0] != '\0')
        add_difference(plan, option_of(field), "", value_text(field, &c->wanted.to, to));
    if (plan->listed == NULL || ppn_field_equal(field, &c->now, &c->wanted.to))
        return;

    json_auto_t *value = vm_json_value(field, &c->wanted.to);
    (void)json_object_set(concerns_replica(field) ? plan->protect : plan->change, field->key,
                          value);
    add_difference(plan, option_of(field), value_text(field, &c->now, from),
                   value_text(field, &c->wanted.to, to));

    /* Going back to the value that the guest still has needs no restart. */
    if (json_equal(value, json_object_get(json_object_get(pending, field->key), "now")))
        (void)json_object_del(pending, field->key);
    else if (waits_for_start(field, &c->now.demand))
        (void)json_object_set(pending, field->key, value);
}

static void compare_fields(const struct comparison *c)
{
    struct apply_plan *plan = c->plan;
    json_auto_t *pending = json_object();

    (void)json_object_update(pending, json_object_get(plan->listed, "pending"));
    if (!ppn_demand_has_data_disks(&c->now.demand)) /* a single disk is pending while it grows */
        (void)json_object_del(pending, "disk_bytes");

    for (uint32_t row = 0; row < ppn_vm_config_fields.count; row++)
        if (has_row(&c->wanted, row))
            compare_field(c, &ppn_vm_config_fields.rows[row], pending);

    /* Without this field, any request for protection would turn the replica on. */
    if (json_object_size(plan->protect) > 0 && c->now.protection.copy == PPN_REPLICA_OFF)
        (void)json_object_update_missing_new(plan->protect, json_pack("{s:s}", "copy", "off"));

    plan->needs_restart =
        json_object_size(pending) > 0 && ppn_json_is(plan->listed, "state", "running");
}

static void compare_ports(const struct apply_vm *vm, const json_t *ports, struct apply_plan *plan)
{
    const char *id = cli_text(plan->listed, "id");
    json_auto_t *own = apply_ports_of(ports, id);

    apply_ports_diff(vm->ports, own, id, plan->publish, plan->unpublish);
    for (size_t i = 0; i < json_array_size(plan->unpublish); i++) {
        apply_ports_close(own, json_array_get(plan->unpublish, i), plan->closing);
        json_auto_t *text = apply_port_text(json_array_get(plan->unpublish, i));
        add_difference(plan, "port", json_string_value(text), "");
    }
    for (size_t i = 0; i < json_array_size(plan->publish); i++) {
        json_auto_t *text = apply_port_text(json_array_get(plan->publish, i));
        add_difference(plan, "port", "", json_string_value(text));
    }
}

bool apply_plan_make(const struct apply_vm *vm, const struct apply_pool *pool,
                     struct apply_plan *plan)
{
    struct comparison c = {.vm = vm, .plan = plan};

    apply_plan_free(plan);
    *plan = (struct apply_plan){.change = json_object(),
                                .protect = json_object(),
                                .publish = json_array(),
                                .unpublish = json_array(),
                                .closing = json_array(),
                                .differences = json_array(),
                                .line = vm->line};
    if (find_listed(vm, pool->vms, plan) != PPN_OK)
        return false;

    const struct ppn_field *invalid = read_fields(vm->fields, &c.wanted, &plan->mistake);
    if (invalid != NULL) {
        plan->line = apply_line(vm, invalid->key);
        return false;
    }
    read_current(&c);
    derive(&c);

    if (check_change(&c, &c.wanted, &plan->mistake) != PPN_OK) {
        plan->line = line_to_blame(&c);
        return false;
    }
    if (c.now.no_network && json_array_size(vm->ports) > 0) {
        plan->line = (uint32_t)cli_number(json_array_get(vm->ports, 0), "line", 0);
        (void)ppn_fail(&plan->mistake, PPN_ERROR_INVALID, "it has no network, so it has no ports");
        return false;
    }

    compare_fields(&c);
    if (vm->ports != NULL)
        compare_ports(vm, pool->ports, plan);
    return true;
}

void apply_plan_free(struct apply_plan *plan)
{
    json_decref(plan->listed);
    json_decref(plan->change);
    json_decref(plan->protect);
    json_decref(plan->publish);
    json_decref(plan->unpublish);
    json_decref(plan->closing);
    json_decref(plan->differences);
    json_decref(plan->unplaced);
}

bool apply_plan_is_empty(const struct apply_plan *plan)
{
    return plan->listed != NULL && json_array_size(plan->differences) == 0;
}
