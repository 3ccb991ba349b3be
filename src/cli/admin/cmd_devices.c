// SPDX-License-Identifier: ISC
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <net/if.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pool/admission/explain.h"
#include "lib/model/endpoint.h"
#include "lib/base/host.h"
#include "lib/base/json.h"
#include "lib/base/limits.h"
#include "lib/base/name.h"
#include "cli/admin/cli_device.h"
#include "cli/admin/cli_people.h"
#include "cli/admin/device_unlock.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_device.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_qr.h"
#include "cli/common/cli_task.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_effects.h"
#include "lib/host/os_release.h"
#include "lib/input/text.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_public.h"

/* Phones and laptops without PPN. Their private key is generated here and appears only in the
 * printed settings. */

enum { CONFIG_MAX = 1024, PAGE_MAX = 32 };

struct asked {
    struct cli_keys keys;
    const char *name, *via, *file, *endpoint, *person;
    enum admission_may may;
    bool yes;
};

/* The member where the tunnel ends. */
struct place {
    char name[PPN_NAME_MAX + 1];
    char endpoint[CLI_ENDPOINT_MAX];
    bool rented;
    char page[PAGE_MAX]; /* "": the device has no right */
    bool locked;         /* device_unlock.h */
    uint64_t person;     /* whose device it is; 0: nobody's */
    bool vpn;            /* it ends at the pool's VPN, which has this key, and at no one member */
    uint8_t vpn_key[ADMISSION_WG_KEY_SIZE];
    bool relayed, office_only;
    char relay[PPN_NAME_MAX + 1]; /* one that could carry the VPN, or "" */
    bool sealed; /* the device can be trusted: its key is made, and its tunnel ends, on sealed machines */
};

/* ---- the member ---- */

/* The first public address, as WireGuard writes it; false: it has none. */
static bool public_endpoint(const json_t *node, char text[static CLI_ENDPOINT_MAX])
{
    const json_t *first = json_array_get(json_object_get(node, "public_endpoints"), 0);
    const char *address = cli_text(first, "address");
    bool ipv6 = strchr(address, ':') != NULL;
    (void)snprintf(text, CLI_ENDPOINT_MAX, "%s%s%s:%lld", ipv6 ? "[" : "", address, ipv6 ? "]" : "",
                   (long long)cli_number(first, "port", 0));
    return address[0] != '\0';
}

const json_t *cli_device_node(const json_t *nodes, const char *via, bool is_found)
{
    char endpoint[CLI_ENDPOINT_MAX];
    const json_t *node, *found = NULL;
    size_t index;
    int best = is_found ? -1 : 1;
    json_array_foreach(nodes, index, node)
    {
        int rank = 2 * public_endpoint(node, endpoint) + cli_flag(node, "self");
        if (via != NULL) {
            found = cli_node_meant(node, via) ? node : found;
        } else if (rank > best && (cli_take_rights(node) & PPN_RIGHT_RENTED) == 0) {
            found = node;
            best = rank;
        }
    }
    return found;
}

void cli_device_endpoint(const char *host, char endpoint[static CLI_ENDPOINT_MAX])
{
    const char *colon = strchr(host, ':');
    bool bare6 = host[0] != '[' && colon != NULL && strchr(colon + 1, ':') != NULL;
    bool port = host[0] == '[' ? strstr(host, "]:") != NULL : colon != NULL && !bare6;
    char rest[8] = "";
    if (!port)
        (void)snprintf(rest, sizeof(rest), ":%d", PPN_PORT_PUBLIC);
    (void)snprintf(endpoint, CLI_ENDPOINT_MAX, "%s%s%s%s", bare6 ? "[" : "", host, bare6 ? "]" : "",
                   rest);
}

bool cli_device_endpoint_valid(const char *endpoint)
{
    static const char name[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    bool ipv6 = endpoint[0] == '[';
    const char *end = ipv6 ? "]:" : ":", *host = endpoint + ipv6;
    size_t size = strspn(host, ipv6 ? "0123456789abcdefABCDEF:." : name);
    uint32_t port;
    return size > 0 && size <= UINT8_MAX && strncmp(host + size, end, strlen(end)) == 0 &&
           cli_parse_count(host + size + strlen(end), 1, UINT16_MAX, &port) &&
           ppn_host_check(endpoint, NULL) == PPN_OK;
}

/* The node must see the VMs of all machines to tell which are the person's. */
static int find_person(struct cli *cli, const char *who, const json_t *node, struct place *place)
{
    int code = CLI_OK;
    json_t *person = cli_person_find(cli, who, &code);
    place->person = cli_person_id(person);
    json_decref(person);
    if (code != CLI_OK || place->vpn)
        return code;
    if (!place->rented && (cli_take_rights(node) & PPN_RIGHT_OPERATE) != 0)
        return CLI_OK;

    (void)fprintf(stderr,
                  "ppn device: %s is rented or does not have the `operate` permission, so it cannot "
                  "serve a person's device; choose one of your own machines with --via\n",
                  place->name);
    return CLI_REFUSED;
}

/* `host` replaces the VPN's usual endpoint. The floating address bypasses the relay and the router,
 * so its port is the VPN's own. */
static void take_vpn_endpoint(const json_t *vpn, const char *host, struct place *place)
{
    const char *usual = cli_text(vpn, "endpoint");
    const char *relay = json_string_value(json_array_get(json_object_get(vpn, "relays"), 0));
    bool in_office = host != NULL && strcmp(host, cli_text(vpn, "address")) == 0;

    place->office_only =
        host != NULL ? in_office || os_host_is_private(host) : cli_flag(vpn, "office_only");
    place->relayed = cli_flag(vpn, "relayed") && !in_office;
    (void)ppn_text_copy(place->relay, sizeof(place->relay), relay != NULL ? relay : "");

    if (in_office)
        (void)snprintf(place->endpoint, sizeof(place->endpoint), "%s:%d", host, PPN_PORT_PUBLIC - 1);
    else
        (void)snprintf(place->endpoint, sizeof(place->endpoint), "%s%s", host != NULL ? host : usual,
                       host != NULL && strchr(host, ':') == NULL ? strrchr(usual, ':') : "");
}

/* False: the VPN is off, or this node does not know it. */
static bool find_vpn(struct cli *cli, const char *host, struct place *place)
{
    json_auto_t *vpn = cli_fetch(cli, "/v1/vpn");
    size_t size = 0;
    const char *key = cli_text(vpn, "public_key"), *usual = cli_text(vpn, "endpoint");
    const char *port = strrchr(usual, ':');
    place->vpn = sodium_base642bin(place->vpn_key, sizeof(place->vpn_key), key, strlen(key), NULL,
                                   &size, NULL, sodium_base64_VARIANT_ORIGINAL) == 0 &&
                 size == sizeof(place->vpn_key) && port != NULL;
    if (place->vpn)
        take_vpn_endpoint(vpn, host, place);
    (void)ppn_text_copy(place->name, sizeof(place->name), "the VPN");
    return place->vpn;
}

static int refuse_endpoint(struct cli *cli, const char *endpoint)
{
    struct ppn_failure failure;
    if (ppn_host_check(endpoint, &failure) != PPN_OK)
        return cli_usage(cli, "the endpoint %s", failure.text);
    return cli_usage(cli, "the endpoint is not a host name or address; use --endpoint HOST[:PORT]");
}

/* An error counts as no. */
static bool has_authority(struct cli *cli)
{
    json_auto_t *sealing = cli_fetch(cli, "/v1/sealing");
    return cli_flag(sealing, "authority");
}

/* This machine's address in its own network. False: it has none. */
static bool own_endpoint(struct cli *cli, char text[static CLI_ENDPOINT_MAX])
{
    int code = CLI_OK;
    json_auto_t *status = cli_call(cli, API_GET, "/v1/status", NULL, NULL, &code);
    json_auto_t *node =
        json_pack("{s:O*}", "public_endpoints", json_object_get(status, "endpoints"));
    return public_endpoint(node, text);
}

static const json_t *own_node(const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        if (cli_flag(json_array_get(nodes, i), "self"))
            return json_array_get(nodes, i);
    }
    return NULL;
}

static int find_place(struct cli *cli, const struct asked *asked, struct place *place)
{
    int code = CLI_OK;
    bool trustable = asked->may == ADMISSION_MAY_OWNER && has_authority(cli);
    if (asked->via == NULL && !trustable && find_vpn(cli, asked->endpoint, place)) {
        if (!cli_device_endpoint_valid(place->endpoint))
            return refuse_endpoint(cli, place->endpoint);
        return asked->person != NULL ? find_person(cli, asked->person, NULL, place) : CLI_OK;
    }
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/nodes", NULL, NULL, &code);
    if (answer == NULL)
        return code;
    const json_t *nodes = json_object_get(answer, "nodes");
    const json_t *node = trustable && asked->via == NULL
                             ? own_node(nodes)
                             : cli_device_node(nodes, asked->via, asked->endpoint != NULL);
    place->sealed =
        trustable && strcmp(cli_text(json_object_get(node, "sealing"), "state"), "sealed") == 0;
    bool has_endpoint = public_endpoint(node, place->endpoint) ||
                        (place->sealed && cli_flag(node, "self") && own_endpoint(cli, place->endpoint));
    (void)ppn_text_copy(place->name, sizeof(place->name), cli_text(node, "name"));
    place->rented = (cli_take_rights(node) & PPN_RIGHT_RENTED) != 0;
    if (asked->endpoint != NULL) {
        cli_device_endpoint(asked->endpoint, place->endpoint);
        has_endpoint = true;
    }
    place->office_only = has_endpoint && os_host_is_private(place->endpoint);
    if (node == NULL && asked->via != NULL) {
        (void)cli_fail(cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES),
                       "no member is called %s; see {next}", asked->via);
        code = CLI_NOT_FOUND;
    } else if (node == NULL || !has_endpoint) {
        (void)cli_fail(cli, PPN_ERROR_UNREACHABLE,
                       PPN_NEXT_OR(PPN_STEP(ADVERTISE), PPN_STEP(VPN_ON)),
                       "%s public address, so no device could connect. Forward UDP port 51820 from "
                       "your router to one of your machines, and run {next} there with the "
                       "router's public address or name. If the pool has a relay, use the VPN "
                       "instead, which needs no router changes: {other}",
                       node == NULL ? "none of your machines has a" : "that machine has no");
        code = CLI_REFUSED;
    } else if (!cli_device_endpoint_valid(place->endpoint)) {
        code = refuse_endpoint(cli, place->endpoint);
    } else if (asked->person != NULL) {
        code = find_person(cli, asked->person, node, place);
    }
    return code;
}

/* ---- its settings ---- */

void cli_device_address(const uint8_t address[static 16], char text[static INET6_ADDRSTRLEN])
{
    bool ipv4 = ppn_address_is_ipv4(address);
    (void)inet_ntop(ipv4 ? AF_INET : AF_INET6, address + (ipv4 ? 12 : 0), text, INET6_ADDRSTRLEN);
}

static void key_text(const uint8_t key[static ADMISSION_WG_KEY_SIZE], char text[static 48])
{
    sodium_bin2base64(text, 48, key, ADMISSION_WG_KEY_SIZE, sodium_base64_VARIANT_ORIGINAL);
}

static void ipv4_text(uint32_t address, char text[static 16])
{
    (void)snprintf(text, 16, "%u.%u.%u.%u", address >> 24, address >> 16 & 255, address >> 8 & 255,
                   address & 255);
}

/* Writes the settings in the format of the WireGuard app and wg-quick. */
static void write_config(const struct admission *log, struct admission_device device,
                         const struct place *place, const uint8_t secret[static 32],
                         char config[static CONFIG_MAX])
{
    (void)admission_device_person(log, &device);
    const struct admission_member *member = admission_member_by_id(log, &device.node);
    const struct admission_range range = admission_guest_range(log);
    uint8_t ipv4[16], ipv6[16], network6[16];
    char own4[INET6_ADDRSTRLEN], own6[INET6_ADDRSTRLEN], guests6[INET6_ADDRSTRLEN];
    char private[48], public[48], first[16], dns[16], address[INET6_ADDRSTRLEN + 8] = "";
    admission_device_addresses(log, &device, ipv4, ipv6);
    admission_guest_network(admission_member_at(log, 0)->address, network6);
    cli_device_address(ipv4, own4);
    cli_device_address(ipv6, own6);
    cli_device_address(network6, guests6);
    if (ppn_address_is_ipv4(ipv4))
        (void)snprintf(address, sizeof(address), "%s/32, ", own4);
    ipv4_text(range.address, first);
    ipv4_text(range.address + 1, dns);
    key_text(secret, private);
    key_text(place->vpn ? place->vpn_key : member->wg_key, public);
    /* WireGuard's default MTU is too large for some cloud networks, and the apps do not probe it. */
    const char *mtu = place->relayed ? "MTU = 1280\n" : "";
    (void)snprintf(config, CONFIG_MAX,
                   "[Interface]\nPrivateKey = %s\nAddress = %s%s/128\nDNS = %s, ppn\n%s\n"
                   "[Peer]\nPublicKey = %s\nAllowedIPs = %s/%u, %s/48\nEndpoint = %s\n"
                   "PersistentKeepalive = 25\n",
                   private, address, own6, dns, mtu, public, first, range.bits, guests6,
                   place->endpoint);
    sodium_memzero(private, sizeof(private));
}

/* Where devices find the page. The node knows whether a VM has its name. */
static void page_text(struct cli *cli, const struct admission *log, char text[static PAGE_MAX])
{
    struct api_client_call call = {.method = API_GET, .target = "/v1/devices"};
    struct api_client_failure failure;
    char address[16], *answer = NULL;
    ipv4_text(admission_guest_range(log).address + 1, address);
    bool answered = api_client_do(cli_api(cli), &call, &answer, &failure) == PPN_OK;
    json_auto_t *json = answered ? json_loads(answer, 0, NULL) : NULL;
    bool taken = answered && strcmp(cli_text(json, "page"), "http://pool.ppn") != 0;
    (void)snprintf(text, PAGE_MAX, "http://%s", taken ? address : "pool.ppn");
    free(answer);
}

/* Says what the device may do, and what stands in its way. */
static void tell_right(struct cli *cli, const struct admission *log,
                       const struct admission_device *device, enum admission_may may, bool locked)
{
    const struct admission_member *member = admission_member_by_id(log, &device->node);
    char page[PAGE_MAX];
    page_text(cli, log, page);
    if (!cli->json && may == ADMISSION_MAY_NOTHING)
        (void)printf("%s has no access to the web UI\n", device->name);
    else if (!cli->json && may == ADMISSION_MAY_OWNER)
        (void)printf(
            "%s is an owner device%s: open %s on it within a day, and create its passkey\n",
            device->name, locked ? " once it is unlocked" : "", page);
    else if (!cli->json)
        (void)printf("%s may %s%s: open %s on it\n", device->name, admission_may_name(may),
                     locked ? " once it is unlocked" : "", page);
    if (may == ADMISSION_MAY_NOTHING || member == NULL)
        return;
    (void)fflush(stdout);
    if ((member->rights & PPN_RIGHT_OPERATE) == 0)
        (void)fprintf(
            stderr,
            "%s does not have the `operate` permission, so %s sees only that machine's VMs\n",
            member->name, device->name);
}

static int sign_right(struct cli *cli, struct cli_admin *admin,
                      const struct admission_device_state *found, enum admission_may may,
                      bool *locked)
{
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS, .as.rights.rights = may};
    char id[PPN_HEX_MAX];
    memcpy(entry.as.rights.node.bytes, found->id.bytes, sizeof(found->id.bytes));
    ppn_hex(found->id.bytes, sizeof(found->id.bytes), id);
    int code = cli_admin_sign(cli, admin, &entry);
    if (code == CLI_OK && may >= ADMISSION_MAY_OPERATE)
        *locked = !cli_device_unlock_or_warn(cli, id, found->device.name);
    return code;
}

/* wg-quick names the interface after the file. */
static void check_file_name(const char *path)
{
    const char *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;
    const char *ending = strrchr(name, '.');
    if (ending == NULL || strcmp(ending, ".conf") != 0 || ending == name || ending - name >= IFNAMSIZ ||
        !input_only(input_string(name), INPUT_LETTERS INPUT_DIGITS "_=+.-"))
        (void)printf("First rename the file, for example to ppn.conf: wg-quick accepts only names "
                     "with at most %d characters from a-z, A-Z, 0-9 and _=+.- before .conf\n",
                     IFNAMSIZ - 1);
}

static void warn_office_only(struct cli *cli, const struct asked *asked, const struct place *place)
{
    (void)fflush(stdout);
    (void)fprintf(stderr, "%s will work only inside the office, because %s is a local address.\n",
                  asked->name, place->endpoint);
    if (asked->endpoint == NULL && !place->sealed)
        cli_advise(cli, stderr,
                   place->relay[0] != '\0' ? PPN_NEXT(VPN_RELAY, place->relay) : PPN_NEXT(VPN_ENDPOINT),
                   "For remote access, use {next}, and then add the device again.");
}

static int hand_over(struct cli *cli, const struct asked *asked, const struct place *place,
                     const char *config, int file)
{
    size_t size = strlen(config);
    if (asked->file != NULL && write(file, config, size) != (ssize_t)size) {
        (void)cli_fail(cli, PPN_ERROR_IO, PPN_NEXT(REMOVE_DEVICE, asked->name),
                       "cannot write %s: %s. Remove the incomplete device: {next}", asked->file,
                       strerror(errno));
        return CLI_FAILED;
    }
    if (cli->json) {
        cli_print_json(json_pack(
            "{s:i, s:b, s:s, s:s, s:s*, s:s, s:s*, s:b}", "schema", 1, "locked", place->locked, "name",
            asked->name, "node", place->vpn ? "" : place->name, "config", asked->file == NULL ? config : NULL, "may",
            admission_may_name(place->page[0] != '\0' ? asked->may : ADMISSION_MAY_NOTHING), "page",
            place->page[0] != '\0' ? place->page : NULL, "office_only", place->office_only));
    } else if (asked->file != NULL) {
        (void)printf(
            "%s connects through %s. Its settings, with its private key, are in %s: %s\n",
            asked->name, place->name, asked->file,
            host_runs_os()
                ? "import the file into the WireGuard app there, and delete it from the stick"
                : "move the file to the device, then run this on it: wg-quick up ./FILE");
        check_file_name(asked->file);
    } else if (cli_qr_print(config, stdout)) {
        (void)printf("Scan this with the WireGuard app on %s. It is shown only once, and is not "
                     "stored anywhere.\n",
                     asked->name);
    } else {
        (void)printf("%s", config);
        (void)fprintf(
            stderr,
            "These are the settings for the WireGuard app on %s. They are shown only once, and are "
            "not stored anywhere. A QR code could not be created from them\n",
            asked->name);
    }
    if (place->office_only && !cli->json)
        warn_office_only(cli, asked, place);
    return CLI_OK;
}

/* ---- add ---- */

/* Finds a valid or void device by its name or by the first digits of its id. */
static int find_device(const struct admission *log, const char *who,
                       struct admission_device_state *found)
{
    struct admission_device_state one;
    uint32_t count = 0;
    for (uint32_t i = 0; admission_device_at(log, i, &one); i++) {
        char id[PPN_HEX_MAX];
        ppn_hex(one.id.bytes, PPN_HASH_SIZE, id);
        bool same = strcmp(one.device.name, who) == 0 ||
                    (strlen(who) >= CLI_DEVICE_ID_DIGITS && strncmp(id, who, strlen(who)) == 0);
        if (one.revoked || !same)
            continue;
        *found = one;
        count++;
    }
    return count == 1 ? CLI_OK : count == 0 ? CLI_NOT_FOUND : CLI_REFUSED;
}

/* A trusted device needs an address that no other one ever had. 0: none is left. */
static uint32_t unused_number(const struct admission *log, const struct ppn_node_id *node)
{
    bool used[ADMISSION_DEVICE_LAST + 1] = {false};
    struct admission_device_state one;
    for (uint32_t i = 0; admission_device_at(log, i, &one); i++)
        used[one.device.number] |= ppn_node_id_equal(&one.device.node, node);
    uint32_t number = ADMISSION_DEVICE_LAST;
    while (number >= ADMISSION_DEVICE_FIRST && used[number])
        number--;
    return number >= ADMISSION_DEVICE_FIRST ? number : 0;
}

/* Tells the sealed machine that the key was made here, so that `ppn sealing trust` takes it. */
static int announce_key(struct cli *cli, const struct place *place,
                        const struct admission_device *device)
{
    char target[API_TARGET_MAX], key[PPN_HEX_MAX];
    int code = CLI_OK;
    ppn_hex(device->wg_key, sizeof(device->wg_key), key);
    (void)snprintf(target, sizeof(target), "/v1/sealing/machines/%s/keys", place->name);
    json_decref(cli_call(cli, API_POST, target, json_pack("{ss}", "key", key), NULL, &code));
    return code;
}

static int prepare(struct cli *cli, const struct asked *asked, const struct admission *log,
                   const struct place *place, struct admission_device *device)
{
    struct admission_device_state known;
    const struct admission_member *member = admission_member_by_name(log, place->name);
    if (find_device(log, asked->name, &known) != CLI_NOT_FOUND) {
        (void)cli_fail(
            cli, PPN_ERROR_EXISTS, PPN_NEXT(REMOVE_DEVICE, asked->name),
            "a device named %s already exists. To replace it, run {next}, then add it again",
            asked->name);
        return CLI_REFUSED;
    }
    if (member == NULL && !place->vpn)
        return cli_usage(cli, "%s is no longer a member", place->name);
    device->node = place->vpn ? admission_vpn_node() : member->id;
    device->number = place->sealed ? unused_number(log, &device->node)
                                   : admission_device_free_number(log, &device->node);
    if (device->number == 0) {
        (void)fprintf(stderr,
                      "ppn device: %s already has the maximum of %d devices; choose another "
                      "machine with --via\n",
                      place->name, ADMISSION_DEVICES_MAX);
        return CLI_REFUSED;
    }
    if (place->person != 0 || place->vpn)
        admission_device_for(log, device, place->person);
    if (place->rented)
        (void)fprintf(stderr,
                      "%s is a rented machine: its provider can read what the device sends to VMs, "
                      "and can access them as that device\n",
                      place->name);
    return CLI_OK;
}

/* The right is a second entry, which names the first; a person's device needs none. `code` is that
 * of signing the first. */
static int add_right(struct cli *cli, const struct asked *asked, struct cli_admin *admin,
                     struct place *place, int code)
{
    struct admission_device_state found;
    char id[PPN_HEX_MAX];
    if (place->person != 0)
        page_text(cli, admin->log, place->page);
    if (place->person != 0 && find_device(admin->log, asked->name, &found) == CLI_OK) {
        ppn_hex(found.id.bytes, sizeof(found.id.bytes), id);
        place->locked = !cli_device_unlock_or_warn(cli, id, asked->name);
    }
    if (asked->may == ADMISSION_MAY_NOTHING)
        return code;
    if (code == CLI_OK)
        code = find_device(admin->log, asked->name, &found);
    if (code == CLI_OK)
        code = sign_right(cli, admin, &found, asked->may, &place->locked);
    if (code == CLI_OK)
        page_text(cli, admin->log, place->page);
    else
        cli_advise(cli, stderr,
                   PPN_NEXT_OR(PPN_STEP(LIST_DEVICES),
                               PPN_STEP(DEVICE_RIGHT, asked->name, admission_may_name(asked->may))),
                   "%s has no access to the web UI yet. Once {next} lists it, run: {other}",
                   asked->name);
    return code;
}

static int add(struct cli *cli, const struct asked *asked)
{
    struct admission_entry entry = {.kind = ADMISSION_DEVICE};
    struct admission_device *device = &entry.as.device;
    struct cli_admin admin = {0};
    struct place place = {.rented = false};
    uint8_t secret[crypto_scalarmult_SCALARBYTES];
    char config[CONFIG_MAX];
    int file = -1;
    if (!ppn_name_valid(asked->name) ||
        !ppn_text_copy(device->name, sizeof(device->name), asked->name))
        return cli_usage(cli, "a name must have 1 to %d characters from a-z, 0-9 and '-'",
                         PPN_NAME_MAX);
    int code = find_place(cli, asked, &place);
    if (code == CLI_OK)
        code = cli_admin_open(cli, &asked->keys, &admin);
    if (code == CLI_OK)
        code = prepare(cli, asked, admin.log, &place, device);
    if (code == CLI_OK && asked->file != NULL &&
        (file = open(asked->file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)) < 0) {
        (void)fprintf(stderr, "ppn device: cannot create %s: %s\n", asked->file, strerror(errno));
        code = CLI_FAILED;
    }
    if (code == CLI_OK) {
        randombytes_buf(secret, sizeof(secret));
        (void)crypto_scalarmult_base(device->wg_key, secret);
        code = place.sealed ? announce_key(cli, &place, device) : CLI_OK;
        bool signs = code == CLI_OK;
        if (signs)
            code = cli_admin_sign(cli, &admin, &entry);
        /* Also print the settings if signatures are missing. They work when all keys have
         * signed. */
        if (code == CLI_OK || (signs && code == CLI_TIMEOUT && admin.away_count > 0)) {
            code = add_right(cli, asked, &admin, &place, code);
            write_config(admin.log, *device, &place, secret, config);
            int shown = hand_over(cli, asked, &place, config, file);
            if (shown == CLI_OK && asked->may != ADMISSION_MAY_NOTHING && place.page[0] != '\0')
                tell_right(cli, admin.log, device, asked->may, place.locked);
            else if (shown == CLI_OK && place.person != 0 && !cli->json)
                (void)printf("%s can reach only the VMs of %s; open %s on it to list them\n",
                             asked->name, asked->person, place.page);
            code = shown != CLI_OK ? shown : code;
        } else if (file >= 0) {
            (void)unlink(asked->file);
        }
    }
    if (file >= 0)
        (void)close(file);
    sodium_memzero(secret, sizeof(secret));
    sodium_memzero(config, sizeof(config));
    cli_admin_close(&admin);
    return code;
}

/* ---- may, unlock, block, rm ---- */

static int named_device(const struct cli *cli, const struct admission *log, const char *who,
                        struct admission_device_state *found)
{
    int code = find_device(log, who, found);
    if (code == CLI_NOT_FOUND)
        (void)cli_fail(cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_DEVICES),
                       "there is no device %s; see {next}", who);
    else if (code != CLI_OK)
        (void)cli_fail(cli, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_DEVICES),
                       "several devices are called %s; specify one by its ID: {next}", who);
    return code;
}

/* Always call cli_admin_close afterwards. */
static int open_device(struct cli *cli, const struct asked *asked, struct cli_admin *admin,
                       struct admission_device_state *found)
{
    int code = cli_admin_open(cli, &asked->keys, admin);
    return code == CLI_OK ? named_device(cli, admin->log, asked->name, found) : code;
}

static int unlock(struct cli *cli, const struct asked *asked)
{
    struct admission_device_state found;
    struct cli_admin admin;
    char id[PPN_HEX_MAX];
    int code = cli_admin_open_log(cli, &admin);
    if (code == CLI_OK)
        code = named_device(cli, admin.log, asked->name, &found);
    cli_admin_close(&admin);
    /* A thief with the admin key can remove a device, and give its name to his own. */
    if (code == CLI_OK)
        code =
            cli_confirm(cli, asked->yes,
                        "%s will be able to read encrypted VMs. If your device no longer connects, "
                        "someone has replaced it. Can your own %s open the web UI now?",
                        found.device.name, found.device.name);
    if (code != CLI_OK)
        return code;
    ppn_hex(found.id.bytes, sizeof(found.id.bytes), id);
    code = cli_device_unlock(cli, id);
    if (code == CLI_OK && cli->json)
        cli_print_json(json_pack("{s:i, s:s}", "schema", 1, "name", found.device.name));
    else if (code == CLI_OK)
        (void)printf("%s is unlocked, and can operate\n", found.device.name);
    return code;
}

static int block(struct cli *cli, const struct asked *asked)
{
    struct admission_device_state found;
    struct cli_admin admin;
    char id[PPN_HEX_MAX], target[API_TARGET_MAX];
    int code = cli_admin_open_log(cli, &admin);
    if (code == CLI_OK)
        code = named_device(cli, admin.log, asked->name, &found);
    cli_admin_close(&admin);
    if (code != CLI_OK)
        return code;
    ppn_hex(found.id.bytes, sizeof(found.id.bytes), id);
    (void)snprintf(target, sizeof(target), "/v1/devices/%s/block", id);
    code = cli_simple(cli, API_POST, target, NULL, NULL);
    if (code == CLI_OK && !cli->json)
        cli_advise(cli, stdout, PPN_NEXT(REMOVE_DEVICE, found.device.name),
                   "%s is blocked on every machine that is in contact with this one. Also remove "
                   "it, on the machine with the admin key: {next}",
                   found.device.name);
    return code;
}

static int set_right(struct cli *cli, const struct asked *asked)
{
    struct admission_device_state found;
    struct cli_admin admin;
    bool locked = false;
    int code = open_device(cli, asked, &admin, &found);
    if (code == CLI_OK && found.person != 0) {
        (void)cli_fail(cli, PPN_ERROR_CONFLICT, PPN_NEXT(CHANGE_PERSON),
                       "%s gets its permissions from its person; see {next}", asked->name);
        code = CLI_REFUSED;
    } else if (code == CLI_OK && !found.live) {
        (void)cli_fail(cli, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_DEVICES),
                       "%s is not in force; {next} shows why", asked->name);
        code = CLI_REFUSED;
    }
    if (code == CLI_OK)
        code = sign_right(cli, &admin, &found, asked->may, &locked);
    if (code == CLI_OK && cli->json)
        cli_print_json(json_pack("{s:i, s:s, s:s, s:b}", "schema", 1, "name", found.device.name,
                                 "may", admission_may_name(asked->may), "locked", locked));
    if (code == CLI_OK)
        tell_right(cli, admin.log, &found.device, asked->may, locked);
    cli_admin_close(&admin);
    return code;
}

static bool parse_right(const char *word, enum admission_may *may)
{
    static const enum admission_may all[] = {ADMISSION_MAY_NOTHING, ADMISSION_MAY_LOOK,
                                             ADMISSION_MAY_OPERATE, ADMISSION_MAY_OWNER};
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++) {
        *may = all[i];
        if (strcmp(word, admission_may_name(*may)) == 0)
            return true;
    }
    return false;
}

static int take_away(struct cli *cli, const struct asked *asked)
{
    struct admission_entry entry = {.kind = ADMISSION_REVOKE};
    struct admission_device_state found;
    struct cli_admin admin;
    int code = open_device(cli, asked, &admin, &found);
    if (code == CLI_OK) {
        memcpy(entry.as.revoke.subject.bytes, found.id.bytes, sizeof(found.id.bytes));
        code = cli_admin_sign(cli, &admin, &entry);
    }
    if (code == CLI_OK && !cli->json)
        (void)printf("%s is removed permanently\n", found.device.name);
    cli_admin_close(&admin);
    if (code == CLI_OK)
        cli_name_unconfirmed(cli);
    return code;
}

static struct asked asked;
static const char *right;

static int cmd_device(struct cli *cli)
{
    bool sets = strcmp(cli->args[0], "may") == 0;
    if (!cli_arguments(cli, 2, 2 + sets))
        return cli->exit;
    asked.name = cli->args[1];
    if (right != NULL && strcmp(cli->args[0], "add") != 0)
        return cli_usage(
            cli,
            "--may applies only to add; to change the access later, run ppn device may NAME RIGHT");
    if (asked.person != NULL && (right != NULL || strcmp(cli->args[0], "add") != 0))
        return cli_usage(cli, "--for applies only to add, and cannot be combined with --may, "
                              "because the person's permissions apply");
    if (sets)
        right = cli->arg_count > 2 ? cli->args[2] : "";
    if (right != NULL && !parse_right(right, &asked.may))
        return cli_usage(cli, "RIGHT must be nothing, look, operate or owner");
    if (sets)
        return cli_finish(set_right(cli, &asked));
    if (strcmp(cli->args[0], "add") == 0)
        return cli_finish(add(cli, &asked));
    if (strcmp(cli->args[0], "rm") == 0)
        return cli_finish(take_away(cli, &asked));
    if (strcmp(cli->args[0], "unlock") == 0)
        return cli_finish(unlock(cli, &asked));
    if (strcmp(cli->args[0], "block") == 0)
        return cli_finish(block(cli, &asked));
    return cli_usage(cli, "the subcommand must be add, may, unlock, block or rm, not \"%s\"",
                     cli->args[0]);
}

static const struct cli_option device_options[] = {
    {"add NAME", .help = "add a device, and show a QR code to scan with the WireGuard app"},
    {"may NAME RIGHT",
     "set the device's access to the web UI at http://pool.ppn: nothing, look, operate or owner; "
     "an owner can also manage machines, people and keys, using a passkey",
     .complete = "!devices"},
    {"unlock NAME",
     "in a pool with encryption, let the device use its operate access; run this on one of your "
     "own machines while that machine is on its usual network",
     .complete = "!devices"},
    {"block NAME", "permanently block a lost device; no admin key is needed",
     .complete = "!devices"},
    {"rm NAME", "permanently remove the device", .complete = "!devices"},
    {"--yes", "with unlock: do not ask for confirmation", .flag = &asked.yes},
    {"--for PERSON", "with add: limit the device to this person's VMs (default: all VMs)",
     .text = &asked.person, .complete = "/v1/people"},
    {"--may RIGHT",
     "with add: the device's access to the web UI: look, operate or owner (default: nothing)",
     .text = &right, .complete = "look operate owner nothing"},
    {"--via NODE",
     "connect the device through NODE (default: one of your own machines that is reachable from "
     "the internet, preferably this one)",
     .text = &asked.via},
    {"--file FILE", "write a wg-quick configuration to FILE instead of showing a QR code",
     .text = &asked.file},
    {"--endpoint HOST[:PORT]",
     "the address that the device connects to, such as your router's DNS name",
     .text = &asked.endpoint},
    CLI_SIGNING_OPTIONS(&asked.keys),
    {0}};

CLI_COMMAND(cli_device, "device",
            "add NAME [OPTION]... | may NAME RIGHT | unlock|block|rm NAME [--key FILE]...",
            "Manages a phone's or laptop's access to VMs over WireGuard", .run = cmd_device,
            .options = device_options, .arguments = {2, 3, "add may unlock block rm"},
            .examples = "ppn device add phone --may look\nppn device may phone operate\n");

/* ---- ppn devices ---- */

struct shown {
    struct admission_device_state state;
    char id[PPN_HEX_MAX], node[PPN_NAME_MAX + 1];
    char ipv4[INET6_ADDRSTRLEN], ipv6[INET6_ADDRSTRLEN], text[ADMISSION_TEXT_MAX];
    char person[PPN_HEX_MAX], may[CLI_CELL_MAX];
    bool vpn;
};

static void show_person(const json_t *people, struct shown *shown)
{
    (void)snprintf(shown->person, sizeof(shown->person), "%016" PRIx64, shown->state.person);
    const json_t *person = cli_person_in(people, shown->person);
    if (person != NULL)
        (void)snprintf(shown->may, sizeof(shown->may), "as %s", cli_text(person, "name"));
    if (person == NULL && people != NULL)
        (void)snprintf(shown->text, sizeof(shown->text),
                       "its person is gone: remove the device");
    else if (!shown->state.live)
        (void)snprintf(shown->text, sizeof(shown->text), "not in force: remove it, and add it again");
}

/* `people` is NULL if the node does not list them. */
static void show(const struct admission *log, const json_t *people, struct shown *shown)
{
    const struct admission_device *device = &shown->state.device;
    const struct admission_member *member = admission_member_by_id(log, &device->node);
    uint8_t ipv4[16], ipv6[16];
    uint32_t index;
    ppn_hex(shown->state.id.bytes, PPN_HASH_SIZE, shown->id);
    admission_device_addresses(log, device, ipv4, ipv6);
    shown->ipv4[0] = shown->ipv6[0] = '\0';
    if (ppn_address_is_ipv4(ipv4))
        cli_device_address(ipv4, shown->ipv4);
    shown->vpn = admission_device_is_vpn(device);
    if (member != NULL || shown->vpn)
        cli_device_address(ipv6, shown->ipv6);
    (void)snprintf(shown->node, sizeof(shown->node), "%s", member != NULL ? member->name : "");
    if (!shown->state.live && admission_record_find(log, &shown->state.id, &index))
        admission_explain(log, index, shown->text);
    else
        (void)snprintf(
            shown->text, sizeof(shown->text), "%s",
            member != NULL || shown->vpn
                ? "in force"
                : "its machine is no longer a member: remove the device, and add it again");
    (void)ppn_text_copy(shown->may, sizeof(shown->may), admission_may_name(shown->state.may));
    if (shown->state.person != 0)
        show_person(people, shown);
}

/* Only the node knows of blocks, which are not in the log. */
static void show_block(const json_t *known, struct shown *shown)
{
    for (size_t i = 0; i < json_array_size(known); i++) {
        const json_t *device = json_array_get(known, i);
        if (cli_flag(device, "blocked") && strcmp(cli_text(device, "id"), shown->id) == 0) {
            (void)snprintf(shown->text, sizeof(shown->text), "blocked: remove the device");
            shown->state.live = false;
        }
    }
}

static void add_last_seen(struct cli_table *table, int64_t unix_ms)
{
    char age[CLI_TEXT_MAX] = "-";
    if (unix_ms > 0)
        cli_age_text(os_clock_wall().unix_ms - unix_ms, age);
    cli_cell(table, CLI_PLAIN, "%s%s", age, unix_ms > 0 && strcmp(age, "now") != 0 ? " ago" : "");
}

static void print_devices(struct cli *cli, const struct admission *log)
{
    static const char *const heads[] = {"NAME", "VIA", "IPV4", "IPV6", "ID", "MAY", "SEEN", "STATE"};
    struct shown shown;
    struct cli_table table;
    bool tied = false;
    json_t *list = json_array(), *people = cli_fetch_list(cli, "/v1/people");
    json_t *known = cli_fetch_list(cli, "/v1/devices");
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (uint32_t i = 0; admission_device_at(log, i, &shown.state); i++) {
        if (shown.state.revoked)
            continue;
        show(log, people, &shown);
        show_block(known, &shown);
        json_int_t seen = cli_number(ppn_json_item(known, "id", shown.id), "last_seen_unix_ms", 0);
        (void)json_array_append_new(
            list, json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:s, s:s, s:s*, s:b, s:I}", "name",
                            shown.state.device.name, "id", shown.id, "node", shown.node, "ipv4",
                            shown.ipv4, "ipv6", shown.ipv6, "live", shown.state.live, "state",
                            shown.text, "may", admission_may_name(shown.state.may), "person",
                            shown.state.person != 0 ? shown.person : NULL, "vpn", shown.vpn,
                            "last_seen_unix_ms", seen));
        tied |= !shown.vpn;
        cli_cell(&table, CLI_BOLD, "%s", shown.state.device.name);
        cli_cell(&table, CLI_PLAIN, "%s", shown.vpn ? "VPN" : shown.node);
        cli_cell(&table, CLI_PLAIN, "%s", shown.ipv4);
        cli_cell(&table, CLI_PLAIN, "%s", shown.ipv6);
        cli_cell(&table, CLI_CYAN, "%.*s", CLI_DEVICE_ID_DIGITS, shown.id);
        cli_cell(&table, CLI_PLAIN, "%s", shown.may);
        add_last_seen(&table, seen);
        cli_cell(&table, shown.state.live ? CLI_GREEN : CLI_YELLOW, "%s", shown.text);
    }
    json_decref(people);
    json_decref(known);
    if (cli->json) {
        free(table.cells);
        cli_print_json(json_pack("{s:i, s:o}", "schema", 1, "devices", list));
        return;
    }
    if (json_array_size(list) == 0)
        (void)fprintf(stderr, "There are no devices yet. To add one: ppn device add phone\n");
    json_decref(list);
    cli_table_print(cli, &table, stdout);
    (void)fflush(stdout);
    if (tied && admission_member_count(log) > 1)
        cli_advise(cli, stderr, PPN_NEXT(VPN_ON),
                   "A device with a machine in the VIA column stops working when that machine is "
                   "off. To avoid this, run {next}, add the device again under a new name, and "
                   "then remove the old one");
}

/* A device may not read the signed log, so it shows what its machine reports. */
static int print_reported_devices(struct cli *cli)
{
    static const char *const heads[] = {"NAME", "VIA", "IPV4", "IPV6", "ID", "MAY", "SEEN", "STATE"};
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/devices", NULL, NULL, &code);
    if (answer == NULL)
        return code;

    struct cli_table table;
    const json_t *devices = json_object_get(answer, "devices");
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < json_array_size(devices); i++) {
        json_t *device = json_array_get(devices, i);
        bool blocked = cli_flag(device, "blocked"), live = cli_flag(device, "live") && !blocked;
        const char *state = live ? "in force" : blocked ? "blocked" : "not in force";
        (void)json_object_update_new(device, json_pack("{ss sb}", "state", state, "live", live));

        cli_cell(&table, CLI_BOLD, "%s", cli_text(device, "name"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_flag(device, "vpn") ? "VPN" : cli_text(device, "node"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(device, "ipv4"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(device, "ipv6"));
        cli_cell(&table, CLI_CYAN, "%.*s", CLI_DEVICE_ID_DIGITS, cli_text(device, "id"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(device, "may"));
        add_last_seen(&table, cli_number(device, "last_seen_unix_ms", 0));
        cli_cell(&table, live ? CLI_GREEN : CLI_YELLOW, "%s", state);
    }

    if (cli->json) {
        free(table.cells);
        cli_print_json(json_incref(answer));
    } else {
        cli_table_print(cli, &table, stdout);
    }
    return cli_finish(CLI_OK);
}

static int cmd_devices(struct cli *cli)
{
    struct cli_admin admin;
    if (cli_on_device(cli))
        return print_reported_devices(cli);
    int code = cli_admin_open_log(cli, &admin);
    if (code == CLI_OK)
        print_devices(cli, admin.log);
    cli_admin_close(&admin);
    return cli_finish(code);
}

CLI_COMMAND(cli_devices, "devices", "", "Lists the phones and laptops that connect over WireGuard",
            .run = cmd_devices, .examples = "ppn devices\n");
