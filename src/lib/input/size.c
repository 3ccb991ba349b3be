// SPDX-License-Identifier: ISC
#include "lib/input/size.h"

#include <stdckdint.h>

#include "lib/input/text.h"

/* Up to these values, a number without a unit probably means GiB. Above them it probably means
 * MiB. */
enum { MEMORY_GIB_LIKELY = 64, DISK_GIB_LIKELY = 2048 };

static struct ppn_slice take_digits(struct ppn_slice *rest)
{
    struct ppn_slice digits = ppn_slice(rest->data, 0);
    while (digits.size < rest->size && rest->data[digits.size] >= '0' &&
           rest->data[digits.size] <= '9')
        digits.size++;
    *rest = input_after(*rest, digits.size);
    return digits;
}

/* Returns the number of bytes in this unit, or 0 if it is not a unit. */
static uint64_t scale_of(struct ppn_slice unit)
{
    static const char letters[] = "kmgtp";
    uint64_t scale = 1;
    for (unsigned i = 0; letters[i] != '\0' && unit.size > 0; i++) {
        if (input_lower(unit.data[0]) == letters[i])
            scale <<= 10 * (i + 1);
    }
    if (scale > 1)
        unit = input_after(unit, input_begins(input_after(unit, 1), "i") ? 2 : 1);
    return unit.size == (input_begins(unit, "b") ? 1U : 0U) ? scale : 0;
}

/* Exact for any number of digits: the fraction is multiplied from its last digit on. */
static bool multiply(struct ppn_slice integer, struct ppn_slice fraction, uint64_t scale,
                     uint64_t *bytes)
{
    uint64_t number = 0, part = 0;
    for (size_t i = fraction.size; i-- > 0;)
        part = ((uint64_t)(fraction.data[i] - '0') * scale + part) / 10;
    for (size_t i = 0; i < integer.size; i++) {
        if (ckd_mul(&number, number, 10U) || ckd_add(&number, number, integer.data[i] - '0'))
            return false;
    }
    if (ckd_mul(&number, number, scale))
        return false;
    *bytes = number + part;
    return true;
}

enum ppn_error input_size(const char *text, uint64_t *bytes, struct ppn_failure *failure)
{
    struct ppn_slice rest = input_trim(input_string(text));
    struct ppn_slice integer = take_digits(&rest), fraction = {0};
    if (integer.size > 0 && input_begins(rest, ","))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "'%.40s' is not a size: a comma is ambiguous; write 1.5G or 1500M", text);
    if (input_begins(rest, ".")) {
        rest = input_after(rest, 1);
        fraction = take_digits(&rest);
    }
    uint64_t scale = scale_of(input_trim(rest));
    if (integer.size + fraction.size == 0 || scale == 0 ||
        (scale == 1 && !input_only(fraction, "0")))
        return ppn_fail(failure, PPN_ERROR_INVALID, "'%.40s' is not a size; write 512M or 2G",
                        text);
    if (!multiply(integer, fraction, scale, bytes))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "'%.40s' is too big: a size must be below 16384P", text);
    return PPN_OK;
}

enum ppn_error input_size_plausible(const char *text, uint64_t bytes, enum input_size_use use,
                                    struct ppn_failure *failure)
{
    if (bytes == 0 || bytes >= 1U << 20)
        return PPN_OK;
    if (!input_only(input_trim(input_string(text)), INPUT_DIGITS))
        return ppn_fail(failure, PPN_ERROR_INVALID, "%.40s is less than 1M; write 512M or 2G",
                        text);
    unsigned number = (unsigned)bytes;
    bool gib = number <= (use == INPUT_SIZE_DISK ? DISK_GIB_LIKELY : MEMORY_GIB_LIKELY);
    return ppn_fail(failure, PPN_ERROR_INVALID, "%u without a unit is %u bytes; did you mean %u%c?",
                    number, number, number, gib ? 'G' : 'M');
}

bool input_seconds(const char *text, uint32_t *seconds)
{
    const char *unit = text;
    uint32_t value = 0;
    for (; *unit >= '0' && *unit <= '9'; unit++)
        if (ckd_mul(&value, value, 10) || ckd_add(&value, value, *unit - '0'))
            return false;
    uint32_t scale = *unit == '\0' || *unit == 's' ? 1
                     : *unit == 'm'                ? 60
                     : *unit == 'h'                ? 3600
                     : *unit == 'd'                ? 86400
                                                   : 0;
    if (unit == text || scale == 0 || (*unit != '\0' && unit[1] != '\0') ||
        ckd_mul(&value, value, scale))
        return false;
    *seconds = value;
    return true;
}
