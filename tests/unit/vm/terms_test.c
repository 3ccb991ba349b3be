// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/model/mac.h"
#include "vm/arrival/vm_verify.h"
#include "vm/net/vm_address.h"

/* Which parts of a record the target of a move trusts. */

static const struct vm_address granted = {.ipv4 = {[10] = 0xff, 0xff, 198, 18, 7, 2},
                                          .ipv4_range = 15,
                                          .ipv6 = {0xfd, [11] = 7, [15] = 2}};

static struct vm_record honest(void)
{
    return (struct vm_record){
        .id.bytes = {[15] = 9},
        .config = {.name = "web", .demand = {.memory_bytes = 1 << 30, .vcpus = 1}},
        .status.address = granted};
}

static bool passes(const struct vm_record *record, bool from_rented)
{
    struct vm_granted terms = {.address = granted, .from_rented = from_rented};
    return vm_verify_record(&terms, record, NULL) == PPN_OK;
}

Test(terms, only_the_addresses_of_the_grant)
{
    struct vm_record records[] = {honest(), honest(), honest(), honest()}, record = honest();
    cr_expect(passes(&record, true));
    cr_expect_eq(vm_verify_record(&(struct vm_granted){0}, &record, NULL), PPN_ERROR_REFUSED);
    records[0].status.address.ipv4[15]++;
    records[1].status.address.ipv6[15]++;
    records[2].status.address.ipv6[11]++;
    records[3].status.address.ipv4_range--;
    for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++)
        cr_expect_not(passes(&records[i], false), "%zu", i);
    memset(record.status.address.ipv4, 0, sizeof(record.status.address.ipv4));
    cr_expect(passes(&record, true));
}

Test(terms, only_its_own_mac_and_none_from_a_rented_machine)
{
    struct vm_record record = honest();
    ppn_vm_lan_mac(&record.id, &(struct ppn_demand){.lan = true}, record.status.address.lan_mac);
    cr_expect_not(passes(&record, false), "it was not asked for");
    record.config.demand.lan = true;
    cr_expect(passes(&record, false));
    cr_expect_not(passes(&record, true));
    record.status.address.lan_mac[5]++;
    cr_expect_not(passes(&record, false));
}

Test(terms, the_last_record_keeps_what_was_checked)
{
    struct vm_record first = honest(), last = honest(), changed[8];
    last.want_running = last.status.ready = true;
    last.config.publication_count = last.config.revision = 1;
    cr_expect(vm_verify_unchanged(&first, &last));
    for (size_t i = 0; i < sizeof(changed) / sizeof(changed[0]); i++)
        changed[i] = honest();
    changed[0].config.name[0] = 'x';
    changed[1].config.group[0] = 'x';
    changed[2].config.demand.lan = true;
    changed[3].config.demand.allow_emulation = true;
    changed[4].status.address.lan_mac[0] = 2;
    changed[5].status.address.ipv6[15]++;
    changed[6].status.outdated.vcpus = 2;
    changed[7].status.outdated.memory_bytes = 2ULL << 30;
    for (size_t i = 0; i < sizeof(changed) / sizeof(changed[0]); i++)
        cr_expect_not(vm_verify_unchanged(&first, &changed[i]), "%zu", i);
}

Test(terms, encrypted_only_as_the_grant_says)
{
    struct vm_granted terms = {.address = granted, .key_id = {7}, .from_rented = true};
    struct vm_record record = honest();
    cr_expect_eq(vm_verify_record(&terms, &record, NULL), PPN_ERROR_REFUSED, "it was made plain");
    record.config.demand.encrypted = true;
    record.config.lock.key_id[0] = 8;
    cr_expect_eq(vm_verify_record(&terms, &record, NULL), PPN_ERROR_REFUSED, "another VM's disk");
    cr_expect_not(passes(&record, true), "an encrypted disk in a plain VM");
    record.config.lock.key_id[0] = 7;
    cr_expect_eq(vm_verify_record(&terms, &record, NULL), PPN_OK);
    record.config.demand.cds[1].hash.bytes[0] = 1;
    cr_expect_eq(vm_verify_record(&terms, &record, NULL), PPN_ERROR_REFUSED, "a CD");
    terms.from_rented = false;
    cr_expect_eq(vm_verify_record(&terms, &record, NULL), PPN_OK);
    memcpy(terms.key_id, PPN_SEALED_MARK, strlen(PPN_SEALED_MARK));
    memcpy(record.config.lock.key_id, terms.key_id, PPN_KEY_ID_SIZE);
    cr_expect_eq(vm_verify_record(&terms, &record, NULL), PPN_ERROR_REFUSED, "a sealed VM's CD");
    terms.from_sealed = true;
    cr_expect_eq(vm_verify_record(&terms, &record, NULL), PPN_OK);
}

Test(terms, a_rented_machine_cannot_change_the_encryption_of_a_copy)
{
    static const struct {
        struct vm_replica_claim claim;
        enum vm_replica_verdict verdict;
    } cases[] = {
        {{.known = true, .on_rented = true, .of_rented = true}, VM_REPLICA_ACCEPTED},
        {{.key_id = {7}, .known = true, .known_key_id = {7}, .of_rented = true},
         VM_REPLICA_ACCEPTED},
        {{.key_id = {7}, .on_rented = true}, VM_REPLICA_ACCEPTED},                /* after a fire */
        {{.key_id = {7}, .known = true, .on_rented = true}, VM_REPLICA_ACCEPTED}, /* an old list */
        {{.known = true, .known_key_id = {7}}, VM_REPLICA_PLAIN},
        {{.known = true, .known_key_id = {7}, .on_rented = true}, VM_REPLICA_REFUSED},
        {{.known = true, .known_key_id = {7}, .of_rented = true}, VM_REPLICA_REFUSED},
        {{.key_id = {8}, .known = true, .known_key_id = {7}, .on_rented = true},
         VM_REPLICA_REFUSED},
        {{.key_id = "sealed1", .known = true, .known_key_id = "sealed1"}, VM_REPLICA_ACCEPTED},
        {{.key_id = "sealed2", .known = true, .known_key_id = "sealed1"}, VM_REPLICA_REFUSED},
        {{.key_id = {7}, .known = true, .known_key_id = "sealed1"}, VM_REPLICA_REFUSED},
        {{.known = true, .known_key_id = "sealed1"}, VM_REPLICA_REFUSED},
        {{.key_id = {7}, .of_rented = true}, VM_REPLICA_REFUSED}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        cr_expect_eq(vm_verify_replica(&cases[i].claim), cases[i].verdict, "%zu", i);
}
