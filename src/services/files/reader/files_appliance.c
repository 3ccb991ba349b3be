// SPDX-License-Identifier: ISC
#include "services/files/reader/files_appliance.h"

#include <archive.h>
#include <archive_entry.h>
#include <elf.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_file.h"

enum { LISTS_MAX_BYTES = 512 << 20, LISTING_TIMEOUT_S = 300, DYNAMIC_ENTRIES_MAX = 256 };

struct input {
    const char *from, *to;
    FILE *excluded;        /* the links that supermin must not copy from the host */
    struct archive *links; /* their replacements */
    bool failed;           /* errno says why */
};

/* The paths of a package. Each ends with a NUL. */
struct package {
    char *paths, *end;
};

static bool read_at(int fd, void *bytes, size_t size, uint64_t offset)
{
    return pread(fd, bytes, size, (off_t)offset) == (ssize_t)size;
}

static bool read_section(int fd, const Elf64_Ehdr *head, uint64_t index, Elf64_Shdr *section)
{
    return index < head->e_shnum &&
           read_at(fd, section, sizeof(*section), head->e_shoff + index * sizeof(*section));
}

/* Leaves `soname` unchanged unless the file is a library. For this one field, the package
 * should not need libelf. */
static void read_soname(int fd, char soname[static NAME_MAX + 1])
{
    Elf64_Ehdr head;
    Elf64_Shdr dynamic = {}, strings;
    Elf64_Dyn entry;
    if (!read_at(fd, &head, sizeof(head), 0) || memcmp(head.e_ident, ELFMAG, SELFMAG) != 0 ||
        head.e_ident[EI_CLASS] != ELFCLASS64)
        return;

    for (uint64_t i = 0; dynamic.sh_type != SHT_DYNAMIC; i++) {
        if (!read_section(fd, &head, i, &dynamic))
            return;
    }
    for (uint64_t i = 0; i < DYNAMIC_ENTRIES_MAX; i++) {
        if (!read_at(fd, &entry, sizeof(entry), dynamic.sh_offset + i * sizeof(entry)) ||
            entry.d_tag == DT_NULL)
            return;
        if (entry.d_tag == DT_SONAME && read_section(fd, &head, dynamic.sh_link, &strings))
            (void)!pread(fd, soname, NAME_MAX, (off_t)(strings.sh_offset + entry.d_un.d_val));
    }
}

/* False for a link. */
static bool has_soname(const char *path, const char *wanted)
{
    char soname[NAME_MAX + 1] = {};
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;

    read_soname(fd, soname);
    close(fd);
    return strcmp(soname, wanted) == 0;
}

static bool is_beside(const char *path, const char *other)
{
    size_t folder = (size_t)(basename(other) - other);
    return strncmp(path, other, folder) == 0 && basename(path) == path + folder;
}

/* Returns the name of the package's library that `link` should lead to. Returns NULL if the link
 * already leads to a file of the package, or is not the link of one of its libraries. */
static const char *packaged_target(const struct package *package, const char *link)
{
    char target[OS_PATH_MAX] = {};
    if (strstr(basename(link), ".so") == NULL || readlink(link, target, sizeof(target) - 1) < 0)
        return NULL;

    for (const char *path = package->paths; path < package->end; path += strlen(path) + 1) {
        if (is_beside(path, link) && strcmp(basename(path), target) == 0)
            return NULL;
    }
    for (const char *path = package->paths; path < package->end; path += strlen(path) + 1) {
        if (is_beside(path, link) && strstr(basename(path), ".so") != NULL &&
            has_soname(path, basename(link)))
            return basename(path);
    }
    return NULL;
}

/* A NULL target adds a folder. */
static bool add_entry(struct archive *links, const char *path, const char *target)
{
    struct archive_entry *entry = archive_entry_new();
    if (entry == NULL)
        return false;

    archive_entry_set_pathname(entry, path);
    archive_entry_set_mode(entry, (target != NULL ? S_IFLNK : S_IFDIR) | 0755);
    archive_entry_set_symlink(entry, target);
    bool added = archive_write_header(links, entry) >= ARCHIVE_WARN;
    archive_entry_free(entry);
    return added;
}

/* The archive needs the folder's real path: dpkg lists files in /lib, which is itself a link. */
static bool replace_link(struct input *input, const char *link, const char *target)
{
    char folder[OS_PATH_MAX], real[PATH_MAX], path[PATH_MAX + NAME_MAX + 2];
    (void)snprintf(folder, sizeof(folder), "%.*s", (int)(basename(link) - link), link);
    if (realpath(folder, real) == NULL)
        return false;

    (void)snprintf(path, sizeof(path), ".%s/%s", real, basename(link));
    return fprintf(input->excluded, "-%s\n", link) > 0 && add_entry(input->links, path, target);
}

/* `list` has a line for each path, which begins with a space. */
static void check_package(struct input *input, char *list)
{
    struct package package = {list, list + strlen(list)};
    for (char *at = list; at < package.end; at += strlen(at) + 1) {
        *strchrnul(at, '\n') = '\0';
        if (*at == ' ')
            *at++ = '\0';
    }
    for (const char *path = package.paths; path < package.end && !input->failed;
         path += strlen(path) + 1) {
        const char *target = packaged_target(&package, path);
        input->failed = target != NULL && !replace_link(input, path, target);
    }
}

static enum ppn_error check_packages(struct input *input, const char *const *command,
                                     struct ppn_failure *failure)
{
    struct os_child_config config = {
        .argv = command, .output_max = LISTS_MAX_BYTES, .timeout = ppn_seconds(LISTING_TIMEOUT_S)};
    struct os_child_result result = {};
    enum ppn_error error = os_child_run_sync(&config, &result, NULL);
    bool listed = error == PPN_OK && os_child_ok(&result) && !result.truncated;

    for (char *rest = (char *)result.out.data; listed && rest != NULL && !input->failed;)
        check_package(input, strsep(&rest, "\t"));
    os_child_result_free(&result);
    if (!listed)
        return ppn_fail(failure, PPN_ERROR_IO, "%s failed. Run dpkg --audit there", command[0]);
    return PPN_OK;
}

static bool keep_original(void *context, const char *name)
{
    struct input *input = context;
    char original[OS_PATH_MAX], path[OS_PATH_MAX];
    input->failed = os_path_join(original, sizeof(original), input->from, name) != PPN_OK ||
                    os_path_join(path, sizeof(path), input->to, name) != PPN_OK ||
                    symlink(original, path) != 0;
    return !input->failed;
}

/* supermin recognizes an archive by its first entry, so there always is one. */
static bool open_outputs(struct input *input)
{
    char excluded[OS_PATH_MAX], links[OS_PATH_MAX];
    if (os_path_join(excluded, sizeof(excluded), input->to, "ppn-excludefiles") != PPN_OK ||
        os_path_join(links, sizeof(links), input->to, "ppn-links.tar") != PPN_OK)
        return false;

    input->excluded = fopen(excluded, "wxe");
    input->links = archive_write_new();
    return input->excluded != NULL && input->links != NULL &&
           archive_write_set_format_pax_restricted(input->links) == ARCHIVE_OK &&
           archive_write_open_filename(input->links, links) == ARCHIVE_OK &&
           add_entry(input->links, "./", NULL);
}

static bool close_outputs(struct input *input)
{
    bool closed = input->excluded == NULL || fclose(input->excluded) == 0;
    return archive_write_free(input->links) == ARCHIVE_OK && closed;
}

enum ppn_error files_appliance_prepare(const char *from, const char *to,
                                       const char *const *list_command, struct ppn_failure *failure)
{
    struct input input = {.from = from, .to = to};
    struct stat original;
    enum ppn_error error = os_directory_make_all(to, 0700, failure);
    if (error != PPN_OK)
        return error;

    input.failed = !open_outputs(&input);
    if (!input.failed)
        error = os_directory_each(from, keep_original, &input, failure);
    if (!input.failed && error == PPN_OK)
        error = check_packages(&input, list_command, failure);
    bool written = close_outputs(&input) && !input.failed;
    if (error != PPN_OK)
        return error;

    /* The folder gets the original's time, or supermin would build the appliance for each reader. */
    if (!written || stat(from, &original) != 0 ||
        utimensat(AT_FDCWD, to, (struct timespec[]){original.st_atim, original.st_mtim}, 0) != 0)
        return os_fail(failure, "cannot write %s", to);
    return PPN_OK;
}
