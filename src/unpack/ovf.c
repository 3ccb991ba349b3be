// SPDX-License-Identifier: ISC
#include <expat.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "unpack/unpack.h"

struct ovf {
    XML_Parser parser;
    unpack_sink *sink;
    struct ppn_failure failure;
    struct {
        char id[UNPACK_NAME_MAX + 1], href[UNPACK_NAME_MAX + 1];
    } files[UNPACK_OVF_FILES_MAX];
    size_t file_count;
};

/* Wraps a call that Debian 13 deprecates, because Debian 12 lacks its replacement. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
static unsigned long line_of(XML_Parser parser)
{
    return XML_GetCurrentLineNumber(parser);
}
#pragma GCC diagnostic pop

/* Ignores the XML namespace prefix: exporters choose theirs freely, and some do not declare it. */
static bool is(const char *name, const char *local)
{
    const char *colon = strrchr(name, ':');
    return strcmp(colon != NULL ? colon + 1 : name, local) == 0;
}

static const char *attribute(const char **attributes, const char *local)
{
    for (; attributes[0] != NULL; attributes += 2) {
        if (is(attributes[0], local))
            return attributes[1];
    }
    return "";
}

static void add_file(struct ovf *ovf, const char **attributes)
{
    const char *id = attribute(attributes, "id"), *href = attribute(attributes, "href");
    if (ovf->file_count == UNPACK_OVF_FILES_MAX || strlen(id) > UNPACK_NAME_MAX ||
        strlen(href) > UNPACK_NAME_MAX) {
        (void)ppn_fail(&ovf->failure, PPN_ERROR_TOO_BIG,
                       "its OVF descriptor is over the limit of %d files with names of %d bytes",
                       UNPACK_OVF_FILES_MAX, UNPACK_NAME_MAX);
    } else if (attribute(attributes, "chunkSize")[0] != '\0') {
        (void)ppn_fail(&ovf->failure, PPN_ERROR_UNSUPPORTED,
                       "it keeps %.80s in chunks; export it again without a chunk size", href);
    } else {
        (void)snprintf(ovf->files[ovf->file_count].id, UNPACK_NAME_MAX + 1, "%s", id);
        (void)snprintf(ovf->files[ovf->file_count++].href, UNPACK_NAME_MAX + 1, "%s", href);
    }
}

static void add_disk(struct ovf *ovf, const char *id)
{
    for (size_t i = 0; i < ovf->file_count; i++) {
        const char *href = ovf->files[i].href;
        if (strcmp(ovf->files[i].id, id) == 0) {
            ovf->sink(UNPACK_OVF_DISK, 0, ppn_slice(href, strlen(href)));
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
    if (is(name, "Firmware"))
        return strncasecmp(attribute(attributes, "type"), "efi", 3) == 0;
    return (is(name, "Config") || is(name, "ExtraConfig")) &&
           strcasecmp(attribute(attributes, "key"), "firmware") == 0 &&
           strcasecmp(attribute(attributes, "value"), "efi") == 0;
}

/* VMware: <OperatingSystemSection osType="windows9_64Guest">, or "winXPProGuest". VirtualBox:
 * <Machine OSType="Windows10_64">. */
static bool says_windows(const char *name, const char **attributes)
{
    const char *key = is(name, "Machine") ? "OSType" : "osType";
    return strncasecmp(attribute(attributes, key), "win", 3) == 0;
}

static void on_element(void *context, const char *name, const char **attributes)
{
    struct ovf *ovf = context;
    if (is(name, "File"))
        add_file(ovf, attributes);
    else if (is(name, "Disk") && attribute(attributes, "fileRef")[0] != '\0')
        add_disk(ovf, attribute(attributes, "fileRef"));
    else if (says_uefi(name, attributes))
        ovf->sink(UNPACK_OVF_UEFI, 0, ppn_slice("", 0));
    else if (says_windows(name, attributes))
        ovf->sink(UNPACK_OVF_WINDOWS, 0, ppn_slice("", 0));
    if (ovf->failure.code != PPN_OK)
        (void)XML_StopParser(ovf->parser, XML_FALSE);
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
    XML_SetStartElementHandler(ovf->parser, on_element);
    if (XML_Parse(ovf->parser, (const char *)xml.data, (int)xml.size, XML_TRUE) != XML_STATUS_OK &&
        ovf->failure.code == PPN_OK)
        (void)ppn_fail(&ovf->failure, PPN_ERROR_INVALID,
                       "its OVF descriptor is damaged (line %lu: %s); export it again, or take "
                       "the disk out of the archive and add that",
                       line_of(ovf->parser), XML_ErrorString(XML_GetErrorCode(ovf->parser)));
    *failure = ovf->failure;
    XML_ParserFree(ovf->parser);
    free(ovf);
    return failure->code;
}
