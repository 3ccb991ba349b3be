// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/api_request.h"
#include "lib/model/endpoint.h"
#include "node/pool/flows.h"
#include "services/vms/serve_socket.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/pool/pool.h"
#include "node/vms/own_vms.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_stream.h"
#include "vm/guest/vm_legacy.h"
#include "vm/guest/vm_login.h"
#include "vm/host/running/vm_command.h"
#include "vm/host/vm_host.h"
#include "vm/net/vm_nic.h"

/* People log in to VMs of this node: a certificate for the key that they made, and a connection to
 * the guest's SSH server. node/api/action.c has checked that the asker may handle the VM. */

enum {
    SSH_PORT = 22,
    CONNECT_S = 3,
    /* The guest's clock may be ahead, even by a time zone. A shorter time would protect nothing:
     * who logs in once can leave a key of their own. Expiry ends no session. */
    CERTIFICATE_S = 24 * 3600
};

/* Whether it runs soon without anybody's help. */
static bool comes(enum ppn_vm_state state)
{
    return state == PPN_VM_STARTING || state == PPN_VM_WAITING;
}

static bool is_closed(const struct node_flows *flows, const struct ppn_request_id *vm)
{
    return vm_nic_ports_closed(vm_host_nic(flows->host), vm_host_record(flows->host, vm)->slot);
}

/* Finds the login data of the guest, or answers why a login is not possible. */
static bool find_guest(const struct node_call *call, struct vm_guest *guest)
{
    const struct ppn_vm_info *info = &call->vm.info;
    const char *name = info->config.name, *state = ppn_vm_state_name(info->status.state);
    struct api_request *request = call->request;
    struct ppn_failure why = {0};
    enum ppn_error error =
        vm_host_guest(node_own_vms_host(call->flows->own_vms), &info->id, guest, &why);
    if (error == PPN_ERROR_NOT_FOUND)
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VMS),
                       "VM %s is damaged; see {next}", name);
    else if (error != PPN_OK)
        api_reply_with(request, PPN_ERROR_CONFLICT, why.advice, "VM %s allows no login: %s", name,
                       why.text);
    else if (vm_is_legacy(guest->login_secret))
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(CONSOLE, name),
                       "VM %s was made by PPN 0.1.0 and accepts only the keys that you gave it; "
                       "use: ssh USER@%s.ppn, or {next}",
                       name, name);
    else if (!vm_address_set(&guest->address))
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(CONSOLE, name),
                       "VM %s has no network interface; use: {next}", name);
    else if (info->status.state == PPN_VM_STOPPED || info->status.state == PPN_VM_FAILED)
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(START, name),
                       "VM %s is %s; start it: {next}", name, state);
    else if (info->status.state != PPN_VM_RUNNING && !comes(info->status.state))
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_VMS), "VM %s is %s; see {next}",
                       name, state);
    else if (is_closed(call->flows, &info->id))
        api_reply_with(request, PPN_ERROR_CONFLICT, PPN_NEXT(WAIT_TASK, name),
                       "VM %s is being updated; wait for that: {next}", name);
    else
        return true;
    return false;
}

struct login {
    char public_key[PPN_SSH_KEY_TEXT_MAX + 1]; /* made for this one login */
};

static const struct api_field login_fields[] = {{API_TEXT(struct login, public_key, "public_key")},
                                                API_FIELDS_END};

/* Answers with a certificate for the person's key, and the VM's user and host key. */
static void serve_vm_login(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    struct api_request *request = call->request;
    const struct login *login = call->arguments;
    char certificate[VM_LOGIN_LINE_MAX], host_key[VM_LOGIN_LINE_MAX], id[PPN_UUID_TEXT];
    char key_id[PPN_NAME_MAX + 16], scratch[PPN_FINGERPRINT_TEXT];
    uint8_t nonce[VM_LOGIN_SECRET];
    struct vm_guest guest;
    if (!find_guest(call, &guest))
        return;
    (void)snprintf(key_id, sizeof(key_id), "ppn ssh from %s",
                   node_member_name(flows->pool, &call->asker, scratch));
    randombytes_buf(nonce, sizeof(nonce));
    struct vm_login_ask ask = {
        .public_key = login->public_key,
        .user = guest.user,
        .key_id = key_id,
        .until_unix_s = (uint64_t)(os_clock_wall().unix_ms / 1000 + CERTIFICATE_S),
        .nonce = nonce,
    };
    if (vm_login_certify(guest.login_secret, &ask, certificate) != PPN_OK) {
        api_reply_error(request, PPN_ERROR_INVALID,
                        "field \"public_key\" must be a line like ssh-ed25519 ...");
        return;
    }
    vm_login_public(guest.login_secret, VM_LOGIN_HOST, host_key);
    ppn_request_id_text(&call->vm.info.id, id);
    struct api_login_view view = {.id = id,
                                  .user = guest.user,
                                  .host_key = host_key,
                                  .certificate = certificate,
                                  .no_cloud_init = call->vm.info.status.no_cloud_init};
    api_reply_login(request, &view);
}

const struct node_action node_action_vm_login = {
    .while_held = true, .arguments_size = sizeof(struct login), .fields = login_fields,
    .awaits_key = node_call_awaits_vm_key,
    .run = serve_vm_login};

/* ---- a new password ---- */

enum { PASSWORD_S = 50 }; /* for the login and chpasswd together */

struct password {
    char hash[PPN_PASSWORD_HASH_MAX + 1];
};

static const struct api_field password_fields[] = {
    {API_CHECKED(struct password, hash, "password_hash", api_password_hash_valid,
                 API_PASSWORD_HASH_RULE),
     .required = true},
    API_FIELDS_END};

/* It ends with its request, so the limits of the API also bound the number of these. */
struct setting {
    struct api_request *request;
    struct os_child *child;
    char name[PPN_NAME_MAX + 1], user[PPN_USER_MAX + 1];
};

static const char *password_problem(const struct os_child_result *result)
{
    enum vm_command_end end = vm_command_end(result);
    if (end == VM_COMMAND_TIMEOUT)
        return "it did not answer in time, and may have either password now; try again";
    if (end == VM_COMMAND_EXITED && result->exit_code != 0)
        return "chpasswd failed in the VM, so the password is unchanged; its user needs sudo "
               "without a password, and its disk must not be full";
    return vm_command_problem(end);
}

static void on_password_set(void *context, const struct os_child_result *result)
{
    struct setting setting = *(struct setting *)context;
    const char *problem = password_problem(result);
    free(context);
    if (problem != NULL)
        api_reply_error(setting.request, PPN_ERROR_CONFLICT, "VM %s: %s", setting.name, problem);
    else
        api_reply_json(setting.request, json_pack("{s:s}", "user", setting.user));
}

static void on_setting_gone(void *context, struct api_request *request)
{
    struct setting *setting = context;
    (void)request;
    os_child_kill(setting->child);
    free(setting);
}

static void begin_setting(const struct node_call *call, const struct vm_guest *guest)
{
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct setting *setting = calloc(1, sizeof(*setting));
    char input[PPN_USER_MAX + PPN_PASSWORD_HASH_MAX + 3];
    (void)snprintf(input, sizeof(input), "%s:%s\n", guest->user,
                   ((const struct password *)call->arguments)->hash);
    /* After the sync, the password outlasts a power cut. */
    struct vm_command command = {.line = VM_COMMAND_AS_ROOT("chpasswd -e && sync || exit 1"),
                                 .input = ppn_slice(input, strlen(input)),
                                 .timeout_s = PASSWORD_S};
    if (setting == NULL || vm_command_run(call->flows->pool->loop, guest, &command, on_password_set,
                                          setting, &setting->child, &failure) != PPN_OK) {
        free(setting);
        api_reply_failure(call->request, &failure);
        return;
    }
    setting->request = call->request;
    memcpy(setting->name, call->vm.info.config.name, sizeof(setting->name));
    memcpy(setting->user, guest->user, sizeof(setting->user));
    api_request_watch(call->request,
                      &(struct api_watch){.context = setting, .gone = on_setting_gone});
}

static void set_password(const struct node_call *call)
{
    const struct ppn_vm_info *info = &call->vm.info;
    struct vm_guest guest;
    if (ppn_demand_by_hand(&info->config.demand) || info->status.no_cloud_init) {
        api_reply_error(call->request, PPN_ERROR_CONFLICT,
                        "VM %s has no cloud-init, so PPN has no account there; change the password "
                        "inside the VM",
                        info->config.name);
        return;
    }
    if (!find_guest(call, &guest))
        return;
    /* Until its first boot has finished, cloud-init may set the first password again. */
    if (info->status.ready)
        begin_setting(call, &guest);
    else
        api_reply_error(call->request, PPN_ERROR_BUSY,
                        "VM %s is still setting itself up; try again when it has finished",
                        info->config.name);
    sodium_memzero(&guest, sizeof(guest));
}

const struct node_action node_action_vm_password = {.arguments_size = sizeof(struct password),
                                                    .fields = password_fields,
                                                    .awaits_key = node_call_awaits_vm_key,
                                                    .run = set_password};

/* ---- the connection ---- */

struct session {
    struct api_request *request;
    struct os_stream *stream;
    bool connected, ready;
    char name[PPN_NAME_MAX + 1];
};

static size_t from_person(void *context, struct api_request *request, struct ppn_slice bytes)
{
    struct session *session = context;
    (void)request;
    if (os_stream_congested(session->stream) || os_stream_write(session->stream, bytes) != PPN_OK)
        return 0;
    return bytes.size;
}

static void person_finished(void *context, struct api_request *request)
{
    struct session *session = context;
    (void)request;
    os_stream_finish(session->stream);
}

static void person_reads(void *context, struct api_request *request)
{
    struct session *session = context;
    (void)request;
    os_stream_read_resume(session->stream);
}

static void person_gone(void *context, struct api_request *request)
{
    struct session *session = context;
    (void)request;
    os_stream_close(session->stream);
    free(session);
}

static void on_connect(void *context)
{
    struct session *session = context;
    session->connected = true;
    api_upgrade(session->request);
}

static size_t from_guest(void *context, struct ppn_slice bytes)
{
    struct session *session = context;
    size_t room = api_stream_room(session->request);
    size_t size = bytes.size < room ? bytes.size : room;
    if (size > 0 && api_stream_bytes(session->request, ppn_slice(bytes.data, size)) != PPN_OK)
        size = 0;
    if (size < bytes.size)
        os_stream_read_pause(session->stream);
    return size;
}

static void guest_reads(void *context)
{
    struct session *session = context;
    if (session->connected)
        api_request_resume(session->request);
}

static void on_close(void *context, enum ppn_error reason, const char *text)
{
    struct session session = *(struct session *)context;
    free(context);
    (void)reason;
    if (session.connected)
        api_stream_end(session.request);
    else if (!session.ready)
        api_reply_error(session.request, PPN_ERROR_BUSY, "VM %s is still setting itself up",
                        session.name);
    else
        api_reply_with(session.request, PPN_ERROR_UNREACHABLE, PPN_NEXT(CONSOLE, session.name),
                       "the SSH server of VM %s does not answer (%s); use: {next}", session.name,
                       text);
}

static const struct os_stream_handler handler = {
    .on_connect = on_connect, .on_read = from_guest, .on_drain = guest_reads, .on_close = on_close};

static void watch_person(struct session *session)
{
    struct api_watch watch = {.context = session,
                              .body = from_person,
                              .body_end = person_finished,
                              .writable = person_reads,
                              .gone = person_gone};
    api_request_watch(session->request, &watch);
}

void node_serve_socket(struct os_loop *loop, struct api_request *request, int fd)
{
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct session *session = calloc(1, sizeof(*session));
    struct os_stream_config config = {.handler = &handler, .context = session};
    if (session == NULL)
        close(fd);
    if (session == NULL ||
        os_stream_adopt(loop, fd, &config, &session->stream, &failure) != PPN_OK) {
        free(session);
        api_reply_failure(request, &failure);
        return;
    }
    session->request = request;
    watch_person(session);
    on_connect(session);
}

static void serve_vm_ssh(const struct node_call *call)
{
    const struct node_flows *flows = call->flows;
    const struct ppn_vm_info *info = &call->vm.info;
    struct ppn_failure failure = {0};
    struct vm_guest guest;
    if (!find_guest(call, &guest))
        return;
    if (comes(info->status.state)) {
        api_reply_with(call->request, PPN_ERROR_UNREACHABLE, PPN_NEXT(LIST_VMS),
                       "VM %s is %s; see {next}", info->config.name,
                       ppn_vm_state_name(info->status.state));
        return;
    }
    struct session *session = node_call_allocate(call, sizeof(*session));
    if (session == NULL)
        return;
    *session = (struct session){.request = call->request, .ready = info->status.ready};
    memcpy(session->name, info->config.name, sizeof(session->name));
    struct os_stream_target target = {.to.port = SSH_PORT};
    memcpy(target.to.address,
           ppn_address_is_ipv4(guest.address.ipv4) ? guest.address.ipv4 : guest.address.ipv6,
           sizeof(target.to.address));
    struct os_stream_config config = {
        .handler = &handler, .context = session, .connect_timeout = ppn_seconds(CONNECT_S)};
    if (os_stream_connect(flows->pool->loop, &target, &config, &session->stream, &failure) !=
        PPN_OK) {
        free(session);
        api_reply_failure(call->request, &failure);
        return;
    }
    watch_person(session);
}

const struct node_action node_action_vm_ssh = {.while_held = true, .run = serve_vm_ssh};
