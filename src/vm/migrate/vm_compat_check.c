// SPDX-License-Identifier: ISC
/* Finds out whether a guest can move here live. It starts a paused QEMU with all features of the
 * CPU, and inspects it in the same way as the source inspects the guest's QEMU. Nothing is cached,
 * because QEMU may be upgraded. */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/model/ovmf.h"
#include "lib/os/os_stream.h"
#include "vm/migrate/vm_migrate_internal.h"

enum { PROBE_S = 120, NAME_MAX_BYTES = 32, CPU_LINES_MAX = 64 };

struct vm_compat_check {
    struct vm_inspection inspection;
    struct vm_script script;
    struct vm_scope scope;
    struct vm_machine guest;
    struct vm_offer offer;
    struct os_child *child;
    vm_done_fn *done;
    void *context;
};

static void on_lost(void *context)
{
    struct vm_compat_check *compat = context;
    compat->script.qmp = NULL;
}

static void on_end(void *context, const struct os_child_result *result)
{
    struct vm_compat_check *compat = context;
    const char *words = result->err.size > 0 ? (const char *)result->err.data : result->text;
    compat->child = NULL;
    vm_script_fail(&compat->script, PPN_ERROR_IO, "QEMU does not start on the target: %.*s",
                   (int)strcspn(words, "\n"), words);
}

static enum ppn_error spawn(struct vm_compat_check *compat, int qmp_fd, struct ppn_failure *failure)
{
    const struct vm_host *host = compat->scope.host;
    char cpu[VM_CPU_MODEL_TEXT];
    vm_cpu_model(&(struct vm_cpu_request){.kvm = compat->offer.kvm, .host = host->cpu}, cpu);
    const char *const argv[] = {host->program, "-no-user-config",
                                "-nodefaults", "-S",
                                "-display",    "none",
                                "-m",          "32",
                                "-machine",    "q35",
                                "-accel",      compat->offer.kvm ? "kvm" : "tcg,tb-size=16",
                                "-cpu",        cpu,
                                "-chardev",    "socket,id=qmp,fd=3,server=on,wait=off",
                                "-qmp",        "chardev:qmp",
                                NULL};
    struct os_child_config config = {.argv = argv,
                                     .fds = {{qmp_fd, 3}},
                                     .fd_count = 1,
                                     .ends_with_us = true,
                                     .timeout = ppn_seconds(PROBE_S)};
    return os_child_spawn(host->loop, &config, on_end, compat, &compat->child, failure);
}

static void start(struct vm_script *script)
{
    static const struct vm_qmp_handler handler = {.on_lost = on_lost};
    struct vm_compat_check *compat = script->owner;
    struct ppn_failure failure = {0};
    char name[NAME_MAX_BYTES], path[VM_SOCKET_PATH];
    int fd = -1, directory = open(script->directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0) {
        vm_script_fail(script, os_errno(errno), "%s: %s", script->directory, strerror(errno));
        return;
    }
    (void)snprintf(name, sizeof(name), "probe-%u" VM_GONE_SUFFIX,
                   script->scope->host->moves->probes++);
    vm_socket_path(directory, name, path);
    enum ppn_error error = os_listen_unix(path, 0600, (gid_t)-1, &fd, &failure);
    if (!error)
        error = spawn(compat, fd, &failure);
    if (!error)
        error = vm_qmp_open(script->loop, path, "", &handler, compat, &script->qmp, &failure);
    (void)unlinkat(directory, name, 0);
    close(directory);
    if (fd >= 0)
        close(fd);
    if (error)
        vm_script_fail(script, error, "%s", failure.text);
}

static void ask_types(struct vm_script *script)
{
    if (vm_qmp_negotiated(script->qmp))
        vm_inspect_machine_types(script);
    else
        vm_script_wait(script, "QEMU does not answer on the target");
}

static void read_types(struct vm_script *script)
{
    struct vm_offer *offer = &((struct vm_compat_check *)script->owner)->offer;
    for (size_t i = 0; i < json_array_size(script->result); i++) {
        const char *name =
            json_string_value(json_object_get(json_array_get(script->result, i), "name"));
        if (name && strstr(name, "q35"))
            (void)vm_words_add(offer->types, sizeof(offer->types), name);
    }
}

/* Whether the CPU has TSC scaling, which Linux calls tsc_scale on AMD and tsc_scaling on Intel. */
static bool scales_tsc(void)
{
    FILE *file = fopen("/proc/cpuinfo", "re");
    char *line = NULL;
    size_t capacity = 0;
    bool found = false;
    for (int i = 0; file && !found && i < CPU_LINES_MAX && getline(&line, &capacity, file) > 1; i++)
        found = strstr(line, " tsc_scal") != NULL;
    free(line);
    if (file)
        (void)fclose(file);
    return found;
}

static void evaluate(struct vm_script *script)
{
    struct vm_compat_check *compat = script->owner;
    struct vm_offer *offer = &compat->offer;
    char why[PPN_REASON_MAX + 1];
    offer->cpu = compat->inspection.cpu;
    offer->uefi = os_file_exists(PPN_OVMF_CODE);
    offer->network = script->scope->host->nic && script->scope->host->uid_base;
    offer->tsc_scaling = offer->kvm && scales_tsc();
    if (!vm_machine_fits(&compat->guest, offer, why))
        vm_script_fail(script, PPN_ERROR_CONFLICT, "%s", why);
}

const struct vm_offer *vm_compat_check_offer(const struct vm_compat_check *compat)
{
    return &compat->offer;
}

void vm_compat_check_cancel(struct vm_compat_check *compat)
{
    if (!compat)
        return;
    vm_script_close(&compat->script);
    vm_qmp_close(compat->script.qmp);
    os_child_kill(compat->child);
    free(compat);
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct vm_compat_check *compat = context;
    compat->done(compat->context, failure);
    vm_compat_check_cancel(compat);
}

enum ppn_error vm_host_fits(struct vm_host *host, const struct vm_machine *guest, bool kvm,
                            vm_done_fn *done, void *context, struct vm_compat_check **out,
                            struct ppn_failure *failure)
{
    static vm_script_step *const steps[] = {start,          ask_types, read_types,
                                            vm_inspect_cpu, evaluate,  NULL};
    static const struct ppn_request_id none;
    struct vm_compat_check *compat = calloc(1, sizeof(*compat));
    if (!compat)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    compat->guest = *guest;
    compat->offer.kvm = kvm;
    compat->done = done;
    compat->context = context;
    vm_scope_init(&compat->scope, &compat->script, host, &none, host->root, compat);
    compat->scope.inspection = &compat->inspection;
    vm_script_begin(&compat->script,
                    &(struct vm_plan){.steps = steps, .done = on_done, .context = compat});
    *out = compat;
    return PPN_OK;
}
