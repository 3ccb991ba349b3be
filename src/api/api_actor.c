// SPDX-License-Identifier: ISC
#include "api/api_actor.h"

#include <pwd.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/input/text.h"
#include "lib/os/os_file.h"

enum { PASSWD_LINE_MAX = 4096, USERS_MAX = 10000 };

static bool is_who(const char *who)
{
    size_t size =
        strspn(who, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@$");
    return size > 0 && size <= API_ACTOR_WHO_MAX && who[size] == '\0';
}

bool api_actor_read(const char *via, const char *who, struct api_actor *actor)
{
    *actor = (struct api_actor){.via = ""};
    if (via == NULL || who == NULL || !is_who(who) ||
        (strcmp(via, "cli") != 0 && strcmp(via, "web") != 0 && strcmp(via, "device") != 0))
        return false;
    return ppn_text_copy(actor->via, sizeof(actor->via), via) &&
           ppn_text_copy(actor->who, sizeof(actor->who), who);
}

/* Returns the user behind sudo. Only root's loginuid is used, because other users may be able to
 * choose theirs. */
static uid_t person(const struct ucred *peer)
{
    char path[64], text[16], *end;
    (void)snprintf(path, sizeof(path), "/proc/%d/loginuid", (int)peer->pid);
    if (peer->uid != 0 || os_file_read_text(path, text, sizeof(text)) != PPN_OK)
        return peer->uid;
    unsigned long login = strtoul(text, &end, 10);
    return end != text && login < UINT32_MAX ? (uid_t)login : peer->uid;
}

/* Reads the file itself, because getpwuid() may wait for a server. A user who is not in the file is
 * named by their UID. */
static void name_user(uid_t uid, char who[static API_ACTOR_WHO_MAX + 1])
{
    char line[PASSWD_LINE_MAX];
    struct passwd user, *found;
    (void)snprintf(who, API_ACTOR_WHO_MAX + 1, "%u", (unsigned)uid);
    FILE *file = fopen("/etc/passwd", "re");
    if (file == NULL)
        return;
    for (int i = 0; i < USERS_MAX && fgetpwent_r(file, &user, line, sizeof(line), &found) == 0;
         i++) {
        if (user.pw_uid == uid && is_who(user.pw_name)) {
            (void)ppn_text_copy(who, API_ACTOR_WHO_MAX + 1, user.pw_name);
            break;
        }
    }
    (void)fclose(file);
}

struct api_actor api_actor_of_socket(int fd, const char *header, bool for_devices)
{
    static const char device[] = "device:", people[] = "person:", owners[] = "owner:",
                      trusted[] = "trusted:", web[] = "web:";
    struct api_actor actor = {.via = ""};
    struct ucred peer;
    socklen_t size = sizeof(peer);
    if (header == NULL)
        header = "";
    bool vouched = input_begins(input_string(header), trusted);
    bool owner = input_begins(input_string(header), owners);
    bool known = getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0;
    if (for_devices || ((owner || vouched) && known && peer.uid == geteuid())) {
        bool personal = input_begins(input_string(header), people);
        bool known_form =
            personal || owner || vouched || input_begins(input_string(header), device);
        bool named = known_form && api_actor_read("device", strchr(header, ':') + 1, &actor);
        if (!named)
            actor = (struct api_actor){.via = "device", .who = "ppn-web"};
        actor.personal = personal;
        actor.owner = owner || vouched;
        actor.trusted = vouched && !for_devices;
        return actor;
    }
    if (!known)
        return actor;
    (void)ppn_text_copy(actor.via, sizeof(actor.via),
                        input_begins(input_string(header), web) ? "web" : "cli");
    name_user(person(&peer), actor.who);
    return actor;
}
