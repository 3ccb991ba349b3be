// SPDX-License-Identifier: ISC
/* vm_replica_target FOLDER [PART]: the store of replicas, with real qemu-img and ppn-sums. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "target_rig.h"

int main(int argc, char **argv)
{
    char *program = realpath(argv[0], NULL);
    if (argc < 2 || !program || chdir(argv[1]) != 0)
        abort();
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    ppn_log_level_set(PPN_LOG_ERROR);
    target_open();
    if (argc == 4) {
        free(program);
        return work_until_killed(argv[2], (uint32_t)strtoul(argv[3], NULL, 10));
    }
    if (argc == 2) {
        test_sums(6);
        test_increments();
        test_damage();
        test_promotion();
        test_kills(program, false);
    } else if (strcmp(argv[2], "full-disk") == 0) {
        test_full_disk();
    } else if (strstr(argv[2], "append") == argv[2]) {
        test_append(argv[2]);
    } else if (strcmp(argv[2], "redo") == 0) {
        test_redo();
    } else if (strcmp(argv[2], "power-cuts") == 0) {
        test_power_cuts();
    } else if (strcmp(argv[2], "log") == 0) {
        test_log();
    } else if (strcmp(argv[2], "log-faults") == 0) {
        test_log_faults(program);
    } else {
        test_sums(60);
        test_kills(program, true);
    }
    target_close();
    free(program);
    puts("vm_replica_target: ok");
    return 0;
}
