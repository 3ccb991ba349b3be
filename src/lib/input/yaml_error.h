// SPDX-License-Identifier: ISC
#pragma once

/* Turns the errors of libyaml into messages for users. */

#include <yaml.h>

#include "lib/base/slice.h"

/* The number of the line that has this byte, from 1. */
uint32_t input_line_at(struct ppn_slice text, size_t offset);

/* Says why the parser has failed on this text, and where. Returns INVALID or NO_MEMORY. */
enum ppn_error input_yaml_error(const yaml_parser_t *parser, struct ppn_slice text, uint32_t *line,
                                struct ppn_failure *failure);
