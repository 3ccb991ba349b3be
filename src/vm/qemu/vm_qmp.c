// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_qmp.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/id.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/os/os_file.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_stream.h"
#include "vm/qemu/vm_argv.h"
#include "vm/qemu/vm_qmp_internal.h"

enum {
    ID_CAPABILITIES = 1,
    ID_STATUS,
    ID_DISKS,
    ID_POWERDOWN,
    ID_CONTINUE,
    ID_READY,
    ID_COUNTERS,
    ID_MACHINE_TYPE,
    ID_CPU_MODEL,
    ID_SECRET
};
enum { LOOKS_MAX = 20, LOOK_MS = 50 }; /* polls for the line after the guest opened the port */
enum { RECONNECT_S = 5 };

static void send_text(struct vm_qmp *qmp, const char *text)
{
    /* A full queue means that QEMU does not read. The end of the stream or a time-out reports
     * that. */
    (void)!os_stream_write(qmp->stream, ppn_slice(text, strlen(text)));
}

static void send_command(struct vm_qmp *qmp, const char *command, int id)
{
    char line[128];
    (void)snprintf(line, sizeof(line), "{\"execute\":\"%s\",\"id\":%d}\n", command, id);
    send_text(qmp, line);
}

static void ask_property(struct vm_qmp *qmp, const char *path, const char *property, int id)
{
    char line[160];
    (void)snprintf(line, sizeof(line),
                   "{\"execute\":\"qom-get\",\"arguments\":{\"path\":\"%s\",\"property\":\"%s\"},"
                   "\"id\":%d}\n",
                   path, property, id);
    send_text(qmp, line);
}

/* QEMU answers in this order. */
static void ask_hardware(struct vm_qmp *qmp)
{
    static const char first_cpu[] = "/machine/unattached/device[0]";
    ask_property(qmp, "/machine", "type", ID_MACHINE_TYPE);
    ask_property(qmp, first_cpu, "type", ID_CPU_MODEL);
}

/* QEMU names a type as its command line does, with a suffix. */
static void take_model(char model[static PPN_MODEL_MAX + 1], const char *type, const char *suffix)
{
    const char *end = strstr(type, suffix);
    if (end && end - type <= PPN_MODEL_MAX)
        (void)snprintf(model, PPN_MODEL_MAX + 1, "%.*s", (int)(end - type), type);
}

static void look_for_ready(void *context)
{
    struct vm_qmp *qmp = context;
    char line[160];
    (void)snprintf(line, sizeof(line),
                   "{\"execute\":\"ringbuf-read\",\"arguments\":{\"device\":\"%s\",\"size\":%d},"
                   "\"id\":%d}\n",
                   VM_READY_CHARDEV, VM_READY_BUFFER, ID_READY);
    send_text(qmp, line);
}

static void on_status(struct vm_qmp *qmp)
{
    /* Not running, and not because of a fault: QEMU starts, or ends. */
    static const char *const passing[] = {"prelaunch", "inmigrate", "shutdown"};
    const struct vm_qmp_message *message = &qmp->message;
    if (message->running) {
        if (!qmp->running)
            qmp->handler->on_running(qmp->context);
        qmp->running = true;
        return;
    }
    for (size_t i = 0; i < sizeof(passing) / sizeof(passing[0]); i++)
        if (!strcmp(message->word, passing[i]))
            return;
    qmp->running = false;
    if (!strcmp(message->word, "io-error")) {
        send_command(qmp, "query-block", ID_DISKS);
        return;
    }
    char why[VM_QMP_WORD_MAX + 64];
    (void)snprintf(why, sizeof(why), "QEMU paused the guest: %s", message->word);
    qmp->handler->on_paused(qmp->context, why, false);
}

static void on_disks(struct vm_qmp *qmp)
{
    const struct vm_qmp_message *message = &qmp->message;
    if (message->disk_full)
        qmp->handler->on_paused(
            qmp->context,
            "the disk of its machine is full; it resumes automatically when space is free", true);
    else
        qmp->handler->on_paused(
            qmp->context,
            "its disk cannot be written; check the disk of its machine (dmesg), then start it",
            false);
}

bool vm_qmp_write_failed(const struct vm_qmp *qmp)
{
    return qmp->message.id == ID_DISKS;
}

static void on_guest_words(struct vm_qmp *qmp)
{
    const char *text = qmp->message.text;
    bool errors = false;
    struct vm_app_report report;
    if (vm_report_read(&qmp->reports, text, &report))
        qmp->handler->on_app(qmp->context, &report);
    if (vm_begun_parse(text, qmp->uuid))
        qmp->handler->on_begun(qmp->context);
    if (vm_ready_parse(text, qmp->uuid, &errors)) {
        qmp->looks_left = 0;
        os_timer_stop(&qmp->look);
        qmp->handler->on_ready(qmp->context, errors);
    } else if (qmp->looks_left > 0) {
        qmp->looks_left--;
        os_timer_after(&qmp->look, ppn_ms(LOOK_MS));
    }
}

static void on_return(struct vm_qmp *qmp)
{
    switch (qmp->message.id) {
    case ID_CAPABILITIES:
        ask_hardware(qmp);
        send_command(qmp, "query-status", ID_STATUS);
        look_for_ready(qmp);
        return;
    case ID_STATUS:
        on_status(qmp);
        return;
    case ID_DISKS:
        on_disks(qmp);
        return;
    case ID_READY:
        on_guest_words(qmp);
        return;
    case ID_COUNTERS:
        if (qmp->message.counted)
            qmp->handler->on_disk_counters(qmp->context, qmp->message.read_bytes,
                                           qmp->message.written_bytes);
        return;
    case ID_MACHINE_TYPE:
        take_model(qmp->hardware.machine_type, qmp->message.text, "-machine");
        return;
    case ID_CPU_MODEL:
        take_model(qmp->hardware.cpu_model, qmp->message.text, "-x86_64-cpu");
        if (!qmp->hardware_told)
            qmp->handler->on_hardware(qmp->context, &qmp->hardware);
        qmp->hardware_told = true;
        return;
    default:
        return;
    }
}

static void on_event(struct vm_qmp *qmp)
{
    const struct vm_qmp_message *message = &qmp->message;
    if (!strcmp(message->word, "SHUTDOWN")) {
        if (message->guest)
            qmp->handler->on_guest_off(qmp->context);
    } else if (!strcmp(message->word, "BLOCK_IO_ERROR")) {
        if (message->reads && qmp->handler->on_read_error)
            qmp->handler->on_read_error(qmp->context);
    } else if (!strcmp(message->word, "RESET")) {
        vm_qmp_disk_counters(qmp);
        if (message->guest)
            qmp->handler->on_guest_reset(qmp->context);
    } else if (!strcmp(message->word, "STOP") || !strcmp(message->word, "RESUME")) {
        send_command(qmp, "query-status", ID_STATUS);
        if (!strcmp(message->word, "RESUME") && qmp->handler->on_resumed)
            qmp->handler->on_resumed(qmp->context);
    } else if (!strcmp(message->word, "BLOCK_IMAGE_CORRUPTED") && qmp->handler->on_corrupt) {
        if (vm_layer_of_node(message->device) == 0 || !strcmp(message->device, VM_NODE_CLEAR))
            qmp->handler->on_corrupt(qmp->context);
    } else if (!strcmp(message->word, "VSERPORT_CHANGE") && !strcmp(message->device, "ready")) {
        qmp->looks_left = LOOKS_MAX;
        look_for_ready(qmp);
    }
}

static void end_negotiation(struct vm_qmp *qmp)
{
    os_timer_stop(&qmp->reconnect);
    os_close(&qmp->socket_file);
}

static void on_line(struct vm_qmp *qmp, struct ppn_slice line)
{
    vm_qmp_parse(line, &qmp->message);
    vm_qmp_calls_dispatch(qmp, line);
    if (!qmp->negotiated && qmp->message.kind == VM_QMP_RETURN &&
        qmp->message.id == ID_CAPABILITIES) {
        qmp->negotiated = true;
        end_negotiation(qmp);
        if (qmp->handler->on_negotiated)
            qmp->handler->on_negotiated(qmp->context);
    }
    if (qmp->closed || (!qmp->handler->on_running && qmp->message.kind != VM_QMP_GREETING))
        return;
    switch (qmp->message.kind) {
    case VM_QMP_GREETING:
        send_command(qmp, "qmp_capabilities", ID_CAPABILITIES);
        if (!qmp->negotiated)
            os_timer_after(&qmp->reconnect, ppn_seconds(RECONNECT_S));
        return;
    case VM_QMP_RETURN:
        on_return(qmp);
        return;
    case VM_QMP_EVENT:
        on_event(qmp);
        return;
    case VM_QMP_ERROR:
    case VM_QMP_OTHER:
        return;
    }
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct vm_qmp *qmp = context;
    size_t used = 0;
    qmp->reading = true;
    while (!qmp->closed && used < bytes.size) {
        const uint8_t *start = bytes.data + used;
        const uint8_t *end = memchr(start, '\n', bytes.size - used);
        if (!end)
            break;
        used += (size_t)(end - start) + 1;
        on_line(qmp, ppn_slice(start, (size_t)(end - start)));
    }
    qmp->reading = false;
    if (qmp->closed) {
        free(qmp);
        return used;
    }
    /* Drop a line that is too long. A healthy QEMU sends none. */
    if (bytes.size - used > VM_QMP_LINE_MAX)
        used = bytes.size;
    return used;
}

static void on_close(void *context, enum ppn_error reason, const char *text)
{
    struct vm_qmp *qmp = context;
    (void)reason;
    (void)text;
    const struct vm_qmp_handler *handler = qmp->handler;
    void *owner = qmp->context;
    end_negotiation(qmp);
    os_timer_stop(&qmp->look);
    vm_qmp_calls_end(qmp);
    free(qmp);
    handler->on_lost(owner);
}

static enum ppn_error connect_stream(struct vm_qmp *qmp, const char *path,
                                     struct ppn_failure *failure)
{
    static const struct os_stream_handler handler = {.on_read = on_read, .on_close = on_close};
    struct os_stream_config config = {.handler = &handler, .context = qmp};
    return os_stream_connect_unix(qmp->loop, path, &config, &qmp->stream, failure);
}

/* A starting QEMU hands its monitor over to another thread. If it accepts a connection at that
 * moment, it may greet and then never read from it. It does notice a close, and serves the next
 * connection. A QEMU that is merely slow loses nothing, since no command has been sent yet. */
static void reconnect(void *context)
{
    struct vm_qmp *qmp = context;
    char path[32];
    ppn_log(PPN_LOG_INFO, "vm-qmp", "QEMU has greeted but does not answer; connecting again");
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", qmp->socket_file);
    os_stream_close(qmp->stream);
    if (connect_stream(qmp, path, NULL))
        on_close(qmp, PPN_ERROR_CLOSED, "");
}

enum ppn_error vm_qmp_open(struct os_loop *loop, const char *path, const char *uuid,
                           const struct vm_qmp_handler *handler, void *context, struct vm_qmp **out,
                           struct ppn_failure *failure)
{
    struct vm_qmp *qmp = calloc(1, sizeof(*qmp));
    if (!qmp)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    qmp->loop = loop;
    qmp->handler = handler;
    qmp->context = context;
    bool whole = ppn_text_copy(qmp->uuid, sizeof(qmp->uuid), uuid);
    PPN_ASSERT(whole);
    os_timer_init(&qmp->look, loop, look_for_ready, qmp);
    os_timer_init(&qmp->reconnect, loop, reconnect, qmp);
    qmp->socket_file = open(path, O_PATH | O_CLOEXEC); /* the path may not outlive this call */
    enum ppn_error error = qmp->socket_file >= 0 ? connect_stream(qmp, path, failure)
                                                 : os_fail(failure, "cannot connect to %s", path);
    if (error) {
        end_negotiation(qmp);
        free(qmp);
        return error;
    }
    *out = qmp;
    return PPN_OK;
}

void vm_qmp_close(struct vm_qmp *qmp)
{
    if (!qmp)
        return;
    end_negotiation(qmp);
    os_timer_stop(&qmp->look);
    vm_qmp_calls_end(qmp);
    os_stream_close(qmp->stream);
    qmp->closed = true;
    if (!qmp->reading)
        free(qmp);
}

bool vm_qmp_negotiated(const struct vm_qmp *qmp)
{
    return qmp && qmp->negotiated;
}

void vm_qmp_disk_counters(struct vm_qmp *qmp)
{
    send_command(qmp, "query-blockstats", ID_COUNTERS);
}

void vm_qmp_drop_secret(struct vm_qmp *qmp)
{
    char line[128];
    (void)snprintf(line, sizeof(line),
                   "{\"execute\":\"object-del\",\"arguments\":{\"id\":\"" VM_SECRET "\"},\"id\":%d}\n",
                   ID_SECRET);
    send_text(qmp, line);
}

void vm_qmp_powerdown(struct vm_qmp *qmp)
{
    send_command(qmp, "system_powerdown", ID_POWERDOWN);
    vm_qmp_disk_counters(qmp);
}

void vm_qmp_continue(struct vm_qmp *qmp)
{
    send_command(qmp, "cont", ID_CONTINUE);
}
