// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <net/if.h>
#include <sched.h>
#include <stdatomic.h>
#include <unistd.h>

#include "lib/os/os_link.h"

static atomic_int closing_thread;

int real_close(int fd) __asm__("__real_close");
int watched_close(int fd) __asm__("__wrap_close");

int watched_close(int fd)
{
    int result = real_close(fd);
    closing_thread = gettid();
    return result;
}

Test(link, the_loop_does_not_wait_for_the_close_of_a_packet_socket)
{
    struct os_loop *loop;
    struct os_link *link;
    if (unshare(CLONE_NEWNET) != 0)
        cr_skip_test("needs root for a network namespace");
    cr_assert_eq(os_loop_open(&loop, NULL), PPN_OK);
    cr_assert_eq(os_link_open(loop, if_nametoindex("lo"), NULL, NULL, &link), PPN_OK);
    closing_thread = 0;
    os_link_close(link);
    while (closing_thread == 0)
        usleep(1000);
    cr_expect_neq(closing_thread, gettid());
    os_loop_close(loop);
}
