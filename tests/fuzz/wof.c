// SPDX-License-Identifier: ISC
/* A file that Windows has compressed: a byte for the algorithm, two for the size, and its stream. */

#include "services/files/ntfs/plugin.c" // NOLINT(bugprone-suspicious-include): it is no library

#include "fuzz.h"
#include "lib/base/assert.h"

static const uint8_t *stored;
static ntfs_attr attribute;

/* These three replace those of libntfs-3g. */
// NOLINTNEXTLINE(readability-non-const-parameter)
ntfs_attr *ntfs_attr_open(ntfs_inode *ni, const ATTR_TYPES type, ntfschar *name, u32 name_len)
{
    PPN_ASSERT(type == AT_DATA && name[name_len] == 0);
    attribute.ni = ni;
    return &attribute;
}

s64 ntfs_attr_pread(ntfs_attr *na, const s64 pos, s64 count, void *b)
{
    PPN_ASSERT(pos >= 0 && count > 0);
    if (pos >= na->data_size)
        return 0;
    count = MIN(count, na->data_size - pos);
    memcpy(b, stored + pos, (size_t)count);
    return count;
}

void ntfs_attr_close(ntfs_attr *na)
{
    na->ni = NULL;
}

/* A read gives all bytes or an error, and the same bytes wherever it begins. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char full[UINT16_MAX], rest[UINT16_MAX];
    if (size < 3)
        return 0;
    const le32 point[] = {IO_REPARSE_TAG_WOF, 16, 1, WOF_PROVIDER_FILE, 1, data[0] % 4U};
    ntfs_inode inode = {.data_size = data[1] | data[2] << 8};
    stored = data + 3;
    attribute.data_size = (s64)size - 3;
    int got = on_read(&inode, (const void *)point, full, sizeof(full), 0, NULL), at = got / 3;
    if (got == -EIO)
        return 0;
    PPN_ASSERT(got == inode.data_size);
    PPN_ASSERT(on_read(&inode, (const void *)point, rest, sizeof(rest), at, NULL) == got - at);
    PPN_ASSERT(memcmp(full + at, rest, (size_t)(got - at)) == 0);
    return 0;
}
