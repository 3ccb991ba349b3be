// SPDX-License-Identifier: ISC
#include "services/problem/core/list.h"

#include <stdlib.h>
#include <string.h>

void problem_list_free(struct problem_list *list)
{
    free(list->items);
    free(list->evaluated);
    *list = (struct problem_list){0};
}

/* Returns the array with capacity for one more element, or NULL. */
static void *grow_array(void *array, size_t size, uint32_t count, uint32_t *capacity, uint32_t most)
{
    if (count < *capacity)
        return array;
    uint32_t larger = *capacity > 0 ? 2 * *capacity : 16;
    void *grown = larger <= most ? realloc(array, larger * size) : NULL;
    if (grown != NULL)
        *capacity = larger;
    return grown;
}

struct problem *problem_add(struct problem_list *list, enum problem_row row,
                            const struct problem_subject *subject,
                            const char *const values[static PROBLEM_VALUES_MAX])
{
    struct problem *problem = &list->dropped;
    struct problem *items = NULL;
    if (problem_type(row)->subject != PROBLEM_SUBJECT_VM || list->count < PROBLEMS_OF_VMS_MAX)
        items = grow_array(list->items, sizeof(*items), list->count, &list->capacity, PROBLEMS_MAX);
    if (items != NULL) {
        list->items = items;
        problem = &items[list->count++];
    } else {
        list->incomplete = true;
        list->dropped_count++;
    }
    problem_init(problem, row, subject, values);
    return problem;
}

void problem_advise(struct problem *problem, const struct ppn_advice *advice)
{
    if (advice->next.action != PPN_ACTION_NONE)
        problem->advice = *advice;
}

const struct problem *problem_find(const struct problem_list *list, const char *code,
                                   const char *name)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const struct problem *problem = &list->items[i];
        if (strcmp(problem_type(problem->row)->code, code) == 0 &&
            (name == NULL || strcmp(problem->subject.name, name) == 0))
            return problem;
    }
    return NULL;
}

static int urgency_order(const void *left, const void *right)
{
    const struct problem *a = left, *b = right;
    int order = (int)problem_type(a->row)->severity - (int)problem_type(b->row)->severity;
    if (order == 0)
        order = (int)a->row - (int)b->row;
    if (order == 0)
        order = strcmp(a->subject.name, b->subject.name);
    return order != 0 ? order : memcmp(a->values, b->values, sizeof(a->values));
}

void problem_sort(struct problem_list *list)
{
    if (list->count > 1)
        qsort(list->items, list->count, sizeof(*list->items), urgency_order);
}

void problem_note_evaluated(struct problem_list *list, const struct problem_subject *subject,
                            uint64_t unknown)
{
    struct problem_evaluated *evaluated =
        grow_array(list->evaluated, sizeof(*evaluated), list->evaluated_count,
                   &list->evaluated_capacity, PROBLEM_SUBJECTS_MAX);
    if (evaluated == NULL) {
        list->incomplete = true;
        return;
    }
    list->evaluated = evaluated;
    memcpy(evaluated[list->evaluated_count].id, subject->id, sizeof(subject->id));
    evaluated[list->evaluated_count++].unknown = unknown;
}

const struct problem_evaluated *problem_evaluated(const struct problem_list *list,
                                                  const uint8_t id[static PPN_ID_SIZE])
{
    for (uint32_t i = 0; i < list->evaluated_count; i++) {
        if (memcmp(list->evaluated[i].id, id, PPN_ID_SIZE) == 0)
            return &list->evaluated[i];
    }
    return NULL;
}
