// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_argv.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/ovmf.h"
#include "lib/model/qcow2_cache.h"
#include "vm/core/vm.h"
#include "vm/qemu/vm_uefi.h"

/* Guests name disks and cards by their PCI slot (addr=), so a device never changes its slot.
 * With any change to the devices, raise VM_DEVICES_GENERATION. */
enum { FIRST_CARD_SLOT = 5 };
enum { DATA_BOOT_INDEX = 10 };
enum { SATA_PORTS = 6 }; /* of one controller */
enum { BASE_FD_SET = 1 };
enum { SEED_FD_SET = 0, LOG_FD_SET = BASE_FD_SET }; /* an encrypted VM has no base */

static void add(struct vm_argv *argv, const char *argument)
{
    PPN_ASSERT(argv->count < VM_ARGV_MAX);
    argv->list[argv->count++] = argument;
    argv->list[argv->count] = NULL;
}

static void addf(struct vm_argv *argv, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void addf(struct vm_argv *argv, const char *format, ...)
{
    char *at = argv->text + argv->text_size;
    size_t room = sizeof(argv->text) - argv->text_size;
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(at, room, format, arguments);
    va_end(arguments);
    PPN_ASSERT(length >= 0 && (size_t)length < room);
    argv->text_size += (size_t)length + 1;
    add(argv, at);
}

static void option(struct vm_argv *argv, const char *name, const char *value)
{
    add(argv, name);
    add(argv, value);
}

/* Model, features and their signs, as `-cpu` takes them; no word that could start an option. */
static bool cpu_valid(const char *cpu)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                  "0123456789-_+.,=";
    return cpu[0] != '-' && strspn(cpu, allowed) == strlen(cpu);
}

static const char *or_else(const char *text, const char *otherwise)
{
    return text && text[0] ? text : otherwise;
}

static void begin(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    argv->count = 0;
    argv->text_size = 0;
    add(argv, qemu->program);
    add(argv, "-no-user-config");
    add(argv, "-nodefaults");
    option(argv, "-sandbox",
           "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny");
}

static void add_monitor(struct vm_argv *argv)
{
    add(argv, "-chardev");
    addf(argv, "socket,id=qmp,fd=%d,server=on,wait=off", VM_FD_QMP);
    option(argv, "-qmp", "chardev:qmp");
}

static bool secure_boot(const struct vm_qemu *qemu)
{
    return qemu->windows && qemu->firmware == PPN_FIRMWARE_UEFI;
}

bool vm_uses_virtio(bool windows, const struct ppn_windows_devices *devices)
{
    return !windows || devices->virtio == PPN_VIRTIO_ON;
}

static bool has_sata(const struct vm_qemu *qemu)
{
    return !vm_uses_virtio(qemu->windows, &qemu->devices);
}

static const char *rotation_rate(const struct vm_qemu *qemu)
{
    return has_sata(qemu) && qemu->devices.ssd ? ",rotation_rate=1" : "";
}

/* A guest that boots gets the oldest generation that has all its devices, so that it still moves
 * live to a node of that release. */
static uint32_t generation(const struct vm_qemu *qemu)
{
    if (qemu->generation != 0)
        return qemu->generation;
    return qemu->cpu_type > PPN_CPU_HOST || (qemu->windows && qemu->kvm) ? VM_DEVICES_CPU_TYPES
                                                                         : VM_DEVICES_TABLET;
}

static void add_cpu(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    char text[VM_CPU_MODEL_TEXT];
    struct vm_cpu_request wish = {.type = qemu->cpu_type,
                                  .kvm = qemu->kvm,
                                  .host = qemu->cpu,
                                  .hyperv = qemu->windows,
                                  .profile = qemu->cpu_profile,
                                  .machine = qemu->cpu_machine};
    if (qemu->incoming_cpu) {
        option(argv, "-cpu", qemu->incoming_cpu);
        return;
    }
    vm_cpu_for_boot(&wish, qemu->memory_bytes, text);
    add(argv, "-cpu");
    addf(argv, "%s", text);
}

/* The VNC server listens nowhere; vm/host/running/vm_screen.h hands it its viewers. */
static void add_screen(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    option(argv, "-display", "none");
    add(argv, "-vnc");
    addf(argv, "none,share=ignore,connections=%d", 2 * VM_SCREEN_VIEWERS_MAX);
    /* Debian 13's boot loader hangs without a display. 16 MiB are enough for 2560x1600. */
    add(argv, "-device");
    addf(argv, "VGA,vgamem_mb=%d,addr=0x10", qemu->by_hand ? 16 : 4);
    /* Every installer knows USB. Neither tablet is polled while nobody moves it. */
    if (qemu->by_hand) {
        option(argv, "-device", "qemu-xhci,addr=0x12");
        option(argv, "-device", "usb-tablet");
    } else if (generation(qemu) >= VM_DEVICES_TABLET) {
        option(argv, "-device", "virtio-tablet-pci,addr=0x12");
    }
}

static void add_boot(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    /* The holder of a copy can mark a VM as installed by hand. The cloud-init of a sealed one must
     * not then look for its settings on the network. */
    if (!qemu->by_hand || qemu->sealed) {
        /* ds-identify then knows NoCloud even before it sees the seed's disk. Without dsmode, this
         * would make cloud-init read user-data before the network is up. */
        add(argv, "-smbios");
        addf(argv, "type=1,serial=ds=nocloud;i=%s;h=%s;dsmode=net", argv->uuid, qemu->name);
    }
    if (!qemu->by_hand) {
        option(argv, "-boot", "strict=on");
        return;
    }
    /* With Esc a person starts the CD although the disk boots. */
    option(argv, "-boot", "strict=on,menu=on,splash-time=2000");
    /* A desktop would go to sleep when it is idle, and nothing would wake it. */
    option(argv, "-global", "ICH9-LPC.disable_s3=1");
    option(argv, "-global", "ICH9-LPC.disable_s4=1");
    if (qemu->windows)
        option(argv, "-rtc", "base=localtime,driftfix=slew");
    if (secure_boot(qemu))
        option(argv, "-global", "driver=cfi.pflash01,property=secure,value=on");
}

/* A process is recognised by its -uuid, so that stays the VM's id. The guest sees the UUID that
 * comes last on the command line. */
static void add_uuid(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    char text[PPN_UUID_TEXT];
    option(argv, "-uuid", argv->uuid);
    if (ppn_request_id_equal(&qemu->hardware_id, &(struct ppn_request_id){0}))
        return;

    ppn_request_id_text(&qemu->hardware_id, text);
    add(argv, "-smbios");
    addf(argv, "type=1,uuid=%s", text);
}

static void add_vmgenid(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    char text[PPN_UUID_TEXT];

    ppn_request_id_text(&qemu->vmgenid, text);
    add(argv, "-device");
    addf(argv, "vmgenid,guid=%s", text);
}

static void add_machine(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    add(argv, "-name");
    addf(argv, "guest=%s", qemu->name);
    add_uuid(argv, qemu);
    add(argv, "-machine");
    addf(argv, "%s,usb=off,vmport=off,dump-guest-core=off%s%s", or_else(qemu->machine_type, "q35"),
         secure_boot(qemu) ? ",smm=on" : "",
         qemu->firmware == PPN_FIRMWARE_UEFI ? ",pflash0=uefi-code,pflash1=uefi-vars" : "");
    add(argv, "-accel");
    if (qemu->kvm)
        add(argv, "kvm");
    else
        addf(argv, "tcg,thread=multi,tb-size=%" PRIu32, vm_tb_mib(qemu->memory_bytes));
    add_cpu(argv, qemu);
    add(argv, "-m");
    /* Under TCG, QEMU before 9.0 loses writes to the memory in a live move, but only if its size is
     * a multiple of 256 KiB (the fast path of cpu_physical_memory_sync_dirty_bitmap). */
    addf(argv, "size=%" PRIu64 "k", qemu->memory_bytes / 1024 + (qemu->kvm ? 0 : 8));
    add(argv, "-smp");
    addf(argv, "cpus=%" PRIu32, qemu->vcpus);
    add_screen(argv, qemu);
    /* A live move needs the same features at both ends, so only a guest with a minimum gets more. */
    add(argv, "-device");
    addf(argv, "virtio-balloon-pci,free-page-reporting=on,addr=0x11%s",
         qemu->shrinks ? ",id=balloon,deflate-on-oom=on" : "");
    add_boot(argv, qemu);
}

struct vm_layer vm_layer(uint32_t number)
{
    struct vm_layer layer = {.file = "disk.qcow2", .node = "disk"};
    PPN_ASSERT(number <= VM_OVERLAYS_MAX);
    if (number > 0) {
        (void)snprintf(layer.file, sizeof(layer.file), "overlay-%" PRIu32 ".qcow2", number);
        (void)snprintf(layer.node, sizeof(layer.node), "overlay-%" PRIu32, number);
    }
    return layer;
}

uint32_t vm_layer_of_node(const char *node)
{
    uint32_t number = 0;
    while (number <= VM_OVERLAYS_MAX && strcmp(vm_layer(number).node, node) != 0)
        number++;
    return number;
}

void vm_layer_blockdev(uint32_t number, const char *below, bool frozen, bool whole_tables,
                       char text[static VM_BLOCKDEV_TEXT])
{
    struct vm_layer layer = vm_layer(number);
    const char *quote = below ? "\"" : "";
    char caches[VM_BLOCKDEV_TEXT / 4] = "", entries[VM_BLOCKDEV_TEXT / 8] = "";

    if (!whole_tables)
        (void)snprintf(entries, sizeof(entries), "\"l2-cache-entry-size\":%d,",
                       PPN_QCOW2_L2_CACHE_ENTRY_BYTES);
    if (number == 0) /* only this layer has snapshots */
        (void)snprintf(
            caches, sizeof(caches),
            "\"l2-cache-size\":%d,\"refcount-cache-size\":%d,\"cache-clean-interval\":0,",
            PPN_QCOW2_L2_CACHE_BYTES, PPN_QCOW2_REFCOUNT_CACHE_BYTES);

    int length =
        snprintf(text, VM_BLOCKDEV_TEXT,
                 "{\"driver\":\"qcow2\",\"node-name\":\"%s\",\"backing\":%s%s%s,"
                 "\"read-only\":%s,%s%s\"discard\":\"unmap\",\"file\":{\"driver\":\"file\","
                 "\"node-name\":\"%s-file\",\"filename\":\"%s\",\"discard\":\"unmap\"}}",
                 layer.node, quote, below ? below : "null", quote, frozen ? "true" : "false",
                 caches, entries, layer.node, layer.file);
    PPN_ASSERT(length > 0 && length < VM_BLOCKDEV_TEXT);
}

void vm_luks_blockdev(const char *below, char text[static VM_BLOCKDEV_TEXT])
{
    int length = snprintf(text, VM_BLOCKDEV_TEXT,
                          "{\"driver\":\"luks\",\"node-name\":\"" VM_NODE_LUKS "\",\"file\":\"%s\","
                          "\"key-secret\":\"" VM_SECRET "\"}",
                          below);
    PPN_ASSERT(length > 0 && length < VM_BLOCKDEV_TEXT);
}

/* A cluster that the guest discards is used again, so the volume grows no more than it must. */
static struct vm_layer add_volume(struct vm_argv *argv, const struct vm_layer *top)
{
    char text[VM_BLOCKDEV_TEXT];
    add(argv, "-object");
    addf(argv, "secret,id=" VM_SECRET ",file=/dev/fd/%d", VM_FD_KEY);
    vm_luks_blockdev(top->node, text);
    add(argv, "-blockdev");
    addf(argv, "%s", text);
    option(argv, "-blockdev", VM_CLEAR_OPTIONS);
    return (struct vm_layer){.node = VM_NODE_CLEAR};
}

/* The name by which QEMU opens a file of the folder, or in its place the descriptor in memory. */
static const char *file_or_fd(struct vm_argv *argv, const struct vm_qemu *qemu, const char *file,
                              int fd, int set)
{
    static const char *const sets[] = {"/dev/fdset/0", "/dev/fdset/1"};
    if (!qemu->encrypted)
        return file;
    add(argv, "-add-fd");
    addf(argv, "fd=%d,set=%d", fd, set);
    return sets[set];
}

static void add_base(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    add(argv, "-add-fd");
    addf(argv, "fd=%d,set=%d", VM_FD_BASE, BASE_FD_SET);
    option(argv, "-blockdev",
           "{\"driver\":\"file\",\"node-name\":\"base-file\",\"filename\":\"/dev/fdset/1\","
           "\"read-only\":true,\"auto-read-only\":false}");
    if (qemu->base_format == IMAGE_QCOW2)
        option(argv, "-blockdev",
               "{\"driver\":\"qcow2\",\"node-name\":\"base\",\"file\":\"base-file\","
               "\"read-only\":true,\"backing\":null}");
    else
        option(argv, "-blockdev",
               "{\"driver\":\"raw\",\"node-name\":\"base\",\"file\":\"base-file\","
               "\"read-only\":true}");
}

static void add_nbd_base(struct vm_argv *argv)
{
    add(argv, "-blockdev");
    addf(argv,
         "{\"driver\":\"nbd\",\"node-name\":\"base\",\"read-only\":true,"
         "\"server\":{\"type\":\"fd\",\"str\":\"%d\"}}",
         VM_FD_BASE);
}

/* Every block node has an explicit driver, and the lowest an explicit empty backing, so that no
 * header can make QEMU open anything. */
static struct vm_layer add_layers(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    struct vm_layer below = {.node = "base"};
    bool has_base = !qemu->standalone || qemu->nbd_base;
    if (!qemu->standalone)
        add_base(argv, qemu);
    else if (qemu->nbd_base)
        add_nbd_base(argv);
    for (uint32_t number = 0; number <= qemu->overlays; number++) {
        char text[VM_BLOCKDEV_TEXT];
        vm_layer_blockdev(number, number == 0 && !has_base ? NULL : below.node,
                          number < qemu->overlays, number == 0 && qemu->whole_tables, text);
        add(argv, "-blockdev");
        addf(argv, "%s", text);
        below = vm_layer(number);
    }
    return below;
}

uint32_t vm_cd_set(const struct ppn_hash *hash, uint32_t drive)
{
    return BASE_FD_SET + 1 + (ppn_read_u32(hash->bytes) >> 3) * PPN_CDS + drive;
}

/* The disk boots first, except in a rescue. While it has no boot loader, the firmware goes on
 * to the CD. Unlike a -blockdev, the file of a -drive is closed when it is ejected. */
static void add_cd(struct vm_argv *argv, const struct vm_qemu *qemu, uint32_t drive)
{
    uint32_t set = qemu->cd_sets[drive];
    uint32_t boot_index = (qemu->by_hand ? 2 : 3) + drive; /* a seed has 2 */
    char file[sizeof(",format=raw,file=/dev/fdset/4294967295")] = "";
    if (set != 0) {
        add(argv, "-add-fd");
        addf(argv, "fd=%" PRIu32 ",set=%" PRIu32, VM_FD_CD + drive, set);
        (void)snprintf(file, sizeof(file), ",format=raw,file=/dev/fdset/%" PRIu32, set);
    }
    add(argv, "-drive");
    addf(argv, "if=none,id=" VM_CD_DEVICE "%" PRIu32 "-medium,media=cdrom,readonly=on%s", drive,
         file);
    add(argv, "-device");
    addf(argv,
         "ide-cd,id=" VM_CD_DEVICE "%" PRIu32 ",drive=" VM_CD_DEVICE "%" PRIu32
         "-medium,bus=ide.%" PRIu32 ",bootindex=%" PRIu32,
         drive, drive, 1 + drive, qemu->rescue_boot && drive == 0 ? 0 : boot_index);
}

void vm_disks_blockdev(const char *below, char text[static VM_BLOCKDEV_TEXT])
{
    int length = snprintf(text, VM_BLOCKDEV_TEXT,
                          "{\"driver\":\"raw\",\"node-name\":\"" VM_NODE_DISKS "\",\"file\":\"%s\","
                          "\"discard\":\"unmap\"}",
                          below);
    PPN_ASSERT(length > 0 && length < VM_BLOCKDEV_TEXT);
}

/* Returns the node of the system disk. */
static struct vm_layer add_ranges(struct vm_argv *argv, const struct ppn_disk_layout *layout,
                                  const char *image)
{
    char text[VM_BLOCKDEV_TEXT];

    vm_disks_blockdev(image, text);
    add(argv, "-blockdev");
    addf(argv, "%s", text);

    for (uint32_t number = 0; number < layout->count; number++) {
        struct ppn_disk_range disk = layout->disks[number];
        (void)snprintf(text, sizeof(text), ",\"size\":%" PRIu64, disk.bytes);
        add(argv, "-blockdev");
        addf(argv,
             "{\"driver\":\"raw\",\"node-name\":\"" VM_NODE_RANGE "%" PRIu32
             "\",\"file\":\"" VM_NODE_DISKS "\",\"discard\":\"unmap\",\"offset\":%" PRIu64 "%s}",
             number, disk.offset, disk.bytes > 0 ? text : "");
    }
    return (struct vm_layer){.node = VM_NODE_RANGE "0"};
}

/* A virtio data disk is a function of the system disk's slot, so Linux names it before the seed. */
static void add_data_disk(struct vm_argv *argv, const struct vm_qemu *qemu, uint32_t number)
{
    uint32_t port = PPN_CDS + number;
    char place[sizeof("bus=sata.4294967295")];

    /* The firmware sees only disks with a boot index, and a boot loader may need several. But a sealed
     * VM must not fall back to a data disk, because anybody with its replica can spoil the first. */
    char boot[sizeof(",bootindex=4294967295")] = "";
    if (!qemu->sealed)
        (void)snprintf(boot, sizeof(boot), ",bootindex=%" PRIu32, DATA_BOOT_INDEX + number);

    if (has_sata(qemu) && port == SATA_PORTS)
        option(argv, "-device", "ich9-ahci,id=sata,addr=0x1f.4");
    if (has_sata(qemu))
        (void)snprintf(place, sizeof(place), "bus=%s.%" PRIu32, port < SATA_PORTS ? "ide" : "sata",
                       port % SATA_PORTS);
    else
        (void)snprintf(place, sizeof(place), "addr=0x1.%" PRIu32, number);

    add(argv, "-device");
    addf(argv,
         "%s,drive=" VM_NODE_RANGE "%" PRIu32 ",serial=ppn-data-%" PRIu32
         ",werror=stop,share-rw=on,%s%s%s",
         has_sata(qemu) ? "ide-hd" : "virtio-blk-pci", number, number, place, boot,
         rotation_rate(qemu));
}

/* This disk makes Windows load its virtio driver. It is in the slot that the system disk will have,
 * because Windows sets up each slot separately. It is read-only, so nothing can be saved and lost. */
static void add_empty_virtio_disk(struct vm_argv *argv)
{
    option(argv, "-blockdev",
           "{\"driver\":\"null-co\",\"node-name\":\"empty\",\"size\":1048576,"
           "\"read-zeroes\":true,\"read-only\":true}");
    option(argv, "-device", "virtio-blk-pci,drive=empty,serial=ppn-virtio-test,addr=0x1");
}

static void add_disks(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    struct vm_layer below = add_layers(argv, qemu);
    if (qemu->encrypted)
        below = add_volume(argv, &below);

    bool divided = qemu->layout.count > 1;
    if (divided)
        below = add_ranges(argv, &qemu->layout, below.node);

    /* Any failed write pauses the guest. If the guest saw the error, it would treat its file system
     * as broken. */
    add(argv, "-device");
    if (has_sata(qemu))
        addf(argv, "ide-hd,drive=%s,bootindex=1,werror=stop,bus=ide.0%s%s", below.node,
             divided ? ",share-rw=on" : "", rotation_rate(qemu));
    else
        addf(argv, "virtio-blk-pci,drive=%s,bootindex=1,werror=stop,addr=0x1%s", below.node, divided ? ",share-rw=on,multifunction=on" : "");
    for (uint32_t number = 1; number < qemu->layout.count; number++)
        add_data_disk(argv, qemu, number);
    if (has_sata(qemu) && qemu->devices.virtio == PPN_VIRTIO_PREPARE)
        add_empty_virtio_disk(argv);

    for (uint32_t drive = 0; (qemu->by_hand || qemu->added_cd_drives) && drive < PPN_CDS; drive++)
        add_cd(argv, qemu, drive);
    /* A rescue system gets no seed. Its cloud-init would run the user data of the first boot again,
     * which may format disks. */
    if (qemu->by_hand || qemu->rescue_boot)
        return;
    const char *seed = file_or_fd(argv, qemu, "seed.img", VM_FD_SEED, SEED_FD_SET);
    add(argv, "-blockdev");
    addf(argv,
         "{\"driver\":\"file\",\"node-name\":\"seed-file\",\"filename\":\"%s\",\"read-only\":true}",
         seed);
    option(argv, "-blockdev",
           "{\"driver\":\"raw\",\"node-name\":\"seed\",\"file\":\"seed-file\","
           "\"read-only\":true}");
    /* OVMF sees only the devices that have a boot index, and the seed has the fallback loader. */
    add(argv, "-device");
    addf(argv, "virtio-blk-pci,drive=seed,addr=0x2%s",
         qemu->firmware == PPN_FIRMWARE_UEFI ? ",bootindex=2" : "");
}

static void add_flash(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    add(argv, "-blockdev");
    addf(argv,
         "{\"driver\":\"file\",\"node-name\":\"uefi-code\",\"filename\":\"%s\",\"read-only\":true}",
         secure_boot(qemu) ? PPN_OVMF_SECURE_CODE : PPN_OVMF_CODE);
    option(argv, "-blockdev",
           "{\"driver\":\"file\",\"node-name\":\"uefi-vars\",\"filename\":\"" VM_UEFI_VARS "\"}");
}

static void add_tpm(struct vm_argv *argv)
{
    add(argv, "-chardev");
    addf(argv, "socket,id=tpm,fd=%d", VM_FD_TPM);
    option(argv, "-tpmdev", "emulator,id=tpm0,chardev=tpm");
    option(argv, "-device", "tpm-tis,tpmdev=tpm0");
}

static void add_card(struct vm_argv *argv, const struct vm_qemu *qemu, unsigned number, int fd,
                     const uint8_t m[static 6])
{
    add(argv, "-netdev");
    if (qemu->vhost[number])
        addf(argv, "tap,id=net%u,fd=%d,vhost=on,vhostfd=%u", number, fd, VM_FD_VHOST + number);
    else
        addf(argv, "tap,id=net%u,fd=%d", number, fd);
    add(argv, "-device");
    char model[sizeof("virtio-net-pci,id=" VM_CARD_DEVICE "4294967295")] = "virtio-net-pci";
    if (qemu->windows)
        (void)snprintf(model, sizeof(model), "%s,id=" VM_CARD_DEVICE "%u",
                       has_sata(qemu) ? "e1000e" : "virtio-net-pci", number);
    addf(argv, "%s,netdev=net%u,mac=%02x:%02x:%02x:%02x:%02x:%02x,romfile=,addr=0x%x", model,
         number, m[0], m[1], m[2], m[3], m[4], m[5], FIRST_CARD_SLOT + number);
}

static void add_ports(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    option(argv, "-device", "virtio-rng-pci,addr=0x3");
    add_monitor(argv);
    const char *log = file_or_fd(argv, qemu, "console.log", VM_FD_LOG, LOG_FD_SET);
    add(argv, "-chardev");
    addf(argv, "socket,id=console,fd=%d,server=on,wait=off,logfile=%s,logappend=on", VM_FD_CONSOLE,
         log);
    option(argv, "-serial", "chardev:console");
    option(argv, "-device", "virtio-serial-pci,addr=0x4");
    add(argv, "-chardev");
    addf(argv, "ringbuf,id=" VM_READY_CHARDEV ",size=%d", VM_READY_BUFFER);
    option(argv, "-device",
           "virtserialport,id=ready,chardev=" VM_READY_CHARDEV ",name=" VM_READY_PORT);
    add(argv, "-chardev");
    addf(argv, "socket,id=channel,fd=%d,server=on,wait=off", VM_FD_CHANNEL);
    option(argv, "-device", "virtserialport,id=channel,chardev=channel,name=" VM_CHANNEL_PORT);
    add(argv, "-chardev");
    addf(argv, "socket,id=agent,fd=%d,server=on,wait=off", VM_FD_AGENT);
    option(argv, "-device", "virtserialport,id=agent,chardev=agent,name=" VM_AGENT_PORT);
    if (qemu->network)
        add_card(argv, qemu, 0, VM_FD_TAP, qemu->mac);
    if (qemu->lan)
        add_card(argv, qemu, 1, VM_FD_LAN, qemu->lan_mac);
}

enum ppn_error vm_argv_build(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    if (!ppn_name_valid(qemu->name) || (qemu->cpu && !cpu_valid(qemu->cpu)) ||
        (qemu->incoming_cpu && !cpu_valid(qemu->incoming_cpu)))
        return PPN_ERROR_INVALID;
    PPN_ASSERT(qemu->standalone || !qemu->encrypted);
    begin(argv, qemu);
    ppn_request_id_text(&qemu->id, argv->uuid);
    add_machine(argv, qemu);
    if (qemu->firmware == PPN_FIRMWARE_UEFI)
        add_flash(argv, qemu);
    add_disks(argv, qemu);
    add_ports(argv, qemu);
    if (qemu->usb && !qemu->by_hand)
        option(argv, "-device", "qemu-xhci,id=" VM_USB_CONTROLLER ",addr=0x13");
    if (qemu->tpm)
        add_tpm(argv);
    if (qemu->devices.vmgenid)
        add_vmgenid(argv, qemu);
    add(argv, "-chardev");
    addf(argv, "null,id=" VM_GENERATION_CHARDEV "%" PRIu32, generation(qemu));
    if (qemu->incoming_cpu) {
        add(argv, "-S");
        option(argv, "-incoming", "defer");
    }
    PPN_ASSERT(argv->list[argv->count] == NULL);
    return PPN_OK;
}

void vm_argv_build_disk(struct vm_argv *argv, const struct vm_qemu *qemu)
{
    begin(argv, qemu);
    option(argv, "-machine", "none");
    option(argv, "-accel", "tcg,tb-size=1");
    option(argv, "-display", "none");
    (void)add_layers(argv, qemu);
    add_monitor(argv);
}
