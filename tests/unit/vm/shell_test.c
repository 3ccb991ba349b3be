// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/name.h"
#include "vm/guest/vm_fat.h"
#include "vm/guest/vm_login.h"
#include "vm/guest/vm_seed.h"
#include "vm/net/vm_nic.h"
#include "vm/net/vm_nic_forward.h"
#include "vm/net/vm_nic_rules.h"
#include "vm/qemu/vm_argv.h"
#include "vm/qemu/vm_launch.h"
#include "vm/qemu/vm_qmp.h"

#define UUID "01890000-0000-7000-8000-000000000001"

static struct vm_qemu qemu(void)
{
    struct vm_qemu config = {
        .program = "qemu-system-x86_64",
        .name = "web",
        .memory_bytes = (uint64_t)512 << 20,
        .vcpus = 2,
        .base_format = IMAGE_QCOW2,
        .network = true,
        .mac = {0x52, 0x54, 0, 0x50, 0, 3},
    };
    cr_assert_eq(ppn_request_id_parse(UUID, &config.id), PPN_OK);
    return config;
}

static const char *const golden[] = {
    "qemu-system-x86_64",
    "-no-user-config",
    "-nodefaults",
    "-sandbox",
    "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny",
    "-name",
    "guest=web",
    "-uuid",
    UUID,
    "-machine",
    "q35,usb=off,vmport=off,dump-guest-core=off",
    "-accel",
    "tcg,thread=multi,tb-size=128",
    "-cpu",
    "max,la57=off",
    "-m",
    "size=524296k",
    "-smp",
    "cpus=2",
    "-display",
    "none",
    "-vnc",
    "none,share=ignore,connections=8",
    "-device",
    "VGA,vgamem_mb=4,addr=0x10",
    "-device",
    "virtio-tablet-pci,addr=0x12",
    "-device",
    "virtio-balloon-pci,free-page-reporting=on,addr=0x11",
    "-smbios",
    "type=1,serial=ds=nocloud;i=" UUID ";h=web;dsmode=net",
    "-boot",
    "strict=on",
    "-add-fd",
    "fd=6,set=1",
    "-blockdev",
    "{\"driver\":\"file\",\"node-name\":\"base-file\",\"filename\":\"/dev/fdset/1\","
    "\"read-only\":true,\"auto-read-only\":false}",
    "-blockdev",
    "{\"driver\":\"qcow2\",\"node-name\":\"base\",\"file\":\"base-file\",\"read-only\":true,"
    "\"backing\":null}",
    "-blockdev",
    "{\"driver\":\"qcow2\",\"node-name\":\"disk\",\"backing\":\"base\",\"read-only\":false,"
    "\"l2-cache-size\":536870912,\"refcount-cache-size\":67108864,\"cache-clean-interval\":0,"
    "\"l2-cache-entry-size\":8192,"
    "\"discard\":\"unmap\",\"file\":{\"driver\":\"file\",\"node-name\":\"disk-file\","
    "\"filename\":\"disk.qcow2\",\"discard\":\"unmap\"}}",
    "-device",
    "virtio-blk-pci,drive=disk,bootindex=1,werror=stop,addr=0x1",
    "-blockdev",
    "{\"driver\":\"file\",\"node-name\":\"seed-file\",\"filename\":\"seed.img\","
    "\"read-only\":true}",
    "-blockdev",
    "{\"driver\":\"raw\",\"node-name\":\"seed\",\"file\":\"seed-file\",\"read-only\":true}",
    "-device",
    "virtio-blk-pci,drive=seed,addr=0x2",
    "-device",
    "virtio-rng-pci,addr=0x3",
    "-chardev",
    "socket,id=qmp,fd=4,server=on,wait=off",
    "-qmp",
    "chardev:qmp",
    "-chardev",
    "socket,id=console,fd=5,server=on,wait=off,logfile=console.log,logappend=on",
    "-serial",
    "chardev:console",
    "-device",
    "virtio-serial-pci,addr=0x4",
    "-chardev",
    "ringbuf,id=ready,size=4096",
    "-device",
    "virtserialport,id=ready,chardev=ready,name=org.ppn.ready.0",
    "-chardev",
    "socket,id=channel,fd=8,server=on,wait=off",
    "-device",
    "virtserialport,id=channel,chardev=channel,name=org.ppn.channel.0",
    "-chardev",
    "socket,id=agent,fd=10,server=on,wait=off",
    "-device",
    "virtserialport,id=agent,chardev=agent,name=org.qemu.guest_agent.0",
    "-netdev",
    "tap,id=net0,fd=7",
    "-device",
    "virtio-net-pci,netdev=net0,mac=52:54:00:50:00:03,romfile=,addr=0x5",
    "-chardev",
    "null,id=devices-2", /* raise it when a device above changes */
    NULL,
};

static bool mentions(const struct vm_qemu *config, const char *text)
{
    struct vm_argv argv;
    cr_assert_eq(vm_argv_build(&argv, config), PPN_OK);
    for (uint32_t i = 0; i < argv.count; i++)
        if (strstr(argv.list[i], text))
            return true;
    return false;
}

Test(argv, devices_of_an_older_generation_and_for_windows)
{
    struct vm_qemu config = qemu();
    config.generation = VM_DEVICES_OLDEST;
    cr_expect(mentions(&config, "devices-1") && mentions(&config, "-vnc"));
    cr_expect_not(mentions(&config, "tablet"));
    config.by_hand = config.windows = config.tpm = config.lan = true;
    config.firmware = PPN_FIRMWARE_UEFI;
    config.overlays = VM_OVERLAYS_MAX;
    config.incoming_cpu = "max";
    config.cd_sets[0] = config.cd_sets[1] = UINT32_MAX;
    cr_expect(mentions(&config, "secboot") && mentions(&config, "base=localtime"));
    cr_expect_not(mentions(&config, "virtio-blk") || mentions(&config, "virtio-net") ||
                  mentions(&config, "nocloud"));
}

Test(argv, golden)
{
    struct vm_qemu config = qemu();
    struct vm_argv argv;
    cr_assert_eq(vm_argv_build(&argv, &config), PPN_OK);
    for (uint32_t i = 0; golden[i]; i++) {
        cr_assert_lt(i, argv.count);
        cr_expect_str_eq(argv.list[i], golden[i]);
    }
    cr_expect_eq(argv.count, sizeof(golden) / sizeof(golden[0]) - 1);
}

static bool has(const struct vm_argv *argv, const char *word)
{
    for (uint32_t i = 0; i < argv->count; i++)
        if (!strcmp(argv->list[i], word))
            return true;
    return false;
}

Test(argv, a_card_on_the_lan)
{
    struct vm_qemu config = qemu();
    struct vm_argv argv;
    config.lan = true;
    config.lan_mac[0] = 2;
    config.vhost[1] = true;
    cr_assert_eq(vm_argv_build(&argv, &config), PPN_OK);
    cr_expect(has(&argv, "tap,id=net1,fd=9,vhost=on,vhostfd=12"));
    cr_expect(has(&argv, "virtio-net-pci,netdev=net1,mac=02:00:00:00:00:00,romfile=,addr=0x6"));
}

Test(argv, uefi_with_every_device)
{
    struct vm_qemu config = qemu();
    struct vm_argv argv;
    config.firmware = PPN_FIRMWARE_UEFI;
    config.lan = true;
    cr_assert_eq(vm_argv_build(&argv, &config), PPN_OK);
    cr_expect(has(&argv, "q35,usb=off,vmport=off,dump-guest-core=off,pflash0=uefi-code,"
                         "pflash1=uefi-vars"));
    cr_expect(has(&argv, "{\"driver\":\"file\",\"node-name\":\"uefi-code\",\"filename\":"
                         "\"/usr/share/OVMF/OVMF_CODE_4M.fd\",\"read-only\":true}"));
    cr_expect(has(&argv, "{\"driver\":\"file\",\"node-name\":\"uefi-vars\",\"filename\":"
                         "\"uefi-vars.fd\"}"));
    cr_expect(has(&argv, "virtio-blk-pci,drive=seed,addr=0x2,bootindex=2"));
}

Test(argv, kvm_raw_without_network)
{
    struct vm_qemu config = qemu();
    struct vm_argv argv;
    config.kvm = true;
    config.cpu = "host,-arch-capabilities";
    config.network = false;
    config.base_format = IMAGE_RAW;
    cr_assert_eq(vm_argv_build(&argv, &config), PPN_OK);
    cr_expect(has(&argv, "kvm"));
    cr_expect(has(&argv, "host,-arch-capabilities"));
    cr_expect(has(&argv, "{\"driver\":\"raw\",\"node-name\":\"base\",\"file\":\"base-file\","
                         "\"read-only\":true}"));
    cr_expect_not(has(&argv, "-netdev"));
}

Test(argv, hostile_words)
{
    static const char *const names[] = {"", "-web", "we,b", "we b", "Web", "we\nb", "../x"};
    struct vm_qemu config = qemu();
    struct vm_argv argv;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        config.name = names[i];
        cr_expect_eq(vm_argv_build(&argv, &config), PPN_ERROR_INVALID, "%s", names[i]);
    }
    config = qemu();
    config.cpu = "-host";
    cr_expect_eq(vm_argv_build(&argv, &config), PPN_ERROR_INVALID);
    config.cpu = "host;id";
    cr_expect_eq(vm_argv_build(&argv, &config), PPN_ERROR_INVALID);
}

static struct ppn_vm_spec *spec(void)
{
    static struct ppn_vm_spec value;
    memset(&value, 0, sizeof(value));
    cr_assert_eq(ppn_request_id_parse(UUID, &value.id), PPN_OK);
    (void)ppn_text_copy(value.config.name, sizeof(value.config.name), "web");
    (void)ppn_text_copy(value.config.user, sizeof(value.config.user), "ada");
    return &value;
}

static void add_key(struct ppn_vm_spec *value, const char *key)
{
    (void)ppn_text_copy(value->ssh_keys[value->ssh_key_count++], PPN_SSH_KEY_TEXT_MAX + 1, key);
}

static const uint8_t login_secret[VM_LOGIN_SECRET] = {1};

static const struct vm_address seven_two = {
    .ipv4 = {[10] = 0xff, 0xff, 198, 18, 7, 2},
    .ipv4_range = 15,
    .ipv6 = {0xfd, 0x5b, 0, 1, 0, 2, 0, 7, [15] = 2},
};

static json_t *part(const struct ppn_vm_spec *value, enum vm_seed_part which)
{
    struct vm_seed seed = {value, login_secret, seven_two, false, false, NULL};
    char *text = vm_seed_text(&seed, which);
    cr_assert_not_null(text);
    const char *json = text[0] == '#' ? strchr(text, '\n') + 1 : text;
    json_error_t error;
    json_t *root = json_loads(json, 0, &error);
    cr_assert_not_null(root, "%s", text);
    free(text);
    return root;
}

static const char *string_at(json_t *root, const char *key)
{
    const char *text = json_string_value(json_object_get(root, key));
    return text ? text : "";
}

Test(seed, documents)
{
    struct ppn_vm_spec *value = spec();
    add_key(value, "ssh-ed25519 AAAA \"]}\\n: ada");
    json_t *meta = part(value, VM_SEED_META);
    cr_expect_str_eq(string_at(meta, "instance-id"), UUID);
    cr_expect_str_eq(string_at(meta, "local-hostname"), "web");
    cr_expect_str_eq(json_string_value(json_array_get(json_object_get(meta, "public-keys"), 1)),
                     "ssh-ed25519 AAAA \"]}\\n: ada");
    json_decref(meta);
    json_t *vendor = part(value, VM_SEED_VENDOR);
    cr_assert_eq(json_array_size(vendor), 7);
    cr_expect(strstr(string_at(json_array_get(vendor, 6), "content"), "\nuser=ada\n"));
    const char *config = string_at(json_array_get(vendor, 0), "content");
    cr_expect(strstr(config, "#cloud-config\n{\"ssh_keys\":{\"ed25519_private\":\"-----BEGIN") ==
              config);
    cr_expect(strstr(config, "\"user\":{\"name\":\"ada\",\"lock_passwd\":false,"), "%s", config);
    const char *hash = strstr(config, "\"hashed_passwd\":\"$6$nopassword$");
    cr_expect(hash && strspn(strrchr(hash, '$') + 1, ".") == 86, "%s", config);
    cr_expect(strstr(string_at(json_array_get(vendor, 1), "content"), "'begun " UUID "'"));
    const char *script = string_at(json_array_get(vendor, 2), "content");
    cr_expect(strstr(script, "#!/bin/sh\n") == script);
    cr_expect(strstr(script, "ready " UUID " $result"));
    json_decref(vendor);
    json_t *network = part(value, VM_SEED_NETWORK);
    json_t *nic = json_object_get(json_object_get(network, "ethernets"), "nic0");
    char *text = json_dumps(nic, JSON_COMPACT | JSON_SORT_KEYS);
    cr_expect_str_eq(text,
                     "{\"addresses\":[\"198.18.7.2/15\",\"fd5b:1:2:7::2/128\"],\"dhcp4\":false,"
                     "\"dhcp6\":false,"
                     "\"match\":{\"macaddress\":\"52:54:00:12:07:02\"},\"mtu\":1420,"
                     "\"nameservers\":{\"addresses\":[\"198.18.0.1\"],\"search\":[\"ppn\"]},"
                     "\"routes\":[{\"to\":\"0.0.0.0/0\",\"via\":\"198.18.0.1\"},"
                     "{\"to\":\"::/1\",\"via\":\"fe80::1\"},"
                     "{\"to\":\"8000::/1\",\"via\":\"fe80::1\"}]}");
    free(text);
    json_decref(network);
}

static bool has_part(json_t *vendor, const char *type, const char *text)
{
    for (size_t i = 0; i < json_array_size(vendor); i++) {
        json_t *one = json_array_get(vendor, i);
        if (strcmp(string_at(one, "type"), type) == 0 && strstr(string_at(one, "content"), text))
            return true;
    }
    return false;
}

Test(seed, the_guest_reports_at_every_boot)
{
    json_t *vendor = part(spec(), VM_SEED_VENDOR);
    cr_expect(has_part(vendor, "text/cloud-boothook", "\nrm -f config_scripts_vendor\n"));
    json_decref(vendor);
}

Test(seed, root_gets_a_login_only_if_it_is_the_user)
{
    for (int root = 0; root < 2; root++) {
        struct ppn_vm_spec *value = spec();
        (void)ppn_text_copy(value->config.user, sizeof(value->config.user), root ? "root" : "ada");
        json_t *vendor = part(value, VM_SEED_VENDOR);
        cr_expect_eq(has_part(vendor, "text/cloud-config", "\"disable_root\":false"), root);
        cr_expect_eq(has_part(vendor, "text/cloud-boothook", "/root/.ssh/authorized_keys2\n"),
                     root);
        cr_expect_eq(has_part(vendor, "text/x-shellscript", "/root/.ssh/authorized_keys\n"), root);
        json_decref(vendor);
    }
}

/* The default route comes from the LAN's router. */
Test(seed, a_card_on_the_lan)
{
    struct vm_seed seed = {spec(), login_secret, seven_two, false, false, NULL};
    seed.address.lan_mac[0] = 2;
    char *text = vm_seed_text(&seed, VM_SEED_NETWORK);
    cr_assert_not_null(text);
    cr_expect(strstr(text, "\"nic1\":{\"match\":{\"macaddress\":\"02:00:00:00:00:00\"},"
                           "\"dhcp4\":true,"),
              "%s", text);
    cr_expect(strstr(text, "\"routes\":[{\"to\":\"fd5b:1:2::/48\",\"via\":\"fe80::1\"},"
                           "{\"to\":\"fd5a:1:2::/48\",\"via\":\"fe80::1\"}]"),
              "%s", text);
    cr_expect_not(strstr(text, "/0\""));
    free(text);
}

Test(seed, hostile_fields)
{
    struct ppn_failure failure = {0};
    static const char *const keys[] = {"", "a\nruncmd: [x]", "\x1b[2J", "\xff\xfe", "# x"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        struct ppn_vm_spec *value = spec();
        add_key(value, keys[i]);
        cr_expect_eq(vm_seed_check(value, &failure), PPN_ERROR_INVALID, "key %zu", i);
    }
    static const char *const users[] = {"Ada", "-ada", "ada:x", "ada\n", "a b"};
    for (size_t i = 0; i < sizeof(users) / sizeof(users[0]); i++) {
        struct ppn_vm_spec *value = spec();
        (void)ppn_text_copy(value->config.user, sizeof(value->config.user), users[i]);
        cr_expect_eq(vm_seed_check(value, &failure), PPN_ERROR_INVALID, "%s", users[i]);
    }
    struct ppn_vm_spec *value = spec();
    value->user_data_size = PPN_USER_DATA_MAX + 1;
    cr_expect_eq(vm_seed_check(value, &failure), PPN_ERROR_TOO_BIG);
    cr_expect_eq(vm_seed_check(spec(), &failure), PPN_OK);
}

Test(seed, largest_one_fits)
{
    static uint8_t image[VM_FAT_BYTES];
    struct ppn_vm_spec *value = spec();
    static const char zone[] = "America/Argentina/Rio_Gallegos";
    struct vm_seed seed = {value, login_secret, seven_two, false, true, zone};
    char key[PPN_SSH_KEY_TEXT_MAX + 1];
    memset(key, '"', sizeof(key)); /* the worst for JSON */
    key[PPN_SSH_KEY_TEXT_MAX] = 0;
    for (int i = 0; i < PPN_SSH_KEYS_MAX; i++)
        add_key(value, key);
    value->user_data_size = PPN_USER_DATA_MAX;
    value->user_data = calloc(1, PPN_USER_DATA_MAX);
    cr_assert_eq(vm_seed_check(value, NULL), PPN_OK);
    cr_expect_eq(vm_seed_build(&seed, image), PPN_OK);
    free(value->user_data);
}

Test(fat, layout)
{
    static uint8_t image[VM_FAT_BYTES], again[VM_FAT_BYTES];
    static uint8_t content[1500];
    for (size_t i = 0; i < sizeof(content); i++)
        content[i] = (uint8_t)(i * 7);
    struct vm_fat_file files[] = {
        {"meta-data", ppn_slice("m", 1)},
        {"network-config", ppn_slice(content, sizeof(content))},
        {"empty", ppn_slice("", 0)},
    };
    cr_assert_eq(vm_fat_build(image, "CIDATA", files, 3), PPN_OK);
    cr_assert_eq(vm_fat_build(again, "CIDATA", files, 3), PPN_OK);
    cr_expect_arr_eq(image, again, VM_FAT_BYTES);
    cr_expect_eq(image[510], 0x55);
    cr_expect_eq(image[511], 0xaa);
    cr_expect_arr_eq(image + 43, "CIDATA     ", 11);
    /* One sector of boot, two tables of two, four of root: data starts at sector 9. */
    cr_expect_eq(image[9 * 512], 'm');
    cr_expect_arr_eq(image + 10 * 512, content, sizeof(content));
    /* Cluster 2 ends; 3 goes on to 4, 4 to 5, 5 ends. */
    static const uint8_t table[] = {0xf8, 0xff, 0xff, 0xff, 0x4f, 0x00, 0x05, 0xf0, 0xff};
    cr_expect_arr_eq(image + 512, table, sizeof(table));
    files[1].bytes = ppn_slice(image, VM_FAT_BYTES);
    cr_expect_eq(vm_fat_build(again, "CIDATA", files, 3), PPN_ERROR_TOO_BIG);
}

static struct vm_qmp_message message;

static void parse(const char *line)
{
    vm_qmp_parse(ppn_slice(line, strlen(line)), &message);
}

Test(qmp, lines)
{
    parse("{\"QMP\": {\"version\": {}, \"capabilities\": [\"oob\"]}}");
    cr_expect_eq(message.kind, VM_QMP_GREETING);
    parse("{\"timestamp\": {}, \"event\": \"SHUTDOWN\", \"data\": {\"guest\": true, \"reason\": "
          "\"guest-shutdown\"}}\r");
    cr_expect_eq(message.kind, VM_QMP_EVENT);
    cr_expect_str_eq(message.word, "SHUTDOWN");
    cr_expect_str_eq(message.reason, "guest-shutdown");
    cr_expect(message.guest);
    parse("{\"return\": {\"status\": \"running\", \"running\": true}, \"id\": 2}");
    cr_expect_eq(message.kind, VM_QMP_RETURN);
    cr_expect_eq(message.id, 2);
    cr_expect(message.running);
    parse("{\"return\": \"ready x ok\\n\", \"id\": 4}");
    cr_expect_str_eq(message.text, "ready x ok\n");
    parse("{\"error\": {\"class\": \"GenericError\", \"desc\": \"no\"}, \"id\": 3}");
    cr_expect_eq(message.kind, VM_QMP_ERROR);
    cr_expect_str_eq(message.text, "no");
}

Test(qmp, garbage)
{
    static const char *const lines[] = {"",
                                        "x",
                                        "{",
                                        "[]",
                                        "null",
                                        "{}",
                                        "{\"event\": 7}",
                                        "{\"return\": null, \"id\": \"x\"}",
                                        "{\"event\": {\"event\": []}, \"data\": \"x\"}",
                                        "\xff\xfe\x01",
                                        "{\"a\":\"\\u0000\"}"};
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        parse(lines[i]);
        cr_expect(message.kind == VM_QMP_OTHER || message.kind == VM_QMP_EVENT ||
                  message.kind == VM_QMP_RETURN);
        cr_expect_str_empty(message.reason);
    }
    static char deep[40000];
    memset(deep, '[', sizeof(deep) - 1);
    parse(deep);
    cr_expect_eq(message.kind, VM_QMP_OTHER);
    static char longer[VM_QMP_LINE_MAX + 2];
    memset(longer, ' ', sizeof(longer) - 1);
    parse(longer);
    cr_expect_eq(message.kind, VM_QMP_OTHER);
}

Test(ready, lines)
{
    static const struct {
        const char *text;
        bool found, errors;
    } table[] = {
        {"ready " UUID " ok\n", true, false},
        {"ready " UUID " errors\n", true, true},
        {"ready " UUID " ok\r\n", true, false},
        {"noise\nready " UUID " ok\n", true, false},
        {"ready " UUID " ok", false, false},
        {"ready other ok\n", false, false},
        {"unready " UUID " ok\n", false, false},
        {"ready " UUID " maybe\n", false, false},
        {"ready " UUID " bad\nready " UUID " ok\n", true, false},
        {"", false, false},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        bool errors = false;
        cr_expect_eq(vm_ready_parse(table[i].text, UUID, &errors), table[i].found, "%zu", i);
        cr_expect_eq(errors, table[i].errors, "%zu", i);
    }
}

#define FORWARD(policy, rules)                                                                     \
    "\tchain FORWARD {\n\t\ttype filter hook forward priority filter; policy " policy ";\n" rules  \
    "\t}\n"

Test(nic, who_cuts_vms_off)
{
    static const struct {
        const char *ruleset, *says; /* NULL: nobody */
    } cases[] = {
        {"", NULL},
        {"table ip filter {\n" FORWARD("accept", "") "}\n", NULL},
        {"table ip filter {\n" FORWARD("drop", "") "}\n",
         "(ip filter FORWARD) cuts VMs here off from the internet: accept iifname"},
        {"table inet fw {\n" FORWARD("drop", "") "}\n", "(inet fw FORWARD)"},
        {"table bridge filter {\n" FORWARD("drop", "") "}\n", NULL},
        {"table ip filter {\n\tchain INPUT {\n\t\ttype filter hook input priority filter; policy "
         "drop;\n\t}\n" FORWARD("accept", "") "}\n",
         "(ip filter INPUT) cuts VMs here off from DNS: accept iifname \"ppn*\" at the top"},
        {"table ip filter {\n\tchain INPUT {\n\t\ttype filter hook input priority filter; policy "
         "drop;\n\t}\n\tchain ufw-user-forward {\n\t\tiifname \"ppnvm*\" accept\n\t}\n}\n",
         "off from DNS: sudo ufw allow in on ppn+"},
        {"table ip filter {\n\tchain INPUT {\n\t\ttype filter hook input priority filter; policy "
         "drop;\n\t}\n\tchain ufw-user-input {\n\t\tiifname \"ppnvm*\" accept\n\t}\n}\n",
         NULL},
        {"table ip filter {\n\tchain DOCKER-USER {\n\t}\n" FORWARD("drop", "") "}\n",
         "sudo iptables -I DOCKER-USER -i ppn+ -j ACCEPT; sudo"},
        {"table ip filter {\n" FORWARD("drop", "") "\tchain ufw-user-forward {\n\t}\n}\n",
         "sudo ufw route allow in on ppn+; sudo ufw route allow out on ppn+"},
        {"table ip filter {\n\tchain DOCKER-USER {\n\t\tiifname \"ppnvm*\" counter packets 0 "
         "bytes 0 accept\n\t}\n" FORWARD("drop", "") "}\n",
         NULL},
        {"table inet firewalld {\n" FORWARD("accept",
                                            "\t\treject with icmpx admin-prohibited\n") "}\n",
         "sudo firewall-cmd --permanent --zone=trusted --add-interface=ppn+; sudo"},
        {"table inet firewalld {\n" FORWARD(
             "accept", "\t\treject with icmpx admin-prohibited\n") "\tchain filter_FORWARD_ZONES "
                                                                   "{\n\t\tiifname \"ppn*\" goto "
                                                                   "filter_FWD_trusted\n\t}\n}\n",
         NULL},
        {"table inet own {\n" FORWARD("accept", "\t\tcounter packets 7 bytes 420 drop\n") "}\n",
         "(inet own FORWARD)"},
        {"table inet own {\n" FORWARD("accept", "\t\tct state invalid drop\n") "}\n", NULL},
        {"table ip a {\n" FORWARD(
             "drop", "\t\tiifname \"ppnvm*\" accept\n") "}\ntable ip b {\n" FORWARD("drop",
                                                                                    "") "}\n",
         "(ip b FORWARD)"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[PPN_FAILURE_TEXT_MAX] = "";
        bool found = vm_nic_forward_problem(cases[i].ruleset, text, sizeof(text));
        cr_expect_eq(found, cases[i].says != NULL, "case %zu: %s", i, text);
        cr_expect(!found || strstr(text, cases[i].says), "case %zu: %s", i, text);
        cr_expect_lt(strlen(text), sizeof(text) - 1, "case %zu is cut off", i);
    }
    static char own[VM_NIC_TEXT_MAX];
    static const struct vm_address guests[PPN_VMS_MAX];
    const struct vm_rules rules = {.guests = guests, .uplinks = {.count = 1, .names = {"eth0"}}};
    char text[PPN_FAILURE_TEXT_MAX];
    cr_assert_gt(vm_nic_rules(&rules, own, sizeof(own)), 0);
    cr_expect_not(vm_nic_forward_problem(own, text, sizeof(text)));
}

#define UFW(family, chain, rules)                                                                  \
    "table " family " filter {\n" FORWARD("drop", "") "\tchain " chain " {\n" rules "\t}\n}\n"
#define INET(policy, rules) "table inet own {\n" FORWARD(policy, rules) "}\n"
#define ACCEPT              "\t\tiifname \"ppn*\" accept\n"

Test(nic, who_drops_only_ipv6)
{
    static const struct {
        const char *ruleset, *says; /* NULL: nobody */
    } cases[] = {
        {"table ip6 filter {\n" FORWARD("drop", "") "}\n",
         "(ip6 filter FORWARD) cuts VMs here off from other VMs and machines over IPv6: accept"},
        {"table ip6 filter {\n" FORWARD("drop", ACCEPT) "}\n", NULL},
        {"table ip6 filter {\n\tchain INPUT {\n\t\ttype filter hook input priority filter; policy "
         "drop;\n\t}\n}\n",
         "this machine over IPv6"},
        {UFW("ip", "ufw-user-forward", ACCEPT) UFW("ip6", "ufw6-user-forward", ""),
         "over IPv6: sudo ufw allow in on ppn+"},
        {UFW("ip", "ufw-user-forward", ACCEPT) UFW("ip6", "ufw6-user-forward", ACCEPT), NULL},
        {UFW("ip", "ufw-user-forward", ACCEPT) "table ip6 filter {\n" FORWARD("drop", "") "}\n",
         "IPV6=yes"},
        {UFW("ip6", "DOCKER-USER", ""), "ip6tables"},
        {INET("accept", "\t\tmeta nfproto ipv6 drop\n"), "over IPv6"},
        {INET("accept", "\t\tmeta nfproto ipv6 counter packets 1 bytes 2 drop\n" ACCEPT), "over IPv6"},
        {INET("accept", "\t\tiifname \"ppn*\" meta nfproto ipv6 drop\n"), "over IPv6"},
        {"table ip6 filter {\n" FORWARD(
             "accept", "\t\toifname \"ppn*\" counter packets 0 bytes 0 drop\n") "}\n",
         "over IPv6"},
        {INET("accept", "\t\treject with icmpv6 admin-prohibited\n"), "over IPv6"},
        {INET("accept", ACCEPT "\t\tmeta nfproto ipv6 drop\n"), NULL},
        {INET("accept", "\t\tmeta nfproto ipv6 tcp dport 25 drop\n"), NULL},
        {INET("drop", "\t\tmeta nfproto ipv4 iifname \"ppn*\" accept\n"), "over IPv6"},
        {INET("drop", "\t\tiifname \"ppn*\" ip saddr 198.18.0.0/15 accept\n"), "over IPv6"},
        {INET("drop", "\t\tmeta nfproto ipv6 iifname \"ppn*\" accept\n"), "the internet"},
        {INET("drop", ACCEPT), NULL},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char text[PPN_FAILURE_TEXT_MAX] = "";
        bool found = vm_nic_forward_problem(cases[i].ruleset, text, sizeof(text));
        cr_expect_eq(found, cases[i].says != NULL, "case %zu: %s", i, text);
        cr_expect(!found || !cases[i].says || strstr(text, cases[i].says), "case %zu: %s", i, text);
        cr_expect_lt(strlen(text), sizeof(text) - 1, "case %zu is cut off", i);
    }

    char rules[VM_NIC_DOCKER_TEXT];
    cr_expect(vm_nic_docker_rules(UFW("ip", "DOCKER-USER", "") UFW("ip6", "DOCKER-USER", ""), rules));
    cr_expect(strstr(rules, "rule ip filter DOCKER-USER oifname \"ppn*\" counter accept;insert"));
    cr_expect(strstr(rules, "rule ip6 filter DOCKER-USER oifname \"ppn*\" counter accept;"));
}

Test(nic, what_docker_lacks)
{
    static const char docker[] = "table ip filter {\n\tchain DOCKER-USER {\n\t}\n" FORWARD(
        "drop", "") "}\n"
                    "table ip6 filter {\n\tchain DOCKER-USER {\n\t}\n" FORWARD("accept", "") "}\n";
    char rules[VM_NIC_DOCKER_TEXT];
    cr_expect(vm_nic_docker_rules(docker, rules));
    cr_expect_str_eq(rules, "insert rule ip filter DOCKER-USER iifname \"ppn*\" counter accept;"
                            "insert rule ip filter DOCKER-USER oifname \"ppn*\" counter accept;");
    cr_expect_not(vm_nic_docker_rules("table ip filter {\n" FORWARD("drop", "") "}\n", rules));
}

/* Any user can start a program with the words of a VM's QEMU. */
Test(process, is_found_by_its_user_too)
{
    struct vm_qemu vm = qemu();
    int input[2], pidfd = -1;
    pid_t found = 0;
    cr_assert_eq(pipe(input), 0);
    pid_t pid = fork();
    cr_assert_geq(pid, 0);
    if (pid == 0) {
        (void)dup2(input[0], STDIN_FILENO);
        (void)close(input[1]);
        (void)execl("/bin/sh", "qemu-system-x86_64", "-c", "read x", "sh", "-uuid", UUID, NULL);
        _exit(1);
    }
    while (vm_process_find(&vm.id, ".", 0, &found, &pidfd) ==
           PPN_ERROR_NOT_FOUND) /* until its exec */
        (void)usleep(1000);
    cr_expect_eq(found, pid);
    cr_expect_eq(close(pidfd), 0);
    cr_expect_eq(vm_process_find(&vm.id, ".", geteuid() + 1, &found, &pidfd), PPN_ERROR_NOT_FOUND);
    cr_expect_eq(vm_process_find(&vm.id, "/proc", 0, &found, &pidfd), PPN_ERROR_NOT_FOUND);
    cr_assert_eq(close(input[1]), 0);
    cr_assert_eq(waitpid(pid, NULL, 0), pid);
}
