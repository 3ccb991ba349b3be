// SPDX-License-Identifier: ISC
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pool/admission/authority/authority.h"
#include "lib/os/os_file.h"

enum { PAUSE_MS = 100, LISTEN_TRIES = 20, WRITE_MS = 5000, PATH_SIZE = 512 };

struct agent {
    struct authority authority;
    const char *directory;
    int port;
    size_t size;
    bool skip; /* the rest of a line that was too long */
    char line[AUTHORITY_LINE_MAX];
};

/* Writes a new file, syncs it, renames it and syncs the folder. So after a power cut there is
 * either the old state or the new one. */
static bool save(const struct agent *agent)
{
    uint8_t bytes[AUTHORITY_STATE_MAX];
    struct ppn_writer state = ppn_writer(bytes, sizeof(bytes));
    authority_save(&agent->authority, &state);
    int directory = open(agent->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int fd = directory >= 0 ? openat(directory, "authority.new",
                                     O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)
                            : -1;
    bool done = fd >= 0 && os_write_all(fd, bytes, state.size) && fsync(fd) == 0 &&
                renameat(directory, "authority.new", directory, "authority") == 0 &&
                fsync(directory) == 0;
    sodium_memzero(bytes, sizeof(bytes));
    os_close(&fd);
    os_close(&directory);
    if (!done)
        (void)fprintf(stderr, "ppn-admin: %s: %s\n", agent->directory, strerror(errno));
    return done;
}

static bool load(struct agent *agent)
{
    uint8_t bytes[AUTHORITY_STATE_MAX + 1], seed[ADMISSION_SEED_SIZE];
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/authority", agent->directory);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        randombytes_buf(seed, sizeof(seed));
        authority_init(&agent->authority, seed);
        sodium_memzero(seed, sizeof(seed));
        return save(agent);
    }
    ssize_t got = fd >= 0 ? read(fd, bytes, sizeof(bytes)) : -1;
    os_close(&fd);
    /* A damaged state is never replaced: a new key would have no power, and could hide the loss. */
    if (got < 0 || authority_load(&agent->authority, ppn_slice(bytes, (size_t)got)) != PPN_OK) {
        (void)fprintf(stderr,
                      "ppn-admin: %s is damaged, so this authority is lost; recover the pool with "
                      "its recovery key\n",
                      path);
        return false;
    }
    return true;
}

/* The port may report a listener only after the listener's first bytes. So this waits a little. If
 * nobody listens, the answer is dropped, and the other side asks again. */
static void send_answer(const struct agent *agent, const char *text)
{
    size_t size = strlen(text);
    int tries = 0;
    while (size > 0) {
        struct pollfd port = {agent->port, POLLOUT, 0};
        if (poll(&port, 1, WRITE_MS) <= 0 || tries > LISTEN_TRIES)
            return;
        if ((port.revents & POLLHUP) != 0) {
            tries++;
            (void)poll(NULL, 0, PAUSE_MS);
            continue;
        }
        ssize_t sent = write(agent->port, text, size);
        if (sent < 0 && errno != EAGAIN && errno != EINTR)
            return;
        if (sent > 0) {
            text += sent;
            size -= (size_t)sent;
        }
    }
}

/* False: the state cannot be saved, and nothing more may be signed. */
static bool take_byte(struct agent *agent, char byte)
{
    char answer[AUTHORITY_LINE_MAX];
    if (byte != '\n' && agent->size + 1 < sizeof(agent->line)) {
        agent->line[agent->size++] = byte;
        return true;
    }
    if (byte != '\n') {
        agent->skip = true;
        return true;
    }
    agent->line[agent->size] = '\0';
    bool whole = !agent->skip;
    agent->size = 0;
    agent->skip = false;
    if (!whole)
        return true;
    if (authority_answer(&agent->authority, agent->line, answer) && !save(agent))
        return false;
    send_answer(agent, answer);
    return true;
}

/* Looks for network cards: PCI class 02 (PCI Code and ID Assignment). A card counts even without a
 * driver, because somebody could load one later. */
static bool network_card(void)
{
    glob_t found;
    bool card = false;
    if (glob("/sys/bus/pci/devices/*/class", 0, NULL, &found) != 0)
        return false;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        char class[16] = "";
        int fd = open(found.gl_pathv[i], O_RDONLY | O_CLOEXEC);
        ssize_t got = fd >= 0 ? read(fd, class, sizeof(class) - 1) : -1;
        os_close(&fd);
        card = card || (got > 4 && strncmp(class, "0x02", 4) == 0);
    }
    globfree(&found);
    return card;
}

static int serve(struct agent *agent)
{
    char bytes[4096];
    for (;;) {
        struct pollfd port = {agent->port, POLLIN, 0};
        if (poll(&port, 1, -1) < 0 && errno != EINTR)
            return 1;
        ssize_t got = read(agent->port, bytes, sizeof(bytes));
        if (got <= 0) { /* the host closed its end: drop the incomplete line */
            agent->size = 0;
            agent->skip = false;
            (void)poll(NULL, 0, PAUSE_MS);
            continue;
        }
        for (ssize_t i = 0; i < got; i++)
            if (!take_byte(agent, bytes[i]))
                return 1;
    }
}

int main(int argc, char **argv)
{
    static struct agent agent;
    char key[65];
    if (argc != 4 || strcmp(argv[1], "agent") != 0) {
        (void)fputs("Usage: ppn-admin agent DIRECTORY PORT\n"
                    "Keeps an admin key in DIRECTORY and signs what its operator asks for at "
                    "PORT; see docs/manual/admin-keys.md.\n",
                    stderr);
        return 2;
    }
    if (sodium_init() < 0)
        return 1;
    agent.directory = argv[2];
    agent.port = open(argv[3], O_RDWR | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
    if (agent.port < 0) {
        (void)fprintf(stderr, "ppn-admin: %s: %s\n", argv[3], strerror(errno));
        return 1;
    }
    if (!load(&agent))
        return 1;
    sodium_bin2hex(key, sizeof(key), agent.authority.pair.key.bytes, 32);
    agent.authority.closed = network_card();
    (void)printf("PPN-AUTHORITY %s%s\n",
                 agent.authority.closed ? "closed: a network interface, " : "key ", key);
    (void)fflush(stdout);
    return serve(&agent);
}
