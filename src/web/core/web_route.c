// SPDX-License-Identifier: ISC
#include "web/core/web_route.h"

#include <string.h>

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

struct row {
    const char *method;
    const char *pattern; /* "*" is one segment; a query, if there is one, must be the same */
    enum web_right right;
};

#define LOOK    WEB_RIGHT_LOOK
#define OPERATE WEB_RIGHT_OPERATE
#define OWNER   WEB_RIGHT_OWNER

/* Every route of openapi.yaml stands here; unit_web checks that. The first match counts. */
static const struct row api[] = {
    {"GET", "/v1/alerts", LOOK},
    {"GET", "/v1/backup-places", LOOK},
    {"GET", "/v1/backup-schedule", LOOK},
    {"GET", "/v1/backups", LOOK},
    {"GET", "/v1/copies", LOOK},
    {"GET", "/v1/devices", LOOK},
    {"GET", "/v1/encryption", LOOK},
    {"GET", "/v1/events?all=1", LOOK},
    {"GET", "/v1/figures", LOOK},
    {"GET", "/v1/history", LOOK},
    {"GET", "/v1/images", LOOK},
    {"GET", "/v1/joins", LOOK},
    {"GET", "/v1/log", LOOK},
    {"GET", "/v1/metrics", LOOK},
    {"GET", "/v1/nodes", LOOK},
    {"GET", "/v1/nodes/*/figures", LOOK},
    {"GET", "/v1/nodes/*/path", LOOK},
    {"GET", "/v1/paths", LOOK},
    {"GET", "/v1/ports", LOOK},
    {"GET", "/v1/status", LOOK},
    {"GET", "/v1/tasks", LOOK},
    {"GET", "/v1/tasks/*", LOOK},
    {"GET", "/v1/trash", LOOK},
    {"GET", "/v1/vms", LOOK},
    {"GET", "/v1/vms/*/figures", LOOK},
    {"GET", "/v1/vms/*/snapshots", LOOK},
    {"GET", "/v1/what-if", LOOK},
    {"GET", "/v1/what-if/*", LOOK},
    {"POST", "/v1/placement", LOOK},

    {"POST", "/v1/vms", OPERATE},
    {"DELETE", "/v1/vms/*", OPERATE},
    {"GET", "/v1/vms/*/logs", OPERATE},
    {"POST", "/v1/vms/*/change", OPERATE},
    {"POST", "/v1/vms/*/clone", OPERATE},
    {"POST", "/v1/vms/*/copy", OPERATE},
    {"GET", "/v1/vms/*/encrypt", OPERATE},
    {"POST", "/v1/vms/*/encrypt", OPERATE},
    {"POST", "/v1/vms/*/kill", OPERATE},
    {"POST", "/v1/vms/*/lost", OPERATE},
    {"POST", "/v1/vms/*/move", OPERATE},
    {"POST", "/v1/vms/*/ports", OPERATE},
    {"DELETE", "/v1/vms/*/ports", OPERATE},
    {"POST", "/v1/vms/*/protect", OPERATE},
    {"POST", "/v1/vms/*/restart", OPERATE},
    {"POST", "/v1/vms/*/snapshots", OPERATE},
    {"POST", "/v1/vms/*/snapshots/*/remove", OPERATE},
    {"POST", "/v1/vms/*/snapshots/*/revert", OPERATE},
    {"POST", "/v1/vms/*/start", OPERATE},
    {"POST", "/v1/vms/*/stop", OPERATE},
    {"POST", "/v1/vms/*/thaw", OPERATE},
    {"DELETE", "/v1/copies/*", OPERATE},
    {"DELETE", "/v1/trash/*", OPERATE},
    {"POST", "/v1/trash/*/restore", OPERATE},
    {"PUT", "/v1/images/*", OPERATE},
    {"DELETE", "/v1/images/*", OPERATE},
    {"POST", "/v1/images/*/fetch", OPERATE},
    {"POST", "/v1/backups", OPERATE},
    {"POST", "/v1/backup-schedule", OPERATE},
    {"DELETE", "/v1/backup-schedule", OPERATE},
    {"POST", "/v1/proofs", OPERATE},
    {"POST", "/v1/restores", OPERATE},
    {"POST", "/v1/nodes/*/cordon", OPERATE},
    {"POST", "/v1/nodes/*/drain", OPERATE},
    {"POST", "/v1/nodes/*/takeover", OPERATE},
    {"POST", "/v1/nodes/*/uncordon", OPERATE},
    {"PATCH", "/v1/labels", OPERATE},
    {"PUT", "/v1/alerts/*", OPERATE},
    {"DELETE", "/v1/alerts/*", OPERATE},
    {"POST", "/v1/alerts/*/test", OPERATE},
    {"POST", "/v1/tasks/*/cancel", OPERATE},

    /* Membership, keys, and this machine itself. */
    {"POST", "/v1/invites", OWNER},
    {"POST", "/v1/joins/*/admit", OWNER},
    {"POST", "/v1/joins/*/deny", OWNER},
    {"POST", "/v1/nodes/*/revoke", OWNER},
    {"POST", "/v1/nodes/*/rights", OWNER},
    {"GET", "/v1/log/export", OWNER},
    {"POST", "/v1/log/entries", OWNER},
    {"POST", "/v1/log/latest", OWNER},
    {"POST", "/v1/host/vms-off", OWNER},
    {"POST", "/v1/leave", OWNER},
    {"POST", "/v1/rekey", OWNER},
    {"POST", "/v1/encryption", OWNER},
    {"POST", "/v1/nodes/*/unlock", OWNER},
    {"POST", "/v1/devices/*/unlock", OWNER},
    /* ppn-node refuses these from here: the recovery phrase never passes through a browser. */
    {"PUT", "/v1/encryption/key", OWNER},
    {"PUT", "/v1/encryption/paper", OWNER},
    {"POST", "/v1/vms/*/login", OWNER},
    /* A repository is a path on a machine, and with its password it gives away every disk. */
    {"POST", "/v1/backup-places", OWNER},
    {"DELETE", "/v1/backup-places/*", OWNER},
    {"POST", "/v1/backup-places/*/page", OWNER},
    /* These move whole disks, and the disk of an authority VM holds an admin key. */
    {"POST", "/v1/vms/*/export", OWNER},
    {"POST", "/v1/imports", OWNER},
    {"GET", "/v1/tasks/*/files", OWNER},
    {"DELETE", "/v1/tasks/*/files", OWNER},
    {"GET", "/v1/tasks/*/files/*", OWNER},
    {"PUT", "/v1/tasks/*/files/*", OWNER},
    /* Without all=1, ppn-node queues the whole state for a slow reader. */
    {"GET", "/v1/events", OWNER},
    /* ppn-node refuses these from here: they need an upgrade, or are for members. */
    {"GET", "/v1/vms/*/channel", OWNER},
    {"GET", "/v1/vms/*/console", OWNER},
    {"GET", "/v1/vms/*/screen", OWNER},
    {"GET", "/v1/vms/*/ssh", OWNER},
    {"POST", "/v1/vms/*/increment", OWNER},
    {"GET", "/v1/nodes/*/takeover", OWNER},
    {"POST", "/v1/takeovers", OWNER},
    {"POST", "/v1/backup-errands", OWNER},
    {"POST", "/v1/tasks/*/asker", OWNER},
    {"GET", "/v1/events/own", OWNER},
};

static const struct {
    struct row row;
    enum web_handler handler;
} own[] = {
    {{"POST", "/web/session", WEB_RIGHT_NONE}, WEB_HANDLER_SIGN_IN},
    {{"GET", "/web/session", LOOK}, WEB_HANDLER_SESSION},
    {{"POST", "/web/tickets", OPERATE}, WEB_HANDLER_TICKET},
    {{"GET", "/web/vms/*/console", OPERATE}, WEB_HANDLER_CONSOLE},
    {{"GET", "/web/vms/*/screen", OPERATE}, WEB_HANDLER_CONSOLE},
    {{"PUT", "/web/uploads/*", OPERATE}, WEB_HANDLER_UPLOAD},
    {{"POST", "/web/commands/catalog", LOOK}, WEB_HANDLER_COMMAND},
    {{"POST", "/web/commands/doctor", LOOK}, WEB_HANDLER_COMMAND},
    {{"POST", "/web/commands/image-pull", OPERATE}, WEB_HANDLER_COMMAND},
    {{"POST", "/web/commands/login", OPERATE}, WEB_HANDLER_COMMAND},
    {{"POST", "/web/commands/upload-room", OPERATE}, WEB_HANDLER_COMMAND},
    /* With a URL of its choice, a device could read what only this machine reaches. */
    {{"POST", "/web/commands/image-download", OWNER}, WEB_HANDLER_COMMAND},
    {{"POST", "/web/commands/backup-sftp", OWNER}, WEB_HANDLER_COMMAND},
    {{"POST", "/web/commands/device-add", OWNER}, WEB_HANDLER_COMMAND},
    {{"POST", "/web/commands/device-remove", OWNER}, WEB_HANDLER_COMMAND},
    {{"POST", "/web/commands/device-right", OWNER}, WEB_HANDLER_COMMAND},
    {{"POST", "/web/commands/revoke", OWNER}, WEB_HANDLER_COMMAND},
};

const char *web_right_name(enum web_right right)
{
    static const char *const names[] = {"none", "look", "operate", "owner"};
    return names[right];
}

static int hex_value(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

/* Escapes stay possible so that ppn-node can explain what is wrong with a typed name. */
static bool escape_valid(const char *at)
{
    int high = hex_value(at[1]), low = high < 0 ? -1 : hex_value(at[2]);
    int value = high * 16 + low;
    return low >= 0 && value >= ' ' && value != 0x7f &&
           strchr(ALPHANUMERIC "-._~/\\%?#", value) == NULL;
}

bool web_target_valid(const char *target)
{
    const char *at = target;
    if (target[0] != '/' || strnlen(target, WEB_TARGET_MAX + 1) > WEB_TARGET_MAX)
        return false;
    for (; *at != '\0' && *at != '?'; at++) {
        bool last = at[1] == '\0' || at[1] == '?';
        if (*at == '/' && (at[1] == '/' || at[1] == '.' || (last && at != target)))
            return false;
        if (*at == '%' ? !escape_valid(at) : strchr(ALPHANUMERIC "/-._~!'()*:@", *at) == NULL)
            return false;
    }
    for (; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~' || *at == '#')
            return false;
    }
    return true;
}

static bool matches(const struct row *row, const char *method, const char *target)
{
    if (strcmp(row->method, method) != 0)
        return false;
    for (const char *at = row->pattern; *at != '\0'; at++) {
        size_t size = *at == '*' ? strcspn(target, "/?") : *at == *target;
        if (size == 0)
            return false;
        target += size;
    }
    return *target == '\0' || (*target == '?' && strchr(row->pattern, '?') == NULL);
}

static bool is_api_method(const char *method)
{
    static const char *const methods[] = {"GET", "POST", "PUT", "PATCH", "DELETE"};
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        if (strcmp(method, methods[i]) == 0)
            return true;
    }
    return false;
}

struct web_route web_route_find(const char *method, const char *target)
{
    if (strncmp(target, "/v1/", 4) == 0) {
        for (size_t i = 0; i < sizeof(api) / sizeof(api[0]); i++) {
            if (matches(&api[i], method, target))
                return (struct web_route){WEB_HANDLER_API, api[i].right, true};
        }
        return (struct web_route){is_api_method(method) ? WEB_HANDLER_API : WEB_HANDLER_NONE, OWNER,
                                  false};
    }
    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++) {
        if (matches(&own[i].row, method, target))
            return (struct web_route){own[i].handler, own[i].row.right, true};
    }
    bool reads = strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
    bool plain = strspn(target, ALPHANUMERIC "/-._") == strcspn(target, "?");
    if (reads && plain && strncmp(target, "/web/", 5) != 0)
        return (struct web_route){WEB_HANDLER_FILE, WEB_RIGHT_NONE, true};
    return (struct web_route){WEB_HANDLER_NONE, OWNER, false};
}

bool web_target_parameter(const char *target, const char *key, char *value, size_t capacity)
{
    size_t key_size = strlen(key);
    value[0] = '\0';
    for (const char *at = strchr(target, '?'); at != NULL; at = strchr(at, '&')) {
        at++;
        if (strncmp(at, key, key_size) != 0 || at[key_size] != '=')
            continue;
        at += key_size + 1;
        size_t size = strcspn(at, "&");
        if (size >= capacity)
            return false;
        memcpy(value, at, size);
        value[size] = '\0';
        return true;
    }
    return false;
}
