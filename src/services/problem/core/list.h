// SPDX-License-Identifier: ISC
#pragma once

/* The problems that one evaluation has found. For the alerts, it also records what could not be
 * evaluated, because a problem whose state is unknown must not count as over. */

#include "services/monitor/core/condition.h"
#include "services/problem/core/problem.h"

/* The VMs of seven full machines may have two problems each. They are evaluated first, so the rest
 * of the list is reserved for the machines and the pool. */
enum { PROBLEMS_MAX = 4096, PROBLEMS_OF_VMS_MAX = 3584, PROBLEM_SUBJECTS_MAX = 65536 };

#define PROBLEM_UNKNOWN(kind) (UINT64_C(1) << ALERT_##kind)
#define PROBLEM_ALL_UNKNOWN   UINT64_MAX

struct problem_evaluated {
    uint8_t id[PPN_ID_SIZE];
    uint64_t unknown; /* PROBLEM_UNKNOWN of each kind of alert that may or may not hold */
};

/* The caller zeroes it. */
struct problem_list {
    struct problem *items;
    uint32_t count, capacity;
    struct problem_evaluated *evaluated;
    uint32_t evaluated_count, evaluated_capacity;
    bool has_all_vms; /* if set, a VM that was not evaluated is gone */
    bool incomplete;  /* a limit was reached, or memory was short */
    uint32_t dropped_count;
    struct problem dropped;
};

void problem_list_free(struct problem_list *list);

/* PROBLEM_ADD(list, VM_FAILED, &vm, node, reason) takes the values that the row names; those at the
 * end may be left out. The result is never NULL, and the caller may change it until the next
 * problem is added. */
#define PROBLEM_ADD(list, id, ...) PROBLEM_ADD_ROW(list, PROBLEM_##id, __VA_ARGS__)
#define PROBLEM_ADD_ROW(...)       PROBLEM_ADD_VALUES(__VA_ARGS__, NULL)
#define PROBLEM_ADD_VALUES(list, row, subject, ...)                                                \
    problem_add(list, row, subject, (const char *const[PROBLEM_VALUES_MAX + 1]){__VA_ARGS__})
struct problem *problem_add(struct problem_list *list, enum problem_row row,
                            const struct problem_subject *subject,
                            const char *const values[static PROBLEM_VALUES_MAX]);

/* Gives the problem the steps of another module's advice, if that has any. */
void problem_advise(struct problem *problem, const struct ppn_advice *advice);

/* Returns the first problem with this code about the subject with this name, or about any subject
 * if the name is NULL. */
const struct problem *problem_find(const struct problem_list *list, const char *code,
                                   const char *name);
/* The most urgent comes first. */
void problem_sort(struct problem_list *list);

void problem_note_evaluated(struct problem_list *list, const struct problem_subject *subject,
                            uint64_t unknown);
/* Returns NULL if this subject was not evaluated. */
const struct problem_evaluated *problem_evaluated(const struct problem_list *list,
                                                  const uint8_t id[static PPN_ID_SIZE]);
