// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "lib/base/host.h"
#include "lib/input/address.h"
#include "lib/input/certificate.h"
#include "lib/input/file_name.h"
#include "lib/input/invite.h"
#include "lib/input/name.h"
#include "lib/input/secret.h"
#include "lib/input/setting.h"
#include "lib/input/size.h"
#include "lib/input/ssh_key.h"
#include "lib/input/text.h"

/* The node parses ppn's output again, and must find the same key. */
static void read_keys(struct ppn_slice text)
{
    struct input_ssh_reader reader = {.rest = text};
    struct input_ssh_key key, again;
    enum ppn_error error;
    while ((error = input_ssh_next(&reader, &key, NULL)) != PPN_ERROR_NOT_FOUND) {
        if (error != PPN_OK)
            continue;
        struct input_ssh_reader node = {.rest = input_string(key.text)};
        PPN_ASSERT(input_utf8_size(node.rest) == node.rest.size);
        PPN_ASSERT(input_ssh_next(&node, &again, NULL) == PPN_OK);
        PPN_ASSERT(again.key_size == key.key_size &&
                   memcmp(again.text, key.text, key.key_size) == 0);
        PPN_ASSERT(input_ssh_next(&node, &again, NULL) == PPN_ERROR_NOT_FOUND);
    }
}

static enum ppn_error ends_in_z(const char *invite, struct ppn_failure *failure)
{
    (void)failure;
    return invite[0] != '\0' && invite[strlen(invite) - 1] == 'z' ? PPN_OK : PPN_ERROR_INVALID;
}

static void read_value(struct ppn_slice value)
{
    char text[512], host[INPUT_HOST_MAX + 1], name[PPN_NAME_MAX + 1];
    uint64_t bytes;
    uint16_t port;
    (void)input_copy(text, sizeof(text), value);
    if (input_size(text, &bytes, NULL) == PPN_OK)
        PPN_ASSERT(input_size_plausible(text, bytes, INPUT_SIZE_DISK, NULL) == PPN_OK ||
                   bytes < 1U << 20);
    if (input_address(text, host, &port, NULL) == PPN_OK &&
        input_address_plausible(host, NULL) == PPN_OK)
        PPN_ASSERT(host[0] != '-' && strstr(text, host) != NULL);
    if (ppn_host_check_stored(text, NULL) != PPN_OK)
        PPN_ASSERT(ppn_host_check(text, NULL) != PPN_OK);
    if (input_new_name(text, NULL) == PPN_OK)
        PPN_ASSERT(input_known_name(text, name) && strcmp(name, text) == 0);
    else if (input_known_name(text, name))
        PPN_ASSERT(ppn_name_valid(name));
}

static void read_secret(struct ppn_slice file)
{
    static char pem[INPUT_CERTIFICATE_MAX + 1];
    char line[INPUT_SECRET_MAX + 1], spelling[sizeof(line)];
    if (input_certificate(file, pem, NULL) == PPN_OK)
        PPN_ASSERT(input_utf8_size(input_string(pem)) == strlen(pem));
    if (input_secret_line(file, line, NULL) != PPN_OK)
        return;
    for (unsigned cursor = 0; input_secret_spelling(line, &cursor, spelling, sizeof(spelling));)
        PPN_ASSERT(spelling[0] != '\0' && strchr(spelling, '\n') == NULL &&
                   input_utf8_size(input_string(spelling)) == strlen(spelling));
    (void)input_secret_trim(line);
    PPN_ASSERT(!input_secret_trim(line));
}

static void read_file_name(struct ppn_slice bytes)
{
    char name[256], text[sizeof(name) * INPUT_FILE_NAME_GROWTH], again[sizeof(name)];
    (void)snprintf(name, sizeof(name), "%.*s", (int)bytes.size, (const char *)bytes.data);
    PPN_ASSERT(input_file_name_escape(name, text, sizeof(text)));
    PPN_ASSERT(input_utf8_size(input_string(text)) == strlen(text));
    PPN_ASSERT(input_file_name_unescape(text, again, sizeof(again)) && strcmp(name, again) == 0);
    PPN_ASSERT(input_file_name_for_windows(name, (unsigned)bytes.size % 3, text, sizeof(text)));
    PPN_ASSERT(input_utf8_size(input_string(text)) == strlen(text) && !strpbrk(text, ":\\\n"));
}

/* Each input goes to all the readers that need no library. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char invite[INPUT_INVITE_MAX + 1];
    struct input_setting setting;
    uint32_t line;
    struct ppn_slice file = ppn_slice(data, size);
    struct ppn_writer text = ppn_writer(malloc(INPUT_TEXT_GROWTH * size), INPUT_TEXT_GROWTH * size);
    enum ppn_error error = input_text(file, &text, NULL);
    PPN_ASSERT(!text.overflow);
    PPN_ASSERT(input_is_utf16(file) ? input_utf8_size(ppn_written(&text)) == text.size
                                    : error == PPN_OK);
    read_keys(ppn_written(&text));
    read_secret(file);
    read_file_name(file);
    if (input_invite(ppn_written(&text), ends_in_z, invite, &line, NULL) == PPN_OK)
        PPN_ASSERT(input_begins(input_string(invite), "ppn1-") && line > 0);
    free(text.data);
    while (file.size > 0) {
        if (input_setting(input_line(&file), &setting, NULL) == PPN_OK)
            read_value(setting.value);
    }
    return 0;
}
