// SPDX-License-Identifier: ISC
/* ppn keyboard and ppn type. The latter is a client of the VM's screen that only sends keys
 * (RFC 6143, with QEMU's extended key event). */

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/vm/cli_given_text.h"
#include "lib/base/slice.h"

enum {
    TARGET_MAX = 512,
    TYPED_MAX = 64 * 1024,
    ANSWER_MS = 30000,
    STROKE_MS = 50, /* QEMU forwards one event per 10 ms; a keystroke has up to four */
    EVENT_SIZE = 12,
    SERVER_INIT_SIZE = 20, /* up to the length of the name */
    NAME_MAX_SIZE = 1024,
    CONFIRMATION_SIZE = 16,
    RFB_QEMU = 255
};

static int cmd_keyboard(struct cli *cli)
{
    char target[TARGET_MAX];
    json_auto_t *answer = NULL;
    if (!cli_target(target, sizeof(target), "vms", cli->args[0], "/keyboard"))
        return cli_usage(cli, "the name is too long");
    if (cli->arg_count > 1)
        return cli_finish(
            cli_simple(cli, API_PUT, target, json_pack("{s:s}", "layout", cli->args[1]), NULL));
    int code = cli_simple(cli, API_GET, target, NULL, &answer);
    if (answer != NULL && !cli->json)
        (void)puts(cli_text(answer, "layout"));
    return cli_finish(code);
}

static const struct cli_option keyboard_options[] = {
    {"LAYOUT", .help = "us, gb, fr, de, ch, it, es, se or other; \"\" selects the default"}, {0}};

CLI_COMMAND(cli_keyboard, "keyboard", "VM [LAYOUT]",
            "Shows or sets the keyboard layout that PPN assumes for a guest", .run = cmd_keyboard,
            .options = keyboard_options,
            .arguments = {1, 2, "/v1/vms|us gb fr de ch it es se other"},
            .examples = "ppn keyboard desktop de\n");

/* Reads `size` bytes. If `number` is not NULL, it gets the last four. */
static bool receive(int fd, size_t size, uint32_t *number)
{
    uint8_t byte;
    for (; size > 0; size--) {
        if (poll(&(struct pollfd){fd, POLLIN, 0}, 1, ANSWER_MS) != 1 || recv(fd, &byte, 1, 0) != 1)
            return false;
        if (number != NULL)
            *number = *number << 8 | byte;
    }
    return true;
}

static bool transmit(int fd, const void *bytes, size_t size)
{
    return send(fd, bytes, size, MSG_NOSIGNAL) == (ssize_t)size;
}

/* The server is always QEMU, without authentication. The screen stays shared with its viewers. */
static bool greet(int fd)
{
    static const char version[] = "RFB 003.008\n";
    static const uint8_t no_security = 1, shared = 1;
    static const uint8_t extended_keys[] = {2, 0, 0, 1, 0xff, 0xff, 0xfe, 0xfe};
    uint32_t name_size = 0;
    return receive(fd, strlen(version), NULL) && transmit(fd, version, strlen(version)) &&
           receive(fd, 2, NULL) && transmit(fd, &no_security, 1) && receive(fd, 4, NULL) &&
           transmit(fd, &shared, 1) && receive(fd, SERVER_INIT_SIZE + 4, &name_size) &&
           name_size <= NAME_MAX_SIZE && receive(fd, name_size, NULL) &&
           transmit(fd, extended_keys, sizeof(extended_keys)) &&
           receive(fd, CONFIRMATION_SIZE, NULL);
}

/* Presses the keys and releases them in one write, since a key that stays down would repeat. */
static bool send_keystroke(int fd, const json_t *stroke)
{
    uint8_t events[4 * EVENT_SIZE];
    struct ppn_writer writer = ppn_writer(events, sizeof(events));
    size_t count = json_array_size(stroke);
    for (size_t i = 0; i < 2 * count; i++) {
        const json_t *key = json_array_get(stroke, i < count ? i : 2 * count - 1 - i);
        ppn_write_u32(&writer, (uint32_t)RFB_QEMU << 24 | (i < count));
        ppn_write_u32(&writer, 0); /* no keysym */
        ppn_write_u32(&writer, (uint32_t)json_integer_value(key));
    }
    return transmit(fd, events, writer.size) && poll(NULL, 0, STROKE_MS) == 0;
}

/* Requests one pixel of the screen. QEMU answers only after it has read all the keys, so none is
 * lost on a slow connection. */
static bool finish(int fd)
{
    static const uint8_t request[] = {3, 0, 0, 0, 0, 0, 0, 1, 0, 1};
    return transmit(fd, request, sizeof(request)) && receive(fd, 1, NULL);
}

/* Lists the strokes of the whole text first, because half of a command may do harm. */
static int plan(struct cli *cli, const json_t *keyboard, const char *text, json_t *strokes)
{
    for (size_t size; *text != '\0'; text += size) {
        for (size = 1; (text[size] & 0xc0) == 0x80;)
            size++;
        json_t *keys = json_object_getn(json_object_get(keyboard, "keys"), text, size);
        if (json_array_extend(strokes, keys) == 0)
            continue;
        char character[8];
        (void)snprintf(character, sizeof(character), "%.*s", (int)size, text);
        cli_clean(character);
        return cli_usage(cli, "the layout %s has no \"%s\", so nothing was typed; see ppn keyboard",
                         cli_text(keyboard, "layout"), character);
    }
    return CLI_OK;
}

static int type(struct cli *cli, const char *target, const json_t *strokes)
{
    struct api_client_failure failure = {0};
    int fd = -1;
    if (api_client_upgrade(cli_api(cli), target, &fd, &failure) != PPN_OK)
        return cli_failed(cli, &failure);
    bool ok = greet(fd);
    for (size_t i = 0; ok && i < json_array_size(strokes); i++)
        ok = send_keystroke(fd, json_array_get(strokes, i));
    ok = ok && finish(fd);
    (void)close(fd);
    if (ok)
        return CLI_OK;
    (void)ppn_fail(&failure.failure, PPN_ERROR_IO,
                   "the connection to the screen ended, so part of the text may be missing; check "
                   "the screen before you repeat it");
    return cli_failed(cli, &failure);
}

static int cmd_type(struct cli *cli)
{
    char layout[TARGET_MAX], screen[TARGET_MAX];
    int code = CLI_USAGE;
    if (!cli_target(layout, sizeof(layout), "vms", cli->args[0], "/keyboard") ||
        !cli_target(screen, sizeof(screen), "vms", cli->args[0], "/screen"))
        return cli_usage(cli, "the name is too long");
    char *text = cli_given_text(cli, cli->args[1], TYPED_MAX);
    json_auto_t *keyboard = text != NULL ? cli_call(cli, API_GET, layout, NULL, NULL, &code) : NULL;
    json_auto_t *strokes = json_array();
    if (keyboard != NULL)
        code = plan(cli, keyboard, text, strokes);
    if (keyboard != NULL && code == CLI_OK)
        code = type(cli, screen, strokes);
    free(text);
    return code;
}

static const struct cli_option type_options[] = {
    {"TEXT", .help = "the text to type, or - for standard input; each newline presses Enter"}, {0}};

CLI_COMMAND(cli_type, "type", "VM TEXT", "Types text on a VM's screen", .run = cmd_type,
            .options = type_options, .arguments = {2, 2, "/v1/vms"},
            .examples = "ppn type desktop - <licence-key.txt\n");
