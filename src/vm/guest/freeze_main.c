// SPDX-License-Identifier: ISC
/* ppn-freeze [windows|thaw|time|usage|shutdown]: freezes a guest's file systems through its agent,
 * and thaws them. It is a separate process, so that it still thaws the guest if the daemon dies or
 * hangs. It exits with 0 only if the file systems stayed frozen until its parent was done. With
 * `windows`, a guest counts as Windows unless its agent says otherwise. With `time` it sets the
 * guest's clock instead, with `usage` it prints how full the guest is, and with `shutdown` it asks
 * the guest to shut down. See vm_agent.h. */

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/os/os_clock.h"
#include "vm/guest/vm_agent.h"

/* A guest that never stops sending must not keep a CPU of its host busy. */
enum { BURST_BYTES = 4096, BURST_PAUSE_MS = 100 };
enum { EXEC_POLL_MS = 100 };

static struct vm_agent_reader reader;
static uint64_t heard;
static int64_t token; /* the id of our guest-sync; far above any number of file systems */

static struct ppn_instant in_seconds(int64_t seconds)
{
    return ppn_after(os_clock_monotonic(), ppn_seconds(seconds));
}

/* Returns false if the deadline has passed. */
static bool readable(int fd, struct ppn_instant deadline)
{
    while (!ppn_due(deadline, os_clock_monotonic())) {
        int64_t left_ms = ppn_between(os_clock_monotonic(), deadline).ns / 1000000;
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, left_ms > 0 ? (int)left_ms : 1) >
            0)
            return true;
    }
    return false;
}

/* An error is ignored: a guest that does not read will also miss the deadline for its answer. */
static void send_line(const char *text)
{
    (void)send(VM_AGENT_FD_GUEST, text, strlen(text), MSG_DONTWAIT | MSG_NOSIGNAL);
}

/* Reads the agent's next answer. Returns VM_AGENT_NOTHING if the deadline passes first. */
static enum vm_agent_answer read_answer(struct ppn_instant deadline, int64_t *number)
{
    while (readable(VM_AGENT_FD_GUEST, deadline)) {
        uint8_t byte = 0;
        ssize_t got = recv(VM_AGENT_FD_GUEST, &byte, 1, MSG_DONTWAIT);
        if (got < 0 && (errno == EAGAIN || errno == EINTR))
            continue;
        if (got <= 0)
            _exit(EXIT_FAILURE); /* QEMU has ended, so nothing is frozen any more */
        if (++heard % BURST_BYTES == 0)
            (void)poll(NULL, 0, BURST_PAUSE_MS);
        enum vm_agent_answer answer = vm_agent_read(&reader, byte, number);
        if (answer != VM_AGENT_NOTHING)
            return answer;
    }
    return VM_AGENT_NOTHING;
}

/* Discards what earlier clients left in the port, in both directions. */
static bool synchronize(struct ppn_instant deadline)
{
    char line[128];
    int64_t number = 0;
    (void)snprintf(
        line, sizeof(line),
        "\xff{\"execute\":\"guest-sync-delimited\",\"arguments\":{\"id\":%" PRId64 "}}\n", token);
    send_line(line);
    while (number != token)
        if (read_answer(deadline, &number) == VM_AGENT_NOTHING)
            return false;
    return true;
}

static enum vm_agent_answer command(const char *line, struct ppn_instant deadline, int64_t *count)
{
    send_line(line);
    for (;;) {
        *count = 0;
        enum vm_agent_answer answer = read_answer(deadline, count);
        if (answer != VM_AGENT_NUMBER || *count != token)
            return answer;
    }
}

/* Thaws the guest, and returns how many file systems were frozen. It retries indefinitely, because
 * a guest that is paused by a full disk answers when it runs again. */
static int64_t thaw(void)
{
    for (;;) {
        int64_t count = 0;
        struct ppn_instant deadline = in_seconds(VM_AGENT_THAW_S);
        if (synchronize(deadline) && command("{\"execute\":\"guest-fsfreeze-thaw\"}\n", deadline,
                                             &count) != VM_AGENT_NOTHING)
            return count;
    }
}

/* The time is read after the agent has answered. It is sent explicitly, because Windows would
 * otherwise query its time server. */
static bool set_time(void)
{
    char line[128];
    int64_t nothing = 0;
    if (!synchronize(in_seconds(VM_AGENT_TIME_S)))
        return false;
    (void)snprintf(line, sizeof(line),
                   "{\"execute\":\"guest-set-time\",\"arguments\":{\"time\":%" PRId64 "000000}}\n",
                   os_clock_wall().unix_ms);
    return command(line, in_seconds(VM_AGENT_SYNC_S), &nothing) == VM_AGENT_NUMBER;
}

static bool print_usage(void)
{
    struct ppn_instant deadline = in_seconds(VM_AGENT_USAGE_S);
    int64_t nothing = 0;
    return synchronize(deadline) &&
           command("{\"execute\":\"guest-get-fsinfo\"}\n", deadline, &nothing) == VM_AGENT_USAGE &&
           printf("usage %" PRIu64 " %" PRIu64 "\n", reader.usage.used_bytes,
                  reader.usage.total_bytes) > 0;
}

/* The agent answers this command only if it fails. */
static bool shut_down(void)
{
    int64_t nothing = 0;
    return synchronize(in_seconds(VM_AGENT_SHUTDOWN_SYNC_S)) &&
           command("{\"execute\":\"guest-shutdown\"}\n", in_seconds(VM_AGENT_SHUTDOWN_S),
                   &nothing) != VM_AGENT_ERROR;
}

/* ---- Windows ---- */

static enum vm_agent_answer ask(const char *line, struct ppn_instant deadline)
{
    int64_t nothing = 0;
    return command(line, deadline, &nothing);
}

/* Agents before QEMU 2.10 do not name the system, but the names of its volumes show it. */
static bool is_windows(bool presumed, struct ppn_instant deadline)
{
    enum vm_agent_answer answer = ask("{\"execute\":\"guest-get-osinfo\"}\n", deadline);
    if (answer == VM_AGENT_ERROR)
        answer = ask("{\"execute\":\"guest-get-fsinfo\"}\n", deadline);

    return answer == VM_AGENT_OBJECT || answer == VM_AGENT_USAGE ? reader.facts.windows : presumed;
}

/* The agent reads this value at each freeze, and 5 is VSS_BT_COPY. It is set every time, because
 * an update of the guest tools can reset it. */
static bool select_copy_only(struct ppn_instant deadline)
{
    static const char set_option[] =
        "{\"execute\":\"guest-exec\",\"arguments\":{\"path\":\"reg.exe\",\"arg\":[\"add\","
        "\"HKLM\\\\SYSTEM\\\\CurrentControlSet\\\\Services\\\\QEMU Guest Agent VSS Provider\","
        "\"/v\",\"VssOption\",\"/t\",\"REG_DWORD\",\"/d\",\"5\",\"/f\"]}}\n";
    char line[128];
    if (ask(set_option, deadline) != VM_AGENT_OBJECT)
        return false;

    (void)snprintf(line, sizeof(line),
                   "{\"execute\":\"guest-exec-status\",\"arguments\":{\"pid\":%" PRId64 "}}\n",
                   reader.facts.pid);
    while (ask(line, deadline) == VM_AGENT_OBJECT) {
        if (reader.facts.exited)
            return reader.facts.succeeded;
        (void)poll(NULL, 0, EXEC_POLL_MS);
    }
    return false;
}

/* Windows is frozen only with copy-only VSS. By default its agent declares a full backup, after
 * which SQL Server's differential backups no longer fit its own last full backup. Returns 0 if the
 * guest may be frozen, and otherwise the word for the parent. */
static char prepare(bool presumed_windows, struct ppn_instant deadline)
{
    if (!is_windows(presumed_windows, deadline))
        return ppn_due(deadline, os_clock_monotonic()) ? VM_AGENT_NOT_FROZEN : 0;

    enum vm_agent_answer answer = ask("{\"execute\":\"guest-info\"}\n", deadline);
    if (answer == VM_AGENT_OBJECT && !reader.facts.has_vss_option)
        return VM_AGENT_VSS_OLD;
    return answer == VM_AGENT_OBJECT && select_copy_only(deadline) ? 0 : VM_AGENT_VSS_REFUSED;
}

static void tell_parent(char word)
{
    (void)send(VM_AGENT_FD_PARENT, &word, 1, MSG_NOSIGNAL);
}

int main(int argc, char **argv)
{
    (void)signal(SIGTERM, SIG_IGN);
    token = INT32_MAX + os_clock_monotonic().ns / 1000;
    if (argc > 1 && strcmp(argv[1], "thaw") == 0)
        return thaw() > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
    if (argc > 1 && strcmp(argv[1], "time") == 0)
        return set_time() ? EXIT_SUCCESS : EXIT_FAILURE;
    if (argc > 1 && strcmp(argv[1], "usage") == 0)
        return print_usage() ? EXIT_SUCCESS : EXIT_FAILURE;
    if (argc > 1 && strcmp(argv[1], "shutdown") == 0)
        return shut_down() ? EXIT_SUCCESS : EXIT_FAILURE;
    if (!synchronize(in_seconds(VM_AGENT_SYNC_S)))
        return EXIT_FAILURE;
    char obstacle =
        prepare(argc > 1 && strcmp(argv[1], "windows") == 0, in_seconds(VM_AGENT_PREPARE_S));
    if (obstacle != 0) {
        tell_parent(obstacle);
        return EXIT_FAILURE;
    }
    int64_t count = 0;
    /* An agent that refuses has frozen nothing for us, and we must not thaw a freeze that someone
     * else requested. */
    if (command("{\"execute\":\"guest-fsfreeze-freeze\"}\n", in_seconds(VM_AGENT_FREEZE_S),
                &count) == VM_AGENT_ERROR)
        return EXIT_FAILURE;
    tell_parent(count > 0 ? VM_AGENT_FROZEN : VM_AGENT_NOT_FROZEN);
    bool in_time = count > 0 && readable(VM_AGENT_FD_PARENT, in_seconds(VM_AGENT_FROZEN_S));
    return thaw() > 0 && in_time ? EXIT_SUCCESS : EXIT_FAILURE;
}
