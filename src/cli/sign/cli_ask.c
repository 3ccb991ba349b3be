// SPDX-License-Identifier: ISC
#include "cli/sign/cli_ask.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "cli/common/cli_print.h"

_Static_assert((int)INPUT_SECRET_MAX == (int)ADMISSION_PASSPHRASE_MAX, "one buffer serves both");

/* Reads from the terminal itself, never from standard input. A script that could pipe a passphrase
 * would keep it in a file or in its arguments. */
static bool ask(const char *prompt, bool hidden, char text[static INPUT_SECRET_MAX + 1])
{
    struct termios before, quiet;
    int fd = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
    if (fd < 0)
        return false;
    hidden = hidden && tcgetattr(fd, &before) == 0;
    if (hidden) {
        quiet = before;
        quiet.c_lflag &= ~(tcflag_t)ECHO;
        (void)tcsetattr(fd, TCSAFLUSH, &quiet);
    }
    (void)dprintf(fd, "%s", prompt);
    ssize_t got = read(fd, text, ADMISSION_PASSPHRASE_MAX);
    if (hidden) {
        (void)tcsetattr(fd, TCSAFLUSH, &before);
        (void)dprintf(fd, "\n");
    }
    (void)close(fd);
    if (got <= 0)
        return false;
    text[text[got - 1] == '\n' ? got - 1 : got] = '\0';
    return true;
}

bool cli_ask(const char *prompt, bool hidden, char text[static ADMISSION_PASSPHRASE_MAX + 1])
{
    if (!ask(prompt, hidden, text))
        return false;
    (void)input_secret_trim(text);
    return true;
}

bool cli_ask_exact(const char *prompt, char line[static INPUT_SECRET_MAX + 1])
{
    return ask(prompt, true, line);
}

static int refuse_file(const char *path, const char *why)
{
    char name[PATH_MAX];
    (void)snprintf(name, sizeof(name), "%s", strcmp(path, "-") == 0 ? "standard input" : path);
    cli_clean(name);
    (void)fprintf(stderr, "ppn: %s %s\n", name, why);
    return CLI_USAGE;
}

static int read_with(enum ppn_error (*reader)(struct ppn_slice, char *, struct ppn_failure *),
                     const char *path, size_t file_max, char *text)
{
    struct ppn_failure failure;
    char *bytes;
    size_t size;
    if (!cli_read_file(path, file_max, &bytes, &size))
        return CLI_FAILED;
    enum ppn_error error = reader(ppn_slice(bytes, size), text, &failure);
    explicit_bzero(bytes, size);
    free(bytes);
    return error == PPN_OK ? CLI_OK : refuse_file(path, failure.text);
}

int cli_read_secret_exact(const char *path, char line[static INPUT_SECRET_MAX + 1])
{
    return read_with(input_secret_line, path, INPUT_SECRET_FILE_MAX, line);
}

int cli_read_secret(const char *path, char secret[static INPUT_SECRET_MAX + 1])
{
    int code = cli_read_secret_exact(path, secret);
    if (code != CLI_OK)
        return code;
    (void)input_secret_trim(secret);
    return secret[0] != '\0' ? CLI_OK : refuse_file(path, "is empty");
}

int cli_read_certificate(const char *path, char pem[static INPUT_CERTIFICATE_MAX + 1])
{
    return read_with(input_certificate, path, INPUT_CERTIFICATE_FILE_MAX, pem);
}

bool cli_ask_passphrase(void *, const char *path, char text[static ADMISSION_PASSPHRASE_MAX + 1])
{
    char prompt[PATH_MAX + 32];
    (void)snprintf(prompt, sizeof(prompt), "Passphrase of %s: ", path);
    return cli_ask_exact(prompt, text);
}
