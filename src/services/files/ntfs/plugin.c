// SPDX-License-Identifier: ISC
/* A plugin for ntfs-3g. Without it, OneDrive's files and folders, and files that Windows has
 * compressed with WOF, appear as dead links. It runs only inside the appliance of libguestfs. A
 * file whose bytes are not all on the disk stays such a link, and files_ntfs.c reports it. */

#include <endian.h>
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <wimlib.h>

#include <ntfs-3g/volume.h>

#include <ntfs-3g/plugin.h>

enum { RECALL_ON_DATA_ACCESS = 0x400000, WOF_PROVIDER_FILE = 2, LZX_CHUNK = 32768 };

/* Returns 0 if the file is not compressed in a known way. All sizes except LZX_CHUNK mean
 * XPRESS. */
static s64 chunk_size(const REPARSE_POINT *reparse)
{
    static const s64 sizes[] = {4096, LZX_CHUNK, 8192, 16384};
    struct {
        le32 version, provider, provider_version, algorithm;
    } wof = {0};
    if (reparse->reparse_tag == IO_REPARSE_TAG_WOF &&
        le16toh(reparse->reparse_data_length) >= sizeof(wof))
        memcpy(&wof, reparse->reparse_data, sizeof(wof));
    return le32toh(wof.provider) == WOF_PROVIDER_FILE && le32toh(wof.algorithm) < 4
               ? sizes[le32toh(wof.algorithm)]
               : 0;
}

/* The stream begins with the offsets of all chunks but the first, counted from that table's end. */
static s64 chunk_start(ntfs_attr *stream, s64 chunk, s64 index)
{
    s64 size = stream->ni->data_size, last = (size - 1) / chunk, width = size > UINT32_MAX ? 8 : 4;
    le64 offset = 0;
    if (index > last)
        return stream->data_size;
    if (index > 0 && ntfs_attr_pread(stream, (index - 1) * width, width, &offset) != width)
        return -1;
    return (s64)((u64)(last * width) + le64toh(offset));
}

/* Reads at most to the end of the chunk. A chunk that would not shrink is stored as it is. */
static s64 read_chunk(ntfs_attr *stream, s64 chunk, s64 offset, s64 size, char *to)
{
    static char packed[LZX_CHUNK], plain[LZX_CHUNK];
    struct wimlib_decompressor *decompressor = NULL;
    s64 index = offset / chunk, plain_size = MIN(chunk, stream->ni->data_size - index * chunk);
    s64 start = chunk_start(stream, chunk, index), end = chunk_start(stream, chunk, index + 1);
    if (start < 0 || end <= start || end - start > plain_size ||
        ntfs_attr_pread(stream, start, end - start, end - start < plain_size ? packed : plain) !=
            end - start)
        return -1;
    bool sound = end - start == plain_size ||
                 (wimlib_create_decompressor(chunk == LZX_CHUNK ? WIMLIB_COMPRESSION_TYPE_LZX
                                                                : WIMLIB_COMPRESSION_TYPE_XPRESS,
                                             (size_t)chunk, &decompressor) == 0 &&
                  wimlib_decompress(packed, (size_t)(end - start), plain, (size_t)plain_size,
                                    decompressor) == 0);
    wimlib_free_decompressor(decompressor);
    size = MIN(size, plain_size - offset % chunk);
    memcpy(to, plain + offset % chunk, (size_t)size);
    return sound ? size : -1;
}

static int on_read(ntfs_inode *inode, const REPARSE_POINT *reparse, char *to, size_t size,
                   off_t offset, struct fuse_file_info *)
{
    static ntfschar wof[] = u"WofCompressedData";
    s64 chunk = chunk_size(reparse), wanted = MIN((s64)size, inode->data_size - offset), done = 0;
    ntfs_attr *stream = chunk > 0
                            ? ntfs_attr_open(inode, AT_DATA, wof, sizeof(wof) / sizeof(*wof) - 1)
                            : ntfs_attr_open(inode, AT_DATA, AT_UNNAMED, 0);
    for (s64 got = stream != NULL; got > 0 && done < wanted; done += got)
        got = chunk > 0 ? read_chunk(stream, chunk, offset + done, wanted - done, to + done)
                        : ntfs_attr_pread(stream, offset + done, wanted - done, to + done);
    ntfs_attr_close(stream);
    return done < wanted ? -EIO : (int)done;
}

/* Data that was never fetched from the cloud is a hole, and would be read as zeros. */
static bool has_hole(ntfs_inode *inode)
{
    ntfs_attr *data = ntfs_attr_open(inode, AT_DATA, AT_UNNAMED, 0);
    bool hole = data == NULL || (NAttrNonResident(data) && data->data_flags == ATTR_IS_SPARSE &&
                                 data->compressed_size < data->data_size);
    ntfs_attr_close(data);
    return hole;
}

/* The sticky bit marks a folder that has further entries in the cloud. */
static int on_getattr(ntfs_inode *inode, const REPARSE_POINT *reparse, struct stat *about)
{
    bool recalls = (le32toh(inode->flags) & RECALL_ON_DATA_ACCESS) != 0;
    if (inode->mrec->flags & MFT_RECORD_IS_DIRECTORY) {
        about->st_mode = S_IFDIR | ACCESSPERMS | (recalls ? S_ISVTX : 0);
        return 0;
    }
    about->st_mode = S_IFREG | ACCESSPERMS;
    about->st_size = inode->data_size;
    if (reparse->reparse_tag == IO_REPARSE_TAG_WOF)
        return chunk_size(reparse) > 0 ? 0 : -EOPNOTSUPP;
    bool remote = recalls || (inode->flags & FILE_ATTR_OFFLINE) || has_hole(inode);
    return remote && inode->data_size > 0 ? -EREMOTE : 0;
}

static int on_open(ntfs_inode *, const REPARSE_POINT *, struct fuse_file_info *)
{
    return 0;
}

static int on_readdir(ntfs_inode *inode, const REPARSE_POINT *, s64 *position, void *context,
                      ntfs_filldir_t fill, struct fuse_file_info *)
{
    return ntfs_readdir(inode, position, context, fill) == 0 ? 0 : -EIO;
}

const struct plugin_operations *init(le32)
{
    static const struct plugin_operations operations = {.getattr = on_getattr,
                                                        .open = on_open,
                                                        .read = on_read,
                                                        .opendir = on_open,
                                                        .readdir = on_readdir};
    return &operations;
}
