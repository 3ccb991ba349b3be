// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pool/admission/newcomer.h"
#include "lib/base/log.h"
#include "daemon/founded.h"
#include "daemon/migrate.h"
#include "node/pool/identity.h"
#include "daemon/rejoin.h"
#include "daemon/rejoin_internal.h"
#include "lib/os/os_loop.h"
#include "vm/host/state/vm_file.h"

enum { NAMES_SHOWN = 12 };

static int fail(const struct ppn_failure *failure)
{
    (void)fprintf(stderr, "ppn-node: %s%s\n", failure->text,
                  failure->code == PPN_ERROR_PERMISSION ? "; run it with sudo" : "");
    return 1;
}

struct vms {
    const char *state_dir, *root;
    uint32_t count, trashed;
    bool legacy;
};

/* Whether 0.1.0 wrote the store. False also while a daemon uses it. */
static bool is_legacy(const char *state_dir)
{
    struct wire_settings settings;
    char path[OS_PATH_MAX];
    int lock = -1;
    if (os_path_join(path, sizeof(path), state_dir, "lock") != PPN_OK ||
        os_file_lock(path, &lock, NULL) != PPN_OK)
        return false;
    bool found = node_migrate_read_settings(state_dir, &settings, NULL) == PPN_OK;
    close(lock);
    return found;
}

/* Prints the VM's name, or its id if the record cannot be read. */
static bool show_vm(void *context, const char *id)
{
    static struct vm_record record;
    struct vms *vms = context;
    struct ppn_request_id parsed;
    struct ppn_failure failure = {0};
    char path[OS_PATH_MAX];
    if (ppn_request_id_parse(id, &parsed) != PPN_OK ||
        os_path_join(path, sizeof(path), vms->root, id) != PPN_OK)
        return true;
    bool sound = vm_file_read(path, VM_FILE_NAME, &record, &failure) == PPN_OK;
    if (!sound && vms->legacy)
        sound = node_migrate_read_vm(vms->state_dir, &parsed, &record, &failure) == PPN_OK;
    if (sound && record.status.state == PPN_VM_TRASHED) {
        vms->trashed++;
        return true;
    }
    if (vms->count++ < NAMES_SHOWN)
        (void)printf("%s%s", vms->count > 1 ? ", " : "", sound ? record.config.name : id);
    return true;
}

static bool count_image(void *context, const char *file)
{
    uint32_t *count = context;
    const char *end = strrchr(file, '.');
    *count += end != NULL && (strcmp(end, ".qcow2") == 0 || strcmp(end, ".raw") == 0);
    return true;
}

static void show_kept(const char *state_dir, bool legacy)
{
    char path[OS_PATH_MAX];
    struct vms vms = {.state_dir = state_dir, .root = path, .legacy = legacy};
    uint32_t images = 0;
    (void)printf("This machine gets a new identity. Its VMs are not affected.\n\n"
                 "  VMs kept     ");
    if (os_path_join(path, sizeof(path), state_dir, "vms") == PPN_OK && os_file_exists(path))
        (void)!os_directory_each(path, show_vm, &vms, NULL);
    if (vms.count > NAMES_SHOWN)
        (void)printf(", ...");
    (void)printf("%s%u in all", vms.count > 0 ? "; " : "", vms.count);
    if (vms.trashed > 0)
        (void)printf(", and %u in the trash", vms.trashed);
    if (legacy && vms.count > 0)
        (void)printf(
            "\n               VMs of PPN 0.1.0 have no network until you stop and start them");
    if (os_path_join(path, sizeof(path), state_dir, "images") == PPN_OK && os_file_exists(path))
        (void)!os_directory_each(path, count_image, &images, NULL);
    (void)printf("\n  images kept  %u\n", images);
}

/* The old identity is read before anything moves. */
static void show_old(const char *state_dir, const char *old,
                     char print[static PPN_FINGERPRINT_TEXT])
{
    char path[OS_PATH_MAX];
    struct ppn_node_id id;
    struct ppn_failure failure = {0};
    if (node_identity_peek(state_dir, &id, &failure) == PPN_OK)
        ppn_fingerprint(&id, print);
    (void)printf("  set aside    keys, log and requests%s%s, in %s\n", " of ", print, old);
    if (os_path_join(path, sizeof(path), state_dir, "keys/admin.key") == PPN_OK &&
        os_file_exists(path))
        (void)printf("  admin key    of the pool that this machine created: %s/keys/admin.key\n"
                     "               (ppn --node HOST --key FILE signs with it)\n",
                     old);
}

static void show_next(const struct node_options *options, const char *old, bool runs, bool legacy)
{
    bool service = os_file_exists("/run/systemd/system") && options->config[0] != '\0';
    if (runs)
        (void)printf("\nppn-node keeps its old identity until it restarts; the VMs keep running.");
    if (service && options->found[0] != '\0') /* the service alone shows no recovery key */
        (void)printf("\nNext: sudo systemctl stop ppn-node && sudo ppn setup found=%s\n",
                     options->found);
    else if (service)
        (void)printf("\nNext: sudo systemctl restart ppn-node\n");
    else
        (void)printf("\nNext: %sstart ppn-node%s\n", runs ? "stop and " : "",
                     options->config[0] != '\0' ? ""
                                                : " with --seed HOST, --token or --create-pool");
    if (options->config[0] == '\0' && options->name[0] != '\0') /* no file has stored the name */
        (void)printf("Also start it with --name %s.\n", options->name);
    if (options->found[0] == '\0' && legacy) /* the new pool does not know the old identity */
        (void)printf("Then, on a machine with an admin key: ppn joins, and ppn admit NAME. For a "
                     "rented machine, add --rented.\n");
    else if (options->found[0] == '\0')
        (void)printf(
            "Then, on a machine with an admin key: ppn joins, ppn admit NAME --replaces %s, which "
            "also revokes the old identity. For a rented machine, add --rented.\n",
            old);
}

static enum ppn_error prepare(struct node_options *options, struct ppn_failure *failure)
{
    char token[NODE_TOKEN_MAX + 1];
    /* `found` in the file belongs to the first founding and must not found again. */
    if (options->found_in_file)
        options->found[0] = '\0';
    if (options->config[0] != '\0' && options->found[0] == '\0' && options->seed_count == 0 &&
        options->token[0] == '\0')
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "choose how this machine joins afterwards: ppn-node --rejoin --seed HOST "
                        "(any member), --token @FILE, or --create-pool NAME for a new pool");
    enum ppn_error error = admission_check_new_name(options->name, failure);
    /* The token is copied, because the service may be unable to read the named file. */
    if (error == PPN_OK)
        error = node_options_token(options, token, failure);
    if (error == PPN_OK)
        (void)ppn_text_copy(options->token, sizeof(options->token), token);
    return error;
}

int node_rejoin_command(const struct node_options *given)
{
    static struct node_options options;
    char old[OS_PATH_MAX], print[PPN_FINGERPRINT_TEXT] = "OLD-FINGERPRINT";
    struct ppn_failure failure = {0};
    struct os_loop *loop = NULL;
    options = *given;
    ppn_log_level_set(PPN_LOG_WARN);
    enum ppn_error error = prepare(&options, &failure);
    if (error == PPN_OK)
        error = node_founded_rewrite(&options, &failure);
    if (error == PPN_OK)
        error = node_rejoin_begin(options.state_dir, &failure);
    if (error == PPN_OK)
        error = node_rejoin_old(options.state_dir, old, &failure);
    if (error != PPN_OK)
        return fail(&failure);
    bool legacy = is_legacy(options.state_dir);
    show_kept(options.state_dir, legacy);
    show_old(options.state_dir, old, print);
    (void)fflush(stdout);
    error = os_loop_open(&loop, &failure);
    if (error == PPN_OK)
        error = node_rejoin_finish(loop, options.state_dir, &failure);
    if (loop != NULL)
        os_loop_close(loop);
    if (error != PPN_OK && error != PPN_ERROR_BUSY) {
        (void)fprintf(stderr,
                      "\nNot finished. Fix this problem and run the command again to continue:\n");
        return fail(&failure);
    }
    show_next(&options, print, error == PPN_ERROR_BUSY, legacy);
    return 0;
}
