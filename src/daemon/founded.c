// SPDX-License-Identifier: ISC
#include "daemon/founded.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pool/admission/admission.h"
#include "pool/admission/paper.h"
#include "lib/base/log.h"
#include "lib/input/setting.h"
#include "lib/input/text.h"
#include "node/pool/guest_range.h"
#include "lib/os/os_file.h"
#include "lib/os/os_random.h"

enum { MARK_PATH_MAX = NODE_PATH_MAX + 16 };

static void mark_path(const struct node_options *options, char path[static MARK_PATH_MAX])
{
    (void)snprintf(path, MARK_PATH_MAX, "%s.founded", options->config);
}

enum ppn_error node_founded_check(const struct node_options *options, struct ppn_failure *failure)
{
    char path[MARK_PATH_MAX], network[PPN_NAME_MAX + 1];
    mark_path(options, path);
    if (!options->found_in_file || !os_file_exists(path))
        return PPN_OK;
    if (os_file_read_text(path, network, sizeof(network)) != PPN_OK)
        (void)ppn_text_copy(network, sizeof(network), options->found);
    return ppn_fail(
        failure, PPN_ERROR_CONFLICT,
        "the pool %s was created here, but %.60s is empty: is its disk mounted? If it is lost: "
        "ppn-node --rejoin, with --seed HOST to join a pool or --create-pool NAME to start over",
        network, options->state_dir);
}

struct disk_mark {
    char path[MARK_PATH_MAX], folder[MARK_PATH_MAX];
    bool own_disk; /* the folder lies on another file system than the configuration, or the state */
};

static struct disk_mark disk_mark(const struct node_options *options, bool vms)
{
    struct disk_mark mark;
    struct stat folder, other;
    (void)snprintf(mark.path, sizeof(mark.path), "%s.%s-disk", options->config,
                   vms ? "vms" : "state");
    (void)snprintf(mark.folder, sizeof(mark.folder), "%s%s", options->state_dir, vms ? "/vms" : "");
    mark.own_disk = stat(mark.folder, &folder) == 0 &&
                    stat(vms ? options->state_dir : options->config, &other) == 0 &&
                    folder.st_dev != other.st_dev;
    return mark;
}

static bool is_marked(const struct disk_mark *mark)
{
    char folder[MARK_PATH_MAX];
    return os_file_read_text(mark->path, folder, sizeof(folder)) == PPN_OK &&
           strcmp(folder, mark->folder) == 0;
}

static bool note_entry(void *context, const char *name)
{
    (void)name;
    *(bool *)context = true;
    return false;
}

enum ppn_error node_founded_check_disks(const struct node_options *options, bool has_state,
                                        struct ppn_failure *failure)
{
    /* If the state is there, only the disk of the VMs can be missing. */
    struct disk_mark mark = disk_mark(options, has_state);
    bool moved = false; /* the owner may have copied the VMs beside the state */
    if (options->config[0] == '\0' || !is_marked(&mark) || (has_state && mark.own_disk) ||
        (has_state && os_directory_each(mark.folder, note_entry, &moved, NULL) == PPN_OK && moved))
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_CONFLICT,
                    "%.60s was on a separate disk, and is now empty: mount that disk. Only if it "
                    "is permanently lost, delete %.60s to start without it",
                    mark.folder, mark.path);
}

void node_founded_remember_disks(const struct node_options *options)
{
    for (int vms = 0; vms <= 1 && options->config[0] != '\0'; vms++) {
        struct disk_mark mark = disk_mark(options, vms);
        struct ppn_failure failure = {0};
        if (mark.own_disk != is_marked(&mark) &&
            (mark.own_disk ? os_file_replace(mark.path, input_string(mark.folder), 0644, &failure)
                           : os_file_remove(mark.path, &failure)) != PPN_OK)
            ppn_log(PPN_LOG_WARN, "disk-mark", "text=\"%s\"", failure.text);
    }
}

enum ppn_error node_founded_range(struct node_options *options, struct ppn_failure *failure)
{
    static struct os_net_networks networks;
    struct ppn_failure why = {0};
    char example[NODE_RANGE_TEXT] = "172.30.0.0/15";
    os_net_ipv4_networks(&networks);
    const struct admission_range chosen =
        node_guest_range_choose(&networks, options->interface, os_random_u64());
    if (options->guests.bits == 0)
        options->guests = chosen;
    if (chosen.address >> 24 == 10)
        node_guest_range_text(&chosen, example);
    if (node_guest_range_fits(&options->guests, &networks, options->interface, &why) == PPN_OK)
        return PPN_OK;
    return ppn_fail(failure, why.code,
                    "%s. Choose a range that none of your machines uses, for example: sudo "
                    "ppn setup guest-range=%s",
                    why.text, example);
}

enum ppn_error node_founded_paper(struct node_options *options,
                                  struct backup_certificate *certificate,
                                  struct ppn_failure *failure)
{
    uint8_t bits[ADMISSION_PAPER_BITS / 8];
    char words[ADMISSION_PAPER_TEXT];
    struct admission_keypair pair;
    bool seen = isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1;
    if (!seen || options->recovery_count > 0 || options->admin_elsewhere)
        return PPN_OK;
    os_random_bytes(bits, sizeof(bits));
    admission_paper_text(bits, words);
    enum ppn_error error = admission_paper_key(words, &pair, failure);
    if (error == PPN_OK) {
        memcpy(options->recovery[options->recovery_count++], pair.key.bytes, NODE_PUBLIC_KEY_SIZE);
        *certificate = backup_certificate_from_phrase(pair.secret);
        (void)fprintf(stderr, ADMISSION_PAPER_NOTE, words);
    }
    sodium_memzero(bits, sizeof(bits));
    sodium_memzero(words, sizeof(words));
    admission_keypair_wipe(&pair);
    return error;
}

void node_founded_remember(const struct node_options *options)
{
    char path[MARK_PATH_MAX], text[PPN_NAME_MAX + 2];
    struct ppn_failure failure = {0};
    mark_path(options, path);
    if (!options->found_in_file || os_file_exists(path))
        return;
    int size = snprintf(text, sizeof(text), "%s\n", options->found);
    if (os_file_replace(path, ppn_slice(text, (size_t)size), 0644, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "founded",
                "text=\"%s; remove the line 'found' from %s, or an empty state directory will "
                "create a second pool\"",
                failure.text, options->config);
}

enum ppn_error node_founded_key(const struct node_options *options, const struct admission *log,
                                struct ppn_failure *failure)
{
    struct admission_key key;
    memcpy(key.bytes, options->admin_key, sizeof(key.bytes));
    if (!options->admin_elsewhere || admission_admin_by_key(log, &key) != NULL)
        return PPN_OK;
    return ppn_fail(
        failure, PPN_ERROR_CONFLICT,
        "%s already exists, with a key that is on this machine. To create it again: sudo ppn-node "
        "--rejoin --create-pool %s, then run this again. To keep it, remove the setting admin-key",
        options->found, options->found);
}

static bool is_first_start(const char *line)
{
    static const char *const keys[] = {"found", "seed", "token"};
    struct input_setting setting;
    if (input_setting(ppn_slice(line, strcspn(line, "\n")), &setting, NULL) != PPN_OK)
        return false;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (ppn_slice_equal(setting.key, input_string(keys[i])))
            return true;
    }
    return false;
}

/* Copies all lines except `found`, `seed` and `token`, and sets `name` unless it is empty. Each copy
 * ends with a newline. */
static void copy_rest(FILE *out, const char *text, const char *name)
{
    bool has_name = false;
    while (*text != '\0') {
        size_t size = strcspn(text, "\n");
        struct input_setting setting;
        bool is_name = input_setting(ppn_slice(text, size), &setting, NULL) == PPN_OK &&
                       ppn_slice_equal(setting.key, input_string("name"));
        bool replaced =
            is_name && name[0] != '\0' && !ppn_slice_equal(setting.value, input_string(name));
        has_name |= is_name && !replaced;
        if (!is_first_start(text) && !replaced)
            (void)fprintf(out, "%.*s\n", (int)size, text);
        text += size + (text[size] == '\n');
    }
    if (!has_name && name[0] != '\0')
        (void)fprintf(out, "name = %s\n", name);
}

static void print_seed(FILE *out, const struct node_host *seed)
{
    bool v6 = strchr(seed->host, ':') != NULL;
    if (seed->port == 0)
        (void)fprintf(out, "seed = %s\n", seed->host);
    else
        (void)fprintf(out, "seed = %s%s%s:%u\n", v6 ? "[" : "", seed->host, v6 ? "]" : "",
                      seed->port);
}

enum ppn_error node_founded_rewrite(const struct node_options *options, struct ppn_failure *failure)
{
    char path[MARK_PATH_MAX];
    uint8_t *old;
    char *text = NULL;
    size_t size;
    if (options->config[0] == '\0')
        return PPN_OK;
    enum ppn_error error =
        os_file_read(options->config, INPUT_SETTINGS_FILE_MAX, &old, &size, failure);
    if (error != PPN_OK)
        return error;
    FILE *out = open_memstream(&text, &size);
    if (out == NULL) {
        free(old);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    copy_rest(out, (const char *)old, options->name);
    free(old);
    if (options->found[0] != '\0')
        (void)fprintf(out, "found = %s\n", options->found);
    for (uint32_t i = 0; i < options->seed_count; i++)
        print_seed(out, &options->seeds[i]);
    if (options->token[0] != '\0')
        (void)fprintf(out, "token = %s\n", options->token);
    if (fclose(out) != 0)
        error = ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    mark_path(options, path);
    if (error == PPN_OK && options->found[0] != '\0')
        error = os_file_remove(path, failure);
    /* A symbolic link is kept. Only the owner may read the file, because it may hold an invite. */
    char *target = realpath(options->config, NULL);
    if (error == PPN_OK)
        error = os_file_replace(target != NULL ? target : options->config, ppn_slice(text, size),
                                0600, failure);
    free(target);
    free(text);
    return error;
}
