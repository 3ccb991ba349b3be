// SPDX-License-Identifier: ISC
#include "web/core/web_commands.h"

#include <string.h>

#define LOOK    WEB_RIGHT_LOOK
#define OPERATE WEB_RIGHT_OPERATE
#define OWNER   WEB_RIGHT_OWNER

// clang-format off
#define IMAGE_FIELDS {"sha256", WEB_TEXT, "--sha256", false}, {"firmware", WEB_FIRMWARE, "--", false}
#define APP_FIELDS                                                                                 \
    {"name", WEB_NAME, "--name", true}, {"domain", WEB_TEXT, "--domain", false},                   \
    {"internal", WEB_FLAG, "--internal", false}, {"public", WEB_FLAG, "--public", false},          \
    {"node", WEB_NAME, "--node", false}, {"memory", WEB_TEXT, "--memory", false},                  \
    {"disk", WEB_TEXT, "--disk", false}, {"emulation", WEB_FLAG, "--allow-emulation", false},      \
    {"allow_rented", WEB_FLAG, "--allow-rented", false}, {"dry_run", WEB_FLAG, "--dry-run", false}

static const struct web_command commands[] = {
    {"catalog", LOOK, "image", .words = {"pull"}},
    {"doctor", LOOK, .verb = "doctor"},
    {"recipes", LOOK, "up", .fields = {{"list", WEB_FLAG, "--list", true}}},
    {"image-pull", OPERATE, "image", {"pull"}, .fields = {{"name", WEB_NAME, NULL, true}}},
    {"login", OPERATE, .verb = NULL},
    {"upload-room", OPERATE, .verb = NULL},
    /* For PUT /web/uploads/NAME. */
    {"upload", WEB_RIGHT_NONE, "image", {"add", WEB_UPLOAD_PATH},
     .fields = {{"name", WEB_NAME, "--name", true}, IMAGE_FIELDS}},
    /* For PUT /web/imports/NAME. Only `ppn` converts disks, so this cannot be a route of the API. */
    {"import", WEB_RIGHT_NONE, "import", {WEB_UPLOAD_PATH},
     .fields = {{"name", WEB_NAME, "--name", true}, {"from_ovf", WEB_FLAG, "--from-ovf", false},
                {"lan", WEB_FLAG, "--lan", false}, {"no_lan", WEB_FLAG, "--no-lan", false},
                {"mac", WEB_TEXT, "--mac", false}, {"memory", WEB_TEXT, "--memory", false},
                {"thin", WEB_FLAG, "--thin", false}, {"stopped", WEB_FLAG, "--stopped", false},
                {"cpus", WEB_TEXT, "--cpus", false}, {"windows", WEB_FLAG, "--windows", false},
                {"emulation", WEB_FLAG, "--allow-emulation", false},
                {"system_disk", WEB_TEXT, "--system-disk", false},
                {"no_internet", WEB_FLAG, "--no-internet", false},
                {"vlan", WEB_TEXT, "--vlan", false},
                {"allow_rented", WEB_FLAG, "--allow-rented", false},
                {"no_encrypt", WEB_FLAG, "--no-encrypt", false},
                {"preview", WEB_FLAG, "--preview", false}}},
    /* Only the owner may do this, because with a URL of its choice a device could read from servers
     * that only this machine can reach. */
    {"image-download", OWNER, "image", {"add"},
     .fields = {{"url", WEB_URL, NULL, true}, {"name", WEB_NAME, "--name", false}, IMAGE_FIELDS}},
    /* These two commands log in to the guest, and answer with its passwords. */
    {"up", OWNER, "up", .outlasts_request = true,
     .fields = {{"recipe", WEB_RECIPE, NULL, true}, {"settings", WEB_SETTINGS, "--set", false},
                APP_FIELDS}},
    {"up-compose", OWNER, "up", .outlasts_request = true,
     .fields = {{"compose", WEB_DOCUMENT, NULL, true}, {"env", WEB_INPUT, "--env-file", false},
                {"yes", WEB_FLAG, "--yes", false}, {"outbound", WEB_TEXT, "--outbound", false},
                APP_FIELDS}},
    {"device-add", OWNER, "device", {"add"}, .admin_key = WEB_KEY_REQUIRED,
     .fields = {{"name", WEB_NAME, NULL, true}, {"via", WEB_NAME, "--via", false},
                {"endpoint", WEB_TEXT, "--endpoint", false}, {"right", WEB_RIGHT, "--may", false},
                {"person", WEB_NAME, "--for", false}}},
    {"device-right", OWNER, "device", {"may"}, .admin_key = WEB_KEY_REQUIRED,
     .fields = {{"name", WEB_NAME, NULL, true}, {"right", WEB_RIGHT, NULL, true}}},
    {"device-remove", OWNER, "device", {"rm"}, .admin_key = WEB_KEY_REQUIRED,
     .fields = {{"name", WEB_NAME, NULL, true}}},
    /* Without the admin key the person is still removed, but the log entries of their devices
     * remain. */
    {"person-remove", OWNER, "person", {"rm"}, .admin_key = WEB_KEY_WANTED,
     .fields = {{"id", WEB_NAME, NULL, true}}},
    {"revoke", OWNER, "revoke", .admin_key = WEB_KEY_REQUIRED,
     .fields = {{"node", WEB_NAME, NULL, true}, {"vms", WEB_TEXT, "--vms", false},
                {"ports", WEB_TEXT, "--ports", false}, {"reason", WEB_TEXT, "--reason", false},
                {"yes", WEB_FLAG, "--yes", false}}},
    {"invites", OWNER, .verb = "invites"},
    {"invite-close", OWNER, "revoke", .admin_key = WEB_KEY_REQUIRED,
     .fields = {{"id", WEB_NAME, "--invite", true}}},
    {"admins", OWNER, .verb = "admins"},
    {"admin-remove", OWNER, "admin", {"remove"}, .admin_key = WEB_KEY_REQUIRED,
     .fields = {{"key", WEB_NAME, NULL, true}}},
    {"sftp-open", OWNER, "backups",
     .fields = {{"place", WEB_SFTP, "--from", true},
                {"password", WEB_SECRET, "--password-file", false},
                {"new_keys", WEB_FLAG, "--new-keys", false},
                {"yes", WEB_FLAG, "--yes", false}}},
    {"backup-sftp", OWNER, "backup",
     .fields = {{"place", WEB_SFTP, "--to", false}, {"second", WEB_SFTP, "--also", false},
                {"every", WEB_TEXT, "--every", false}, {"yes", WEB_FLAG, "--yes", false}}},
};
// clang-format on

const struct web_command *web_commands(size_t *count)
{
    *count = sizeof(commands) / sizeof(commands[0]);
    return commands;
}

const struct web_command *web_command_find(const char *name, size_t size)
{
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        if (strlen(commands[i].name) == size && memcmp(commands[i].name, name, size) == 0)
            return &commands[i];
    }
    return NULL;
}
