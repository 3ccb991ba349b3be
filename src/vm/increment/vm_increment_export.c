// SPDX-License-Identifier: ISC
/* Exports a round's point over NBD, and sends it as a stream to the consumer's sockets. */

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/base/retry.h"
#include "lib/os/os_file.h"
#include "lib/os/os_stream.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/state/vm_shared.h"
#include "vm/increment/vm_increment_session.h"
#include "vm/job/vm_control.h"
#include "vm/json/vm_json.h"
#include "vm/scrub/table/scrub_bitmap.h"

#define SERVER_SOCKET "export.sock"
#define SERVER_FD     "export"

/* In NBD's allocation depth, the scratch file is 1 and the disk is 2. The filter of another round
 * may be between them, but it reports the disk's depth. */
enum { BASE_DEPTH = 3 };
/* The timeout doubles with each consecutive reconnect, for a machine that is merely slow. */
enum { PING_MS = 250, PING_MAX_S = 8 };
/* A snapshot-access node takes a request for each 64 KiB, even of zeros. After a guest has trimmed its
 * free space, a round through that node could therefore take many minutes. */
#define TRIMMED_ROUND_BYTES_MAX (UINT64_C(16) << 30)

static int open_folder(const struct vm_script *script)
{
    return open(script->directory, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* ---- the export ---- */

static enum scrub_stream purpose_of(const struct vm_session *session)
{
    const struct vm_increment_request *request = &session->request;

    if (strcmp(session->consumer, VM_INCREMENT_REPLICA) != 0)
        return SCRUB_STREAM_COPY;
    if (request->kind == VM_INCREMENT_CHANGES && request->filled_bytes == 0)
        return SCRUB_STREAM_WRITES;
    return request->kind == VM_INCREMENT_DIFFERENCES ? SCRUB_STREAM_RESYNC : SCRUB_STREAM_COPY;
}

static void describe(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    const struct vm_increment_request *request = &session->request;
    struct vm_stream_source *source = &session->stream_source;
    bool flat = request->flat || request->kind == VM_INCREMENT_FLAT;
    *source = (struct vm_stream_source){.block_bytes = request->block_bytes,
                                        .base_depth = flat ? 0 : BASE_DEPTH,
                                        .base_bytes = flat ? 0 : session->base_bytes,
                                        .slice = request->slice,
                                        .halves = request->halves,
                                        .table = session->table.access,
                                        .table_fd = session->table.fd};
    source->purpose = purpose_of(session);
    /* A QEMU that has been restarted meanwhile must not have an export of the same name. */
    ppn_request_id_text(&session->increment.point, source->name);
    if (!session->source[0])
        return;
    /* A slice needs to know what is in the base image, which snapshot-access does not show. */
    source->trims = !session->off && request->filled_bytes == 0 &&
                    session->data_bytes <= TRIMMED_ROUND_BYTES_MAX;
    (void)ppn_text_copy(source->bitmap, sizeof(source->bitmap), VM_INCREMENT_CHANGES_BITMAP);
    source->filled_bytes = request->filled_bytes > 0 ? request->filled_bytes : UINT64_MAX;
}

static json_t *bitmap_on_target(const struct vm_session *session, const char *name)
{
    return json_pack("{s:s, s:s}", "node", session->names.target, "name", name);
}

static json_t *exported_bitmaps(const struct vm_session *session)
{
    const char *changes = session->stream_source.bitmap;
    return json_pack("[o*, o*]", changes[0] ? bitmap_on_target(session, changes) : NULL,
                     session->table.access.present ? bitmap_on_target(session, SCRUB_BITMAP_TABLE)
                                                   : NULL);
}

/* An export must be writable to accept trims. A snapshot-access node refuses all writes. */
static json_t *export_options(const struct vm_session *session)
{
    const struct vm_stream_source *source = &session->stream_source;
    const struct vm_session_names *names = &session->names;
    return json_pack("{s:s, s:s, s:s, s:s, s:b, s:b, s:o}", "type", "nbd", "id", names->target,
                     "node-name", source->trims ? names->marks : names->target, "name",
                     source->name, "writable", source->trims, "allocation-depth", true, "bitmaps",
                     exported_bitmaps(session));
}

static void try_export(struct vm_script *script)
{
    char path[OS_PATH_MAX];
    if (!os_path_join(path, sizeof(path), script->directory, SERVER_SOCKET) && os_file_exists(path))
        vm_script_try(script, "block-export-add", export_options(script->owner));
    else
        script->refusal.code = PPN_ERROR_NOT_FOUND;
}

/* QEMU has only one NBD server. It is started for the first export, and then serves the exports of
 * all rounds. */
static void stop_server(struct vm_script *script)
{
    if (script->refusal.code == PPN_OK)
        vm_script_return(script);
    else
        vm_block_try_stop_server(script);
}

static void pass_server(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    struct ppn_failure failure = {0};
    char path[VM_SOCKET_PATH];
    int folder = open_folder(script);
    vm_socket_path(folder, SERVER_SOCKET, path);
    (void)unlink(path);
    if (os_listen_unix(path, 0600, (gid_t)-1, &session->server_fd, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_control_pass_fd(script, SERVER_FD, session->server_fd);
    os_close(&folder);
}

static void close_fd(int *fd)
{
    if (*fd > 0)
        close(*fd);
    *fd = 0;
}

static void start_server(struct vm_script *script)
{
    close_fd(&vm_session_of(script)->server_fd);
    vm_script_command(
        script, "nbd-server-start",
        json_pack("{s:{s:s, s:{s:s}}}", "addr", "type", "fd", "data", "str", SERVER_FD));
}

static void add_export(struct vm_script *script)
{
    vm_script_command(script, "block-export-add", export_options(script->owner));
}

void vm_session_open_export(struct vm_script *script)
{
    static vm_script_step *const steps[] = {try_export,   stop_server, pass_server,
                                            start_server, add_export,  NULL};
    vm_script_call(script, steps);
}

static void open_access(struct vm_script *script)
{
    const struct vm_session *session = script->owner;
    if (session->stream_source.trims)
        vm_block_add(script, json_pack("{s:s, s:s, s:s, s:s}", "driver", "snapshot-access",
                                       "node-name", session->names.marks, "file",
                                       session->names.filter, "discard", "unmap"));
}

static void stop_serving(struct vm_script *script)
{
    vm_session_stop_sending(script->owner);
}

static void serve(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    session->exported = true;
    session->idle_since = os_now(script->loop);
    vm_script_suspend(script, stop_serving);
    session->on_exported(script->plan.context);
}

void vm_session_export(struct vm_script *script)
{
    static vm_script_step *const steps[] = {describe, open_access, vm_session_open_export, serve,
                                            NULL};
    vm_script_call(script, steps);
}

static void delete_export(struct vm_script *script)
{
    vm_script_try(
        script, "block-export-del",
        json_pack("{s:s, s:s}", "id", vm_session_of(script)->names.target, "mode", "hard"));
}

static void query_exports(struct vm_script *script)
{
    vm_script_command(script, "query-block-exports", NULL);
}

/* An export lives until its last request has ended. */
static void await_no_export(struct vm_script *script)
{
    if (!ppn_json_item(script->result, "id", vm_session_of(script)->names.target))
        return;
    vm_script_go_to(script, query_exports);
    vm_script_sleep(script, ppn_ms(VM_SCRIPT_POLL_MS));
}

void vm_session_unexport(struct vm_script *script)
{
    static vm_script_step *const steps[] = {delete_export, query_exports, await_no_export, NULL};
    vm_script_call(script, steps);
}

/* ---- sending ----
 *
 * If an NBD handshake ends during a drain, QEMU 10 stays in that drain until the client
 * disconnects, and its monitor and guest hang. Other rounds drain the disk, and so does a guest
 * that resets it. So ppn-stream begins to send only once the monitor has answered after its
 * handshakes. If the monitor does not answer, ppn-stream is restarted.
 *
 * Some releases of QEMU abort if two reads of a snapshot-access node overlap. So if ppn-stream
 * replaces one that may have been reading, that command is an empty transaction, which drains. */

static void close_control(struct vm_session *session)
{
    if (session->control_fd > 0)
        os_io_stop(&session->control);
    os_timer_stop(&session->rest);
    vm_qmp_cancel(&session->ping);
    close_fd(&session->control_fd);
    close_fd(&session->reader_fd);
}

void vm_session_stop_sending(struct vm_session *session)
{
    session->exported = false;
    vm_stream_cancel(&session->sender);
    close_control(session);
    close_fd(&session->server_fd);
}

/* Records what ppn-stream could not read or verify, and returns the failure for the consumer. */
static const struct ppn_failure *report_damage(const struct vm_session *session,
                                               const struct vm_stream_result *result,
                                               struct ppn_failure *failure)
{
    struct vm_instance *instance = vm_instance_find(session->scope.host, &session->scope.id);

    if (instance)
        vm_scrub_suspect(instance, result->damaged_offset, result->damaged_bytes);
    if (instance && vm_damage_failure(instance, failure))
        return failure;
    return ppn_advised(failure, PPN_ERROR_CORRUPT, PPN_CAUSE(DISK_DAMAGED),
                       "the VM's disk cannot be read");
}

static void on_sent(void *context, const struct vm_stream_result *result,
                    const struct ppn_failure *failure)
{
    struct vm_session *session = context;
    struct ppn_failure damage;
    if (result->table_failed)
        vm_session_discard_table(session);
    if (failure && failure->code == PPN_ERROR_CORRUPT)
        failure = report_damage(session, result, &damage);
    close_control(session);
    session->idle_since = os_now(session->script.loop);
    if (failure && failure->code == PPN_ERROR_CLOSED) {
        session->on_cut(session->script.plan.context);
        return;
    }
    session->exported = false;
    session->sent = *result;
    session->closing |= failure != NULL;
    vm_script_resume(&session->script, failure);
}

/* If ppn-stream has died, on_sent follows. */
static void let_continue(const struct vm_session *session)
{
    (void)send(session->control_fd, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL);
}

/* Returns false if ppn-stream has ended. */
static bool read_control(struct vm_session *session)
{
    uint8_t byte;
    os_io_stop(&session->control);
    return read(session->control_fd, &byte, 1) == 1;
}

/* A disk that is sent in one piece replaces a complete replica, which ages until it has arrived. A
 * move waits for its round. */
static bool may_rest(const struct vm_session *session)
{
    const struct vm_instance *instance = vm_instance_find(session->scope.host, &session->scope.id);
    return session->request.slice.ns > 0 && instance && !instance->catching_up;
}

static void begin_burst(void *context)
{
    struct vm_session *session = context;
    session->burst_began = os_now(session->script.loop);
    os_io_want(&session->control, OS_READABLE);
    let_continue(session);
}

static void on_burst_wanted(void *context, unsigned)
{
    struct vm_session *session = context;
    if (!read_control(session))
        return;

    struct ppn_duration rest =
        may_rest(session) ? vm_stream_pacer_rest(session->pacer, session->burst_began) : ppn_ms(0);
    if (rest.ns == 0) {
        begin_burst(session);
        return;
    }

    if (!session->has_rested)
        ppn_log(PPN_LOG_INFO, "stream-resting", "consumer=%s", session->consumer);
    session->has_rested = true;
    os_timer_after(&session->rest, rest);
}

static void begin_stream(struct vm_session *session)
{
    close_fd(&session->reader_fd);
    session->reconnects = 0;
    session->burst_began = PPN_NEVER;
    os_timer_init(&session->rest, session->script.loop, begin_burst, session);
    os_io_init(&session->control, session->script.loop, session->control_fd, on_burst_wanted,
               session);
    os_io_want(&session->control, OS_READABLE);
    let_continue(session);
}

static void on_ping(void *context, json_t *, const struct ppn_failure *failure)
{
    struct vm_session *session = context;
    struct ppn_failure cause;
    if (!failure || failure->code != PPN_ERROR_TIMEOUT) {
        session->must_drain = false;
        begin_stream(session);
        return;
    }
    ppn_log(PPN_LOG_INFO, "nbd-reconnect", "consumer=%s", session->consumer);
    session->reconnects++;
    if (vm_session_send(session, session->reader_fd, &cause))
        on_sent(session, &(struct vm_stream_result){0}, &cause);
}

static void on_handshake(void *context, unsigned)
{
    struct vm_session *session = context;
    struct vm_qmp_command ping = {
        .name = session->must_drain ? "transaction" : "query-version",
        .timeout = ppn_doubled(ppn_ms(PING_MS), session->reconnects, ppn_seconds(PING_MAX_S)),
        .done = on_ping,
        .context = session};
    if (!read_control(session))
        return;

    ping.arguments = session->must_drain ? json_pack("{s:[]}", "actions") : NULL;
    vm_qmp_execute(&session->ping, session->script.loop, vm_script_qmp(&session->script), &ping);
}

static int connect_to_server(int folder)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    vm_socket_path(folder, SERVER_SOCKET, address.sun_path);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
        return fd;
    close(fd);
    return -1;
}

int vm_session_dial_export(const struct vm_script *script)
{
    int folder = open_folder(script), fd = connect_to_server(folder);
    os_close(&folder);
    return fd;
}

enum ppn_error vm_session_send(struct vm_session *session, int fd, struct ppn_failure *failure)
{
    int reader = fcntl(fd, F_DUPFD_CLOEXEC, 1), control[2];
    session->must_drain |= session->sender.helper && session->reader_fd <= 0;
    vm_stream_cancel(&session->sender);
    close_control(session);
    if (reader < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, control) != 0) {
        close_fd(&reader);
        return ppn_fail(failure, PPN_ERROR_IO, "cannot create a socket: %s", strerror(errno));
    }
    session->reader_fd = reader;
    session->control_fd = control[0];
    os_io_init(&session->control, session->script.loop, control[0], on_handshake, session);
    os_io_want(&session->control, OS_READABLE);
    /* QEMU accepts no connection during a drain, so the first handshake uses the later
     * connection. */
    int folder = open_folder(&session->script), earlier = connect_to_server(folder);
    int fds[] = {connect_to_server(folder), earlier, folder, control[1]};
    session->sender = (struct vm_stream_job){.done = on_sent, .context = session};
    enum ppn_error error =
        fds[0] < 0 || fds[1] < 0
            ? ppn_fail(failure, PPN_ERROR_IO, "QEMU's NBD server does not answer")
            : vm_stream_send(&session->sender, session->script.loop, &session->stream_source, fds,
                             control[1], reader, failure);
    if (error)
        close_control(session);
    for (size_t i = 0; i < sizeof(fds) / sizeof(fds[0]); i++)
        os_close(&fds[i]);
    return error;
}
