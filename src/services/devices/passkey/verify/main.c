// SPDX-License-Identifier: ISC

/* ppn-passkey key|assertion checks the JSON object on its standard input (assertion.h), so that
 * root parses nothing of WebAuthn. It exits with 0, or prints what is wrong. */

#include <fido.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/os/os_process.h"
#include "services/devices/passkey/verify/assertion.h"

int main(int argc, char **argv)
{
    if (argc != 2 || (os_process_is_root() && os_process_become(OS_NOBODY, NULL) != PPN_OK))
        return EXIT_FAILURE;
    os_process_harden();
    fido_init(0);
    json_t *order = json_loadf(stdin, 0, NULL);
    const char *fault =
        strcmp(argv[1], "key") == 0 ? passkey_check_key(order) : passkey_check_assertion(order);
    if (fault != NULL)
        (void)fputs(fault, stderr);
    /* LeakSanitizer cannot inspect a hardened process, and would fail it at a normal exit. */
    _Exit(fault == NULL ? EXIT_SUCCESS : EXIT_FAILURE);
}
