// SPDX-License-Identifier: ISC
#include <expat.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "unpack/ovf_hardware.h"
#include "unpack/unpack.h"

struct ovf {
    XML_Parser parser;
    unpack_sink *sink;
    struct ppn_failure failure;
    struct {
        char id[UNPACK_NAME_MAX + 1], href[UNPACK_NAME_MAX + 1];
        uint64_t bytes;
    } files[UNPACK_OVF_FILES_MAX];
    struct ovf_disk {
        char id[OVF_TEXT];
        const char *href; /* NULL: it is blank */
        uint64_t bytes;   /* the size of its file, or the capacity of a blank disk; 0: unknown */
        uint64_t rank;
    } disks[UNPACK_OVF_FILES_MAX];
    size_t file_count, disk_count;
    bool uefi, windows;
    struct ovf_hardware hardware;
};

/* Wraps a call that Debian 13 deprecates, because Debian 12 lacks its replacement. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
static unsigned long line_of(XML_Parser parser)
{
    return XML_GetCurrentLineNumber(parser);
}
#pragma GCC diagnostic pop

static void add_file(struct ovf *ovf, const char **attributes)
{
    const char *id = ovf_attribute(attributes, "id"), *href = ovf_attribute(attributes, "href");
    if (ovf->file_count == UNPACK_OVF_FILES_MAX || strlen(id) > UNPACK_NAME_MAX ||
        strlen(href) > UNPACK_NAME_MAX) {
        (void)ppn_fail(&ovf->failure, PPN_ERROR_TOO_BIG,
                       "its OVF descriptor is over the limit of %d files with names of %d bytes",
                       UNPACK_OVF_FILES_MAX, UNPACK_NAME_MAX);
    } else if (ovf_attribute(attributes, "chunkSize")[0] != '\0') {
        (void)ppn_fail(&ovf->failure, PPN_ERROR_UNSUPPORTED,
                       "it keeps %.80s in chunks; export it again without a chunk size", href);
    } else {
        ovf->files[ovf->file_count].bytes = ovf_bytes(ovf_attribute(attributes, "size"), "byte");
        (void)snprintf(ovf->files[ovf->file_count].id, UNPACK_NAME_MAX + 1, "%s", id);
        (void)snprintf(ovf->files[ovf->file_count++].href, UNPACK_NAME_MAX + 1, "%s", href);
    }
}

static void add_disk(struct ovf *ovf, const char **attributes)
{
    const char *id = ovf_attribute(attributes, "fileRef");
    const char *capacity = ovf_attribute(attributes, "capacity");
    const char *units = ovf_attribute(attributes, "capacityAllocationUnits");
    if (ovf->disk_count == UNPACK_OVF_FILES_MAX) {
        (void)ppn_fail(&ovf->failure, PPN_ERROR_TOO_BIG, "it is over the limit of %d disks",
                       UNPACK_OVF_FILES_MAX);
        return;
    }

    struct ovf_disk *disk = &ovf->disks[ovf->disk_count++];
    (void)snprintf(disk->id, sizeof(disk->id), "%s", ovf_attribute(attributes, "diskId"));
    if (id[0] == '\0') {
        disk->bytes = ovf_bytes(capacity, units[0] != '\0' ? units : "byte");
        if (disk->bytes == 0)
            ovf_hardware_doubt(&ovf->hardware, line_of(ovf->parser), "the size of an empty disk",
                               capacity, units);
        return;
    }

    for (size_t i = 0; i < ovf->file_count; i++) {
        if (strcmp(ovf->files[i].id, id) == 0) {
            disk->href = ovf->files[i].href;
            disk->bytes = ovf->files[i].bytes;
            return;
        }
    }
    (void)ppn_fail(&ovf->failure, PPN_ERROR_INVALID,
                   "line %lu of its OVF descriptor has a disk in the unknown file \"%.80s\"; "
                   "export it again",
                   line_of(ovf->parser), id);
}

/* VMware: <Config key="firmware" value="efi"/>. VirtualBox: <Firmware type="EFI"/> or "EFI64". */
static bool says_uefi(const char *name, const char **attributes)
{
    if (ovf_is(name, "Firmware"))
        return strncasecmp(ovf_attribute(attributes, "type"), "efi", 3) == 0;
    return (ovf_is(name, "Config") || ovf_is(name, "ExtraConfig")) &&
           strcasecmp(ovf_attribute(attributes, "key"), "firmware") == 0 &&
           strcasecmp(ovf_attribute(attributes, "value"), "efi") == 0;
}

/* VMware: <OperatingSystemSection osType="windows9_64Guest">, or "winXPProGuest". VirtualBox:
 * <Machine OSType="Windows10_64">. */
static bool says_windows(const char *name, const char **attributes)
{
    const char *key = ovf_is(name, "Machine") ? "OSType" : "osType";
    return strncasecmp(ovf_attribute(attributes, key), "win", 3) == 0;
}

static void on_element(void *context, const char *name, const char **attributes)
{
    struct ovf *ovf = context;
    if (ovf_is(name, "File"))
        add_file(ovf, attributes);
    else if (ovf_is(name, "Disk"))
        add_disk(ovf, attributes);

    ovf->uefi |= says_uefi(name, attributes);
    ovf->windows |= says_windows(name, attributes);
    ovf_hardware_open(&ovf->hardware, name, attributes, line_of(ovf->parser));
    if (ovf->failure.code != PPN_OK)
        (void)XML_StopParser(ovf->parser, XML_FALSE);
}

static void on_text(void *context, const char *text, int size)
{
    ovf_hardware_text(&((struct ovf *)context)->hardware, text, (size_t)size);
}

static void on_end(void *context, const char *name)
{
    (void)name;
    ovf_hardware_close(&((struct ovf *)context)->hardware);
}

/* An insertion sort, because disks of equal rank must keep their order. */
static void sort_disks(struct ovf *ovf)
{
    for (size_t i = 0; i < ovf->disk_count; i++) {
        struct ovf_disk disk = ovf->disks[i];
        size_t at = i;

        disk.rank = ovf_hardware_disk_rank(&ovf->hardware, disk.id);
        for (; at > 0 && ovf->disks[at - 1].rank > disk.rank; at--)
            ovf->disks[at] = ovf->disks[at - 1];
        ovf->disks[at] = disk;
    }
}

static void report(struct ovf *ovf)
{
    sort_disks(ovf);
    for (const struct ovf_disk *disk = ovf->disks; disk < ovf->disks + ovf->disk_count; disk++) {
        if (disk->href != NULL)
            ovf->sink(UNPACK_OVF_DISK, disk->bytes, ppn_slice(disk->href, strlen(disk->href)));
        else if (disk->bytes != 0)
            ovf->sink(UNPACK_OVF_BLANK_DISK, disk->bytes, ppn_slice("", 0));
    }

    if (ovf->uefi)
        ovf->sink(UNPACK_OVF_UEFI, 0, ppn_slice("", 0));
    if (ovf->windows)
        ovf->sink(UNPACK_OVF_WINDOWS, 0, ppn_slice("", 0));
    ovf_hardware_report(&ovf->hardware, ovf->sink);
}

enum ppn_error unpack_ovf(struct ppn_slice xml, unpack_sink *sink, struct ppn_failure *failure)
{
    struct ovf *ovf = calloc(1, sizeof(*ovf));
    if (ovf != NULL)
        ovf->parser = XML_ParserCreate(NULL);
    if (ovf == NULL || ovf->parser == NULL) {
        free(ovf);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    ovf->sink = sink;
    XML_SetUserData(ovf->parser, ovf);
    XML_SetElementHandler(ovf->parser, on_element, on_end);
    XML_SetCharacterDataHandler(ovf->parser, on_text);
    if (XML_Parse(ovf->parser, (const char *)xml.data, (int)xml.size, XML_TRUE) != XML_STATUS_OK &&
        ovf->failure.code == PPN_OK)
        (void)ppn_fail(&ovf->failure, PPN_ERROR_INVALID,
                       "its OVF descriptor is damaged (line %lu: %s); export it again, or take "
                       "the disk out of the archive and add that",
                       line_of(ovf->parser), XML_ErrorString(XML_GetErrorCode(ovf->parser)));
    if (ovf->failure.code == PPN_OK)
        report(ovf);
    *failure = ovf->failure;
    XML_ParserFree(ovf->parser);
    free(ovf);
    return failure->code;
}
