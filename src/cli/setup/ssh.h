// SPDX-License-Identifier: ISC
#pragma once

/* One SSH connection to another machine, made by the system's ssh, and the steps of remote.sh on
 * it. A process has at most one such connection. Functions that return false have printed the
 * reason. */

#include "cli/setup/program.h"
#include "lib/input/address.h"
#include "lib/model/facts.h"
#include "lib/os/os_address.h"
#include "pool/admission/admin/admin_key.h"

enum { ENROLL_SSH_OPTIONS_MAX = 64, ENROLL_SSH_LOST = 255 };

struct enroll_ssh {
    /* The caller sets these fields. */
    const char *destination; /* [USER@]HOST */
    uint32_t option_count;
    const char *options[ENROLL_SSH_OPTIONS_MAX]; /* arguments for ssh */
    void (*on_tick)(void *context, struct ppn_slice report);
    void *context;

    struct setup_result result; /* the result of the last step */
    /* The machine's address as it is reached from here, with port 0. It is all zero if unknown. */
    struct ppn_endpoint endpoint;
    /* These are resolved here, so the other machine cannot forge them. The address may be "". */
    char login[INPUT_HOST_MAX + 1], hostname[INPUT_HOST_MAX + 1], port[8],
        address[OS_ENDPOINT_TEXT];
    /* the machine is outside the local network, or its name does not resolve */
    bool far;
    const struct passwd *user; /* the user who ran sudo here, or NULL */
    pid_t master;
    enum { ENROLL_AS_USER, ENROLL_SUDO, ENROLL_SUDO_PASSWORD } root;
    char password[ADMISSION_PASSPHRASE_MAX + 1];
};

/* Logs in and finds out how to become root; may ask for passwords. Always close it afterwards. */
bool enroll_ssh_open(struct enroll_ssh *ssh);
void enroll_ssh_close(struct enroll_ssh *ssh);

/* Runs a step as root. `words` are its name and arguments, quoted for a shell, and `data` is its
 * standard input. Returns the same codes as setup_run, or ENROLL_SSH_LOST if the connection is
 * lost. */
int enroll_ssh_step(struct enroll_ssh *ssh, const char *words, struct ppn_slice data,
                    unsigned timeout_s);

/* What the last step printed on standard output. */
struct ppn_slice enroll_ssh_report(const struct enroll_ssh *ssh);

/* Prints why the last step ended with this code. `what` names the step, such as "the check". */
void enroll_ssh_explain(const struct enroll_ssh *ssh, const char *what, int code);

/* Opens a port on the other machine's 127.0.0.1 that leads to `target`, a HOST:PORT seen from
 * here, until the connection ends. */
bool enroll_ssh_forward(struct enroll_ssh *ssh, const char *target, uint16_t *port);
