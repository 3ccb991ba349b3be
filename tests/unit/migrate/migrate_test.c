// SPDX-License-Identifier: ISC
/* The encoders of release 0.1.0 wrote both samples. */
#include <criterion/criterion.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../support/legacy.h"
#include "lib/base/random.h"
#include "lib/os/os_file.h"

enum { SAMPLE_MAX = 8192, ROUNDS = 2000, SEED = 1, WARNING_MAX = 1024 };

static struct ppn_slice sample(const char *path)
{
    static uint8_t *bytes;
    size_t size;
    cr_assert_eq(os_file_read(path, SAMPLE_MAX, &bytes, &size, NULL), PPN_OK);
    return ppn_slice(bytes, size);
}

static void check_with_damage(struct ppn_slice sound, size_t changes,
                              bool (*check)(struct ppn_slice))
{
    uint8_t bytes[SAMPLE_MAX];
    struct ppn_random random;
    uint32_t accepted = 0;
    ppn_random_init(&random, SEED);
    cr_assert(check(sound));
    for (uint32_t round = 0; round < ROUNDS; round++) {
        memcpy(bytes, sound.data, sound.size);
        for (size_t i = 0; i < changes; i++) {
            size_t at = ppn_random_below(&random, sound.size);
            bytes[at] = (uint8_t)ppn_random_u64(&random);
        }
        accepted += check(ppn_slice(bytes, sound.size));
    }
    cr_assert(accepted > 0 && accepted < ROUNDS, "%u accepted", accepted);
}

Test(migrate, a_vm_that_was_being_removed_in_its_first_boot_is_kept)
{
    static struct vm_record record;
    cr_assert_eq(node_migrate_record(sample(SAMPLES "/record"), &record), PPN_OK);
    cr_assert_str_eq(record.config.name, "vault");
    cr_assert_str_eq(record.config.demand.image, "debian-12");
    cr_assert(record.config.demand.memory_bytes == 1 << 29 &&
              record.config.demand.disk_bytes == 1 << 30);
    cr_assert(record.config.demand.vcpus == 2 && record.slot == 3 && record.kvm &&
              record.config.no_network);
    cr_assert(record.status.state == PPN_VM_STOPPED && !record.removing &&
              record.disk == VM_DISK_KEPT);
    cr_assert(!vm_legacy_lacks_address(&record), "it must stay without a network");
}

Test(migrate, a_damaged_record_is_refused_or_valid)
{
    check_with_damage(sample(SAMPLES "/record"), 1, check_legacy_record);
}

Test(migrate, a_damaged_seed_is_refused_or_valid)
{
    check_with_damage(sample(SAMPLES "/seed"), 24, check_legacy_seed);
}

static int remove_entry(const char *path, const struct stat *about, int kind, struct FTW *walk)
{
    (void)about;
    (void)kind;
    (void)walk;
    return remove(path);
}

static void write_junk(const char *path)
{
    static const uint8_t junk[4 * SAMPLE_MAX] = {1};
    cr_assert_eq(os_file_replace(path, ppn_slice(junk, sizeof(junk)), 0600, NULL), PPN_OK);
}

Test(migrate, an_old_identity_that_cannot_be_read_only_warns)
{
    static const char *const folders[] = {"vms",
                                          "vms/01900000-0000-7000-8000-000000000001",
                                          "old-identity-1",
                                          "old-identity-1/durable",
                                          "old-identity-2",
                                          "old-identity-3",
                                          "old-identity-3/durable",
                                          "old-identity-3/durable/data.mdb"};
    char state[] = "/tmp/ppn-migrate-XXXXXX", line[WARNING_MAX];
    struct ppn_failure failure = {0};
    uint32_t warnings = 0;
    FILE *said = tmpfile();
    cr_assert(said != NULL && mkdtemp(state) != NULL && chdir(state) == 0);
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++)
        cr_assert_eq(mkdir(folders[i], 0700), 0);
    write_junk("./old-identity-1/durable/data.mdb");
    write_junk("./old-identity-2/durable");
    cr_assert_eq(dup2(fileno(said), STDERR_FILENO), STDERR_FILENO);
    cr_expect_eq(node_migrate_vms(state, &failure), PPN_OK, "%s", failure.text);
    cr_assert_eq(fseek(said, 0, SEEK_SET), 0);
    while (fgets(line, sizeof(line), said) != NULL) {
        cr_expect_null(strstr(line, "--rejoin"), "%s", line);
        warnings += strstr(line, "vm-not-migrated") != NULL;
    }
    cr_expect_eq(warnings, 3);
    cr_assert_eq(fclose(said), 0);
    cr_assert_eq(nftw(state, remove_entry, 4, FTW_DEPTH | FTW_PHYS), 0);
}
