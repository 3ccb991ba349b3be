// SPDX-License-Identifier: ISC
#include "vm/guest/vm_seed.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/model/mac.h"
#include "lib/base/name.h"
#include "lib/os/os_address.h"
#include "vm/guest/vm_fat.h"
#include "vm/guest/vm_login.h"
#include "vm/guest/vm_seed_lan.h"
#include "vm/qemu/vm_argv.h"
#include "vm/qemu/vm_uefi.h"

#define INSTANCE_FOLDER "/var/lib/cloud/instance"

/* A boothook runs at every boot, before cloud-init's modules. A module runs again if its semaphore
 * is gone: always the one for our scripts, and those for the login until one boot has finished,
 * since a power cut can keep a semaphore and lose the work. The person's commands never run
 * twice. */
static const char begun_script[] = "#!/bin/sh\n"
                                   "port=/dev/virtio-ports/" VM_READY_PORT "\n"
                                   "[ ! -e $port ] || echo 'begun %s' >$port\n"
                                   "cd " INSTANCE_FOLDER "/sem 2>/dev/null || exit 0\n"
                                   "rm -f config_scripts_vendor\n"
                                   "[ -e ../ppn-ready ] || rm -f config_users_groups config_ssh\n";

/* Sets $card to the name of the card with a MAC address. */
#define FIND_CARD                                                                                  \
    "#!/bin/sh\n"                                                                                  \
    "[ -d " INSTANCE_FOLDER " ] || exit 0\n"                                                       \
    VM_SEED_REPAIR_MARK " %s /sys/class/net/*/address | head -n 1 | cut -d / -f 5)\n"

/* For ifupdown, cloud-init writes default routes that need net-tools, and that lack the device
 * which a link-local gateway needs. */
static const char routes_script[] = FIND_CARD
    "ip -4 route | grep -q ^default || ip -4 route add default via %s dev \"$card\"\n"
    "ip -6 route | grep -q 'via fe80::1 ' || ip -6 route add default via fe80::1 dev \"$card\"\n"
    "exit 0\n";

/* For NetworkManager, cloud-init drops `use-dns: false`: the router would be asked for .ppn.
 * Without a route from the router, the pool's card leads to the internet until there is one. */
static const char lan_script[] = FIND_CARD
    "ip -4 route | grep -q ^default || ip -4 route add default via %s metric 30000\n"
    "name=$(nmcli -g GENERAL.CONNECTION device show \"$card\" 2>/dev/null) &&\n"
    "    nmcli connection modify \"$name\" ipv4.ignore-auto-dns yes ipv6.ignore-auto-dns yes &&\n"
    "    nmcli device reapply \"$card\"\n"
    "exit 0\n";

/* Alpine's ifupdown-ng ignores the name server that cloud-init writes for it. Its DHCP clients would
 * put that of the LAN there, which knows no .ppn. Once for each instance, so a person's file stays. */
static const char alpine_script[] =
    "#!/bin/sh\n"
    "[ -e /etc/alpine-release ] && cd " INSTANCE_FOLDER " && [ ! -e ppn-resolver ] || exit 0\n"
    "mkdir -p /etc/udhcpc && echo RESOLV_CONF=no >>/etc/udhcpc/udhcpc.conf\n"
    "[ ! -e /etc/dhcpcd.conf ] || sed -i '1i nohook resolv.conf' /etc/dhcpcd.conf\n"
    "! pidof dhcpcd >/dev/null || dhcpcd --rebind\n"
    "printf 'nameserver %s\\nsearch ppn\\n' >/etc/resolv.conf && sync && true >ppn-resolver\n";

/* The clock of a guest stands while it is paused, but QEMU's hardware clock goes on. So a pause shows
 * as a jump of that clock against the uptime. Only then is the time set, and only forwards: a time
 * from NTP, from the guest agent or from a person stays. */
static const char clock_script[] =
    "#!/bin/sh\n"
    "rtc=/sys/class/rtc/rtc0/since_epoch\n"
    "[ -r $rtc ] && mkdir /run/ppn-clock 2>/dev/null || exit 0\n"
    "cd /\n"
    "while read -r now <$rtc && read -r up rest </proc/uptime; do\n"
    "    ahead=$((now - ${up%.*}))\n"
    "    if [ $((ahead - ${before:-$ahead})) -gt 2 ] && [ $((now - $(date +%s))) -gt 2 ]; then\n"
    "        date -s @$now\n"
    "    fi\n"
    "    before=$ahead\n"
    "    sleep 5\n"
    "done </dev/null >/dev/null 2>&1 &\n";

/* A hash of zeros, which no password has. An sshd without PAM, as in Alpine, lets no key into a
 * locked account. The usual "*" let any long password in there (CVE-2026-123158). */
#define NO_PASSWORD                                                                                \
    "$6$nopassword$..........................................."                                    \
    "..........................................."

/* cloud-init drops the options of root's keys, so the authority's line is added again after it. The
 * second file lets root in before that, where sshd reads it. */
static const char root_script[] = "#!/bin/sh\n"
                                  "umask 077\n"
                                  "mkdir -p /root/.ssh\n"
                                  "line='cert-authority %s ppn ssh' file=/root/.ssh/%s\n"
                                  "grep -qsxF \"$line\" $file || echo \"$line\" >>$file\n";

/* Backgrounded, so that it neither delays nor is delayed by the person's own commands; cloud-init's
 * last unit leaves such processes alone (KillMode=process). A shutdown interrupts cloud-init, which
 * records that as an error, so only the next boot reports. Late in a shutdown systemd no longer
 * answers; the script then waits to be killed, but not for ever, since systemctl may be broken. */
static const char ready_script[] =
    "#!/bin/sh\n"
    "(\n"
    "    until [ -e /run/cloud-init/result.json ]; do sleep 1; done\n"
    "    [ ! -d /run/systemd/system ] || for try in $(seq 60); do\n"
    "        case $(systemctl is-system-running) in\n"
    "        stopping) exit ;;\n"
    "        '' | unknown) sleep 1 ;;\n"
    "        *) break ;;\n"
    "        esac\n"
    "    done\n"
    "    sync\n"
    "    true >" INSTANCE_FOLDER "/ppn-ready && sync\n"
    "    result=errors\n"
    "    grep -q '\"errors\": *\\[\\]' /run/cloud-init/result.json && result=ok\n"
    "    echo \"ready %s $result\" >/dev/virtio-ports/" VM_READY_PORT "\n"
    ") </dev/null >/dev/null 2>&1 &\n";

/* At the first boot of a copy. cloud-init renews host name and host keys for a new instance, but
 * not the machine id, and it leaves the original's authority among the authorized keys. journald
 * finds its files by the machine id. */
static const char renew_script[] =
    "#!/bin/sh\n"
    "id=$(echo %s | tr -d -) mark=/var/lib/cloud/ppn-renewed\n"
    "[ -d /var/lib/cloud ] && [ \"$(cat $mark 2>/dev/null)\" != $id ] || exit 0\n"
    "[ ! -e /etc/machine-id ] || echo $id >/etc/machine-id\n"
    "dbus=/var/lib/dbus/machine-id\n"
    "[ ! -f $dbus ] || [ -L $dbus ] || echo $id >$dbus\n"
    "cut -d : -f 6 /etc/passwd | sort -u | while read -r home; do\n"
    "    for file in \"$home\"/.ssh/authorized_keys \"$home\"/.ssh/authorized_keys2; do\n"
    "        [ -f \"$file\" ] && [ ! -L \"$file\" ] && grep -q ' ppn ssh$' \"$file\" &&\n"
    "            sed -i '/^cert-authority .* ppn ssh$/d' \"$file\"\n"
    "    done\n"
    "done\n"
    "systemctl --no-block try-restart systemd-journald 2>/dev/null\n"
    "sync\n"
    "echo $id >$mark\n";

/* The user-data of a copy, whose disk is set up already. For a new instance cloud-init would write
 * the package sources, locale, mounts and passwords again, over what the person has made of them. */
static const char copy_user_data[] =
    "#cloud-config\n"
    "{\"cloud_init_modules\":[\"growpart\",\"resizefs\",\"set_hostname\",\"update_hostname\","
    "\"update_etc_hosts\",\"users_groups\",\"ssh\"],\"cloud_config_modules\":[],"
    "\"cloud_final_modules\":[\"scripts_vendor\",\"scripts_per_boot\",\"final_message\"]}\n";

static bool key_valid(const char *key)
{
    if (!key[0] || key[0] == '#' || key[0] == ' ')
        return false;
    for (const char *at = key; *at; at++)
        if ((unsigned char)*at < 0x20 || *at == 0x7f)
            return false;
    json_t *text = json_string(key); /* NULL when it is no UTF-8 */
    json_decref(text);
    return text != NULL;
}

enum ppn_error vm_seed_check(const struct ppn_vm_spec *spec, struct ppn_failure *failure)
{
    if (!ppn_name_valid(spec->config.name))
        return ppn_fail(
            failure, PPN_ERROR_INVALID,
            "a VM's name has 1 to 63 characters from a-z, 0-9 and '-', with no '-' at either end");
    if (spec->config.user[0] && !ppn_user_valid(spec->config.user))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a user name starts with a-z or '_' and continues with a-z, 0-9 and _ . -");
    if (strpbrk(spec->password_hash, ":\n") ||
        (spec->password_hash[0] && spec->password_hash[0] != '$'))
        return ppn_fail(failure, PPN_ERROR_INVALID, "the password is not a crypt(5) hash");
    if (spec->ssh_key_count > PPN_SSH_KEYS_MAX)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "at most %d SSH keys", PPN_SSH_KEYS_MAX);
    for (uint32_t i = 0; i < spec->ssh_key_count; i++)
        if (!key_valid(spec->ssh_keys[i]))
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "SSH key %u is not one line of an authorized_keys file", i + 1);
    if (spec->user_data_size > PPN_USER_DATA_MAX)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "user-data is larger than %d KiB",
                        PPN_USER_DATA_MAX / 1024);
    return PPN_OK;
}

/* Who may log in: the person's keys, and certificates of the VM's node. */
static json_t *meta_data(const struct vm_seed *seed, const char *uuid)
{
    const struct ppn_vm_spec *spec = seed->spec;
    json_t *keys = json_array();
    char authority[VM_LOGIN_LINE_MAX];
    vm_login_public(seed->login_secret, VM_LOGIN_AUTHORITY, authority);
    json_array_append_new(keys, json_sprintf("cert-authority %s ppn ssh", authority));
    for (uint32_t i = 0; i < spec->ssh_key_count; i++)
        json_array_append_new(keys, json_string(spec->ssh_keys[i]));
    return json_pack("{s:s, s:s, s:o}", "instance-id", uuid, "local-hostname", spec->config.name,
                     "public-keys", keys);
}

static char *dump(json_t *json, const char *prefix)
{
    char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
    json_decref(json);
    if (!text)
        return NULL;
    size_t size = strlen(prefix) + strlen(text) + 2;
    char *whole = malloc(size);
    if (whole)
        (void)snprintf(whole, size, "%s%s\n", prefix, text);
    free(text);
    return whole;
}

/* The default user and the host key. */
static char *config_text(const struct vm_seed *seed)
{
    const struct ppn_vm_spec *spec = seed->spec;
    char private[VM_LOGIN_FILE_MAX], public[VM_LOGIN_LINE_MAX];
    vm_login_host_file(seed->login_secret, private);
    vm_login_public(seed->login_secret, VM_LOGIN_HOST, public);
    json_t *config = json_pack("{s:{s:s, s:s}}", "ssh_keys", "ed25519_private", private,
                               "ed25519_public", public);
    json_t *user = json_object();
    if (spec->config.user[0])
        json_object_set_new(user, "name", json_string(spec->config.user));
    json_object_set_new(user, "lock_passwd", json_false());
    /* "passwd" is only for a user that the image lacks, so a copy keeps the password on its disk. */
    json_object_set_new(user, seed->copied ? "passwd" : "hashed_passwd",
                        json_string(spec->password_hash[0] ? spec->password_hash : NO_PASSWORD));
    json_object_set_new(config, "user", user);
    if (strcmp(spec->config.user, "root") == 0) /* else root's keys only print a refusal */
        json_object_set_new(config, "disable_root", json_false());
    return dump(config, "#cloud-config\n");
}

static void gateway_text(const struct vm_address *address, char text[static OS_ENDPOINT_TEXT])
{
    uint8_t gateway[16];
    vm_address_gateway(address, gateway);
    os_address_text(gateway, text);
}

/* The part of vendor-data that adds what cloud-init leaves out of the network's settings. */
json_t *vm_seed_network_repair(const struct vm_address *address)
{
    char mac[18], gateway[OS_ENDPOINT_TEXT];
    uint8_t first[6];
    gateway_text(address, gateway);
    if (vm_address_on_lan(address)) {
        ppn_mac_text(address->lan_mac, mac);
        return json_pack("{s:s, s:o}", "type", "text/x-shellscript", "content",
                         json_sprintf(lan_script, mac, gateway));
    }
    vm_address_mac(address, first);
    ppn_mac_text(first, mac);
    return json_pack("{s:s, s:o}", "type", "text/cloud-boothook", "content",
                     json_sprintf(routes_script, mac, gateway));
}

static json_t *alpine_resolver(const struct vm_address *address)
{
    char gateway[OS_ENDPOINT_TEXT];
    gateway_text(address, gateway);
    return json_pack("{s:s, s:o}", "type", "text/cloud-boothook", "content",
                     json_sprintf(alpine_script, gateway));
}

static json_t *root_login(const struct vm_seed *seed, const char *type, const char *file)
{
    char authority[VM_LOGIN_LINE_MAX];
    vm_login_public(seed->login_secret, VM_LOGIN_AUTHORITY, authority);
    return json_pack("{s:s, s:o}", "type", type, "content",
                     json_sprintf(root_script, authority, file));
}

/* cloud-init's own "timezone" fails the first boot of an image without tzdata. This runs before it,
 * so user-data can still name another zone. */
static const char zone_script[] =
    "#!/bin/sh\n"
    "zone=%s\n"
    "[ ! -e /var/lib/cloud/ppn-zone ] && echo $zone >/var/lib/cloud/ppn-zone || exit 0\n"
    "[ -f /usr/share/zoneinfo/$zone ] || exit 0\n"
    "ln -sf ../usr/share/zoneinfo/$zone /etc/localtime\n"
    "[ ! -f /etc/timezone ] || echo $zone >/etc/timezone\n";

/* Handles a user name that the image already has, which only the guest can know. A system account,
 * such as Debian's "backup", gets a shell and a warning. With a group of that name, such as Ubuntu's
 * "admin", cloud-init's useradd would fail, so the user is created here. In both cases cloud-init
 * then adds the keys, the password and sudo. */
static const char user_script[] =
    "#!/bin/sh\n"
    "user=%s\n"
    "[ -d " INSTANCE_FOLDER " ] && [ ! -e " INSTANCE_FOLDER "/ppn-ready ] || exit 0\n"
    "shell=/bin/bash\n"
    "[ -x $shell ] || shell=/bin/sh\n"
    "line=$(awk -F: -v u=$user '$1 == u && ($3 < 1000 || $3 == 65534) &&\n"
    "    $7 ~ /(nologin|false|sync)$/ { print NR; exit }' /etc/passwd)\n"
    "if [ -n \"$line\" ] && sed -i \"${line}s|[^:]*\\$|$shell|\" /etc/passwd; then\n"
    "    echo \"Warning: $user is a system account of this image. PPN has enabled its login, and\" \\\n"
    "        \"services that run as $user can use sudo. To avoid this, choose another user name.\" |\n"
    "        tee -a /etc/motd >/dev/console\n"
    "fi\n"
    "cut -d: -f1 /etc/group | grep -qxF $user && ! id $user >/dev/null 2>&1 || exit 0\n"
    "useradd -m -g $user -s $shell $user || adduser -D -G $user -s $shell $user\n";

/* The user, the host key, and the two scripts that tell how far the first boot is. */
static char *vendor_data(const struct vm_seed *seed, const char *uuid)
{
    char begun[sizeof(begun_script) + PPN_UUID_TEXT], ready[sizeof(ready_script) + PPN_UUID_TEXT];
    (void)snprintf(begun, sizeof(begun), begun_script, uuid);
    (void)snprintf(ready, sizeof(ready), ready_script, uuid);
    char *config = config_text(seed);
    if (!config)
        return NULL;
    json_t *archive = json_pack("[{s:s, s:s}, {s:s, s:s}, {s:s, s:s}]", "type", "text/cloud-config",
                                "content", config, "type", "text/cloud-boothook", "content", begun,
                                "type", "text/x-shellscript", "content", ready);
    free(config);
    if (seed->copied)
        json_array_append_new(archive, json_pack("{s:s, s:o}", "type", "text/cloud-boothook",
                                                 "content", json_sprintf(renew_script, uuid)));
    else if (seed->zone != NULL)
        json_array_append_new(archive, json_pack("{s:s, s:o}", "type", "text/cloud-boothook",
                                                 "content", json_sprintf(zone_script, seed->zone)));
    if (strcmp(seed->spec->config.user, "root") == 0) {
        json_array_append_new(archive, root_login(seed, "text/cloud-boothook", "authorized_keys2"));
        json_array_append_new(archive, root_login(seed, "text/x-shellscript", "authorized_keys"));
    }
    if (ppn_address_is_ipv4(seed->address.ipv4))
        json_array_append_new(archive, alpine_resolver(&seed->address));
    json_array_append_new(
        archive, json_pack("{s:s, s:s}", "type", "text/x-shellscript", "content", clock_script));
    if (vm_address_set(&seed->address))
        json_array_append_new(archive, vm_seed_network_repair(&seed->address));
    const char *user = seed->spec->config.user;
    if (ppn_user_valid(user) && strcmp(user, "ppn") != 0 && strcmp(user, "root") != 0)
        json_array_append_new(archive, json_pack("{s:s, s:o}", "type", "text/cloud-boothook",
                                                 "content", json_sprintf(user_script, user)));
    return dump(archive, "#cloud-config-archive\n");
}

/* A route to the /48 of all guests, or to that of all machines. */
static json_t *pool_route(const struct vm_address *address, uint8_t bit)
{
    char prefix[OS_ENDPOINT_TEXT];
    uint8_t first[16] = {0};
    memcpy(first, address->ipv6, 6);
    first[VM_GUEST_BYTE] ^= bit;
    os_address_text(first, prefix);
    return json_pack("{s:o, s:s}", "to", json_sprintf("%s/48", prefix), "via", "fe80::1");
}

/* A guest on the LAN has its default route from the router there, so that replies to clients behind
 * that router return through it. The first card leads to the pool alone. A second default route for
 * the time without a router would need a metric, and cloud-init without netplan drops that, so
 * lan_script adds it. The DNS server of the machine knows the names of the LAN, too. */
static json_t *lan_card(const struct vm_address *address, json_t *first)
{
    char mac[18];
    json_object_set_new(
        first, "routes",
        json_pack("[o, o]", pool_route(address, 0), pool_route(address, VM_GUEST_BIT)));
    ppn_mac_text(address->lan_mac, mac);
    return json_pack("{s:{s:s}, s:b, s:{s:b}}", "match", "macaddress", mac, "dhcp4", 1,
                     "dhcp4-overrides", "use-dns", 0);
}

/* Version 2, no top-level "network" key in NoCloud. A route to 0.0.0.0/0, not "to: default":
 * networkd's renderer of older cloud-init turns the latter into no default route. cloud-init 22.4
 * reads ::/0 as ::/64, so that route comes in halves. All other guests are on the link, since not
 * every renderer knows a gateway outside of the address's network. */
static json_t *network_config(const struct vm_address *address, bool lease_by_mac)
{
    char mac[18], ipv4[OS_ENDPOINT_TEXT], ipv6[OS_ENDPOINT_TEXT], gateway[OS_ENDPOINT_TEXT];
    uint8_t m[6];
    vm_address_mac(address, m);
    ppn_mac_text(m, mac);
    os_address_text(address->ipv6, ipv6);
    json_t *routes = json_pack("[{s:s, s:s}, {s:s, s:s}]", "to", "::/1", "via", "fe80::1", "to",
                               "8000::/1", "via", "fe80::1");
    json_t *nic = json_pack("{s:{s:s}, s:b, s:b, s:i, s:[o], s:o}", "match", "macaddress", mac,
                            "dhcp4", 0, "dhcp6", 0, "mtu", VM_MTU, "addresses",
                            json_sprintf("%s/128", ipv6), "routes", routes);
    if (ppn_address_is_ipv4(address->ipv4)) {
        os_address_text(address->ipv4, ipv4);
        gateway_text(address, gateway);
        json_array_insert_new(json_object_get(nic, "addresses"), 0,
                              json_sprintf("%s/%u", ipv4, address->ipv4_range));
        json_array_insert_new(json_object_get(nic, "routes"), 0,
                              json_pack("{s:s, s:s}", "to", "0.0.0.0/0", "via", gateway));
        json_object_set_new(nic, "nameservers",
                            json_pack("{s:[s], s:[s]}", "addresses", gateway, "search", "ppn"));
    }
    json_t *cards = json_pack("{s:o}", "nic0", nic);
    if (vm_address_on_lan(address))
        json_object_set_new(cards, "nic1", lan_card(address, nic));
    /* A copy asks for its first lease before it has a machine id of its own, and a chosen MAC address
     * should get the lease that the router keeps for it. */
    if (lease_by_mac && vm_address_on_lan(address))
        json_object_set_new(json_object_get(cards, "nic1"), "dhcp-identifier", json_string("mac"));
    return json_pack("{s:i, s:o}", "version", 2, "ethernets", cards);
}

char *vm_seed_text(const struct vm_seed *seed, enum vm_seed_part part)
{
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(&seed->spec->id, uuid);
    switch (part) {
    case VM_SEED_META:
        return dump(meta_data(seed, uuid), "");
    case VM_SEED_VENDOR:
        return vendor_data(seed, uuid);
    case VM_SEED_NETWORK:
        if (!vm_address_set(&seed->address))
            return dump(json_pack("{s:i, s:{}}", "version", 2, "ethernets"), "");
        return dump(network_config(&seed->address,
                                   seed->copied || seed->spec->config.demand.mac[0] != '\0'),
                    "");
    }
    PPN_UNREACHABLE();
}

void vm_seed_vlan_text(uint16_t vlan, char text[static VM_SEED_VLAN_TEXT])
{
    text[0] = '\0';
    if (vlan != 0)
        (void)snprintf(text, VM_SEED_VLAN_TEXT, "%u", vlan);
}

enum ppn_error vm_seed_build(const struct vm_seed *seed, uint8_t *image)
{
    const struct ppn_vm_spec *spec = seed->spec;
    const char *empty = seed->copied ? copy_user_data : "#cloud-config\n{}\n";
    char *meta = vm_seed_text(seed, VM_SEED_META);
    char *vendor = vm_seed_text(seed, VM_SEED_VENDOR);
    char *net = vm_seed_text(seed, VM_SEED_NETWORK);
    enum ppn_error error = PPN_ERROR_NO_MEMORY;
    if (meta && vendor && net) {
        struct ppn_slice user = spec->user_data_size > 0
                                    ? ppn_slice(spec->user_data, spec->user_data_size)
                                    : ppn_slice(empty, strlen(empty));
        char vlan[VM_SEED_VLAN_TEXT];
        vm_seed_vlan_text(seed->address.lan_vlan, vlan);
        struct vm_fat_file files[VM_FAT_FILES_MAX] = {
            {"meta-data", ppn_slice(meta, strlen(meta))},
            {"user-data", user},
            {"vendor-data", ppn_slice(vendor, strlen(vendor))},
            {"network-config", ppn_slice(net, strlen(net))},
        };
        uint32_t count = 4;
        if (vlan[0] != '\0')
            files[count++] = (struct vm_fat_file){VM_SEED_VLAN_FILE, ppn_slice(vlan, strlen(vlan))};
        if (seed->drops_tags)
            files[count++] = (struct vm_fat_file){
                VM_SEED_TAGS_FILE, ppn_slice(VM_SEED_TAGS_DROP, strlen(VM_SEED_TAGS_DROP))};
        error = vm_fat_build(image, "CIDATA", files, count);
    }
    if (!error && spec->config.demand.firmware == PPN_FIRMWARE_UEFI)
        error = vm_fat_set_loader(image, vm_uefi_fallback_loader());
    free(meta);
    free(vendor);
    free(net);
    return error;
}
