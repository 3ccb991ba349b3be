// SPDX-License-Identifier: ISC
/* An initialiser clears every byte that it does not set, as cmake/ppn.cmake asks of the compiler. */
#include <criterion/criterion.h>
#include <stdint.h>

union message {
    uint8_t kind;
    uint8_t bytes[64];
};

struct padded {
    uint8_t kind;
    alignas(64) uint64_t value;
};

/* The functions that initialise are called after this one, and so find its bytes on the stack. */
[[gnu::noinline]] static void fill_stack(void)
{
    volatile uint8_t bytes[1024];
    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = 0xff;
}

[[gnu::noinline]] static size_t count_nonzero(const void *object, size_t size)
{
    size_t count = 0;
    for (size_t i = 0; i < size; i++)
        count += ((const uint8_t *)object)[i] != 0;
    return count;
}

[[gnu::noinline]] static size_t nonzero_in_zero_union(void)
{
    union message message = {0};
    return count_nonzero(&message, sizeof(message));
}

[[gnu::noinline]] static size_t nonzero_in_designated_union(void)
{
    union message message = {.kind = 1};
    return count_nonzero(&message, sizeof(message));
}

[[gnu::noinline]] static size_t nonzero_in_padded_struct(uint8_t kind)
{
    struct padded padded = {.kind = kind, .value = 1};
    return count_nonzero(&padded, sizeof(padded));
}

Test(initialiser, zero_clears_all_of_a_union)
{
    fill_stack();
    size_t count = nonzero_in_zero_union();
    cr_assert_eq(count, 0, "%zu bytes are not zero", count);
}

Test(initialiser, a_short_member_leaves_the_rest_of_a_union_zero)
{
    fill_stack();
    size_t count = nonzero_in_designated_union();
    cr_assert_eq(count, 1, "%zu bytes are not zero", count);
}

Test(initialiser, padding_is_zero)
{
    fill_stack();
    size_t count = nonzero_in_padded_struct(1);
    cr_assert_eq(count, 2, "%zu bytes are not zero", count);
}
