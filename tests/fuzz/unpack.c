// SPDX-License-Identifier: ISC
#include "unpack/unpack.h"

#include <sys/mman.h>
#include <unistd.h>

#include "fuzz.h"

static bool in_file;

static void check_record(enum unpack_type type, uint64_t offset, struct ppn_slice payload)
{
    (void)offset;
    PPN_ASSERT(payload.size <= (type == UNPACK_DATA ? UNPACK_DATA_MAX : UNPACK_NAME_MAX));
    PPN_ASSERT(in_file == (type == UNPACK_DATA || type == UNPACK_IN_PLACE || type == UNPACK_END));
    PPN_ASSERT(type != UNPACK_FILE || payload.size == 0 || payload.data[0] != '/');
    in_file = type == UNPACK_FILE || type == UNPACK_DATA || type == UNPACK_IN_PLACE;
}

/* The first byte chooses the reader. Records keep to the protocol, and a success ends each file.
 * bzip2 is left out: it takes the path of xz, and a few bytes of it unpack for minutes. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const packings[] = {NULL, "tar", "zip", "gzip", "xz", "zstd"};
    struct ppn_slice input = ppn_slice(data, size);
    struct ppn_failure failure = {0};
    const char *packing = packings[fuzz_choice(&input) % (sizeof(packings) / sizeof(packings[0]))];
    int fd = memfd_create("input", MFD_CLOEXEC);
    PPN_ASSERT(fd >= 0 && write(fd, input.data, input.size) == (ssize_t)input.size);
    struct unpack_input whole = {fd, 0, (int64_t)input.size};
    in_file = false;
    enum ppn_error error = packing != NULL ? unpack_extract(whole, packing, check_record, &failure)
                                           : unpack_ovf(input, check_record, &failure);
    PPN_ASSERT(error == PPN_OK ? !in_file : failure.text[0] != '\0');
    (void)close(fd);
    return 0;
}
