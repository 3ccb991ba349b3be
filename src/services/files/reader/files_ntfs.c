// SPDX-License-Identifier: ISC
/* The reparse points of NTFS. ntfs-3g shows each one that it has no plugin for as a link. */

#include <ctype.h>
#include <dlfcn.h>
#include <endian.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/text.h"
#include "services/files/reader/files_guest.h"

#define TAG_SYMLINK 0xa000000cU
#define TAG_DEDUP   0x80000013U
#define TAG_CLOUD   0x9000001aU /* in sixteen variants */
#define TAG_VARIANT 0x0000f000U

/* The tags are those of cloud files, of WOF, and of the empty files that start apps of the Store.
 * Only the debug calls of libguestfs reach the appliance's own files. If one fails, files with these
 * tags are reported as unreadable. */
void files_ntfs_add_plugin(guestfs_h *g)
{
    _Static_assert(FILES_FD_PLUGIN == 6, "the plugin has that name here");
    char path[FILES_PATH_MAX];
    char script[] = "mkdir -p " NTFS_PLUGINS " && cd " NTFS_PLUGINS
                    " && for tag in 9000001a 80000017 8000001b; "
                    "do ln -sf /usr/lib/6 ntfs-plugin-$tag.so; done";
    void *plugin = dlopen("/proc/self/fd/6", RTLD_LAZY);
    struct link_map *library = NULL;
    if (plugin == NULL || dlinfo(plugin, RTLD_DI_LINKMAP, (void *)&library) != 0)
        return;
    for (; library != NULL; library = library->l_next) { /* the plugin, and then what it needs */
        (void)snprintf(path, sizeof(path), "/usr/lib/%s", basename(library->l_name));
        (void)guestfs_debug_upload(g, library->l_name, path, 0755);
    }
    free(guestfs_debug(g, "sh", (char *[]){script, NULL}));
}

/* ntfs-3g begins an absolute target with its mount point. It ignores the drive's letter if this
 * volume has such a path too, so the link would lead to different files than in Windows. */
static void fix_target(const struct files_guest *guest, int drive, char *target)
{
    const char *rest = ppn_text_after(target, "/sysroot"), *unknown = strstr(target, "/.NTFS-3G/");
    if (rest == NULL)
        return;
    if (unknown != NULL) {
        rest = unknown + strlen("/.NTFS-3G/");
    } else if (drive != 0 && guest->windows && (drive == 'C') != (guest->alone == NULL)) {
        *target++ = (char)drive;
        *target++ = ':';
    }
    memmove(target, rest, strlen(rest) + 1);
}

enum files_problem files_ntfs_check_link(const struct files_guest *guest, const char *path,
                                         char *target)
{
    struct {
        uint32_t tag;
        uint16_t size, reserved, name_at, others[3];
    } head = {0};
    size_t size = 0;
    char *data = guestfs_lgetxattr(guest->g, path, "system.ntfs_reparse_data", &size);
    if (data != NULL)
        memcpy(&head, data, size < sizeof(head) ? size : sizeof(head));
    uint32_t tag = le32toh(head.tag);
    /* The name is like \??\C:\Users, in UTF-16. A symbolic link has four bytes of flags before it. */
    size_t letter = sizeof(head) + (tag == TAG_SYMLINK ? 4 : 0) + le16toh(head.name_at) + 8;
    int drive = data != NULL && letter + 2 < size && data[letter + 2] == ':'
                    ? toupper((uint8_t)data[letter])
                    : 0;
    free(data);
    if (ppn_text_after(target, "unsupported reparse") != NULL)
        return (tag & ~TAG_VARIANT) == TAG_CLOUD ? FILES_CLOUD
               : tag == TAG_DEDUP                ? FILES_DEDUPLICATED
                                                 : FILES_REPARSE_POINT;
    fix_target(guest, drive, target);
    return FILES_INTACT;
}
