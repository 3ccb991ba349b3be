// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "api/api_args.h"
#include "api/api_fields.h"
#include "api/api_json.h"
#include "cli/apply/apply_plan.h"
#include "cli/apply/apply_ports.h"
#include "cli/vm/cli_tags.h"
#include "lib/base/json.h"
#include "lib/base/random.h"
#include "lib/model/tags.h"

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static struct cli cli;
static struct apply_file file;
static struct apply_plan plan;
static struct api_vm_view vm; /* the one VM in the pool */

static void reset_vm(void)
{
    vm =
        (struct api_vm_view){.node = "n1",
                             .info = {.id.bytes = {1},
                                      .config = {.name = "web",
                                                 .user = "ppn",
                                                 .protection.copy = PPN_REPLICA_OWN,
                                                 .demand = {.image = "tiny",
                                                            .memory_bytes = 1 << 30,
                                                            .disk_bytes = 1 << 30,
                                                            .vcpus = 1,
                                                            .isolation_min = PPN_ISOLATION_KVM}},
                                      .status = {.state = PPN_VM_RUNNING, .address.ipv6 = {0xfd}}}};
}

static void set_up(void)
{
    cli.command = cli_find("apply");
    reset_vm();

    /* Descriptor 2 stays open, because a sanitizer reports leaks there. */
    stderr = fopen("/dev/null", "w");
    cr_assert_not_null(stderr);
}

TestSuite(apply, .init = set_up);

static bool reads(const char *text)
{
    if (file.cli != NULL)
        apply_file_free(&file);
    file = (struct apply_file){.cli = &cli, .path = "f"};
    return apply_file_read(&file, ppn_slice(text, strlen(text)));
}

/* The settings start in line 2. */
static bool reads_vm(const char *settings)
{
    char text[2048];
    (void)snprintf(text, sizeof(text), "vms: {web: {\n%s}}\n", settings);
    return reads(text);
}

static bool plans(void)
{
    json_auto_t *vms = json_pack("[o]", api_json_vm(&vm));
    return apply_plan_make(&file.vms[0], &(struct apply_pool){.vms = vms}, &plan);
}

/* Does what the daemon does with the body of a change. */
static void send_change(const json_t *body)
{
    struct ppn_vm_change change = {0};
    struct ppn_failure why;
    struct api_fields fields = {.object = json_deep_copy(body), .failure = &why};

    api_field_vm_change(&fields, &change);
    cr_assert_eq(api_fields_close(&fields), PPN_OK, "%s", why.text);
    for (size_t drive = 0; drive < PPN_CDS; drive++)
        change.to.demand.cds[drive].hash.bytes[0] = 1;
    cr_assert_eq(ppn_vm_config_change(&vm.info.config, &change, &why), PPN_OK, "%s", why.text);
}

static const char *sample(const struct cli_row *row, bool second)
{
    static const char *const samples[][3] = {
        {"SIZE", "2G", "3G"},
        {"N", "10", "12"},
        {"NAME", "web", "default"},
        {"FILE", "a", "~/b"},
        {"NODE", "n2", "''"},
        {"K=V", "a=b", "{}"},
        {"TAG", "Shop", "[]"},
        {"RULE", "10.0.0.5/32:9100", "[]"},
        {"WHEN", "never", "always"},
        {"MIN", "kvm+sandbox", "kvm"},
        {"TYPE", "host", "Haswell"},
        {"PROFILE", "standard", "windows"},
        {"ISO", "setup", "''"},
        {"TIME", "5m", "auto"},
        {"MAC", "52-54-00-AB-CD-EF", "''"},
        {"PORT[:VMPORT]", "'8080:80'", "[]"},
        {"ID", "01890a5d-ac96-774b-bcce-b302099a8057", "01890a5d-ac96-774b-bcce-b302099a8058"}};

    if (row->value == NULL)
        return second ? "false" : "true";
    if (strcmp(row->name, "vlan") == 0)
        return second ? "false" : "20";
    for (size_t i = 0; i < COUNT(samples); i++)
        if (strcmp(samples[i][0], row->value) == 0)
            return samples[i][1 + second];
    cr_assert_fail("add a sample for %s", row->option.usage);
    return NULL;
}

/* If this fails for a new option, give it a row in lib/model/vm_fields.c or handle it in apply_file.c. */
Test(apply, knows_every_option_of_run)
{
    static struct cli_rows rows;
    cli_list_rows(&cli, cli_find("run"), &rows);
    cr_assert_gt(rows.own, 40);

    for (const struct cli_row *row = rows.list; row < rows.list + rows.own; row++) {
        bool list = row->option.help != NULL && strstr(row->option.help, "repeatable") != NULL;
        char line[128];
        (void)snprintf(line, sizeof(line), list ? "%s: [%s]" : "%s: %s", row->name,
                       sample(row, false));
        cr_assert(reads_vm(line), "%s", line);

        const struct apply_vm *read = &file.vms[0];
        const struct run_request *run = &read->request;
        cr_expect(json_object_size(read->fields) > 0 || json_array_size(read->files) > 0 ||
                      read->ports != NULL || run->alone || run->password || run->id_given ||
                      run->wait_ready || run->dry_run,
                  "%s has no effect", line);

        if (row->option.alias != NULL && strlen(row->option.alias) > strlen(row->name)) {
            (void)snprintf(line, sizeof(line), "%s: %s", row->option.alias, sample(row, false));
            cr_expect(reads_vm(line), "%s", line);
        }
    }
}

static struct ppn_random seeded(uint64_t seed)
{
    struct ppn_random dice;
    ppn_random_init(&dice, seed);
    return dice;
}

static void draw_settings(struct ppn_random *dice, char *text, size_t capacity)
{
    static struct cli_rows rows;
    size_t size = (size_t)snprintf(text, capacity, "image: tiny");

    cli_list_rows(&cli, cli_find("run"), &rows);
    for (const struct cli_row *row = rows.list; row < rows.list + rows.own; row++)
        if (ppn_random_below(dice, 10) == 0 && strcmp(row->name, "publish") != 0)
            size += (size_t)snprintf(text + size, capacity - size, ", %s: %s", row->name,
                                     sample(row, ppn_random_below(dice, 2) == 0));
}

Test(apply, a_second_run_changes_nothing)
{
    struct ppn_random dice = seeded(82);
    unsigned changes = 0;
    char text[1024];

    for (int round = 0; round < 2000; round++) {
        if (round % 50 == 0)
            reset_vm();
        draw_settings(&dice, text, sizeof(text));
        if (!reads_vm(text) || !plans())
            continue;

        changes += !apply_plan_is_empty(&plan);
        send_change(plan.change);
        send_change(plan.protect);
        cr_assert(plans() && apply_plan_is_empty(&plan), "%s: %s", text, plan.mistake.text);
    }
    cr_assert_gt(changes, 300);
}

Test(apply, a_new_vm_matches_its_file)
{
    static struct api_run run;
    struct ppn_random dice = seeded(83);
    unsigned created = 0;
    char text[1024];

    for (int round = 0; round < 1500; round++) {
        draw_settings(&dice, text, sizeof(text));
        if (!reads_vm(text) || file.vms[0].request.alone ||
            !apply_plan_make(&file.vms[0], &(struct apply_pool){0}, &plan))
            continue;

        struct api_fields fields = {.object = json_deep_copy(file.vms[0].request.body)};
        memset(&run, 0, sizeof(run));
        api_read_placement(&fields, &run);
        if (api_fields_close(&fields) != PPN_OK)
            continue;

        created++;
        vm.info.config = run.spec.config;
        vm.info.status.address.ipv6[0] = !run.spec.config.no_network;
        cr_assert(plans() && apply_plan_is_empty(&plan), "%s: %s", text, plan.mistake.text);
    }
    cr_assert_gt(created, 300);
}

Test(apply, errors_in_the_file_have_their_line)
{
    static const char *const wrong[] = {"memory: 2048",
                                        "memory:",
                                        "memory: ''",
                                        "memory: [1G]",
                                        "mem: 1G",
                                        "m: 1G",
                                        "group: false",
                                        "restart: true",
                                        "restart: false",
                                        "tags: false",
                                        "restart: often",
                                        "lan: perhaps",
                                        "tags: [a b]",
                                        "tag: a, tags: b",
                                        "uefi: true, bios: true",
                                        "name: db",
                                        "ports: [0]",
                                        "ports: [{on: n1}]",
                                        "ports: [8080: 80]",
                                        "alone: true, group: a",
                                        "cpus: 2",
                                        "json: true",
                                        "replica: false, sync: true",
                                        "replica: false, sync: true"};

    for (size_t i = 0; i < COUNT(wrong); i++) {
        char text[128];
        (void)snprintf(text, sizeof(text), "cpus: 1,\n%s ", wrong[i]);
        cr_expect_not(reads_vm(text), "%s", wrong[i]);
        cr_expect_str_eq(file.location, "f:3", "%s: %s", wrong[i], file.location);
    }
    cr_expect_not(reads("") || reads("- web") || reads("web: {}") || reads("vms: [web]"));
}

Test(apply, a_switch_also_has_its_opposite_name)
{
    cr_assert(reads_vm("replica: false"));
    json_auto_t *fields = json_deep_copy(file.vms[0].fields);
    cr_assert(reads_vm("no-replica: true"));
    cr_expect(json_object_size(fields) == 1 && json_equal(fields, file.vms[0].fields));
}

Test(apply, an_overlong_path_is_refused_instead_of_shortened)
{
    char text[2 * PATH_MAX];

    (void)snprintf(text, sizeof(text), "vms: {web: {iso: /%0*d}}", PATH_MAX, 0);
    cr_expect_not(reads(text));
    (void)snprintf(text, sizeof(text), "vms: {web: {iso: a/%0*d}}", PATH_MAX, 0);
    cr_expect_not(reads(text));
}

Test(apply, an_unquoted_true_is_text_as_in_0_5_0)
{
    cr_assert(reads_vm("group: true, tags: [true]"));
    cr_expect_str_eq(ppn_json_text(file.vms[0].fields, "group"), "true");
}

Test(apply, impossible_changes_have_their_line)
{
    static const char *const wrong[] = {"image: other",   "uefi: true",
                                        "encrypt: true",  "isolation: sealed",
                                        "network: false", "lan: true, private: false",
                                        "user: admin",    "private: true, allow-rented: true"};

    for (size_t i = 0; i < COUNT(wrong); i++) {
        char text[128];
        (void)snprintf(text, sizeof(text), "memory: 2G,\n%s", wrong[i]);
        cr_assert(reads_vm(text));
        cr_expect(!plans() && plan.line == 3, "%s: line %u", wrong[i], plan.line);
    }

    vm.by_id_only = true;
    cr_expect(reads_vm("image: tiny") && !plans(), "it would be created a second time");
}

Test(apply, a_vm_stays_private_while_it_runs_on_the_lan)
{
    vm.info.config.demand.lan = vm.info.config.demand.private_only = true;
    vm.info.status.address.lan_mac[0] = 2;
    cr_assert(reads_vm("lan: false,\nprivate: false"));
    cr_expect(!plans() && plan.line == 3, "line %u: %s", plan.line, plan.mistake.text);

    vm.info.status.state = PPN_VM_STOPPED;
    cr_expect(plans(), "%s", plan.mistake.text);
}

Test(apply, only_a_running_vm_with_outdated_settings_needs_a_restart)
{
    cr_expect(reads_vm("tag: a, disk: 2G") && plans() && !plan.needs_restart);
    cr_expect(reads_vm("disk: 512M") && plans() && apply_plan_is_empty(&plan));
    cr_expect(reads_vm("cpus: 2") && plans() && plan.needs_restart);

    vm.info.status.outdated.vcpus = 2;
    cr_expect(plans() && !plan.needs_restart);
    cr_expect(reads_vm("cpus: 1") && plans() && plan.needs_restart);

    vm.info.status.state = PPN_VM_STOPPED;
    cr_expect(plans() && !plan.needs_restart);
}

Test(apply, ports_collide_and_block_by_the_rules_of_the_pool)
{
    json_auto_t *domain = json_pack("{ss ss}", "domain", "a.test", "node", "n1");
    json_auto_t *anywhere = json_pack("{ss}", "domain", "b.test");
    json_auto_t *http = json_pack("{si ss ss}", "port", 80, "protocol", "tcp", "node", "n1");
    json_auto_t *other = json_pack("{si ss ss}", "port", 80, "protocol", "tcp", "node", "n2");
    json_auto_t *lan = json_pack("{si ss}", "port", 80, "protocol", "tcp");

    cr_expect(apply_ports_collide(domain, http, false) && apply_ports_collide(http, domain, true));
    cr_expect(apply_ports_collide(http, http, false) && apply_ports_collide(lan, lan, true));
    cr_expect_not(apply_ports_collide(domain, other, false) ||
                  apply_ports_collide(http, other, true));
    cr_expect_not(apply_ports_collide(lan, lan, false) || apply_ports_collide(anywhere, lan, true));

    cr_expect(apply_port_blocks(other, anywhere, false) && apply_port_blocks(other, http, true));
    cr_expect_not(apply_port_blocks(other, http, false) ||
                  apply_port_blocks(domain, anywhere, false));
}

Test(apply, a_domain_stays_internal_until_the_file_says_otherwise)
{
    json_auto_t *internal =
        json_pack("[{ss ss ss sb} {ss si si ss sb}]", "vm_id", "1", "domain", "a.test", "node",
                  "n1", "internal", true, "vm_id", "1", "port", 443, "vm_port", 443, "protocol",
                  "tcp", "lan_only", true);
    json_auto_t *before = json_pack("[{ss ss ss sb}]", "vm_id", "1", "domain", "a.test", "node",
                                    "n1", "internal", false);
    json_auto_t *rollback = apply_ports_wanted(before, internal);
    json_auto_t *publish = json_array(), *unpublish = json_array();

    cr_assert(reads_vm("ports: [{domain: a.test}]"));
    apply_ports_diff(file.vms[0].ports, internal, "1", publish, unpublish);
    apply_ports_diff(rollback, internal, "1", publish, unpublish);
    cr_expect_eq(json_array_size(publish) + json_array_size(unpublish), 0);

    cr_assert(reads_vm("ports: [{domain: b.test}]"));
    apply_ports_diff(file.vms[0].ports, internal, "1", publish, unpublish);
    cr_expect(json_is_true(json_object_get(json_array_get(publish, 0), "internal")));

    cr_assert(reads_vm("ports: [{domain: a.test, internal: false}]"));
    apply_ports_diff(file.vms[0].ports, internal, "1", publish, unpublish);
    cr_expect(json_is_false(json_object_get(json_array_get(publish, 1), "internal")));
    cr_expect_not(reads_vm("ports: [{port: 80, internal: true}]"));
}

Test(apply, tags_form_a_sorted_set)
{
    struct ppn_random dice = seeded(84);
    char tags[PPN_TAGS_TEXT_MAX + 1] = "";
    unsigned refused = 0;

    cr_assert(reads_vm("tags: [b, 'C, a', b]"));
    cr_assert_str_eq(cli_tags_text(json_object_get(file.vms[0].fields, "tags"), tags), "a,b,c");
    cr_assert_not(ppn_tags_valid("b,a") || ppn_tags_valid("a,a") || ppn_tags_valid("a,") ||
                  ppn_tags_valid("-a") || ppn_tags_valid("A"));

    for (int round = 0; round < 300; round++) {
        char tag[16];
        (void)snprintf(tag, sizeof(tag), "t%u", (unsigned)ppn_random_below(&dice, 200));
        if (ppn_tags_add(tags, tag, strlen(tag), NULL) == PPN_OK)
            cr_assert_not_null(strstr(tags, tag));
        else
            refused++;
        cr_assert(ppn_tags_valid(tags), "%s", tags);
    }
    cr_assert(refused > 0 && strlen(tags) > PPN_TAGS_TEXT_MAX - 5);
}
