// SPDX-License-Identifier: ISC
#include "node/pool/options.h"

#include <errno.h>
#include <getopt.h>
#include <net/if.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"
#include "lib/input/address.h"
#include "lib/input/name.h"
#include "lib/input/size.h"
#include "lib/input/text.h"
#include "node/pool/guest_range.h"
#include "node/pool/options_file.h"
#include "vm/replica/core/replica_sync.h"

enum { KEY_MAX = 63, VALUE_MAX = 4095, PLACE_MAX = NODE_PATH_MAX + 16 };

_Static_assert((int)NODE_HOST_MAX == (int)INPUT_HOST_MAX, "a host fits");
_Static_assert((int)NODE_TOKEN_MAX == (int)INPUT_INVITE_MAX, "an invite fits");

static const char default_config[] = "/etc/ppn/ppn-node.conf";

_Static_assert(NODE_INTERFACE_MAX + 1 == IF_NAMESIZE, "an interface name is the kernel's");

static enum ppn_error parse_host(const char *key, const char *text, struct node_host *host,
                                 struct ppn_failure *failure)
{
    struct ppn_failure cause;
    *host = (struct node_host){0};
    enum ppn_error error = input_address(text, host->host, &host->port, &cause);
    return error == PPN_OK ? PPN_OK : ppn_fail(failure, error, "%s: %s", key, cause.text);
}

static enum ppn_error parse_listen(const char *value, struct node_host *listen,
                                   struct ppn_failure *failure)
{
    *listen = (struct node_host){0};
    if (input_port(value, &listen->port))
        return PPN_OK;
    enum ppn_error error = parse_host("listen", value, listen, failure);
    if (error == PPN_OK && listen->port == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "listen: '%s' has no port; write ADDR:PORT",
                        value);
    return error;
}

static enum ppn_error parse_label(const char *value, struct node_options *options,
                                  struct ppn_failure *failure)
{
    const char *equals = strchr(value, '=');
    struct ppn_label label = {0};
    if (equals == NULL || (size_t)(equals - value) >= sizeof(label.key))
        return ppn_fail(failure, PPN_ERROR_INVALID, "label: '%s' is not KEY=VALUE", value);
    memcpy(label.key, value, (size_t)(equals - value));
    if (!ppn_name_valid(label.key) || !ppn_label_value_valid(equals + 1))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "label: '%s': keys are a-z, 0-9 and '-', values printable without spaces",
                        value);
    (void)ppn_text_copy(label.value, sizeof(label.value), equals + 1);
    if (options->label_count == PPN_LABELS_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL, "label: at most %d labels", PPN_LABELS_MAX);
    options->labels[options->label_count++] = label;
    return PPN_OK;
}

static enum ppn_error parse_size(const char *key, const char *value, uint64_t *bytes,
                                 struct ppn_failure *failure)
{
    struct ppn_failure cause;
    enum ppn_error error = input_size(value, bytes, &cause);
    return error == PPN_OK ? PPN_OK : ppn_fail(failure, error, "%s: %s", key, cause.text);
}

static enum ppn_error parse_vcpus_per_cpu(const char *value, struct node_options *options,
                                          struct ppn_failure *failure)
{
    size_t digits = strspn(value, "0123456789");
    unsigned long count = digits <= 3 && value[digits] == '\0' ? strtoul(value, NULL, 10) : 0;
    if (count == 0 || count > PPN_VCPUS_PER_CPU_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "vcpus-per-cpu: '%s' is not a whole number from 1 to %d", value,
                        PPN_VCPUS_PER_CPU_MAX);
    options->vcpus_per_cpu = (uint8_t)count;
    return PPN_OK;
}

static enum ppn_error add_open(const char *value, struct node_options *options,
                               struct ppn_failure *failure)
{
    if (options->open_count == NODE_OPEN_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL, "open: at most %d ports", NODE_OPEN_MAX);
    if (!input_port(value, &options->open[options->open_count]))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "open: '%s' is not a port from 1 to 65535; give one per line", value);
    options->open_count++;
    return PPN_OK;
}

static enum ppn_error parse_relay_tcp(const char *value, struct node_options *options,
                                      struct ppn_failure *failure)
{
    options->relay_tcp_port = 0;
    if (strcmp(value, "off") == 0 || input_port(value, &options->relay_tcp_port))
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "relay-tcp: '%s' is neither a port from 1 to 65535 nor off", value);
}

/* The first port is for requests to the relay. At least one more is needed for mailboxes. */
static enum ppn_error parse_relay_ports(const char *value, struct node_options *options,
                                        struct ppn_failure *failure)
{
    char first[8] = {0};
    const char *dash = strchr(value, '-');
    if (dash != NULL && (size_t)(dash - value) < sizeof(first)) {
        memcpy(first, value, (size_t)(dash - value));
        if (input_port(first, &options->relay_port) &&
            input_port(dash + 1, &options->relay_port_last) &&
            options->relay_port_last > options->relay_port &&
            options->relay_port_last - options->relay_port <= NODE_RELAY_PORTS_MAX)
            return PPN_OK;
    }
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "relay-ports: '%s' is not FIRST-LAST, with 1 to %d ports after the first",
                    value, NODE_RELAY_PORTS_MAX);
}

static enum ppn_error parse_choice(const char *key, const char *value, const char *const *words,
                                   int *choice, struct ppn_failure *failure)
{
    for (int i = 0; words[i] != NULL; i++) {
        if (strcmp(words[i], value) == 0) {
            *choice = i;
            return PPN_OK;
        }
    }
    return ppn_fail(failure, PPN_ERROR_INVALID, "%s: '%s' is not among the choices (see --help)",
                    key, value);
}

static enum ppn_error parse_key(const char *key, const char *value,
                                uint8_t bytes[static NODE_PUBLIC_KEY_SIZE],
                                struct ppn_failure *failure)
{
    size_t size = 0;
    if (strlen(value) != 2 * NODE_PUBLIC_KEY_SIZE ||
        sodium_hex2bin(bytes, NODE_PUBLIC_KEY_SIZE, value, strlen(value), NULL, &size, NULL) != 0 ||
        size != NODE_PUBLIC_KEY_SIZE)
        return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_NEXT(SHOW_ADMIN_KEY),
                             "%s: give the 64 digits that \"{next}\" prints", key);
    return PPN_OK;
}

static enum ppn_error add_recovery(const char *value, struct node_options *options,
                                   struct ppn_failure *failure)
{
    if (options->recovery_count == NODE_RECOVERY_KEYS_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID, "recovery-key: at most %d of them",
                        NODE_RECOVERY_KEYS_MAX);
    enum ppn_error error =
        parse_key("recovery-key", value, options->recovery[options->recovery_count], failure);
    options->recovery_count += error == PPN_OK;
    return error;
}

static enum ppn_error parse_token(const char *value, struct node_options *options,
                                  struct ppn_failure *failure)
{
    if (value[0] == '\0')
        return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_NEXT(INVITE),
                             "token: it is empty; give what \"{next}\" printed");
    if (!ppn_text_copy(options->token, sizeof(options->token), value))
        return ppn_fail(failure, PPN_ERROR_INVALID, "token: too long to be a PPN invite");
    return PPN_OK;
}

enum ppn_error node_options_token(const struct node_options *options,
                                  char token[static NODE_TOKEN_MAX + 1],
                                  struct ppn_failure *failure)
{
    token[0] = '\0';
    return options->token[0] == '\0' ? PPN_OK : node_options_invite(options->token, token, failure);
}

static enum ppn_error set_name(const char *key, const char *value, char name[PPN_NAME_MAX + 1],
                               struct ppn_failure *failure)
{
    struct ppn_failure cause;
    if (input_new_name(value, &cause) != PPN_OK)
        return ppn_fail(failure, cause.code, "%s: %s", key, cause.text);
    (void)ppn_text_copy(name, PPN_NAME_MAX + 1, value);
    return PPN_OK;
}

static enum ppn_error set_text(const char *key, const char *value, char *to, size_t capacity,
                               struct ppn_failure *failure)
{
    if (value[0] == '\0' || !ppn_text_copy(to, capacity, value))
        return ppn_fail(failure, PPN_ERROR_INVALID, "%s: empty or longer than %zu characters", key,
                        capacity - 1);
    return PPN_OK;
}

static enum ppn_error add_host(const char *key, const char *value, struct node_host *hosts,
                               uint32_t *count, uint32_t most, struct ppn_failure *failure)
{
    if (*count == most)
        return ppn_fail(failure, PPN_ERROR_FULL, "%s: at most %u of them", key, most);
    enum ppn_error error = parse_host(key, value, &hosts[*count], failure);
    if (error == PPN_OK)
        (*count)++;
    return error;
}

static enum ppn_error set_copies(struct node_options *options, const char *key, const char *value,
                                 struct ppn_failure *failure)
{
    static const char *const words[] = {"no", "yes", NULL};
    int choice = options->copies;
    if (strcmp(key, "copies") == 0) {
        enum ppn_error error = parse_choice(key, value, words, &choice, failure);
        options->copies = choice != 0;
        return error;
    }
    if (input_seconds(value, &options->copy_grace_s) && options->copy_grace_s > 0)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_INVALID, "%s: '%s' is not a time such as 15m or 12h", key,
                    value);
}

static enum ppn_error parse_sync_timeout(const char *value, struct node_options *options,
                                         struct ppn_failure *failure)
{
    enum { LEAST_MS = 2 * WRITE_LOG_HEARTBEAT_MS, MOST_MS = 600 * 1000 };
    uint32_t seconds;
    uint64_t ms = input_seconds(value, &seconds) ? seconds * UINT64_C(1000) : 0;
    if (strcmp(value + strspn(value, "0123456789"), "ms") == 0)
        ms = strtoull(value, NULL, 10);
    if (ms < LEAST_MS || ms > MOST_MS)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "sync-timeout: '%s' is not a time from %dms to 10m, such as 1200ms or 5s",
                        value, LEAST_MS);
    options->sync_timeout_ms = (uint32_t)ms;
    return PPN_OK;
}

static const char *const mesh_words[] = {"auto", "kernel", "userspace", "plain", NULL};
static const char *const level_words[] = {"debug", "info", "warn", "error", NULL};

enum ppn_error node_options_set(struct node_options *o, const char *key, const char *value,
                                struct ppn_failure *failure)
{
    int choice = 0;
    enum ppn_error error;
    if (strcmp(key, "found") == 0)
        return set_name(key, value, o->found, failure);
    if (strcmp(key, "recovery-key") == 0)
        return add_recovery(value, o, failure);
    if (strcmp(key, "admin-key") == 0) {
        error = parse_key(key, value, o->admin_key, failure);
        o->admin_elsewhere = error == PPN_OK;
        return error;
    }
    if (strcmp(key, "guest-range") == 0)
        return node_guest_range_parse(value, &o->guests, failure);
    if (strcmp(key, "name") == 0)
        return set_name(key, value, o->name, failure);
    if (strcmp(key, "seed") == 0)
        return add_host(key, value, o->seeds, &o->seed_count, PPN_SEEDS_MAX, failure);
    if (strcmp(key, "advertise") == 0)
        return add_host(key, value, o->advertise, &o->advertise_count, PPN_ENDPOINTS_MAX, failure);
    if (strcmp(key, "token") == 0)
        return parse_token(value, o, failure);
    if (strcmp(key, "state-dir") == 0)
        return set_text(key, value, o->state_dir, sizeof(o->state_dir), failure);
    if (strcmp(key, "socket") == 0)
        return set_text(key, value, o->socket, sizeof(o->socket), failure);
    if (strcmp(key, "runtime-dir") == 0)
        return set_text(key, value, o->runtime_dir, sizeof(o->runtime_dir), failure);
    if (strcmp(key, "interface") == 0)
        return set_text(key, value, o->interface, sizeof(o->interface), failure);
    if (strcmp(key, "listen") == 0)
        return parse_listen(value, &o->listen, failure);
    if (strcmp(key, "open") == 0)
        return add_open(value, o, failure);
    if (strcmp(key, "label") == 0)
        return parse_label(value, o, failure);
    if (strcmp(key, "relay-ports") == 0)
        return parse_relay_ports(value, o, failure);
    if (strcmp(key, "relay-tcp") == 0)
        return parse_relay_tcp(value, o, failure);
    if (strcmp(key, "transfer-rate") == 0)
        return parse_size(key, value, &o->transfer_rate_bytes, failure);
    if (strcmp(key, "relay-rate") == 0)
        return parse_size(key, value, &o->relay_rate_bytes, failure);
    if (strcmp(key, "memory-reserve") == 0)
        return parse_size(key, value, &o->memory_reserve_bytes, failure);
    if (strcmp(key, "vcpus-per-cpu") == 0)
        return parse_vcpus_per_cpu(value, o, failure);
    if (strcmp(key, "copies") == 0 || strcmp(key, "copy-grace") == 0)
        return set_copies(o, key, value, failure);
    if (strcmp(key, "sync-timeout") == 0)
        return parse_sync_timeout(value, o, failure);
    if (strcmp(key, "mesh") == 0) {
        error = parse_choice(key, value, mesh_words, &choice, failure);
        o->mesh = (enum node_mesh_mode)choice;
        return error;
    }
    if (strcmp(key, "log-level") == 0) {
        error = parse_choice(key, value, level_words, &choice, failure);
        o->log_level = (enum ppn_log_level)choice;
        return error;
    }
    return ppn_fail(
        failure, PPN_ERROR_INVALID,
        "unknown setting '%s'; use an option from ppn-node --help in lowercase, like state-dir",
        key);
}

static void warn(struct node_options *options, const char *place, const char *key, const char *text)
{
    if (options->warning_count < NODE_WARNINGS_MAX) {
        (void)ppn_fail(&options->warnings[options->warning_count], PPN_ERROR_INVALID, "%s%s: %s",
                       place, key, text);
        options->warning_lines[options->warning_count] = options->line;
    }
    options->warning_count++;
}

/* 0.2.0 took these values, and a node may run with them. So they only get a warning. */
static enum ppn_error review(const struct node_options *o, const char *key, const char *value,
                             struct ppn_failure *doubt)
{
    char invite[NODE_TOKEN_MAX + 1];
    if (strcmp(key, "seed") == 0)
        return input_address_plausible(o->seeds[o->seed_count - 1].host, doubt);
    if (strcmp(key, "advertise") == 0)
        return input_address_plausible(o->advertise[o->advertise_count - 1].host, doubt);
    if (strcmp(key, "listen") == 0 && o->listen.host[0] != '\0')
        return input_address_plausible(o->listen.host, doubt);
    if (strcmp(key, "memory-reserve") == 0)
        return input_size_plausible(value, o->memory_reserve_bytes, INPUT_SIZE_MEMORY, doubt);
    if (strcmp(key, "transfer-rate") == 0 && o->transfer_rate_bytes < PPN_DATAGRAM_MAX)
        return input_size_plausible(value, o->transfer_rate_bytes, INPUT_SIZE_MEMORY, doubt);
    if (strcmp(key, "relay-rate") == 0 && o->relay_rate_bytes < PPN_DATAGRAM_MAX)
        return input_size_plausible(value, o->relay_rate_bytes, INPUT_SIZE_MEMORY, doubt);
    if (strcmp(key, "token") != 0 || value[0] == '@')
        return PPN_OK;
    enum ppn_error error = node_options_invite(value, invite, doubt);
    sodium_memzero(invite, sizeof(invite));
    return error;
}

/* `place` comes before each sentence: "FILE:LINE: " or "--". */
static enum ppn_error take(struct node_options *options, const char *place, const char *key,
                           const char *value, struct ppn_failure *failure)
{
    struct ppn_failure cause = {0};
    enum ppn_error error = node_options_set(options, key, value, &cause);
    if (error != PPN_OK)
        return ppn_fail(failure, error, "%s%s", place, cause.text);
    if (review(options, key, value, &cause) != PPN_OK)
        warn(options, place, key, cause.text);
    return PPN_OK;
}

/* Whether a line of `before` gives this setting another value, and it is no list. */
static bool overrides(struct ppn_slice before, const struct input_setting *setting)
{
    struct ppn_slice lists = input_string("seed advertise open label recovery-key");
    struct input_setting other;
    while (lists.size > 0) {
        if (ppn_slice_equal(input_word(&lists), setting->key))
            return false;
    }
    while (before.size > 0) {
        if (input_setting(input_line(&before), &other, NULL) == PPN_OK &&
            ppn_slice_equal(other.key, setting->key) &&
            !ppn_slice_equal(other.value, setting->value))
            return true;
    }
    return false;
}

static enum ppn_error read_line(struct ppn_slice before, struct ppn_slice line, const char *place,
                                struct node_options *options, struct ppn_failure *failure)
{
    char key[KEY_MAX + 1], value[VALUE_MAX + 1];
    struct input_setting setting;
    struct ppn_failure cause = {0};
    if (input_find(input_trim(line), "\r") < input_trim(line).size)
        warn(options, place, "CR", "only LF ends a line; save the file with Unix line ends");
    enum ppn_error error = input_setting(line, &setting, &cause);
    if (error != PPN_OK)
        return error == PPN_ERROR_NOT_FOUND ? PPN_OK
                                            : ppn_fail(failure, error, "%s%s", place, cause.text);
    bool as_written = node_options_path_as_written(&setting);
    (void)input_copy(key, sizeof(key), setting.key); /* a cut one is unknown */
    if (!input_copy(value, sizeof(value), as_written ? setting.written : setting.value))
        return ppn_fail(failure, PPN_ERROR_INVALID, "%sa value can have at most %d characters",
                        place, VALUE_MAX);
    if (as_written)
        warn(options, place, key,
             "the # or the quotes count as part of the path, because that path exists; to make "
             "that clear, put all of it in quotes");
    if (overrides(before, &setting))
        warn(options, place, key, "an earlier line also sets it, and is ignored; remove that line");
    return take(options, place, key, value, failure);
}

static enum ppn_error read_config(const char *path, bool must_exist, struct node_options *options,
                                  struct ppn_failure *failure)
{
    struct node_options_file file;
    enum ppn_error error = node_options_file_read(path, INPUT_SETTINGS_FILE_MAX, &file, failure);
    if (error != PPN_OK)
        return !must_exist && error == PPN_ERROR_NOT_FOUND && errno == ENOENT ? PPN_OK : error;
    if (file.regular && !ppn_text_copy(options->config, sizeof(options->config), path))
        error = ppn_fail(failure, PPN_ERROR_TOO_BIG, "the path %.100s... is too long", path);
    struct ppn_slice rest = ppn_slice(file.bytes, file.size);
    while (error == PPN_OK && rest.size > 0) {
        char place[PLACE_MAX] = "";
        struct ppn_slice before = ppn_slice(file.bytes, file.size - rest.size);
        options->line++;
        if (!options->json)
            (void)snprintf(place, sizeof(place), "%.*s:%u: ", NODE_PATH_MAX, path, options->line);
        error = read_line(before, input_line(&rest), place, options, failure);
    }
    if (error == PPN_OK)
        options->line = 0;
    free(file.bytes);
    return error;
}

enum ppn_error node_options_can_join(const struct node_options *options,
                                     struct ppn_failure *failure)
{
    char invite[NODE_TOKEN_MAX + 1];
    struct ppn_failure cause = {0};
    if (node_options_has_node(options->state_dir))
        return PPN_OK;
    if (options->token[0] != '\0') {
        enum ppn_error error = node_options_token(options, invite, &cause);
        sodium_memzero(invite, sizeof(invite));
        /* The file may come later, or be for root's eyes only. */
        return error == PPN_OK || error == PPN_ERROR_NOT_FOUND
                   ? PPN_OK
                   : ppn_fail(failure, error, "this machine cannot join: %s", cause.text);
    }
    for (uint32_t i = 0; i < options->seed_count; i++) {
        if (input_address_plausible(options->seeds[i].host, NULL) != PPN_ERROR_INVALID)
            return PPN_OK;
    }
    return options->seed_count == 0 ? PPN_OK
                                    : ppn_fail(failure, PPN_ERROR_INVALID,
                                               "this machine cannot join: no seed is an address");
}

enum {
    OPTION_KEYED = 1000,
    OPTION_CONFIG,
    OPTION_REJOIN,
    OPTION_CHECK,
    OPTION_GUARD,
    OPTION_FREE,
    OPTION_HELP,
    OPTION_VERSION
};

static const struct option long_options[] = {
    {"found", required_argument, NULL, OPTION_KEYED},
    {"admin-key", required_argument, NULL, OPTION_KEYED},
    {"recovery-key", required_argument, NULL, OPTION_KEYED},
    {"guest-range", required_argument, NULL, OPTION_KEYED},
    {"seed", required_argument, NULL, OPTION_KEYED},
    {"token", required_argument, NULL, OPTION_KEYED},
    {"name", required_argument, NULL, OPTION_KEYED},
    {"state-dir", required_argument, NULL, OPTION_KEYED},
    {"socket", required_argument, NULL, OPTION_KEYED},
    {"runtime-dir", required_argument, NULL, OPTION_KEYED},
    {"listen", required_argument, NULL, OPTION_KEYED},
    {"advertise", required_argument, NULL, OPTION_KEYED},
    {"interface", required_argument, NULL, OPTION_KEYED},
    {"mesh", required_argument, NULL, OPTION_KEYED},
    {"open", required_argument, NULL, OPTION_KEYED},
    {"label", required_argument, NULL, OPTION_KEYED},
    {"relay-ports", required_argument, NULL, OPTION_KEYED},
    {"relay-tcp", required_argument, NULL, OPTION_KEYED},
    {"relay-rate", required_argument, NULL, OPTION_KEYED},
    {"transfer-rate", required_argument, NULL, OPTION_KEYED},
    {"memory-reserve", required_argument, NULL, OPTION_KEYED},
    {"vcpus-per-cpu", required_argument, NULL, OPTION_KEYED},
    {"copies", required_argument, NULL, OPTION_KEYED},
    {"copy-grace", required_argument, NULL, OPTION_KEYED},
    {"sync-timeout", required_argument, NULL, OPTION_KEYED},
    {"log-level", required_argument, NULL, OPTION_KEYED},
    {"create-pool", required_argument, NULL, OPTION_KEYED},
    {"replicas", required_argument, NULL, OPTION_KEYED},
    {"replica-grace", required_argument, NULL, OPTION_KEYED},
    {"config", required_argument, NULL, OPTION_CONFIG},
    {"rejoin", no_argument, NULL, OPTION_REJOIN},
    {"check-config", no_argument, NULL, OPTION_CHECK},
    {"guard-ports", no_argument, NULL, OPTION_GUARD},
    {"free-ports", no_argument, NULL, OPTION_FREE},
    {"help", no_argument, NULL, OPTION_HELP},
    {"version", no_argument, NULL, OPTION_VERSION},
    {NULL, 0, NULL, 0},
};

/* Returns the key of the setting that an option sets. Three options have a second, standard name.
 * The configuration file accepts only the keys, so that older releases can still read it. */
static const char *key_of(const char *option)
{
    static const char *const keys[][2] = {
        {"create-pool", "found"}, {"replicas", "copies"}, {"replica-grace", "copy-grace"}};

    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (strcmp(option, keys[i][0]) == 0)
            return keys[i][1];
    }
    return option;
}

/* getopt takes the first match of an ambiguous abbreviation if all matches have the same value, so
 * it gets a table in which they differ. */
static int next_option(int argc, char **argv, int *index)
{
    enum { COUNT = sizeof(long_options) / sizeof(long_options[0]) };
    struct option distinct[COUNT];

    for (int i = 0; i < COUNT; i++) {
        distinct[i] = long_options[i];
        distinct[i].val = OPTION_KEYED + i;
    }

    int found = getopt_long(argc, argv, "", distinct, index);
    return found >= OPTION_KEYED ? long_options[*index].val : found;
}

static void set_defaults(struct node_options *options)
{
    *options = (struct node_options){
        .log_level = PPN_LOG_INFO, .copies = true, .copy_grace_s = REPLICA_GRACE_S};
    options->sync_timeout_ms = WRITE_LOG_TIMEOUT_MS;
    (void)ppn_text_copy(options->state_dir, sizeof(options->state_dir), "/var/lib/ppn");
    (void)ppn_text_copy(options->socket, sizeof(options->socket), "/run/ppn/ppn.sock");
    (void)ppn_text_copy(options->interface, sizeof(options->interface), "ppn0");
    options->listen.port = PPN_PORT_PUBLIC;
    options->relay_port = PPN_PORT_RELAY;
    options->relay_port_last = PPN_PORT_RELAY + NODE_RELAY_PORTS_DEFAULT;
    options->relay_tcp_port = PPN_PORT_RELAY_TCP;
    options->relay_rate_bytes = UINT64_C(32) << 20;
}

/* Any of these options on the command line replaces all of them in the file. */
static bool is_first_start(const char *key)
{
    return strcmp(key, "found") == 0 || strcmp(key, "seed") == 0 || strcmp(key, "token") == 0;
}

static void forget_first_start(struct node_options *options)
{
    options->found[0] = options->token[0] = '\0';
    options->found_in_file = false;
    options->seed_count = 0;
}

/* An option on the command line replaces the same option in the file. A list is replaced as a
 * whole. */
static enum ppn_error read_arguments(int argc, char **argv, struct node_options *options,
                                     struct ppn_failure *failure)
{
    bool seen_start = false, seen_advertise = false, seen_label = false, seen_open = false;
    int index = 0, option;
    enum ppn_error error = PPN_OK;
    optind = 1;
    while (error == PPN_OK && (option = next_option(argc, argv, &index)) != -1) {
        if (option != OPTION_KEYED)
            continue;
        const char *key = key_of(long_options[index].name);
        if (is_first_start(key) && !seen_start) {
            seen_start = true;
            forget_first_start(options);
        }
        if (strcmp(key, "advertise") == 0 && !seen_advertise) {
            seen_advertise = true;
            options->advertise_count = 0;
        }
        if (strcmp(key, "label") == 0 && !seen_label) {
            seen_label = true;
            options->label_count = 0;
        }
        if (strcmp(key, "open") == 0 && !seen_open) {
            seen_open = true;
            options->open_count = 0;
        }
        error = take(options, "--", key, optarg, failure);
    }
    return error;
}

/* Two passes: the file first, so that the command line wins. */
enum ppn_error node_options_parse(int argc, char **argv, struct node_options *options,
                                  struct ppn_failure *failure)
{
    const char *config = NULL, *failures = getenv("PPN_FAILURES");
    int index = 0, option;
    set_defaults(options);
    options->json = failures != NULL && strcmp(failures, "json") == 0;
    opterr = 0;
    optind = 1;
    while ((option = next_option(argc, argv, &index)) != -1) {
        if (option == '?')
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "'%s' is unknown or needs a value (see ppn-node --help)",
                            argv[optind - 1]);
        if (option == OPTION_CONFIG)
            config = optarg;
        options->rejoin |= option == OPTION_REJOIN;
        options->check_config |= option == OPTION_CHECK;
        options->guard_ports |= option == OPTION_GUARD;
        options->free_ports |= option == OPTION_FREE;
        options->help |= option == OPTION_HELP;
        options->version |= option == OPTION_VERSION;
    }
    if (optind < argc)
        return ppn_fail(failure, PPN_ERROR_INVALID, "'%s' is not an option (see ppn-node --help)",
                        argv[optind]);
    if (options->help || options->version)
        return PPN_OK;
    enum ppn_error error =
        read_config(config != NULL ? config : default_config, config != NULL, options, failure);
    options->found_in_file = options->found[0] != '\0';
    if (error == PPN_OK)
        error = read_arguments(argc, argv, options, failure);
    if (error == PPN_OK && options->found[0] != '\0' &&
        (options->seed_count > 0 || options->token[0] != '\0'))
        return ppn_fail(
            failure, PPN_ERROR_INVALID,
            "--create-pool creates a new pool, while --seed and --token join one: choose one");
    return error;
}

static const char usage_text[] =
    "usage: ppn-node [--create-pool NAME | --seed HOST[:PORT]...] [options]\n\n"
    "On the first start, use --create-pool, or join a pool with --seed or --token:\n"
    "  --create-pool NAME      create a new pool with this name (also: --found)\n"
    "  --admin-key KEY         for a new pool on a rented machine: the public key of an admin key\n"
    "                          that you keep elsewhere\n"
    "  --recovery-key KEY      for a new pool: a key that can replace lost admin keys (repeatable)\n"
    "  --guest-range RANGE     for a new pool: the IPv4 range for all its VMs\n"
    "                          (default: a random /15 in 10.0.0.0/8)\n"
    "  --seed HOST[:PORT]      join through a machine that is already in the pool (repeatable)\n"
    "  --token @FILE           join using the invite in FILE; no --seed is needed\n"
    "Later starts do not need these options, because the state directory records the pool.\n\n"
    "  --rejoin                give this machine a new identity, keeping its VMs and images;\n"
    "                          add --create-pool, --seed or --token to choose the pool\n\n"
    "  --name NAME             name of this machine in the pool (default: the host name)\n"
    "  --state-dir DIR         where keys, the log and VMs are stored (default: /var/lib/ppn)\n"
    "  --socket PATH           socket that ppn connects to (default: /run/ppn/ppn.sock)\n"
    "  --runtime-dir DIR       tmpfs directory for the keys of encrypted VMs\n"
    "                          (default: the directory \"secret\" next to the socket)\n"
    "  --listen [ADDR:]PORT    UDP and TCP port that other machines connect to (default: 51820)\n"
    "  --advertise HOST[:PORT] public address or DNS name of this machine (repeatable)\n"
    "  --interface NAME        name of the mesh network interface (default: ppn0)\n"
    "  --mesh MODE             auto, kernel, userspace or plain (unencrypted, for test labs only)\n"
    "  --open PORT             open this TCP and UDP port to the rest of the pool (repeatable)\n"
    "  --label KEY=VALUE       set a label on this machine (repeatable; see also ppn set)\n"
    "  --relay-ports FIRST-LAST  UDP ports for the relay; FIRST is the control port\n"
    "                          (default: 51821-52077)\n"
    "  --relay-tcp PORT|off    TCP port for the relay, used where UDP is blocked (default: 443)\n"
    "  --relay-rate SIZE       bytes per second that each machine may send through the relay\n"
    "                          (default: 32M; 0 means no limit)\n"
    "  --transfer-rate SIZE    total bytes per second for sending images and disks\n"
    "                          (default: 0, which means no limit)\n"
    "  --memory-reserve SIZE   memory to reserve for the host, such as 512M\n"
    "  --vcpus-per-cpu N       maximum virtual CPUs per host CPU, across all VMs (default: 4)\n"
    "  --replicas yes|no       whether to store replicas of other machines' VMs\n"
    "                          (default: yes; also: --copies)\n"
    "  --replica-grace TIME    how long to wait for an unreachable replica before creating a\n"
    "                          new one on another machine (default: 15m; also: --copy-grace)\n"
    "  --sync-timeout TIME     how long a VM with --sync waits for its replica before\n"
    "                          continuing without it (default: 1200ms)\n"
    "  --log-level LEVEL       debug, info, warn or error\n"
    "  --config FILE           read KEY = VALUE lines, where KEY is an option without the leading\n"
    "                          dashes; for an option with two names, use the second one\n"
    "                          (default: /etc/ppn/ppn-node.conf if it exists)\n"
    "  --check-config          check the options and the configuration file, then exit\n"
    "  --guard-ports           reserve ppn-node's ports for root until the next reboot, then\n"
    "                          exit; use --free-ports to undo this\n"
    "  --help, --version\n";

const char *node_options_usage(void)
{
    return usage_text;
}
