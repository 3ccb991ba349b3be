// SPDX-License-Identifier: ISC
#include "backup/restic/restic_trouble.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "input/text.h"

#define RETRY    "returned error, retrying after "
#define NOT_SFTP "packet too long"
/* restic puts this prefix before what the server prints, such as its banner. */
#define PASSED_ON "subprocess ssh: "

enum { IMPATIENT_PAUSE_S = 3, PLACE_SHOWN_MAX = 72 };

enum trouble {
    LOCKED,
    PASSWORD,
    KEYS,
    HOST_KEY,
    NO_SFTP,
    GREETING,
    AUTHORITY,
    CERTIFICATE,
    OWN_DISK_FULL,
    FULL,
    STORAGE_LIMIT,
    LIMIT,
    READ_ONLY,
    DENIED,
    NO_REASON,
    NO_REPOSITORY,
    AWAY,
    CLOSED,
    DAMAGED,
    UNKNOWN
};

static const struct meaning {
    enum ppn_error error;
    bool final;       /* trying again at once does not help */
    const char *text; /* printed after the location */
    const char *step;
} meanings[] = {
    [LOCKED] = {PPN_ERROR_BUSY, false, "is locked by another restic", "Try again later"},
    [PASSWORD] = {PPN_ERROR_UNAUTHORIZED, true, "", ""},
    [KEYS] = {PPN_ERROR_UNAUTHORIZED, true, "refuses access", ""},
    [HOST_KEY] = {PPN_ERROR_UNAUTHORIZED, true, "shows another host key than before",
                  "If you changed it, run ppn backup with --new-keys"},
    [NO_SFTP] = {PPN_ERROR_UNREACHABLE, true, "takes the login, but offers no SFTP",
                 "Switch SFTP on there"},
    [GREETING] = {PPN_ERROR_UNREACHABLE, true, "answers the login with text, not with SFTP",
                  "The account needs SFTP, and must print no greeting"},
    [AUTHORITY] = {PPN_ERROR_UNREACHABLE, true, "has an unknown certificate",
                   "If it is your own, add --ca FILE"},
    [CERTIFICATE] = {PPN_ERROR_UNREACHABLE, true, "has a certificate that does not fit", ""},
    [OWN_DISK_FULL] = {PPN_ERROR_NO_SPACE, true, "", ""},
    [FULL] = {PPN_ERROR_NO_SPACE, true, "is full", "Make room there, or keep fewer backups"},
    [STORAGE_LIMIT] = {PPN_ERROR_NO_SPACE, true, "has reached a limit",
                       "Raise it, or keep fewer backups"},
    [LIMIT] = {PPN_ERROR_REFUSED, true, "has reached a limit", "Raise it, or try again later"},
    [READ_ONLY] = {PPN_ERROR_READ_ONLY, true, "is read-only", ""},
    [DENIED] = {PPN_ERROR_REFUSED, true, "refuses access", "Check who owns the folder"},
    [NO_REASON] = {PPN_ERROR_REFUSED, true, "refuses to write, and SFTP gives no reason",
                   "Look there for a read-only disk, a full one or a quota"},
    [NO_REPOSITORY] = {PPN_ERROR_NOT_FOUND, true, "has no repository", ""},
    [AWAY] = {PPN_ERROR_UNREACHABLE, false, "cannot be reached from ", ""},
    [CLOSED] = {PPN_ERROR_UNREACHABLE, false, "cannot be opened", ""},
    [DAMAGED] = {PPN_ERROR_CORRUPT, true, "is damaged", ""},
    [UNKNOWN] = {PPN_ERROR_IO, false, "makes restic fail", ""}};

/* The first pattern that any line matches decides. Damage comes late, because a failed transfer also
 * makes restic miss data. Each pattern has a blank or a bracket, so no bucket name can match. */
static const struct sign {
    const char *words, *also;
    enum trouble trouble;
    bool only_folder;
} signs[] = {
#define SIGN(kind, ...) {.trouble = kind, .words = __VA_ARGS__}
    SIGN(LOCKED, "already locked"),
    SIGN(PASSWORD, "wrong password"),
    SIGN(KEYS, "Permission denied ("),
    SIGN(HOST_KEY, "Host key verification failed"),
    SIGN(NO_SFTP, "subsystem request failed"),
    SIGN(GREETING, NOT_SFTP),
    SIGN(AUTHORITY, "x509: certificate signed by unknown authority"),
    SIGN(CERTIFICATE, "x509: "),
    SIGN(OWN_DISK_FULL, "no space left", .also = RESTIC_WORK "/"),
    SIGN(FULL, "no space left"),
    SIGN(FULL, "minimum free d"), /* MinIO: "disk threshold", later "drive threshold" */
    SIGN(STORAGE_LIMIT, "storage cap exceeded"),
    SIGN(LIMIT, "cap exceeded"),
    SIGN(STORAGE_LIMIT, " quota"),
    SIGN(KEYS, "Access Denied"),
    SIGN(KEYS, "Access Key Id"),
    SIGN(KEYS, "request signature"),
    SIGN(KEYS, "Signature validation failed"),
    SIGN(READ_ONLY, "read-only file system"),
    SIGN(DENIED, "permission denied"),
    SIGN(NO_REASON, "(SSH_FX_FAILURE)"),
    SIGN(NO_REPOSITORY, "bucket does not exist"),
    SIGN(NO_REPOSITORY, "bucket not found"),
    SIGN(NO_REPOSITORY, "does not exist", .also = "open config file"),
    SIGN(NO_REPOSITORY, "no such file", .also = "open config file"),
    SIGN(AWAY, "ssh: "),
    SIGN(AWAY, "dial tcp"),
    SIGN(AWAY, "read tcp"),
    SIGN(AWAY, "write tcp"),
    SIGN(AWAY, "ssh command exited"),
    SIGN(AWAY, "sftp session"),
    SIGN(AWAY, "connection lost"),
    SIGN(CLOSED, "open config file"),
    SIGN(CLOSED, "(<config/"),
    SIGN(DAMAGED, "ciphertext verification failed"),
    SIGN(DAMAGED, "invalid data returned"),
    SIGN(DAMAGED, "does not exist", .also = "Load(<data/"),
    SIGN(DAMAGED, "no such file", .also = "Load(<data/"),
    SIGN(DAMAGED, "too short", .also = "(<data/"),
    SIGN(DAMAGED, "EOF", .also = "(<data/", .only_folder = true),
    SIGN(UNKNOWN, ") failed: "),
    SIGN(DAMAGED, "not found in "),
    SIGN(DAMAGED, "is damaged"),
    SIGN(DAMAGED, "unknown blob"),
    SIGN(UNKNOWN, RETRY),
    SIGN(UNKNOWN, "Fatal: "),
#undef SIGN
};
enum { SIGNS = sizeof(signs) / sizeof(signs[0]) };

static bool has(struct ppn_slice line, const char *words)
{
    return input_find(line, words) < line.size;
}

/* Returns the index of the line's first matching pattern, or SIGNS if none matches. */
static size_t sign_of(const struct restic_place *place, struct ppn_slice line)
{
    /* restic repeats the location on a line of its own. */
    if (input_begins(line, PASSED_ON) || input_begins(line, "sftp:server:"))
        return SIGNS;
    size_t i = 0;
    while (i < SIGNS &&
           (!has(line, signs[i].words) || (signs[i].also != NULL && !has(line, signs[i].also)) ||
            (signs[i].only_folder && place->location.kind != RESTIC_FOLDER)))
        i++;
    return i;
}

bool restic_trouble_is_final(const struct restic_place *place, struct ppn_slice line, bool patient)
{
    char pause[sizeof("1234.123456789ms")], *unit;
    size_t sign = sign_of(place, line);
    if (sign == SIGNS || !has(line, RETRY))
        return false;
    /* Bytes that arrived wrong may arrive right the next time. */
    if (meanings[signs[sign].trouble].final &&
        (signs[sign].trouble != DAMAGED || signs[sign].also != NULL))
        return true;
    (void)input_copy(pause, sizeof(pause),
                     input_after(line, input_find(line, RETRY) + strlen(RETRY)));
    return !patient && strtod(pause, &unit) >= IMPATIENT_PAUSE_S && *unit == 's';
}

/* restic loses the text of an account that prints it and ends at once. */
bool restic_trouble_wants_login(const char *errors, const char *ssh)
{
    return strstr(errors, NOT_SFTP) != NULL ||
           (ssh[0] == '\0' && strstr(errors, "start the sftp session") != NULL);
}

struct finding {
    size_t sign;
    struct ppn_slice line;
};

static void search(const struct restic_place *place, const char *text, struct finding *best)
{
    for (struct ppn_slice rest = input_string(text); rest.size > 0;) {
        struct ppn_slice line = input_trim(input_line(&rest));
        size_t sign = sign_of(place, line);
        if (sign < best->sign || best->line.size == 0)
            *best = (struct finding){sign, line};
    }
}

/* Returns the rest of the last line that begins with `start`, or `otherwise`. */
static struct ppn_slice last_line(const char *text, const char *start, struct ppn_slice otherwise)
{
    for (struct ppn_slice rest = input_string(text); rest.size > 0;) {
        struct ppn_slice line = input_trim(input_line(&rest));
        if (line.size > strlen(start) && input_begins(line, start))
            otherwise = input_after(line, strlen(start));
    }
    return otherwise;
}

/* Strips the context that restic puts before the cause, as in "Fatal: Stat: cause". */
static struct ppn_slice without_steps(struct ppn_slice line, const char *sign, size_t room)
{
    static const char *const steps[] = {"Fatal: ", "Stat: ", "Get \"",  "Head \"",
                                        "Put \"",  "tls: ",  "client.", "unable to open config"};
    for (size_t end; (end = input_find(line, ": ")) < line.size;) {
        struct ppn_slice rest = input_after(line, end + 2);
        bool drop = has(ppn_slice(line.data, end), "(<") ||
                    (line.size > room && (!has(line, sign) || has(rest, sign)));
        for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++)
            drop = drop || input_begins(line, steps[i]);
        if (!drop || rest.size == 0)
            break;
        line = rest;
    }
    return line;
}

/* Makes a line safe to show. A line with a secret is withheld, since a server could echo one. */
static void quote(const struct restic_place *place, struct ppn_slice line, size_t room,
                  char words[static RESTIC_WORDS_MAX + 1])
{
    const char *const secrets[] = {place->password, place->s3_secret};
    for (size_t i = 0; i < sizeof(secrets) / sizeof(secrets[0]); i++)
        if (secrets[i][0] != '\0' && memmem(line.data, line.size, secrets[i], strlen(secrets[i])))
            line = input_string("its words are left out, since they hold a secret");
    line.size -= line.size > 0 && line.data[line.size - 1] == '.';
    (void)input_copy(words, room + 1, line);
    for (char *at = words; *at != '\0'; at++)
        *at = (char)(*at >= ' ' && *at <= '~' ? *at : '?');
}

/* Shortens a long location, which would leave no room for the cause. */
static void shorten(const char *text, char shown[static PLACE_SHOWN_MAX + sizeof("...")])
{
    size_t size = input_utf8_size(ppn_slice(text, strnlen(text, PLACE_SHOWN_MAX)));
    (void)snprintf(shown, PLACE_SHOWN_MAX + sizeof("..."), "%.*s%s", (int)size, text,
                   text[size] != '\0' ? "..." : "");
}

enum ppn_error restic_trouble_explain(const struct restic_said *said,
                                      char words[static RESTIC_WORDS_MAX + 1],
                                      struct ppn_failure *failure)
{
    char place[PLACE_SHOWN_MAX + sizeof("...")], start[PPN_FAILURE_TEXT_MAX];
    struct finding found = {SIGNS, input_string("")};
    search(said->place, said->ssh, &found);
    search(said->place, said->errors, &found);
    enum trouble trouble = found.sign < SIGNS ? signs[found.sign].trouble : UNKNOWN;
    if (trouble == AWAY && said->login[0] != '\0')
        trouble = GREETING;
    const struct meaning *meaning = &meanings[trouble];
    /* restic only sees that ssh has ended. */
    if (trouble == AWAY)
        found.line = last_line(said->ssh, "", last_line(said->errors, PASSED_ON, found.line));
    if (trouble == GREETING)
        found.line = last_line(said->login, "", found.line);
    shorten(said->place->location.text, place);
    size_t used = (size_t)snprintf(start, sizeof(start), "%s %s%s", place, meaning->text,
                                   trouble == AWAY ? said->node : "") +
                  strlen(meaning->step) + sizeof(": . ");
    size_t room = used + RESTIC_WORDS_MAX < sizeof(start) ? RESTIC_WORDS_MAX : sizeof(start) - used;
    quote(said->place,
          without_steps(found.line, found.sign < SIGNS ? signs[found.sign].words : "\n", room),
          room, words);
    if (trouble == PASSWORD)
        return ppn_fail(failure, meaning->error, "wrong password for %s; see its printed page",
                        said->place->location.text);
    if (trouble == OWN_DISK_FULL)
        return ppn_fail(failure, meaning->error,
                        "the disk of %s is too full for restic: make room there, and try again",
                        said->node);
    return ppn_fail(failure, meaning->error, "%s: %s%s%s", start, words,
                    meaning->step[0] != '\0' ? ". " : "", meaning->step);
}
