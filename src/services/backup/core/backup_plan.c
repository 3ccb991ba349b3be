// SPDX-License-Identifier: ISC
#include "services/backup/core/backup_plan.h"

#include <stdio.h>
#include <string.h>

struct backup_plan backup_plan_default(void)
{
    return (struct backup_plan){
        .every_s = BACKUP_DAY_S,
        .at_s = 3 * BACKUP_HOUR_S,
        .restore_test_s = BACKUP_WEEK_S,
        .keep.counts = {[BACKUP_DAYS] = 7, [BACKUP_WEEKS] = 4, [BACKUP_MONTHS] = 12}};
}

static const struct {
    const char *word;
    uint32_t seconds;
} units[] = {{"week", BACKUP_WEEK_S}, {"day", BACKUP_DAY_S}, {"hour", BACKUP_HOUR_S}};
enum { UNITS = sizeof(units) / sizeof(units[0]) };

static const char digits[] = "0123456789";

static uint32_t number_of(const char *text, size_t size)
{
    uint32_t number = 0;
    for (size_t i = 0; i < size; i++)
        number = number * 10 + (uint32_t)(text[i] - '0');
    return number;
}

enum ppn_error backup_every_parse(const char *text, bool never, uint32_t *seconds,
                                  struct ppn_failure *failure)
{
    size_t size = strspn(text, digits);
    uint64_t found = 0;
    for (size_t i = 0; i < UNITS; i++) {
        if (strcmp(text, units[i].word) == 0)
            found = units[i].seconds;
        else if (size <= 4 && text[size] == units[i].word[0] && text[size + 1] == '\0')
            found = (uint64_t)number_of(text, size) * units[i].seconds;
    }
    if (found > BACKUP_EVERY_MAX_S || (found == 0 && !(never && strcmp(text, "never") == 0)))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the interval must be hour, day, week%s, or a duration such as 6h, 2d or "
                        "4w, up to a year",
                        never ? ", never" : "");
    *seconds = (uint32_t)found;
    return PPN_OK;
}

void backup_every_text(uint32_t seconds, char text[static BACKUP_WORD_TEXT])
{
    size_t i = 0;
    while (i + 1 < UNITS && seconds % units[i].seconds != 0)
        i++;
    if (seconds == 0 || seconds == units[i].seconds)
        (void)snprintf(text, BACKUP_WORD_TEXT, "%s", seconds == 0 ? "never" : units[i].word);
    else
        (void)snprintf(text, BACKUP_WORD_TEXT, "%u%c", seconds / units[i].seconds,
                       units[i].word[0]);
}

enum ppn_error backup_hour_parse(const char *text, uint32_t *at_s, struct ppn_failure *failure)
{
    size_t size = strspn(text, digits);
    const char *minutes = text + size + 1;
    if (size < 1 || size > 2 || text[size] != ':' || strspn(minutes, digits) != 2 ||
        minutes[2] != '\0' || number_of(text, size) > 23 || number_of(minutes, 2) > 59)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the time of day must be from 00:00 to 23:59");
    *at_s = number_of(text, size) * BACKUP_HOUR_S + number_of(minutes, 2) * 60;
    return PPN_OK;
}

void backup_hour_text(uint32_t at_s, char text[static BACKUP_WORD_TEXT])
{
    (void)snprintf(text, BACKUP_WORD_TEXT, "%02u:%02u", at_s / BACKUP_HOUR_S,
                   at_s % BACKUP_HOUR_S / 60);
}

enum { SUNDAY_S = -4 * BACKUP_DAY_S }; /* a Sunday before 1970, so no slot is negative */

/* Returns the slot of a time, using the UTC offset at that time, so daylight saving neither repeats
 * nor skips a slot. Hourly slots use the current offset, because they would otherwise lose the
 * repeated hour. */
static int64_t slot_of(const struct backup_plan *plan, uint32_t length_s, struct backup_clock now,
                       int64_t unix_ms)
{
    int64_t local_s = length_s > BACKUP_HOUR_S ? backup_local_s(now.zone, unix_ms)
                                               : backup_local_s(now.zone, now.unix_ms) -
                                                     now.unix_ms / 1000 + unix_ms / 1000;
    return (local_s - SUNDAY_S - plan->at_s) / length_s;
}

/* Searches minute by minute around the expected start, since the UTC offset may change first. */
int64_t backup_next_slot_ms(const struct backup_plan *plan, struct backup_clock now)
{
    enum { SHIFT_MAX_MS = 2 * BACKUP_HOUR_S * 1000, MINUTE_MS = 60000 };
    int64_t slot = slot_of(plan, plan->every_s, now, now.unix_ms);
    int64_t into_s =
        (backup_local_s(now.zone, now.unix_ms) - SUNDAY_S - plan->at_s) % plan->every_s;
    int64_t next_ms = (now.unix_ms / 1000 - into_s + plan->every_s) * 1000 - SHIFT_MAX_MS;
    while (next_ms <= now.unix_ms || slot_of(plan, plan->every_s, now, next_ms) <= slot)
        next_ms += MINUTE_MS;
    return next_ms;
}

/* A time slightly in the future comes from another machine's clock, and is treated as now. */
static bool in_other_slot(const struct backup_plan *plan, uint32_t length_s,
                          struct backup_clock now, int64_t last_ms)
{
    return last_ms == 0 || last_ms > now.unix_ms + (int64_t)BACKUP_HOUR_S * 1000 ||
           slot_of(plan, length_s, now, last_ms) < slot_of(plan, length_s, now, now.unix_ms);
}

bool backup_due(const struct backup_plan *plan, struct backup_clock now, int64_t last_ms)
{
    return in_other_slot(plan, plan->every_s, now, last_ms);
}

bool backup_overdue(const struct backup_plan *plan, struct backup_clock now, int64_t since_ms)
{
    return slot_of(plan, plan->every_s, now, since_ms) + 1 <
           slot_of(plan, plan->every_s, now, now.unix_ms);
}

enum backup_urgency backup_test_due(const struct backup_plan *plan, struct backup_clock now,
                                    const struct backup_test_history *past)
{
    const int64_t day_ms = (int64_t)BACKUP_DAY_S * 1000;
    /* A failed test is repeated on a newer backup, but at most daily: each test boots a VM. */
    bool again = past->failed && past->newer_backup && plan->restore_test_s > BACKUP_DAY_S;
    uint32_t length_s = again ? BACKUP_DAY_S : plan->restore_test_s;
    if (length_s == 0 || past->first_backup_ms == 0 ||
        !in_other_slot(plan, length_s, now, past->tried_ms))
        return BACKUP_TEST_NOT_DUE;
    int64_t due_ms =
        past->tried_ms == 0 ? past->first_backup_ms : past->tried_ms + (int64_t)length_s * 1000;
    bool waited = now.unix_ms >= due_ms + day_ms || past->tried_ms > now.unix_ms;
    return waited ? BACKUP_TEST_NOW : BACKUP_TEST_WHEN_IDLE;
}

bool backup_prune_due(struct backup_clock now, int64_t last_ms, bool forgotten, bool full)
{
    int64_t rest_ms = (int64_t)(full ? BACKUP_DAY_S : BACKUP_WEEK_S) * 1000;
    return (forgotten || full) &&
           (now.unix_ms >= last_ms + rest_ms || last_ms >= now.unix_ms + rest_ms);
}

static bool comes_first(const struct backup_machine *a, const struct backup_machine *b)
{
    return memcmp(a->id.bytes, b->id.bytes, sizeof(a->id.bytes)) < 0;
}

size_t backup_choose_runner(const struct backup_machine *machines, size_t count)
{
    size_t best = count;
    for (size_t i = 0; i < count; i++)
        if (machines[i].alive && (best == count || comes_first(&machines[i], &machines[best])))
            best = i;
    return best;
}

static bool is_idle(const struct backup_machine *machine)
{
    return machine->load_per_mille < BACKUP_IDLE_PER_MILLE && !machine->on_battery;
}

/* The score uses idleness instead of the exact load, which changes all the time. A machine that
 * opens the repository itself needs no disk transfer. Booting on a machine other than the VM's own
 * is the stronger test. */
static unsigned score(const struct backup_machine *machine)
{
    return 16U * is_idle(machine) + 8U * !machine->on_battery + 4U * machine->kvm +
           2U * machine->has_repo + !machine->runs_vm;
}

size_t backup_choose_tester(const struct backup_machine *machines, size_t count,
                            enum backup_urgency urgency)
{
    size_t best = count;
    for (size_t i = 0; i < count && urgency != BACKUP_TEST_NOT_DUE; i++) {
        const struct backup_machine *machine = &machines[i];
        if (!machine->alive || !machine->fits || (!is_idle(machine) && urgency != BACKUP_TEST_NOW))
            continue;
        if (best == count || score(machine) > score(&machines[best]) ||
            (score(machine) == score(&machines[best]) && comes_first(machine, &machines[best])))
            best = i;
    }
    return best;
}
