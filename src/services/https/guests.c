// SPDX-License-Identifier: ISC
#include "services/https/guests.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/os/os_address.h"
#include "lib/os/os_stream.h"
#include "node/vms/app_counters.h"
#include "node/vms/directory.h"
#include "services/devices/people/access.h"
#include "services/https/authority.h"
#include "services/https/core/request.h"
#include "vm/host/vm_host.h"
#include "vm/net/vm_nic.h"

enum {
    REQUEST_S = 20,
    PAUSE_MS = 1000,
    LIST_MAX = PEOPLE_MAX * (PEOPLE_ID_DIGITS + PEOPLE_NAME_MAX + 2) +
               PEOPLE_MAX * PEOPLE_MEMBERSHIPS_MAX * (PEOPLE_ID_DIGITS + 1) +
               PEOPLE_TEAMS_MAX * (PEOPLE_ID_DIGITS + sizeof("team \n"))
};

static const char script[] = {
#embed "guest.sh" suffix(, '\0')
};

static_assert(NODE_COUNTERS_MAX * (HTTPS_COUNTER_NAME_SIZE + HTTPS_COUNTER_DIGITS_MAX + 4) <
              NODE_SHARED_VALUE_MAX);

struct https_client {
    struct https_client *next;
    struct https_guests *guests;
    uint8_t address[16];
    struct os_stream *stream;
    struct os_timer timer; /* the deadline of the request, and then the pause before the answer */
    enum https_request request;
    struct https_body body;
    struct os_child *child;
};

/* ---- whose name ---- */

struct search {
    const struct node_pool *pool;
    const uint8_t *address;
    struct node_vm *vm;
    bool found;
};

static bool check_vm(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    search->found = ppn_node_id_equal(&vm->node, &search->pool->identity.id) &&
                    vm->info.status.state != PPN_VM_TRASHED &&
                    memcmp(vm->info.status.address.ipv4, search->address, 16) == 0;
    if (search->found)
        *search->vm = *vm;
    return !search->found;
}

static bool find_vm(const struct node_flows *flows, const uint8_t *address, struct node_vm *vm)
{
    struct search search = {flows->pool, address, vm, false};
    node_vm_each(flows->directory, check_vm, &search);
    return search.found;
}

/* Whether NAME.ppn means this VM, by the rules of node/reach/names_text.c. */
static bool has_its_name(const struct node_flows *flows, const struct node_vm *vm)
{
    const char *name = vm->info.config.name;
    struct node_member machine;
    struct node_vm meant;
    return strcmp(name, NODE_PAGE_NAME) != 0 && !node_member_by_name(flows->pool, name, &machine) &&
           node_vm_trusted(flows->pool, vm) &&
           node_vm_by_name(flows->directory, name, &meant) == PPN_OK &&
           ppn_request_id_equal(&meant.info.id, &vm->info.id);
}

/* ---- one connection ---- */

static void drop(struct https_client *client)
{
    struct https_client **link = &client->guests->clients;
    while (*link != client)
        link = &(*link)->next;
    *link = client->next;
    os_listener_release(client->guests->listener);
    os_timer_stop(&client->timer);
    os_child_kill(client->child);
    node_shared_forget(client->guests->flows->shared, client);
    os_stream_close(client->stream);
    free(client);
}

/* Frees the client. */
static void answer(struct https_client *client, const char *status, const char *start,
                   const char *rest)
{
    char *text;
    int size = asprintf(
        &text, "HTTP/1.0 %s\r\nContent-Type: text/plain\r\nContent-Length: %zu\r\n\r\n%s%s", status,
        strlen(start) + strlen(rest), start, rest);
    if (size >= 0 && os_stream_write(client->stream, ppn_slice(text, (size_t)size)) == PPN_OK) {
        os_stream_close_after_write(client->stream);
        client->stream = NULL;
    }
    if (size >= 0)
        free(text);
    drop(client);
}

static void on_certified(void *context, const struct os_child_result *result)
{
    struct https_client *client = context;
    struct ppn_failure failure = {.code = PPN_ERROR_IO, .text = "ppn-certify gave no certificate"};
    json_auto_t *certified = https_certified(result, &failure);
    const char *chain = json_string_value(json_object_get(certified, "chain"));
    client->child = NULL;
    if (chain != NULL)
        answer(client, "200 OK", chain, "");
    else
        answer(client, "500 Internal Server Error", failure.text, "\n");
}

static enum ppn_error certify(struct https_client *client, struct ppn_failure *failure)
{
    const struct node_flows *flows = client->guests->flows;
    const json_t *authority = https_authority(flows);
    char key[2 * HTTPS_PUBLIC_KEY_SIZE + 1];
    struct node_vm vm;
    if (authority == NULL)
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "this VM's machine is rented or does not have the `operate` permission, so "
                        "it cannot sign; move the VM to one of your own machines");
    if (!find_vm(flows, client->address, &vm) || !has_its_name(flows, &vm))
        return ppn_fail_with(
            failure, PPN_ERROR_REFUSED, PPN_NEXT(RENAME),
            "this VM does not have a .ppn name of its own; give it one with {next}");
    ppn_hex(client->body.key, sizeof(client->body.key), key);
    return https_certify(flows,
                         json_pack("{sO ss ss}", "authority", authority, "name",
                                   vm.info.config.name, "public_key", key),
                         on_certified, client, &client->child, failure);
}

static void write_people(FILE *list, const struct node_shared *shared,
                         const struct ppn_request_id *vm)
{
    struct person person;
    for (uint32_t cursor = 0; people_next(shared, &cursor, &person);) {
        if (people_may_reach(shared, &person, vm))
            (void)fprintf(list, "%016" PRIx64 "\t%s\n", person.id, person.name);
    }
}

static void write_teams(FILE *list, const struct node_shared *shared,
                        const struct ppn_request_id *vm)
{
    struct person team, person;
    for (uint32_t cursor = 0; people_next_team(shared, &cursor, &team);) {
        if (!people_list_has(team.vms, vm))
            continue;

        (void)fprintf(list, "team %016" PRIx64, team.id);
        for (uint32_t at = 0; people_next(shared, &at, &person);) {
            if (people_is_member(&person, team.id))
                (void)fprintf(list, " %016" PRIx64, person.id);
        }
        (void)fputc('\n', list);
    }
}

/* An app removes the logins of people who are not listed, so a list is either complete or not sent
 * at all. */
static void send_people(struct https_client *client)
{
    static char list[LIST_MAX + 1];
    const struct node_flows *flows = client->guests->flows;
    struct node_vm vm;
    FILE *file = find_vm(flows, client->address, &vm) ? fmemopen(list, sizeof(list), "w") : nullptr;
    bool complete = false;
    list[0] = '\0';
    if (file != nullptr) {
        write_people(file, flows->shared, &vm.info.id);
        if (client->body.wants_teams)
            write_teams(file, flows->shared, &vm.info.id);
        complete = ferror(file) == 0 && ftell(file) <= LIST_MAX;
        complete = fclose(file) == 0 && complete;
    }

    if (complete)
        answer(client, "200 OK", list, "");
    else
        answer(client, "503 Service Unavailable", "the people of this VM are not known", "\n");
}

/* Only flushed writes are replicated synchronously, so an app may want to flush more often. */
static void send_sync(struct https_client *client)
{
    struct node_vm vm;
    if (find_vm(client->guests->flows, client->address, &vm))
        answer(client, "200 OK", vm.info.config.protection.sync ? "yes" : "no", "\n");
    else
        answer(client, "503 Service Unavailable", "this VM is not known", "\n");
}

static void send_domains(struct https_client *client)
{
    const struct node_flows *flows = client->guests->flows;
    char list[PPN_PUBLICATIONS_OF_VM_MAX * (PPN_DOMAIN_MAX + sizeof("internal \n"))] = "";
    struct node_vm vm;
    struct ppn_vm_info own;
    size_t size = 0;
    if (!find_vm(flows, client->address, &vm) || !vm_host_find(flows->host, &vm.info.id, &own)) {
        answer(client, "503 Service Unavailable", "this VM is not known", "\n");
        return;
    }
    for (uint32_t i = 0; i < own.config.publication_count; i++) {
        const struct ppn_publication *known = &own.config.publications[i];
        if (known->domain[0] != '\0')
            size += (size_t)snprintf(list + size, sizeof(list) - size, "%s %s\n",
                                     ppn_publication_is_internal(known) ? "internal" : "public",
                                     known->domain);
    }
    answer(client, "200 OK", list, "");
}

static void send_counters(void *context, const struct ppn_failure *failure)
{
    struct https_client *client = context;
    const struct node_flows *flows = client->guests->flows;
    struct node_vm vm;
    char *list = failure == nullptr && find_vm(flows, client->address, &vm)
                     ? node_counters_text(flows, &vm.info.id)
                     : nullptr;
    if (list != nullptr)
        answer(client, "200 OK", list, "");
    else
        answer(client, "503 Service Unavailable",
               failure != nullptr ? failure->text : "the counters of this VM are not known", "\n");
    free(list);
}

/* Returns NULL if memory runs out. */
static json_t *counters_json(const struct https_body *body)
{
    json_auto_t *values = json_object();
    for (size_t i = 0; i < body->counter_count; i++) {
        if (!ppn_json_put(values, body->counters[i].name, json_integer(body->counters[i].value)))
            return nullptr;
    }
    return json_incref(values);
}

/* The answer waits until the new values are on this node's disk. */
static void raise_counters(struct https_client *client)
{
    const struct node_flows *flows = client->guests->flows;
    struct ppn_failure failure;
    struct node_vm vm;
    json_auto_t *values = counters_json(&client->body);
    if (client->body.counter_count == 0 || !find_vm(flows, client->address, &vm))
        send_counters(client, nullptr);
    else if (vm.info.config.demand.app.name[0] == '\0')
        answer(client, "403 Forbidden", "only an app can have counters", "\n");
    else if (node_counters_raise(flows, &vm.info.id, values, send_counters, client, &failure) !=
             PPN_OK)
        send_counters(client, &failure);
}

static enum ppn_error check_on(const struct node_flows *flows, struct ppn_failure *failure)
{
    if (https_is_on(flows))
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(HTTPS_ON),
                         "this pool has no HTTPS; first: {next}");
}

static void on_timer(void *context)
{
    struct https_client *client = context;
    struct ppn_failure failure;
    if (client->request == HTTPS_REQUEST_PEOPLE)
        send_people(client);
    else if (client->request == HTTPS_REQUEST_SYNC)
        send_sync(client);
    else if (client->request == HTTPS_REQUEST_DOMAINS)
        send_domains(client);
    else if (client->request == HTTPS_REQUEST_COUNTERS)
        raise_counters(client);
    else if (check_on(client->guests->flows, &failure) != PPN_OK)
        answer(client, "404 Not Found", failure.text, "\n");
    else if (client->request != HTTPS_REQUEST_CERTIFICATE)
        answer(client, "400 Bad Request", "POST a P-256 public key in PEM format to /certificate",
               "\n");
    else if (certify(client, &failure) != PPN_OK)
        answer(client, "403 Forbidden", failure.text, "\n");
}

static void send_script(struct https_client *client)
{
    char address[OS_ENDPOINT_TEXT], start[OS_ENDPOINT_TEXT + 32];
    os_address_text(client->guests->address, address);
    (void)snprintf(start, sizeof(start), "gateway=%s\n", address);
    answer(client, "200 OK", start, script);
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct https_client *client = context;
    if (client->request != HTTPS_REQUEST_INCOMPLETE)
        return bytes.size;
    client->request = https_request_read(bytes, &client->body);
    if (client->request == HTTPS_REQUEST_INCOMPLETE)
        return 0;
    if (client->request == HTTPS_REQUEST_SCRIPT && https_is_on(client->guests->flows))
        send_script(client);
    else
        os_timer_after(&client->timer, ppn_ms(PAUSE_MS));
    return bytes.size;
}

/* A client that has shut down its sending side is still waiting for the answer. */
static void on_finish(void *)
{
}

static void on_close(void *context, enum ppn_error, const char *)
{
    struct https_client *client = context;
    client->stream = NULL;
    drop(client);
}

static bool may_connect(const struct https_guests *guests, const uint8_t *address)
{
    struct node_vm vm;
    for (const struct https_client *client = guests->clients; client; client = client->next) {
        if (memcmp(client->address, address, sizeof(client->address)) == 0)
            return false;
    }
    return find_vm(guests->flows, address, &vm);
}

static void on_accept(void *context, int fd, const struct ppn_endpoint *from)
{
    static const struct os_stream_handler handler = {
        .on_read = on_read, .on_finish = on_finish, .on_close = on_close};
    struct https_guests *guests = context;
    struct os_loop *loop = guests->flows->pool->loop;
    struct https_client *client =
        may_connect(guests, from->address) ? malloc(sizeof(*client)) : NULL;
    const struct os_stream_config config = {.handler = &handler, .context = client};
    if (client == NULL) {
        (void)close(fd);
        os_listener_release(guests->listener);
        return;
    }
    *client = (struct https_client){.next = guests->clients, .guests = guests};
    guests->clients = client;
    memcpy(client->address, from->address, sizeof(client->address));
    os_timer_init(&client->timer, loop, on_timer, client);
    os_timer_after(&client->timer, ppn_seconds(REQUEST_S));
    if (os_stream_adopt(loop, fd, &config, &client->stream, NULL) != PPN_OK)
        drop(client);
}

/* ---- the listener ---- */

enum ppn_error https_guests_listen(struct https_guests *guests, struct ppn_failure *failure)
{
    struct os_listener_config config = {.bind.port = VM_NIC_CERTIFICATE_PORT,
                                        .freebind = true,
                                        .connections_max = PPN_VMS_MAX,
                                        .on_accept = on_accept,
                                        .context = guests};
    node_page_address(guests->flows->pool, config.bind.address);
    if (guests->listener != NULL &&
        memcmp(guests->address, config.bind.address, sizeof(guests->address)) == 0)
        return PPN_OK;
    https_guests_close(guests);
    memcpy(guests->address, config.bind.address, sizeof(guests->address));
    return os_listener_open(guests->flows->pool->loop, &config, &guests->listener, failure);
}

void https_guests_close(struct https_guests *guests)
{
    for (struct https_client *client = guests->clients, *next; client != NULL; client = next) {
        next = client->next;
        drop(client);
    }
    os_listener_close(guests->listener);
    guests->listener = NULL;
}
