// SPDX-License-Identifier: ISC
#include "vm/net/vm_rules_text.h"

#include <stdarg.h>
#include <stdio.h>

#include "lib/base/assert.h"

void vm_rules_add(struct ppn_writer *text, const char *format, ...)
{
    char piece[VM_RULES_PIECE_MAX];
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(piece, sizeof(piece), format, arguments);
    va_end(arguments);
    PPN_ASSERT(length >= 0 && length < (int)sizeof(piece));
    ppn_write(text, ppn_slice(piece, (size_t)length));
}
