// SPDX-License-Identifier: ISC
#pragma once

/* Assertions on what an evaluator has put into `list`. check-codes searches for RAISED. */

#include <criterion/criterion.h>

#include "services/problem/core/list.h"

static struct problem_list list;

static inline void forget_problems(void)
{
    problem_list_free(&list);
}

static inline const struct problem *raised(const char *code, int line)
{
    const struct problem *problem = problem_find(&list, code, NULL);
    cr_assert_not_null(problem, "line %d: %s is not raised", line, code);
    return problem;
}

#define RAISED(code)     raised(code, __LINE__)
#define NOT_RAISED(code) cr_expect_null(problem_find(&list, code, NULL), "%s is raised", code)
#define WORDS(problem, part)                                                                       \
    problem_words(problem, PROBLEM_##part, PPN_READER_SHELL, (char[PROBLEM_SENTENCE]){0})
