// SPDX-License-Identifier: ISC

#include <criterion/criterion.h>
#include <errno.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/unpack/confine.h"

Test(confine, a_socket_reaches_only_its_peer)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct sockaddr *name = (struct sockaddr *)&address;
    socklen_t size = sizeof(address);
    int pair[2], other = socket(AF_UNIX, SOCK_DGRAM, 0), status = -1;
    cr_assert(socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) == 0);
    /* Without a path, the kernel chooses a free name. */
    cr_assert(bind(other, name, sizeof(sa_family_t)) == 0 && getsockname(other, name, &size) == 0);
    pid_t child = fork();
    if (child == 0) {
        unpack_confine();
        _exit(send(pair[0], "x", 1, 0) != 1 || sendto(pair[0], "x", 1, 0, name, size) != -1 ||
              errno != ENOSYS);
    }
    cr_assert(waitpid(child, &status, 0) == child && status == 0);
    cr_assert(close(pair[0]) == 0 && close(pair[1]) == 0 && close(other) == 0);
}
