// SPDX-License-Identifier: ISC
#pragma once

/* The plan of a move, as the API gives it. */

#include <jansson.h>
#include <stdio.h>

/* `way` is "live", "restart" or "stopped". */
bool cli_plan_is(const json_t *plan, const char *way);
void cli_plan_print(FILE *out, const json_t *plan);
