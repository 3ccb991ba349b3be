// SPDX-License-Identifier: ISC
#include "services/move/reboot_host.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/os/os_file.h"
#include "lib/os/os_path.h"
#include "node/vms/directory.h"

bool node_reboot_interrupts(const struct ppn_vm_info *vm)
{
    enum ppn_vm_state state = vm->status.state;
    return state == PPN_VM_STARTING || state == PPN_VM_RUNNING || state == PPN_VM_PAUSED;
}

bool node_consent_covers(const json_t *consent, const struct ppn_request_id *vm)
{
    char id[PPN_UUID_TEXT];
    ppn_request_id_text(vm, id);
    return ppn_json_has(consent, id) || json_is_true(consent);
}

struct search {
    const struct node_pool *pool;
    const json_t *consent;
    struct ppn_failure failure;
};

static bool check_vm(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    if (!ppn_node_id_equal(&vm->node, &search->pool->identity.id) ||
        !node_reboot_interrupts(&vm->info) || node_consent_covers(search->consent, &vm->info.id))
        return true;
    (void)ppn_fail_with(
        &search->failure, PPN_ERROR_CONFLICT, PPN_NEXT(REBOOT_SHUT_DOWN, search->pool->name),
        "%s was not rebooted, because %s could not be moved. To let it shut down: {next}",
        search->pool->name, vm->info.config.name);
    return false;
}

static enum ppn_error ask_systemd(const struct node_flows *flows, const char *folder,
                                  const json_t *may_shut_down, struct ppn_failure *failure)
{
    struct search search = {.pool = flows->pool, .consent = may_shut_down};
    char path[OS_PATH_MAX];
    node_vm_each(flows->directory, check_vm, &search);
    if (search.failure.code != PPN_OK) {
        *failure = search.failure;
        return failure->code;
    }
    int fd = os_path_join(path, sizeof(path), folder, "now") == PPN_OK
                 ? open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)
                 : -1;
    if (fd < 0)
        return ppn_fail(failure, PPN_ERROR_IO, "%s cannot request its reboot: %s",
                        flows->pool->name, strerror(errno));
    close(fd);
    ppn_log(PPN_LOG_INFO, "reboot", "file=%s", path);
    return PPN_OK;
}

json_t *node_reboot_host(const struct node_flows *flows, const char *boot_id,
                         const json_t *may_shut_down, struct ppn_failure *failure)
{
    const struct node_pool *pool = flows->pool;
    char folder[OS_PATH_MAX], present[2 * PPN_UUID_TEXT] = "";
    os_path_beside(folder, pool->options.socket, "reboot");
    (void)!os_file_read_text("/proc/sys/kernel/random/boot_id", present, sizeof(present));
    present[strspn(present, "0123456789abcdef-")] = '\0';
    bool due = strcmp(boot_id, present) == 0;
    if (present[0] == '\0' || ((due || boot_id[0] == '\0') && !os_file_exists(folder))) {
        (void)ppn_fail(failure, PPN_ERROR_UNSUPPORTED,
                       "PPN cannot reboot %s: that needs systemd's ppn-reboot.path running there, "
                       "and the socket in /run/ppn",
                       pool->name);
        return NULL;
    }
    if (due && ask_systemd(flows, folder, may_shut_down, failure) != PPN_OK)
        return NULL;
    (void)ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return json_pack("{ss sb}", "boot_id", present, "cordoned", pool->settings.cordoned);
}
