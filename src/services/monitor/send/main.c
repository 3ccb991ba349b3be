// SPDX-License-Identifier: ISC
/* ppn-alert does the work that the daemon must not do: it opens TLS connections to outside servers,
 * opens disks and runs apt. */

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_process.h"
#include "services/monitor/send/jobs.h"

enum { NOBODY = 65534 };

static enum ppn_error send_order(struct ppn_failure *failure)
{
    if (os_process_is_root() && os_process_become(NOBODY, failure) != PPN_OK)
        return failure->code;
    os_process_harden();
    (void)signal(SIGPIPE, SIG_IGN);
    json_t *order = json_loadf(stdin, 0, NULL);
    enum ppn_error error = alert_deliver(order, failure);
    json_decref(order);
    return error;
}

int main(int argc, char **argv)
{
    struct ppn_failure failure = {0};
    enum ppn_error error = PPN_OK;
    if (argc == 2 && strcmp(argv[1], "send") == 0)
        error = send_order(&failure);
    else if (argc == 4 && strcmp(argv[1], "disks") == 0)
        error = alert_check_disks(argv[2], argv[3], &failure);
    else if (argc == 4 && strcmp(argv[1], "updates") == 0)
        error = alert_check_updates(argv[2], argv[3], &failure);
    else
        error = ppn_fail(&failure, PPN_ERROR_INVALID,
                         "usage: ppn-alert send <ORDER, ppn-alert disks /sys/block REPORT, or "
                         "ppn-alert updates /var/lib/apt/lists REPORT");
    if (error != PPN_OK)
        (void)fprintf(stderr, "%s\n", failure.text);
    /* LeakSanitizer cannot inspect a hardened process, and would fail it at a normal exit. */
    _exit(error != PPN_OK);
}
