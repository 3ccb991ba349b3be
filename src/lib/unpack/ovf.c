// SPDX-License-Identifier: ISC
#include <expat.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "lib/unpack/ovf_hardware.h"
#include "lib/unpack/unpack.h"

enum { SETTING_MAX = 2048 };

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
        const char *href; /* NULL if the disk is blank */
        /* the file's size, and the size that the guest sees; 0 if unknown */
        uint64_t bytes, capacity;
        struct ovf_disk_rank rank;
    } disks[UNPACK_OVF_FILES_MAX];
    size_t file_count, disk_count;
    bool uefi, tpm;
    bool windows, windows_id, os_named; /* by the vendor's name, and by the standard's number */
    enum { NO_SETTING, BIOS_TYPE, XEN_SETTINGS } reading;
    unsigned reading_depth;
    char setting[SETTING_MAX];
    struct ovf_hardware hardware;
};

/* Wraps a call that Debian 13 deprecates, because Debian 12 does not have its replacement. */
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

/* oVirt writes an empty reference, or a UUID of zeros, for a disk without a parent. */
static bool is_delta(const char **attributes)
{
    const char *parent = ovf_attribute(attributes, "parentRef");
    return parent[0] != '\0' && strcmp(parent, "00000000-0000-0000-0000-000000000000") != 0;
}

/* oVirt has the attribute "boot", and XenServer "isBootable". */
static bool is_marked_for_boot(const char **attributes)
{
    return ovf_is_true(ovf_attribute(attributes, "boot")) ||
           ovf_is_true(ovf_attribute(attributes, "isBootable"));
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

    if (is_delta(attributes)) {
        (void)ppn_fail(&ovf->failure, PPN_ERROR_UNSUPPORTED,
                       "line %lu of its OVF descriptor has a delta disk, which holds only the "
                       "changes to another disk; make a full clone of the VM, and export the clone",
                       line_of(ovf->parser));
        return;
    }

    struct ovf_disk *disk = &ovf->disks[ovf->disk_count++];
    (void)snprintf(disk->id, sizeof(disk->id), "%s", ovf_attribute(attributes, "diskId"));
    disk->capacity = ovf_bytes(capacity, units[0] != '\0' ? units : "byte");
    disk->rank.boots = is_marked_for_boot(attributes);
    if (id[0] == '\0') {
        if (disk->capacity == 0)
            ovf_hardware_note_invalid(&ovf->hardware, line_of(ovf->parser),
                                      "the size of an empty disk", capacity, units);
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

/* The values of CIM_OperatingSystem.OSType for Windows NT and its successors. */
static bool is_windows_id(uint64_t id)
{
    return id == 18 || id == 58 || id == 67 || (id >= 69 && id <= 77) || id == 103 || id == 105 ||
           (id >= 111 && id <= 123);
}

/* VMware: <OperatingSystemSection osType="windows9_64Guest">, or "winXPProGuest". VirtualBox:
 * <Machine OSType="Windows10_64">. Other exporters have only the standard's number. A vendor's name
 * takes precedence, because exporters disagree about the newer numbers. */
static void note_operating_system(struct ovf *ovf, const char *name, const char **attributes)
{
    const char *os = ovf_attribute(attributes, ovf_is(name, "Machine") ? "OSType" : "osType");

    ovf->windows |= strncasecmp(os, "win", 3) == 0;
    ovf->os_named |= os[0] != '\0' && strncasecmp(os, "other", 5) != 0;
    ovf->windows_id |= ovf_is(name, "OperatingSystemSection") &&
                       is_windows_id(ovf_number(ovf_attribute(attributes, "id")));
}

/* VirtualBox: <TrustedPlatformModule type="v2_0"/>. VMware and oVirt list a TPM as an item. */
static bool says_tpm(const char *name, const char **attributes)
{
    const char *type = ovf_attribute(attributes, "type");
    return ovf_is(name, "TrustedPlatformModule") && type[0] != '\0' &&
           strcasecmp(type, "None") != 0;
}

/* oVirt and XenServer state some settings in the text of an element. */
static void begin_setting(struct ovf *ovf, const char *name, const char **attributes)
{
    const char *key = ovf_attribute(attributes, "Name");
    bool xen = ovf_is(name, "VirtualSystemOtherConfigurationData") &&
               (strcasecmp(key, "HVM_boot_params") == 0 || strcasecmp(key, "platform") == 0);

    if (xen || ovf_is(name, "BiosType")) {
        ovf->reading = xen ? XEN_SETTINGS : BIOS_TYPE;
        ovf->reading_depth = ovf->hardware.depth;
        ovf->setting[0] = '\0';
    }
}

/* oVirt's BIOS type 2 means UEFI in some versions and BIOS in others, so there the disk decides. */
static void end_setting(struct ovf *ovf)
{
    enum { OVIRT_ALWAYS_UEFI = 3 };

    if (ovf->reading == BIOS_TYPE) {
        ovf->uefi |= strtol(ovf->setting, NULL, 10) >= OVIRT_ALWAYS_UEFI;
    } else {
        ovf->uefi |= strcasestr(ovf->setting, "firmware=uefi") != NULL;
        ovf->tpm |= strcasestr(ovf->setting, "vtpm=true") != NULL;
    }
    ovf->reading = NO_SETTING;
}

static void on_element(void *context, const char *name, const char **attributes)
{
    struct ovf *ovf = context;
    if (ovf_is(name, "File"))
        add_file(ovf, attributes);
    else if (ovf_is(name, "Disk"))
        add_disk(ovf, attributes);

    ovf->uefi |= says_uefi(name, attributes);
    ovf->tpm |= says_tpm(name, attributes);
    note_operating_system(ovf, name, attributes);
    ovf_hardware_open(&ovf->hardware, name, attributes, line_of(ovf->parser));
    begin_setting(ovf, name, attributes);
    if (ovf->failure.code != PPN_OK)
        (void)XML_StopParser(ovf->parser, XML_FALSE);
}

static void on_text(void *context, const char *text, int size)
{
    struct ovf *ovf = context;

    if (ovf->reading != NO_SETTING) {
        size_t length = strlen(ovf->setting);
        (void)snprintf(ovf->setting + length, sizeof(ovf->setting) - length, "%.*s", size, text);
    }
    ovf_hardware_text(&ovf->hardware, text, (size_t)size);
}

static void on_end(void *context, const char *)
{
    struct ovf *ovf = context;

    if (ovf->reading != NO_SETTING && ovf->hardware.depth == ovf->reading_depth)
        end_setting(ovf);
    ovf_hardware_close(&ovf->hardware);
}

/* An insertion sort, because disks of equal rank must keep their order. */
static void sort_disks(struct ovf *ovf)
{
    for (size_t i = 0; i < ovf->disk_count; i++) {
        struct ovf_disk disk = ovf->disks[i];
        size_t at = i;

        disk.rank = ovf_disk_rank(&ovf->hardware, disk.id, disk.rank.boots);
        for (; at > 0 && ovf->disks[at - 1].rank.key > disk.rank.key; at--)
            ovf->disks[at] = ovf->disks[at - 1];
        ovf->disks[at] = disk;
    }
}

static void report_if(const struct ovf *ovf, bool holds, enum unpack_type type, uint64_t offset)
{
    if (holds)
        ovf->sink(type, offset, ppn_slice("", 0));
}

static void report(struct ovf *ovf)
{
    sort_disks(ovf);
    for (const struct ovf_disk *disk = ovf->disks; disk < ovf->disks + ovf->disk_count; disk++) {
        if (disk->href == NULL) {
            report_if(ovf, disk->capacity != 0, UNPACK_OVF_BLANK_DISK, disk->capacity);
            continue;
        }
        ovf->sink(UNPACK_OVF_DISK, disk->bytes, ppn_slice(disk->href, strlen(disk->href)));
        report_if(ovf, disk->capacity != 0, UNPACK_OVF_CAPACITY, disk->capacity);
        report_if(ovf, disk->rank.boots, UNPACK_OVF_BOOT_DISK, 0);
    }

    report_if(ovf, ovf->uefi, UNPACK_OVF_UEFI, 0);
    report_if(ovf, ovf->os_named ? ovf->windows : ovf->windows_id, UNPACK_OVF_WINDOWS, 0);
    report_if(ovf, ovf->tpm || ovf->hardware.tpm, UNPACK_OVF_TPM, 0);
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
