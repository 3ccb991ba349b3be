// SPDX-License-Identifier: ISC
/* ppn-log-store receives, scans and replays the write log of a replica, and probes a target. */

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include "lib/base/number.h"
#include "lib/os/os_clock.h"
#include "lib/unpack/confine.h"
#include "vm/job/vm_helper_child.h"
#include "vm/write_log/store/log_store.h"

enum { LOCK_TIMEOUT_MS = 120 * 1000, LOCK_POLL_MS = 5 };

static bool await(short events, struct ppn_instant deadline)
{
    struct pollfd tunnel = {.fd = LOG_STORE_FD_TUNNEL, .events = events};
    int64_t left_ms = ppn_to_ms(ppn_between(os_clock_monotonic(), deadline));
    return left_ms > 0 && poll(&tunnel, 1, (int)ppn_min((uint64_t)left_ms, INT32_MAX)) != 0;
}

int log_store_send(struct ppn_slice bytes, struct ppn_instant deadline)
{
    for (size_t done = 0; done < bytes.size;) {
        ssize_t sent = send(LOG_STORE_FD_TUNNEL, bytes.data + done, bytes.size - done,
                            MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent >= 0)
            done += (size_t)sent;
        else if (errno != EAGAIN)
            return EPIPE;
        else if (!await(POLLOUT, deadline))
            return ETIMEDOUT;
    }
    return 0;
}

int log_store_fetch(struct ppn_writer *buffer, struct ppn_instant deadline)
{
    for (size_t before = buffer->size; buffer->size < buffer->capacity;) {
        ssize_t got = recv(LOG_STORE_FD_TUNNEL, buffer->data + buffer->size,
                           buffer->capacity - buffer->size, MSG_DONTWAIT);
        if (got > 0)
            buffer->size += (size_t)got;
        else if (buffer->size > before)
            break;
        else if (got == 0 || errno != EAGAIN)
            return EPIPE;
        else if (!await(POLLIN, deadline))
            return ETIMEDOUT;
    }
    return 0;
}

/* A receiver holds the lock until it exits. So no log is read while a receiver, even one of a
 * daemon that was killed, can still acknowledge a record. */
static int lock_log(short type)
{
    struct flock lock = {.l_type = type};
    for (int ms = 0; fcntl(LOG_STORE_FD_LOG, F_OFD_SETLK, &lock) != 0; ms += LOCK_POLL_MS) {
        if (ms >= LOCK_TIMEOUT_MS)
            return EBUSY;
        (void)poll(NULL, 0, LOCK_POLL_MS);
    }
    return 0;
}

static int run(const struct log_store_request *request, struct log_store_answer *answer)
{
    if (request->job == LOG_STORE_PROBE)
        return log_store_probe(request->timeout_ms, &answer->cost);
    bool receives = request->job == LOG_STORE_RECEIVE;
    int error = lock_log(receives ? F_WRLCK : F_RDLCK);
    if (error)
        return error;
    return receives ? log_store_receive(request->log, request->use)
                    : log_store_read(request, answer);
}

int main(int argc, char **)
{
    struct log_store_request request;
    struct log_store_answer answer = {0};
    vm_helper_begin(argc, &request, sizeof(request), LOG_STORE_PROTOCOL);
    (void)prctl(PR_SET_DUMPABLE, 0); /* other programs of the user nobody must not read the log */
    unpack_confine();
    answer.error = (uint64_t)run(&request, &answer);
    vm_helper_finish(&answer, sizeof(answer), "");
}
