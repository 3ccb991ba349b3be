// SPDX-License-Identifier: ISC
/* Writes an overlay that makes a VM's disk equal to one that was fetched from a backup. An
 * unreadable cluster of the VM's disk counts as different, whereas `qemu-img rebase` would stop
 * there. */

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_chain.h"
#include "vm/sectors/sectors_protocol.h"
#include "vm/stream/vm_stream_file.h"

static uint32_t cluster_bytes;
static struct vm_chain *present, *fetched;
static struct vm_stream_file overlay;

static bool read_fetched(void *, uint64_t offset, uint8_t *bytes, size_t size)
{
    return pread(SECTORS_FD_FETCHED, bytes, size, (off_t)offset) == (ssize_t)size;
}

static enum ppn_error written(int number, struct ppn_failure *failure)
{
    return number == 0 ? PPN_OK : ppn_fail(failure, os_errno(number), "%s", strerror(number));
}

/* Returns the first cluster at or after `offset` in which any file has data. A file is searched
 * again only once `offset` reaches its previous result, so that no long gap is searched twice. */
static uint64_t next_cluster(uint64_t offset, uint32_t layer_count)
{
    static uint64_t found[VM_CHAIN_LAYERS_MAX + 1];
    uint64_t next = UINT64_MAX;

    for (uint32_t i = 0; i <= layer_count; i++) {
        if (found[i] <= offset)
            found[i] = i < layer_count ? vm_chain_next(present, i, offset, false)
                                       : vm_chain_next(fetched, 0, offset, false);
        next = ppn_min(next, found[i]);
    }
    return next - (next % cluster_bytes);
}

/* Rewrites the most recently added extent, including its zeros. If the overlay had a hole there,
 * QEMU would split the write, and would then have to read the bad sector. */
static int fill_holes(const struct vm_extent *extent)
{
    uint64_t clusters = (extent->bytes + VM_STREAM_CLUSTER - 1) / VM_STREAM_CLUSTER;
    off_t file_offset = (off_t)((overlay.progress.clusters - clusters) * VM_STREAM_CLUSTER);

    errno = ENOSPC; /* a short write sets no errno */
    ssize_t size = pwrite(SECTORS_FD_OUTPUT, extent->data, extent->bytes, file_offset);
    return size == (ssize_t)extent->bytes ? 0 : errno;
}

static enum ppn_error compare_cluster(uint64_t offset, size_t size, struct ppn_failure *failure)
{
    static uint8_t old[SECTORS_CLUSTER_ENCRYPTED], wanted[SECTORS_CLUSTER_ENCRYPTED];

    if (!vm_chain_read(fetched, 0, offset, wanted, size))
        return ppn_fail(failure, PPN_ERROR_IO, "the disk from the backup cannot be read");
    bool readable = vm_chain_read(present, 0, offset, old, size);
    if (readable && memcmp(old, wanted, size) == 0)
        return PPN_OK;

    struct vm_extent extent = {ppn_all_zero(wanted, size) ? VM_EXTENT_ZERO : VM_EXTENT_DATA, offset,
                               size, wanted};
    int number = vm_stream_file_add(&overlay, &extent);
    if (number == 0 && !readable && extent.kind == VM_EXTENT_DATA)
        number = fill_holes(&extent);
    return written(number, failure);
}

enum ppn_error sectors_compare(const struct sectors_request *request, struct ppn_failure *failure)
{
    uint64_t size = request->disk_bytes;
    struct vm_chain_file file = {
        .reader = {read_fetched, NULL, (uint64_t)lseek(SECTORS_FD_FETCHED, 0, SEEK_END)},
        .format = IMAGE_QCOW2};

    cluster_bytes = request->cluster_bytes;
    if (size > VM_STREAM_DISK_MAX)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the disk is too large");
    if (vm_chain_open(&file, 1, &fetched, failure) ||
        vm_chain_open_fds(SECTORS_FD_DISK, request->formats, request->layer_count, &present,
                          failure) ||
        written(vm_stream_file_open(&overlay, SECTORS_FD_OUTPUT,
                                    &(struct vm_stream_progress){.disk_bytes = size}),
                failure))
        return failure->code;
    overlay.out.use = request->use;

    for (uint64_t offset = next_cluster(0, request->layer_count); offset < size;
         offset = next_cluster(offset + cluster_bytes, request->layer_count))
        if (compare_cluster(offset, ppn_min(cluster_bytes, size - offset), failure))
            return failure->code;
    return written(vm_stream_file_finish(&overlay), failure);
}
