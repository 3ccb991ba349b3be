// SPDX-License-Identifier: ISC

/* ppn-unpack: see protocol.h. It is a program of its own, so that `ppn` starts without loading
 * libarchive. `ppn` sets its user and its limits. */

#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "lib/unpack/confine.h"
#include "lib/unpack/scratch_file.h"
#include "lib/unpack/unpack.h"

static void write_record(enum unpack_type type, uint64_t offset, struct ppn_slice payload)
{
    struct unpack_record record = {.type = type, .size = (uint32_t)payload.size, .offset = offset};
    if (fwrite(&record, sizeof(record), 1, stdout) != 1 ||
        (payload.size > 0 && fwrite(payload.data, payload.size, 1, stdout) != 1) ||
        fflush(stdout) != 0)
        _exit(1);
}

static enum ppn_error read_ovf(struct unpack_input input, struct ppn_failure *failure)
{
    static uint8_t xml[UNPACK_OVF_MAX];
    if (input.size > UNPACK_OVF_MAX)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG,
                        "its OVF descriptor is over the limit of %d MiB", UNPACK_OVF_MAX >> 20);
    if (scratch_pread(input.fd, xml, (size_t)input.size, (uint64_t)input.start) != input.size)
        return ppn_fail(failure, PPN_ERROR_IO, "its OVF descriptor cannot be read");
    return unpack_ovf(ppn_slice(xml, (size_t)input.size), write_record, failure);
}

int main(int argc, char **argv)
{
    struct ppn_failure failure;
    bool lists = argc == 2 && strcmp(argv[1], "members") == 0;
    if (!lists && argc != 4) {
        (void)fputs("ppn-unpack is a part of \"ppn image add\"; use that command\n", stderr);
        return 2;
    }
    /* These two read files, so they precede the filter. A zip's names and dates need them. */
    (void)setlocale(LC_CTYPE, "C.UTF-8");
    tzset();
    unpack_confine();
    enum ppn_error error;
    if (lists) {
        error = unpack_members(STDIN_FILENO, write_record, &failure);
    } else {
        struct unpack_input input = {STDIN_FILENO, strtoll(argv[2], NULL, 10),
                                     strtoll(argv[3], NULL, 10)};
        error = strcmp(argv[1], "ovf") == 0
                    ? read_ovf(input, &failure)
                    : unpack_extract(input, argv[1], write_record, &failure);
    }
    if (error != PPN_OK)
        (void)fprintf(stderr, "%s\n", failure.text);
    _exit(error != PPN_OK); /* a sanitizer's check at exit would open files */
}
