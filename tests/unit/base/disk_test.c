// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/number.h"
#include "lib/base/random.h"
#include "lib/model/disk.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

enum { ROUNDS = 20000, JOBS = 4 };

static const enum ppn_work optional[] = {PPN_WORK_UPLOAD, PPN_WORK_IMPORT, PPN_WORK_ENCRYPTION,
                                         PPN_WORK_UNTRASH, PPN_WORK_RESERVATION};
static const enum ppn_work lasting[] = {
    PPN_WORK_UPLOAD,      PPN_WORK_IMPORT,         PPN_WORK_ENCRYPTION, PPN_WORK_UNTRASH,
    PPN_WORK_RESERVATION, PPN_WORK_REPLICA_GROWTH, PPN_WORK_RECOVERY,   PPN_WORK_THIN_URGENT,
    PPN_WORK_THIN,        PPN_WORK_MERGE,          PPN_WORK_NEW_REPLICA};

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* Small values are as likely as large ones, because the floors are a small part of the disk. */
static uint64_t some(struct ppn_random *random, uint64_t most)
{
    return ppn_random_below(random, (most >> ppn_random_below(random, 8)) + 1);
}

static struct ppn_disk_figures some_machine(struct ppn_random *random)
{
    struct ppn_disk_figures figures = {0};

    figures.total_bytes = (64 * MIB) + some(random, (64 * MIB) << ppn_random_below(random, 18));
    figures.free_bytes = some(random, figures.total_bytes);
    figures.reserved_bytes = some(random, figures.total_bytes);
    figures.own_bytes = ppn_random_below(random, 2) ? some(random, figures.total_bytes) : 0;
    return figures;
}

Test(disk, lasting_work_never_takes_the_reservation_of_another_vm)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);

    for (unsigned round = 0; round < ROUNDS; round++) {
        struct ppn_disk_figures figures = some_machine(&random);
        uint64_t bytes = ppn_disk_allowance(lasting[round % COUNT(lasting)], figures);

        cr_assert_leq(bytes, figures.free_bytes);
        cr_assert(bytes <= figures.own_bytes ||
                  figures.free_bytes - bytes > figures.reserved_bytes);
    }
}

/* In the worst case, all jobs ask before any of them writes. */
Test(disk, jobs_of_unknown_size_that_run_at_once_leave_the_reservations)
{
    struct ppn_random random;
    ppn_random_init(&random, 2);

    for (unsigned round = 0; round < ROUNDS / 20; round++) {
        struct ppn_disk_figures figures = some_machine(&random);
        uint64_t chunk = ppn_disk_reserve(figures.total_bytes) / JOBS, written = 1;
        uint64_t honoured = ppn_min(figures.free_bytes, figures.reserved_bytes);
        figures.own_bytes = 0;

        while (written > 0) {
            written = 0;
            for (int job = 0; job < JOBS; job++) {
                enum ppn_work work = optional[ppn_random_below(&random, COUNT(optional))];
                written += ppn_disk_allowance(work, figures) >= chunk ? chunk : 0;
            }
            figures.free_bytes -= written;
            cr_assert_geq(figures.free_bytes, honoured);
        }
    }
}

Test(disk, optional_work_stops_first_and_replication_stops_before_guests)
{
    struct ppn_random random;
    ppn_random_init(&random, 3);

    for (unsigned round = 0; round < ROUNDS; round++) {
        struct ppn_disk_figures figures = some_machine(&random);
        uint64_t least = ppn_disk_allowance(optional[round % COUNT(optional)], figures);
        uint64_t replication = ppn_disk_allowance(PPN_WORK_REPLICATION, figures);

        for (enum ppn_work work = 0; work < PPN_WORKS; work++)
            cr_assert_geq(ppn_disk_allowance(work, figures), least);
        cr_assert_leq(ppn_disk_allowance(PPN_WORK_BACKUP, figures), replication);
        cr_assert_geq(ppn_disk_allowance(PPN_WORK_GUEST, figures), replication);
        cr_assert_geq(ppn_disk_allowance(PPN_WORK_THIN, figures),
                      ppn_disk_allowance(PPN_WORK_REPLICA_GROWTH, figures));
        cr_assert(figures.total_bytes < 4 * GIB ||
                  ppn_disk_allowance(PPN_WORK_THIN_URGENT, figures) >=
                      ppn_disk_allowance(PPN_WORK_REPLICA_GROWTH, figures));
        cr_assert_eq(ppn_disk_allowance(PPN_WORK_EVACUATION, figures), figures.free_bytes);
    }
}

Test(disk, the_figure_of_the_manual_is_enough_on_a_disk_of_any_size)
{
    struct ppn_random random;
    ppn_random_init(&random, 4);

    for (unsigned round = 0; round < ROUNDS; round++) {
        struct ppn_disk_figures figures = some_machine(&random);
        figures.free_bytes = figures.reserved_bytes + PPN_DISK_NEEDED_BYTES;

        cr_assert_geq(ppn_disk_allowance(PPN_WORK_REPLICATION, figures), 768 * MIB);
        cr_assert_geq(ppn_disk_allowance(PPN_WORK_REPLICA_GROWTH, figures), 512 * MIB);
        cr_assert_geq(ppn_disk_allowance(PPN_WORK_BACKUP, figures), 512 * MIB);
        cr_assert_gt(ppn_disk_allowance(PPN_WORK_SNAPSHOT, figures), 0);
        cr_assert_geq(ppn_disk_allowance(PPN_WORK_THIN_URGENT, figures), 768 * MIB);

        figures.free_bytes += GIB;
        cr_assert_geq(ppn_disk_allowance(PPN_WORK_NEW_REPLICA, figures), GIB);
    }
}

Test(disk, optional_work_never_stops_replication)
{
    struct ppn_random random;
    ppn_random_init(&random, 5);

    for (unsigned round = 0; round < ROUNDS; round++) {
        struct ppn_disk_figures figures = some_machine(&random);
        uint64_t bytes = ppn_disk_allowance(optional[round % COUNT(optional)], figures);
        figures.free_bytes -= bytes;

        cr_assert(bytes == 0 || ppn_disk_allowance(PPN_WORK_REPLICATION, figures) > 0);
        cr_assert(bytes == 0 || ppn_disk_allowance(PPN_WORK_SNAPSHOT, figures) > 0);
    }
}

/* The checksum table of a disk is less than a thousandth of its size. */
Test(disk, a_resync_has_space_for_its_table_wherever_a_round_works)
{
    struct ppn_random random;
    ppn_random_init(&random, 7);

    for (unsigned round = 0; round < ROUNDS; round++) {
        struct ppn_disk_figures figures = some_machine(&random);
        uint64_t table = ppn_min(figures.total_bytes / 1000, 256 * MIB);
        uint64_t thick = ppn_disk_allowance(PPN_WORK_REPLICATION, figures);
        figures.own_bytes = 0;
        uint64_t thin = ppn_disk_allowance(PPN_WORK_REPLICA_GROWTH, figures);

        cr_assert(thick == 0 || ppn_disk_allowance(PPN_WORK_RESYNC, figures) >= thick + table);
        cr_assert(thin == 0 || ppn_disk_allowance(PPN_WORK_RECOVERY, figures) >= thin + table);
    }
}

Test(disk, freeing_the_shortage_is_exactly_enough)
{
    struct ppn_random random;
    ppn_random_init(&random, 6);

    for (unsigned round = 0; round < ROUNDS; round++) {
        enum ppn_work work = (enum ppn_work)(round % PPN_WORKS);
        struct ppn_disk_figures figures = some_machine(&random);
        uint64_t bytes = some(&random, figures.total_bytes);
        uint64_t shortage = ppn_disk_shortage(work, figures, bytes);

        figures.free_bytes += shortage;
        cr_assert_geq(ppn_disk_allowance(work, figures), bytes);
        figures.free_bytes--;
        cr_assert(shortage == 0 || ppn_disk_allowance(work, figures) < bytes);
    }

    struct ppn_disk_figures figures = {.total_bytes = GIB, .free_bytes = GIB};
    cr_expect_gt(ppn_disk_shortage_mib(PPN_WORK_UPLOAD, figures, UINT64_MAX), GIB);
}

Test(disk, only_a_move_uses_the_share_of_root_and_other_work_waits_for_its_repayment)
{
    struct ppn_disk_figures figures = {
        .total_bytes = 40 * GIB, .root_bytes = 64 * MIB, .deficit_bytes = 2 * GIB};

    for (enum ppn_work work = 0; work < PPN_WORKS; work++)
        cr_expect_eq(ppn_disk_allowance(work, figures), work == PPN_WORK_EVACUATION ? 64 * MIB : 0);

    cr_expect_eq(ppn_disk_shortage(PPN_WORK_EVACUATION, figures, 65 * MIB), MIB);
    cr_expect_eq(ppn_disk_shortage(PPN_WORK_CLEANUP, figures, MIB), (2 * GIB) + MIB);
}
