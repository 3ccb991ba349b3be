// SPDX-License-Identifier: ISC

/* The fallback loader, a UEFI program that runs inside the guest as EFI/BOOT/BOOTX64.EFI of the seed.
 *
 * Firmware searches only for EFI/BOOT/BOOTX64.EFI. An installer puts its loader elsewhere and names
 * it in a boot entry, which a disk image does not carry. The seed is the next boot device after the
 * system disk, so this program runs when that disk has not started. It searches the disks for the
 * usual loaders, makes a boot entry for the one that it finds, and starts it.
 *
 * There is no C library here. Static data must hold no pointers, because the program has no
 * relocations and the firmware loads it at any address. */

#include "vm/uefi/efi.h"

/* clang-format off */
static const struct efi_guid
    block_io =        {0x964e5b21, 0x6459, 0x11d2, {0x8e, 0x39, 0x00, 0xa0, 0xc9, 0x69, 0x72, 0x3b}},
    file_system =     {0x964e5b22, 0x6459, 0x11d2, {0x8e, 0x39, 0x00, 0xa0, 0xc9, 0x69, 0x72, 0x3b}},
    device_path =     {0x09576e91, 0x6d3f, 0x11d2, {0x8e, 0x39, 0x00, 0xa0, 0xc9, 0x69, 0x72, 0x3b}},
    loaded_image =    {0x5b1b31a1, 0x9562, 0x11d2, {0x8e, 0x3f, 0x00, 0xa0, 0xc9, 0x69, 0x72, 0x3b}},
    global_variable = {0x8be4df61, 0x93ca, 0x11d2, {0xaa, 0x0d, 0x00, 0xe0, 0x98, 0x03, 0x2b, 0x8c}},
    firmware_volume = {0x220e73b6, 0x6bdb, 0x4413, {0x84, 0x05, 0xb9, 0x74, 0xb1, 0x08, 0x61, 0x9a}},
    shell_file =      {0x7c04a583, 0x9e3e, 0x4f1c, {0xad, 0x65, 0xe0, 0x52, 0x68, 0xd0, 0xb4, 0xd1}};
/* clang-format on */

enum { BUFFER_BYTES = 1024, FOLDER_ENTRIES_MAX = 256, BOOT_ORDER_MAX = 256 };

/* These names are searched for in each subfolder of EFI. shim comes before the GRUB beside it, as
 * in an installer's boot entry. The last name finds a data disk or a CD, so that the search is
 * complete when it reports a failure. */
static const efi_char loaders[][24] = {u"shimx64.efi", u"grubx64.efi", u"systemd-bootx64.efi",
                                       u"Boot\\bootmgfw.efi", u"BOOTX64.EFI"};

/* The paths at which the UEFI shell looks for its startup script. */
static const efi_char scripts[][24] = {u"startup.nsh", u"EFI\\BOOT\\startup.nsh",
                                       u"EFI\\TOOLS\\startup.nsh"};

/* The entry always has this number, so that a later search replaces it. Firmware and installers count
 * up from 0. */
#define ENTRY_VARIABLE u"Boot5050"
enum { ENTRY_NUMBER = 0x5050 };

struct search {
    efi_handle self;
    struct efi_boot_services *boot;
    struct efi_runtime_services *runtime;
};

struct buffer {
    size_t size; /* a size above BUFFER_BYTES means an overflow */
    uint8_t bytes[BUFFER_BYTES];
};

static void put(struct buffer *buffer, const void *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++, buffer->size++)
        if (buffer->size < BUFFER_BYTES)
            buffer->bytes[buffer->size] = ((const uint8_t *)bytes)[i];
}

static void put_text(struct buffer *buffer, const efi_char *text)
{
    for (; *text != 0; text++)
        put(buffer, text, sizeof(*text));
}

static void put_node(struct buffer *path, uint8_t type, uint8_t subtype, const void *data,
                     size_t size)
{
    uint16_t length = (uint16_t)(EFI_NODE_HEADER + size);

    put(path, &type, sizeof(type));
    put(path, &subtype, sizeof(subtype));
    put(path, &length, sizeof(length));
    put(path, data, size);
}

/* Makes the device path of a file on `device`. */
static bool make_path(const struct search *search, efi_handle device, uint8_t subtype,
                      const void *file, size_t size, struct buffer *path)
{
    const uint8_t *node = NULL;
    if (search->boot->handle_protocol(device, &device_path, (void *)&node) != 0)
        return false;

    path->size = 0;
    while (node[0] != EFI_NODE_END && path->size <= BUFFER_BYTES) {
        size_t length = node[2] | (size_t)node[3] << 8;
        if (length < EFI_NODE_HEADER)
            return false;
        put(path, node, length);
        node += length;
    }

    put_node(path, EFI_NODE_MEDIA, subtype, file, size);
    put_node(path, EFI_NODE_END, EFI_END_OF_PATH, NULL, 0);
    return path->size <= BUFFER_BYTES;
}

/* The firmware sorts the entries by QEMU's boot indexes at each boot, so appending to the order is
 * enough. */
static void add_to_boot_order(const struct search *search)
{
    uint16_t order[BOOT_ORDER_MAX + 1];
    size_t size = BOOT_ORDER_MAX * sizeof(order[0]);
    if (search->runtime->get_variable(u"BootOrder", &global_variable, NULL, &size, order) != 0)
        return;

    size_t count = size / sizeof(order[0]);
    for (size_t i = 0; i < count; i++)
        if (order[i] == ENTRY_NUMBER)
            return;

    order[count++] = ENTRY_NUMBER;
    (void)search->runtime->set_variable(u"BootOrder", &global_variable, EFI_VARIABLE_PERSISTENT,
                                        count * sizeof(order[0]), order);
}

/* With this entry the guest also boots without the seed's loader, which PPN 0.5.0 drops when it
 * rewrites a seed. If the entry cannot be stored, the next boot searches again. */
static void make_boot_entry(const struct search *search, const struct buffer *path)
{
    static const efi_char description[] = u"Boot loader found by PPN";
    const uint32_t attributes = EFI_LOAD_OPTION_ACTIVE;
    const uint16_t path_size = (uint16_t)path->size;
    struct buffer entry;

    entry.size = 0;
    put(&entry, &attributes, sizeof(attributes));
    put(&entry, &path_size, sizeof(path_size));
    put(&entry, description, sizeof(description));
    put(&entry, path->bytes, path->size);

    if (entry.size <= BUFFER_BYTES &&
        search->runtime->set_variable(ENTRY_VARIABLE, &global_variable, EFI_VARIABLE_PERSISTENT,
                                      entry.size, entry.bytes) == 0)
        add_to_boot_order(search);
}

/* Returns only if the loader is missing or gives up. */
static void try_loader(const struct search *search, efi_handle volume, const efi_char *folder,
                       const efi_char *loader)
{
    const efi_char end = 0;
    struct buffer name, path;
    efi_handle image = NULL;

    name.size = 0;
    put_text(&name, u"\\EFI\\");
    put_text(&name, folder);
    put_text(&name, u"\\");
    put_text(&name, loader);
    put(&name, &end, sizeof(end));
    if (name.size > BUFFER_BYTES ||
        !make_path(search, volume, EFI_MEDIA_FILE, name.bytes, name.size, &path) ||
        search->boot->load_image(false, search->self, path.bytes, NULL, 0, &image) != 0)
        return;

    make_boot_entry(search, &path);
    (void)search->boot->start_image(image, NULL, NULL);
}

/* Returns NULL if the volume has no such file or folder. */
static struct efi_file *open_file(const struct search *search, efi_handle volume,
                                  const efi_char *name)
{
    struct efi_file_system *files = NULL;
    struct efi_file *root = NULL, *file = NULL;
    if (search->boot->handle_protocol(volume, &file_system, (void *)&files) != 0 ||
        files->open_volume(files, &root) != 0)
        return NULL;

    efi_status status = root->open(root, &file, name, EFI_FILE_READ, 0);
    (void)root->close(root);
    return status == 0 ? file : NULL;
}

static void try_each_folder(const struct search *search, efi_handle volume, const efi_char *loader)
{
    struct efi_file *efi = open_file(search, volume, u"EFI");
    if (efi == NULL)
        return;

    for (int i = 0; i < FOLDER_ENTRIES_MAX; i++) {
        struct efi_file_info entry;
        size_t size = sizeof(entry);
        if (efi->read(efi, &size, &entry) != 0 || size == 0)
            break;
        if (entry.name[0] != '.')
            try_loader(search, volume, entry.name, loader);
    }
    (void)efi->close(efi);
}

/* The list is never freed, because the guest's system reclaims the memory. */
static size_t find_handles(const struct search *search, const struct efi_guid *protocol,
                           efi_handle **handles)
{
    size_t count = 0;
    efi_status status =
        search->boot->locate_handle_buffer(EFI_BY_PROTOCOL, protocol, NULL, &count, handles);
    return status == 0 ? count : 0;
}

static bool has_script(const struct search *search, efi_handle volume)
{
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        struct efi_file *script = open_file(search, volume, scripts[i]);
        if (script != NULL) {
            (void)script->close(script);
            return true;
        }
    }
    return false;
}

/* The shell finds and runs the script. Returns only if the script starts no system, or if the
 * firmware has no shell. */
static void run_shell(const struct search *search)
{
    static const efi_char command[] = u"shell -exit";
    efi_handle *firmware = NULL;
    size_t count = find_handles(search, &firmware_volume, &firmware);

    for (size_t i = 0; i < count; i++) {
        struct buffer path;
        efi_handle shell = NULL;
        struct efi_loaded_image *image = NULL;
        if (!make_path(search, firmware[i], EFI_MEDIA_FIRMWARE_FILE, &shell_file,
                       sizeof(shell_file), &path) ||
            search->boot->load_image(false, search->self, path.bytes, NULL, 0, &shell) != 0 ||
            search->boot->handle_protocol(shell, &loaded_image, (void *)&image) != 0)
            continue;

        image->options = command;
        image->options_size = sizeof(command);
        (void)search->boot->start_image(shell, NULL, NULL);
    }
}

/* A guest's script comes before the search, because it may start a different system from the loader
 * next to it. OVMF itself ran such a script until release 202505. */
static void try_volume(const struct search *search, efi_handle volume)
{
    if (has_script(search, volume))
        run_shell(search);

    for (size_t i = 0; i < sizeof(loaders) / sizeof(loaders[0]); i++)
        try_each_folder(search, volume, loaders[i]);
}

/* The firmware has opened only the disks that it has tried so far. This opens no further devices, so
 * a disk without a boot index, such as a sealed VM's data disk, stays hidden. */
static void open_disks(const struct search *search)
{
    efi_handle *disks = NULL;
    size_t count = find_handles(search, &block_io, &disks);

    for (size_t i = 0; i < count; i++)
        (void)search->boot->connect_controller(disks[i], NULL, NULL, true);
}

efi_status EFI_API efi_main(efi_handle image, struct efi_system_table *table)
{
    const struct search search = {.self = image, .boot = table->boot, .runtime = table->runtime};
    struct efi_loaded_image *own = NULL;
    if (search.boot->handle_protocol(image, &loaded_image, (void *)&own) != 0)
        return EFI_NOT_FOUND;

    open_disks(&search);

    /* The volumes are listed in the order in which they were opened, so the system disk is first. */
    efi_handle *volumes = NULL;
    size_t count = find_handles(&search, &file_system, &volumes);
    for (size_t i = 0; i < count; i++)
        if (volumes[i] != own->device)
            try_volume(&search, volumes[i]);

    /* vm/core/vm_boot.c looks for this line. */
    (void)table->console->output_string(table->console, u"No UEFI boot loader was found.\r\n");
    return EFI_NOT_FOUND;
}
