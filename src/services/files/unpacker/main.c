// SPDX-License-Identifier: ISC
/* ppn-files for a machine that runs no VMs. It opens no disk, and only unpacks for `ppn cp -r`. */

#include <string.h>

#include "services/files/reader/files_unpack.h"

int main(int argc, char **argv)
{
    return argc == 2 && strcmp(argv[1], "unpack") == 0 ? files_unpack() : 2;
}
