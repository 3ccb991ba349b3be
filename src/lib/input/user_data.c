// SPDX-License-Identifier: ISC
#include "lib/input/user_data.h"

#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "lib/input/text.h"
#include "lib/input/yaml_error.h"

enum { MIME_SEARCH_SIZE = 4096 }; /* cloud-init searches this far for MIME-Version */

enum form { FORM_UNKNOWN, FORM_CONFIG, FORM_BARE_CONFIG, FORM_ARCHIVE, FORM_SCRIPT, FORM_OTHER };

/* The first match counts, so a longer header must come before its prefix. */
static const struct {
    const char *start;
    enum form form;
} headers[] = {{"#cloud-config-archive", FORM_ARCHIVE}, {"#cloud-config-jsonp", FORM_OTHER},
               {"#cloud-config", FORM_CONFIG},          {"#!", FORM_SCRIPT},
               {"#cloud-boothook", FORM_SCRIPT},        {"#include", FORM_OTHER},
               {"#part-handler", FORM_OTHER},           {"## template: jinja", FORM_OTHER}};

/* Settings of cloud-init's modules. Any one of them shows that a file is meant as a
 * cloud-config. */
static const char config_keys[] =
    "ansible apk_repos apt apt_pipelining bootcmd ca_certs ca-certs chef chpasswd disable_root "
    "disk_setup final_message fqdn fs_setup groups growpart hostname keyboard locale lxd "
    "manage_etc_hosts manage_resolv_conf mounts ntp output package_reboot_if_required "
    "package_update package_upgrade packages password phone_home power_state preserve_hostname "
    "puppet random_seed resize_rootfs resolv_conf rh_subscription rsyslog runcmd salt_minion snap "
    "ssh_authorized_keys ssh_deletekeys ssh_import_id ssh_keys ssh_pwauth swap system_info "
    "timezone ubuntu_pro user users vendor_data wireguard write_files yum_repos zypper";

static bool sets_config_key(struct ppn_slice line)
{
    struct ppn_slice keys = input_string(config_keys);
    size_t colon = input_find(line, ":");
    while (colon < line.size && keys.size > 0) {
        if (ppn_slice_equal(input_unquote(ppn_slice(line.data, colon)), input_word(&keys)))
            return true;
    }
    return false;
}

static enum form form_of(struct ppn_slice text)
{
    struct ppn_slice start = input_trim(text);
    for (size_t i = 0; i < sizeof(headers) / sizeof(headers[0]); i++) {
        if (input_begins(start, headers[i].start))
            return headers[i].form;
    }
    /* The header of another reader, such as #alpine-config, must stay the first line. */
    struct ppn_slice first = input_word(&start);
    if (input_begins(first, "#ps1") ||
        (input_begins(first, "#") && input_find(first, "-config") < first.size))
        return FORM_UNKNOWN;
    while (text.size > 0) {
        struct ppn_slice line = input_line(&text);
        if (sets_config_key(line) || input_begins(line, "#cloud-config") ||
            input_begins(line, "# cloud-config"))
            return FORM_BARE_CONFIG;
    }
    return FORM_UNKNOWN;
}

static enum ppn_error explain_yaml(const yaml_parser_t *parser, struct ppn_slice text,
                                   struct input_user_data *data, struct ppn_failure *failure)
{
    struct ppn_failure why;
    enum ppn_error error = input_yaml_error(parser, text, &data->line, &why);
    if (error != PPN_ERROR_INVALID)
        return ppn_fail(failure, error, "%s", why.text);
    /* cloud-init's parser accepts "[a:, b]", and libyaml does not. */
    if (strcmp(parser->problem, "found unexpected ':'") == 0) {
        (void)ppn_fail(
            &data->note, PPN_ERROR_INVALID,
            "the YAML was checked only up to this ':'; put the word that contains it in quotes");
        return PPN_OK;
    }
    /* Nor does libyaml accept a block whose text begins with a tab, or JSON's pairs of \u
     * escapes. */
    if (strcmp(parser->problem, "found a tab character where an indentation space is expected") ==
            0 ||
        strcmp(parser->problem, "found invalid Unicode character escape code") == 0) {
        (void)ppn_fail(&data->note, PPN_ERROR_INVALID, "the YAML was checked only up to here (%s)",
                       parser->problem);
        return PPN_OK;
    }
    return ppn_fail(failure, error, "%s", why.text);
}

static struct ppn_slice scalar(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE
               ? ppn_slice(node->data.scalar.value, node->data.scalar.length)
               : ppn_slice("", 0);
}

/* YAML readers silently keep the last of two equal keys. */
static void note_keys(yaml_document_t *document, const yaml_node_t *map,
                      struct input_user_data *data)
{
    const yaml_node_pair_t *start = map->data.mapping.pairs.start;
    for (const yaml_node_pair_t *pair = start; pair < map->data.mapping.pairs.top; pair++) {
        const yaml_node_t *key = yaml_document_get_node(document, pair->key);
        struct ppn_slice name = scalar(key);
        if (name.size == 0 || input_begins(name, "<<"))
            continue;
        for (const yaml_node_pair_t *other = start; other < pair; other++) {
            const yaml_node_t *first = yaml_document_get_node(document, other->key);
            if (!ppn_slice_equal(name, scalar(first)))
                continue;
            data->line = (uint32_t)key->start_mark.line + 1;
            (void)ppn_fail(
                &data->note, PPN_ERROR_INVALID,
                "'%.60s' is also in line %zu, which cloud-init then ignores; merge the two",
                (const char *)name.data, first->start_mark.line + 1);
            return;
        }
    }
}

static enum ppn_error check_document(yaml_document_t *document, enum form form,
                                     struct input_user_data *data, struct ppn_failure *failure)
{
    const yaml_node_t *root = yaml_document_get_root_node(document);
    if (root == NULL || (root->type == YAML_SCALAR_NODE && scalar(root).size == 0))
        return PPN_OK;
    if (root->type != (form == FORM_ARCHIVE ? YAML_SEQUENCE_NODE : YAML_MAPPING_NODE)) {
        data->line = (uint32_t)root->start_mark.line + 1;
        return ppn_fail(failure, PPN_ERROR_INVALID, "%s",
                        form == FORM_ARCHIVE
                            ? "an archive must be a list; begin each part with \"- \""
                            : "a cloud-config has lines like \"packages: [git]\", with a space "
                              "after the colon; a script begins with #!/bin/sh");
    }
    for (const yaml_node_t *node = root; node < document->nodes.top; node++) {
        if (node->type == YAML_MAPPING_NODE && data->note.text[0] == '\0')
            note_keys(document, node, data);
    }
    return PPN_OK;
}

static enum ppn_error check_documents(yaml_parser_t *parser, struct ppn_slice text, enum form form,
                                      struct input_user_data *data, struct ppn_failure *failure)
{
    yaml_document_t document;
    if (!yaml_parser_load(parser, &document))
        return explain_yaml(parser, text, data, failure);
    enum ppn_error error = check_document(&document, form, data, failure);
    yaml_document_delete(&document);
    if (error != PPN_OK)
        return error;
    if (!yaml_parser_load(parser, &document))
        return explain_yaml(parser, text, data, failure);
    if (yaml_document_get_root_node(&document) != NULL) {
        data->line = (uint32_t)document.start_mark.line + 1;
        error = ppn_fail(failure, PPN_ERROR_INVALID,
                         "a second YAML document begins, and cloud-init reads neither; remove "
                         "the ---");
    }
    yaml_document_delete(&document);
    return error;
}

static enum ppn_error check_yaml(struct ppn_slice text, enum form form,
                                 struct input_user_data *data, struct ppn_failure *failure)
{
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    yaml_parser_set_input_string(&parser, text.data, text.size);
    enum ppn_error error = check_documents(&parser, text, form, data, failure);
    yaml_parser_delete(&parser);
    size_t odd = input_find(text, "\n\xc2\xa0");
    if (error == PPN_OK && odd < text.size) {
        data->line = input_line_at(text, odd + 1);
        (void)ppn_fail(&data->note, PPN_ERROR_INVALID,
                       "this line begins with a no-break space, which does not indent it; use "
                       "plain spaces");
    }
    return error;
}

static enum ppn_error keep(const char *header, struct ppn_slice body, struct input_user_data *data,
                           struct ppn_failure *failure)
{
    struct ppn_writer out = ppn_writer(data->bytes, sizeof(data->bytes));
    ppn_write(&out, input_string(header));
    ppn_write(&out, body);
    data->size = out.size;
    if (!out.overflow)
        return PPN_OK;
    data->line = 0;
    return ppn_fail(failure, PPN_ERROR_TOO_BIG,
                    "user-data can have at most %d KiB; compress it with gzip, or let the guest "
                    "fetch it with #include",
                    PPN_USER_DATA_MAX / 1024);
}

/* If the first line ends in a plain LF, the script keeps its bytes: a CR may be on purpose. */
static struct ppn_slice script_of(struct ppn_slice file, struct ppn_slice text)
{
    struct ppn_slice script = input_skip_mark(file);
    if (input_is_utf16(file) || input_find(script, "\r") < input_find(script, "\n"))
        script = text;
    return input_after(script, (size_t)(input_trim(script).data - script.data));
}

static enum ppn_error read_text(struct ppn_slice file, struct ppn_slice text,
                                struct input_user_data *data, struct ppn_failure *failure)
{
    enum form form = form_of(text);
    if (form == FORM_UNKNOWN) {
        data->line = 1;
        (void)ppn_fail(&data->note, PPN_ERROR_INVALID,
                       "cloud-init will ignore this file; for cloud-init, begin it with "
                       "#cloud-config or #!/bin/sh");
        return keep("", file, data, failure);
    }
    bool yaml = form != FORM_SCRIPT && form != FORM_OTHER;
    if (input_utf8_size(text) < text.size) {
        data->line = input_line_at(text, input_utf8_size(text));
        (void)ppn_fail(yaml ? failure : &data->note, PPN_ERROR_INVALID,
                       "this line is not UTF-8, so cloud-init cannot read the file; save it as "
                       "UTF-8, or convert it: iconv -f WINDOWS-1252 -t UTF-8");
        if (yaml)
            return PPN_ERROR_INVALID;
    }
    if (!yaml)
        return keep("", script_of(file, text), data, failure);
    if (form == FORM_BARE_CONFIG)
        (void)ppn_fail(&data->note, PPN_ERROR_INVALID,
                       "the first line is not #cloud-config, so it was added");
    enum ppn_error error =
        keep(form == FORM_BARE_CONFIG ? "#cloud-config\n" : "", text, data, failure);
    if (error != PPN_OK)
        return error;
    /* A warning from the YAML check takes precedence over the note about the added line. */
    struct ppn_failure added = data->note;
    data->note.text[0] = '\0';
    struct ppn_failure why = {0};
    error = check_yaml(text, form, data, &why);
    /* it may be meant for another program */
    if (error == PPN_ERROR_INVALID && form == FORM_BARE_CONFIG) {
        (void)ppn_fail(
            &data->note, PPN_ERROR_INVALID,
            "cloud-init will ignore this file: it does not begin with #cloud-config, and %s",
            why.text);
        return keep("", file, data, failure);
    }
    if (error != PPN_OK && failure != NULL)
        *failure = why;
    if (data->note.text[0] == '\0')
        data->note = added;
    return error;
}

static bool is_mime(struct ppn_slice file)
{
    struct ppn_slice head =
        ppn_slice(file.data, file.size < MIME_SEARCH_SIZE ? file.size : MIME_SEARCH_SIZE);
    return !input_begins(head, "#") && input_find(head, "mime-version:") < head.size;
}

enum ppn_error input_user_data(struct ppn_slice file, struct input_user_data *data,
                               struct ppn_failure *failure)
{
    data->size = data->line = 0;
    data->note = (struct ppn_failure){0};
    if (file.size == 0) {
        (void)ppn_fail(&data->note, PPN_ERROR_INVALID, "it is empty, so the VM gets no user-data");
        return PPN_OK;
    }
    if (input_begins(file, "\x1f\x8b") || is_mime(input_skip_mark(file)))
        return keep("", input_skip_mark(file), data, failure);
    size_t capacity = INPUT_TEXT_GROWTH * file.size;
    struct ppn_writer text = ppn_writer(malloc(capacity), capacity);
    if (text.data == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    struct ppn_failure cause;
    enum ppn_error error = input_text(file, &text, &cause) == PPN_OK
                               ? read_text(file, ppn_written(&text), data, failure)
                               : ppn_fail(failure, PPN_ERROR_INVALID, "the file %s", cause.text);
    free(text.data);
    return error;
}
