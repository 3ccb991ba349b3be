// SPDX-License-Identifier: ISC
#pragma once

/* Logs in with OpenSSH's own programs. The VM's node signs a key, reports the VM's host key and
 * forwards the connection, so the user needs no route to the VM's network, and no key is copied. A
 * device is not allowed to use these services; it connects to the VM directly, with its user's own
 * keys. Functions that return an int print any error, and return an exit code. */

#include <limits.h>

#include "cli/common/cli.h"
#include "lib/base/name.h"

enum {
    CLI_SSH_VM_MAX = 2 * (PPN_NAME_MAX + 1), /* "VM.NODE" with its NUL */
    CLI_SSH_FOLDER_MAX = 512,
    CLI_SSH_WORDS_MAX = 256,
    CLI_SSH_NO_KEYS = -1
};

/* The options of ssh(1) that take a value. */
#define CLI_SSH_VALUE_LETTERS "BDEFIJLOPQRSWbceilmopw"

/* Extracts VM[.NODE], in lower case, from the first `size` bytes of "[USER@]VM[.NODE][.ppn]".
 * Returns false if a part is not a valid name, or if ssh would mistake the text for an option. */
bool cli_ssh_vm_name(const char *destination, size_t size, char vm[static CLI_SSH_VM_MAX]);

/* Runs ssh or scp with these arguments, and with a key that lives as long as that program. The
 * user's own SSH settings are not used. */
int cli_ssh_run(struct cli *cli, const char *vm, const char *program, int count, char **words);

/* Runs a line in the VM's shell, with the file `input` as its standard input. `on_line` gets each
 * line of its standard output as the guest wrote it, without the LF; a long line arrives in parts.
 * Its standard error is printed without control characters. The connection is closed after a few
 * MiB of output in total. */
struct cli_ssh_command {
    const char *line;
    int input;
    void (*on_line)(void *context, char *line);
    void *context;
};
int cli_ssh_command(struct cli *cli, const char *vm, const struct cli_ssh_command *command);

/* Fills an existing folder with a key, its certificate, the VM's host key, and the file "config",
 * which applies them to the host pattern `hosts`. Only one caller at a time may use a folder. If
 * the guest has no cloud-init, it knows none of these keys. The function then returns
 * CLI_SSH_NO_KEYS, and prints nothing. */
int cli_ssh_prepare(struct cli *cli, const char *folder, const char *vm, const char *hosts);
/* Removes those files, and the folder if that leaves it empty. */
void cli_ssh_forget(const char *folder);

/* The ProxyCommand: joins standard input and output to the VM's SSH server. It waits for a VM that
 * is booting. */
int cli_ssh_connect(struct cli *cli, const char *vm);

/* Whether ssh reads this path literally when it is quoted in a configuration file. If not, this
 * prints the reason. `also_special` lists further characters that are special where the path will
 * be used. */
bool cli_ssh_path_fits(const struct cli *cli, const char *path, const char *also_special);
/* The path of this program, checked in that way. */
bool cli_ssh_own_program(const struct cli *cli, char program[static PATH_MAX]);

/* Prints the path with the cause in errno, and returns CLI_FAILED. */
int cli_ssh_error(const struct cli *cli, const char *path);

/* `ppn cp` by scp, after its options have been read. */
int cli_ssh_copy(struct cli *cli, bool recursive);
