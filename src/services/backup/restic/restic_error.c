// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_error.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/input/redact.h"
#include "lib/input/text.h"
#include "lib/model/space.h"

#define RETRY      "returned error, retrying after "
#define NOT_SFTP   "packet too long"
#define SSH_DENIED "Permission denied ("
/* restic puts this prefix before what the server prints, such as its banner. */
#define PASSED_ON "subprocess ssh: "

enum { QUICK_RETRY_MAX_S = 3, LOCATION_SHOWN_MAX = 72 };

enum cause {
    LOCKED,
    PASSWORD,
    KEYS,
    NO_DELETION,
    LOGON,
    NO_SHARE,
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

// NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): the rows omit their last field.
static const struct meaning {
    enum ppn_error error;
    bool final;       /* an immediate retry does not help */
    const char *text; /* printed after the location */
    const char *step;
    enum ppn_action action; /* the command that is shown after the step */
} meanings[] = {
    [LOCKED] = {PPN_ERROR_BUSY, false, "is locked by another restic", "Try again later"},
    [PASSWORD] = {PPN_ERROR_UNAUTHORIZED, true, "", ""},
    [KEYS] = {PPN_ERROR_UNAUTHORIZED, true, "refuses access", ""},
    [NO_DELETION] = {PPN_ERROR_READ_ONLY, true, "does not let this key delete", ""},
    [LOGON] = {PPN_ERROR_UNAUTHORIZED, true, "refuses the user or the password", ""},
    [NO_SHARE] = {PPN_ERROR_UNREACHABLE, true, "is not a share on that server", ""},
    [HOST_KEY] = {PPN_ERROR_UNAUTHORIZED, true, "shows a different host key than before",
                  "If you changed it, run ", PPN_ACTION_BACKUP_NEW_KEYS},
    [NO_SFTP] = {PPN_ERROR_UNREACHABLE, true, "accepts the login, but does not offer SFTP",
                 "Turn on SFTP there"},
    [GREETING] = {PPN_ERROR_UNREACHABLE, true, "answers the login with text, not with SFTP",
                  "The account needs SFTP, and must print no greeting"},
    [AUTHORITY] = {PPN_ERROR_UNREACHABLE, true, "has an unknown certificate",
                   "If it is your own, add ", PPN_ACTION_GIVE_CA},
    [CERTIFICATE] = {PPN_ERROR_UNREACHABLE, true, "has an invalid certificate", ""},
    [OWN_DISK_FULL] = {PPN_ERROR_NO_SPACE, true, "", ""},
    [FULL] = {PPN_ERROR_NO_SPACE, true, "is full", "Free some space there, or keep fewer backups"},
    [STORAGE_LIMIT] = {PPN_ERROR_NO_SPACE, true, "has reached a limit",
                       "Raise it, or keep fewer backups"},
    [LIMIT] = {PPN_ERROR_REFUSED, true, "has reached a limit", "Raise it, or try again later"},
    [READ_ONLY] = {PPN_ERROR_READ_ONLY, true, "is read-only", ""},
    [DENIED] = {PPN_ERROR_REFUSED, true, "refuses access", "Check who owns the folder"},
    [NO_REASON] = {PPN_ERROR_REFUSED, true, "refuses to write, and SFTP gives no reason",
                   "Check it for a read-only disk, a full disk or a quota"},
    [NO_REPOSITORY] = {PPN_ERROR_NOT_FOUND, true, "has no repository", ""},
    [AWAY] = {PPN_ERROR_UNREACHABLE, false, "cannot be reached from ", ""},
    [CLOSED] = {PPN_ERROR_UNREACHABLE, false, "cannot be opened", ""},
    [DAMAGED] = {PPN_ERROR_CORRUPT, true, "is damaged", "Repair it with ",
                 PPN_ACTION_VERIFY_BACKUPS},
    [UNKNOWN] = {PPN_ERROR_IO, false, "caused a restic error", ""}};

/* The first pattern that any line matches decides. The patterns for damage come late, because a
 * failed transfer also makes restic miss data. Each pattern has a blank or a bracket, so no bucket
 * name can match. */
static const struct pattern {
    const char *words, *also;
    enum cause cause;
    bool only_folder, overwritten;
} patterns[] = {
#define PATTERN(kind, ...) {.cause = kind, .words = __VA_ARGS__}
/* restic prints an S3 error without its code. These are the words of MinIO, of Amazon and Wasabi, and
 * of Backblaze B2. */
#define ACCESS_DENIED(kind, ...)                                                                   \
    PATTERN(kind, "Access Denied", __VA_ARGS__),                                                   \
        PATTERN(kind, "is not authorized to perform", __VA_ARGS__),                                \
        PATTERN(kind, "not entitled", __VA_ARGS__)
    PATTERN(LOCKED, "already locked"),
    PATTERN(PASSWORD, "wrong password"),
    PATTERN(KEYS, "Permission denied ("),
    PATTERN(LOGON, "logon is invalid"),
    PATTERN(NO_SHARE, "share name cannot be found"),
    PATTERN(HOST_KEY, "Host key verification failed"),
    PATTERN(NO_SFTP, "subsystem request failed"),
    PATTERN(GREETING, NOT_SFTP),
    PATTERN(AUTHORITY, "x509: certificate signed by unknown authority"),
    PATTERN(CERTIFICATE, "x509: "),
    PATTERN(OWN_DISK_FULL, "no space left", .also = RESTIC_WORK "/"),
    PATTERN(FULL, "no space left"),
    PATTERN(FULL, "{Disk Full}"),
    PATTERN(FULL, "disk was full"),
    PATTERN(FULL, "minimum free d"), /* MinIO: "disk threshold", later "drive threshold" */
    PATTERN(STORAGE_LIMIT, "storage cap exceeded"),
    PATTERN(LIMIT, "cap exceeded"),
    PATTERN(STORAGE_LIMIT, " quota"),
    ACCESS_DENIED(NO_DELETION, .also = "Remove(<snapshot/"),
    ACCESS_DENIED(NO_DELETION, .also = "Remove(<index/"),
    ACCESS_DENIED(NO_DELETION, .also = "Remove(<data/"),
    ACCESS_DENIED(KEYS),
    PATTERN(KEYS, "Access Key Id"),
    PATTERN(KEYS, "request signature"),
    PATTERN(KEYS, "Signature validation failed"),
    PATTERN(READ_ONLY, "read-only file system"),
    PATTERN(DENIED, "permission denied"),
    PATTERN(NO_REASON, "(SSH_FX_FAILURE)"),
    PATTERN(NO_REASON, "\": Failure"), /* the same from sftp */
    PATTERN(NO_REPOSITORY, "bucket does not exist"),
    PATTERN(NO_REPOSITORY, "bucket not found"),
    PATTERN(NO_REPOSITORY, "does not exist", .also = "open config file"),
    PATTERN(NO_REPOSITORY, "no such file", .also = "open config file"),
    PATTERN(AWAY, "ssh: "),
    PATTERN(AWAY, "dial tcp"),
    PATTERN(AWAY, "read tcp"),
    PATTERN(AWAY, "write tcp"),
    PATTERN(AWAY, "ssh command exited"),
    PATTERN(AWAY, "sftp session"),
    PATTERN(AWAY, "connection lost"),
    PATTERN(CLOSED, "open config file"),
    PATTERN(CLOSED, "(<config/"),
    PATTERN(DAMAGED, "ciphertext verification failed"),
    PATTERN(DAMAGED, "nonce is invalid"),
    PATTERN(DAMAGED, "invalid data returned"),
    /* A key file or the config has been overwritten with something else. */
    PATTERN(DAMAGED, "Fatal: Unmarshal: ", .overwritten = true),
    PATTERN(DAMAGED, "slice bounds out of range [16:", .overwritten = true),
    PATTERN(DAMAGED, "config file has zero size", .overwritten = true),
    PATTERN(DAMAGED, "does not exist", .also = "Load(<data/"),
    PATTERN(DAMAGED, "no such file", .also = "Load(<data/"),
    PATTERN(DAMAGED, "too short", .also = "(<data/"),
    PATTERN(DAMAGED, "EOF", .also = "(<data/", .only_folder = true),
    PATTERN(DAMAGED, "input/output error", .also = "Load(<", .only_folder = true),
    PATTERN(DAMAGED, "structure needs cleaning", .also = "Load(<", .only_folder = true),
    PATTERN(DAMAGED, "bad message", .also = "Load(<", .only_folder = true),
    PATTERN(UNKNOWN, ") failed: "),
    PATTERN(DAMAGED, "not found in "),
    PATTERN(DAMAGED, "is damaged"),
    PATTERN(DAMAGED, "unknown blob"),
    PATTERN(UNKNOWN, RETRY),
    PATTERN(UNKNOWN, "Fatal: "),
#undef ACCESS_DENIED
#undef PATTERN
};
enum { PATTERNS = sizeof(patterns) / sizeof(patterns[0]) };

static bool has(struct ppn_slice line, const char *words)
{
    return input_find(line, words) < line.size;
}

/* Returns the index of the line's first matching pattern, or PATTERNS if none matches. */
static size_t pattern_of(const struct restic_repository *repo, struct ppn_slice line)
{
    /* restic repeats the location on a line of its own. */
    if (input_begins(line, PASSED_ON) || input_begins(line, "sftp:server:"))
        return PATTERNS;
    size_t i = 0;
    while (i < PATTERNS && (!has(line, patterns[i].words) ||
                            (patterns[i].also != NULL && !has(line, patterns[i].also)) ||
                            (patterns[i].only_folder && repo->location.kind != RESTIC_FOLDER)))
        i++;
    return i;
}

bool restic_error_is_final(const struct restic_repository *repo, struct ppn_slice line,
                           bool long_running)
{
    char pause[sizeof("1234.123456789ms")], *unit;
    size_t pattern = pattern_of(repo, line);
    /* rclone prints the cause on a line of its own, and tells restic only that it has failed. */
    if (pattern < PATTERNS && input_begins(line, "rclone: ") && has(line, "Post request"))
        return meanings[patterns[pattern].cause].final;
    if (pattern >= PATTERNS || !has(line, RETRY))
        return false;
    /* Data that was corrupted in transit may arrive intact on the next attempt. */
    if (meanings[patterns[pattern].cause].final &&
        (patterns[pattern].cause != DAMAGED || patterns[pattern].also != NULL))
        return true;
    (void)input_copy(pause, sizeof(pause),
                     input_after(line, input_find(line, RETRY) + strlen(RETRY)));
    return !long_running && strtod(pause, &unit) >= QUICK_RETRY_MAX_S && *unit == 's';
}

bool restic_error_is_damage(const struct restic_repository *repo, struct ppn_slice line)
{
    size_t pattern = pattern_of(repo, line);
    return pattern < PATTERNS && patterns[pattern].cause == DAMAGED;
}

/* If an account prints text and exits at once, restic loses that text. */
bool restic_error_wants_login(const char *errors, const char *ssh)
{
    return strstr(errors, NOT_SFTP) != NULL ||
           (ssh[0] == '\0' && strstr(errors, "start the sftp session") != NULL);
}

bool restic_error_lost_cause(const char *words)
{
    return strstr(words, "error talking HTTP to rclone") != NULL;
}

struct finding {
    size_t pattern;
    struct ppn_slice line;
};

static void search(const struct restic_repository *repo, const char *text, struct finding *best)
{
    for (struct ppn_slice rest = input_string(text); rest.size > 0;) {
        struct ppn_slice line = input_trim(input_line(&rest));
        size_t pattern = pattern_of(repo, line);
        if (pattern < best->pattern || best->line.size == 0)
            *best = (struct finding){pattern, line};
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
static struct ppn_slice without_steps(struct ppn_slice line, const char *pattern, size_t capacity)
{
    static const char *const steps[] = {"Fatal: ", "Stat: ", "Get \"",  "Head \"",
                                        "Put \"",  "tls: ",  "client.", "unable to open config"};
    for (size_t end; (end = input_find(line, ": ")) < line.size;) {
        struct ppn_slice rest = input_after(line, end + 2);
        bool drop = has(ppn_slice(line.data, end), "(<") ||
                    (line.size > capacity && (!has(line, pattern) || has(rest, pattern)));
        for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++)
            drop = drop || input_begins(line, steps[i]);
        if (!drop || rest.size == 0)
            break;
        line = rest;
    }
    return line;
}

/* Makes a line safe to show. A server could echo a secret. */
static void quote(const struct restic_repository *repo, struct ppn_slice line, size_t capacity,
                  char words[static RESTIC_WORDS_MAX + 1])
{
    const char *const secrets[] = {repo->password, repo->s3_secret, repo->smb_password};
    char text[INPUT_REDACT_MAX + 1];
    struct input_redaction redaction = {.text = text, .cut = !input_copy(text, sizeof(text), line)};
    for (size_t i = 0; i < sizeof(secrets) / sizeof(secrets[0]); i++)
        input_redact_mark(&redaction, input_string(secrets[i]));
    input_redact(&redaction);
    line = input_string(text);
    line.size -= line.size > 0 && line.data[line.size - 1] == '.';
    (void)input_copy(words, capacity + 1, line);
    for (char *at = words; *at != '\0'; at++)
        *at = (char)(*at >= ' ' && *at <= '~' ? *at : '?');
}

/* Shortens a long location, which would leave no space for the cause. */
static void shorten(const char *text, char shown[static LOCATION_SHOWN_MAX + sizeof("...")])
{
    size_t size = input_utf8_size(ppn_slice(text, strnlen(text, LOCATION_SHOWN_MAX)));
    (void)snprintf(shown, LOCATION_SHOWN_MAX + sizeof("..."), "%.*s%s", (int)size, text,
                   text[size] != '\0' ? "..." : "");
}

struct diagnosis {
    enum cause cause;
    bool overwritten;
    struct ppn_advice advice;
    char repo[LOCATION_SHOWN_MAX + sizeof("...")];
    char start[PPN_FAILURE_TEXT_MAX]; /* the location, and what is wrong with it */
    char step[PPN_FAILURE_TEXT_MAX];  /* what to do next; may be empty */
};

static enum cause find_cause(const struct restic_output *said, struct finding *found)
{
    search(said->repo, said->ssh, found);
    search(said->repo, said->errors, found);
    enum cause cause = found->pattern < PATTERNS ? patterns[found->pattern].cause : UNKNOWN;
    if (cause == AWAY && said->login[0] != '\0')
        cause = GREETING;

    /* restic only sees that ssh has ended, so quote what ssh or the server printed. */
    if (cause == AWAY)
        found->line = last_line(said->ssh, "", last_line(said->errors, PASSED_ON, found->line));
    if (cause == GREETING)
        found->line = last_line(said->login, "", found->line);
    return cause;
}

static void choose_advice(const struct finding *found, struct diagnosis *diagnosis)
{
    const struct meaning *meaning = &meanings[diagnosis->cause];
    bool dropped = input_begins(found->line, "Connection closed by") ||
                   input_begins(found->line, "Connection reset by");

    diagnosis->advice.next = ppn_step(dropped ? PPN_ACTION_NONE : meaning->action, NULL, NULL);
    ppn_advise(diagnosis->step, sizeof(diagnosis->step), &diagnosis->advice, "%s{next}",
               dropped ? RESTIC_SSH_PENALTY : meaning->step);

    if (diagnosis->cause == NO_REPOSITORY)
        diagnosis->advice.cause = PPN_CAUSE_NO_REPOSITORY;
    if (diagnosis->cause == KEYS &&
        memmem(found->line.data, found->line.size, SSH_DENIED, strlen(SSH_DENIED)) != NULL)
        diagnosis->advice.cause = PPN_CAUSE_SSH_KEY_REFUSED;
}

static enum ppn_error describe(const struct restic_output *said, const struct diagnosis *diagnosis,
                               const char *words, struct ppn_failure *failure)
{
    const struct meaning *meaning = &meanings[diagnosis->cause];
    const char *start = diagnosis->start;
    struct ppn_advice advice = diagnosis->advice;

    if (diagnosis->cause == PASSWORD)
        return ppn_fail_with(failure, meaning->error, PPN_CAUSE(PASSWORD_WRONG),
                             "wrong password for %s; see its recovery sheet",
                             said->repo->location.text);

    /* rclone reports every failed request for a view as a missing file. */
    if (diagnosis->cause == NO_REPOSITORY && restic_location_is_view(&said->repo->location))
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE,
                        "%s cannot be read; check the server and the key", diagnosis->repo);
    if (diagnosis->overwritten && restic_location_is_view(&said->repo->location))
        return ppn_fail(failure, meaning->error,
                        "%s: it had already been overwritten. Choose an earlier time", start);
    if ((diagnosis->cause == NO_REPOSITORY || diagnosis->overwritten) &&
        said->repo->location.kind == RESTIC_S3) {
        advice.next = PPN_STEP(READ_AS_OF);
        return ppn_fail_with(failure, meaning->error, advice,
                             "%s: %.50s. If it was %s a bucket with versions, read its "
                             "earlier state with {next}",
                             start, words,
                             diagnosis->overwritten ? "overwritten in" : "deleted from");
    }

    if (diagnosis->cause == LOGON || diagnosis->cause == NO_SHARE)
        return ppn_fail(failure, meaning->error, "%s%s", start,
                        diagnosis->cause == NO_SHARE && strchr(diagnosis->repo, '%') != NULL
                            ? ". Write a space for %20, and so on"
                            : "");
    if (diagnosis->cause == DENIED && said->repo->location.kind == RESTIC_SMB)
        return ppn_fail(failure, meaning->error,
                        "%s. Check the user's name, since a NAS may treat an unknown user as a "
                        "guest, and that this user may write to the share and its folder",
                        start);
    if (diagnosis->cause == OWN_DISK_FULL)
        return ppn_fail_with(
            failure, meaning->error, ppn_space_advice(said->node),
            "the disk of %s is too full for restic: free some space, and try again; see {next}",
            said->node);
    return ppn_fail_with(failure, meaning->error, advice, "%s: %s%s%s", start, words,
                         diagnosis->step[0] != '\0' ? ". " : "", diagnosis->step);
}

enum ppn_error restic_error_explain(const struct restic_output *said,
                                    char words[static RESTIC_WORDS_MAX + 1],
                                    struct ppn_failure *failure)
{
    struct finding found = {PATTERNS, input_string("")};
    struct diagnosis diagnosis = {.cause = find_cause(said, &found)};
    bool matched = found.pattern < PATTERNS;

    diagnosis.overwritten = matched && patterns[found.pattern].overwritten;
    choose_advice(&found, &diagnosis);
    shorten(said->repo->location.text, diagnosis.repo);

    /* The quotation from restic gets the space that the rest of the message leaves. */
    size_t used = (size_t)snprintf(diagnosis.start, sizeof(diagnosis.start), "%s %s%s",
                                   diagnosis.repo, meanings[diagnosis.cause].text,
                                   diagnosis.cause == AWAY ? said->node : "") +
                  strlen(diagnosis.step) + sizeof(": . ");
    size_t limit = used + RESTIC_WORDS_MAX < PPN_FAILURE_TEXT_MAX ? RESTIC_WORDS_MAX
                                                                  : PPN_FAILURE_TEXT_MAX - used;
    quote(said->repo,
          without_steps(found.line, matched ? patterns[found.pattern].words : "\n", limit), limit,
          words);

    return describe(said, &diagnosis, words, failure);
}
