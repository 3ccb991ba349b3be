// SPDX-License-Identifier: ISC
#include "services/monitor/core/message.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/guest_report.h"

enum { FOOTER_MAX = 256 };

struct wording {
    const char *before, *now, *past; /* the text before the name, and after it in both tenses */
};

static const struct {
    const char *name;
    struct wording wording;
} kinds[ALERT_KINDS] = {
    [ALERT_SILENT] = {"silent", {"", " is silent", " was silent"}},
    [ALERT_DISK_FAILING] = {"disk-failing", {"a disk in ", " is failing", " was failing"}},
    [ALERT_DISK_FULL] = {"disk-full", {"the disk of ", " is nearly full", " was nearly full"}},
    [ALERT_RESTARTED] = {"restarted", {"", " was restarted on another machine", ""}},
    [ALERT_DIVERGED] = {"diverged",
                        {"the failover of ", " may have missed some changes",
                         " had left a disk in the trash"}},
    [ALERT_REWOUND] = {"rewound",
                       {"the disk of ", " has gone back in time", " had gone back in time"}},
    [ALERT_VM_MISSING] = {"vm-missing", {"", " has lost a VM", " had lost a VM"}},
    [ALERT_MOVE] = {"move-stuck", {"a move of ", " is stuck", " was stuck"}},
    [ALERT_DAMAGE] = {"disk-damaged", {"the disk of ", " is damaged", " was damaged"}},
    [ALERT_REPLICA] = {"copy", {"the replica of ", " is too old", " was too old"}},
    [ALERT_BACKUP] = {"backup",
                      {"the backup of ", " failed or is overdue", " had failed or was overdue"}},
    [ALERT_RESTORE_TEST] = {"proof", {"the backup of ", " is not verified", " was not verified"}},
    [ALERT_DESTINATION] = {"backup-destination",
                           {"a backup destination of ", " needs attention", " needed attention"}},
    [ALERT_LOCKED] = {"locked", {"", " is waiting for its key", " was waiting for its key"}},
    [ALERT_AWAY] = {"away", {"", " is on another network", " was on another network"}},
    [ALERT_RETENTION] = {"retention",
                         {"old backups of ", " will be deleted", " were to be deleted"}},
    [ALERT_DISK_LOCKED] = {"disk-locked", {"the disk of ", " is locked", " was locked"}},
    [ALERT_UPGRADE] = {"upgrade", {"the upgrade of ", " has failed", " had failed"}},
    [ALERT_UNSEALED] = {"unsealed", {"", " is no longer sealed", " was not sealed"}},
    [ALERT_MAINS] = {"mains", {"", " has lost mains power", " had lost mains power"}},
    [ALERT_APP] = {"app", {"the app ", " is not responding", " was not responding"}},
    [ALERT_UPDATE] = {"update", {"the update of ", " has failed", " had failed"}},
    [ALERT_USB] = {"usb", {"", " is missing a USB device", " was missing a USB device"}},
    [ALERT_GUEST_DISK] = {"guest-disk-full",
                          {"the disk of ", " is nearly full", " was nearly full"}},
    [ALERT_APP_PROBLEM] = {"app-problem", {"the app ", " has a problem", " had a problem"}},
    [ALERT_LAN] = {"lan-unreachable",
                   {"", " is cut off from the office", " was cut off from the office"}},
    [ALERT_OUTBOUND] = {"outbound-inactive",
                        {"the outbound rules of ", " do not apply", " did not apply"}},
    [ALERT_SYNC] = {"sync", {"the replica of ", " is not in sync", " was not in sync"}},
    [ALERT_FEED] = {"feed", {"", " is not receiving releases", " was not receiving releases"}},
    [ALERT_RELEASE] = {"release", {"a release for ", " awaits approval", " awaited approval"}},
    [ALERT_IMAGE] = {"image-damaged", {"an image on ", " is damaged", " was damaged"}},
    [ALERT_HEAT] = {"heat", {"", " is too hot", " was too hot"}},
    [ALERT_BATTERY_WORN] = {"battery-worn", {"the battery of ", " is worn", " was worn"}},
    [ALERT_DISK_WORN] = {"disk-worn", {"a disk in ", " is worn", " was worn"}}};

const char *alert_kind_name(const struct alert_key *key)
{
    return key->kind < ALERT_KINDS ? kinds[key->kind].name : NULL;
}

void alert_headline(const struct alert_key *key, uint64_t level, const char *name, bool over,
                    char text[static ALERT_HEADLINE_MAX + 1])
{
    static const struct wording missing = {"", " has no replica", " had no replica"};
    static const struct wording damaged = {"the replica of ", " is damaged", " was damaged"};
    static const struct wording full = {"the disk of ", " is full", " was full"};
    static const struct wording waiting = {"", " cannot save data", " could not save data"};
    PPN_ASSERT(key->kind < ALERT_KINDS);
    const struct wording *wording = &kinds[key->kind].wording;
    if (key->kind == ALERT_REPLICA && level > ALERT_REPLICA_OLD)
        wording = level == ALERT_REPLICA_MISSING ? &missing : &damaged;
    if (key->kind == ALERT_GUEST_DISK && level == PPN_DISK_FULL)
        wording = &full;
    if (key->kind == ALERT_SYNC && level == ALERT_SYNC_WAITING)
        wording = &waiting;
    (void)snprintf(text, ALERT_HEADLINE_MAX + 1, "%s%s%.*s%s", over ? "over: " : "",
                   wording->before, PPN_NAME_MAX, name, over ? wording->past : wording->now);
    alert_clean(text);
}

static void add_line(struct alert_message *message, const char *line)
{
    size_t size = strlen(message->body);
    PPN_ASSERT(size + strlen(line) + 1 <= ALERT_BODY_MAX);
    (void)ppn_text_copy(message->body + size, sizeof(message->body) - size, line);
    alert_clean(message->body + size);
    memcpy(message->body + size + strlen(line), "\n", 2);
}

static void finish(struct alert_message *message, const char *headline, uint32_t further,
                   const char *pool, const char *sender)
{
    char more[32] = "", line[FOOTER_MAX];
    if (further > 0)
        (void)snprintf(more, sizeof(more), " (and %u more)", further);
    (void)snprintf(message->subject, sizeof(message->subject), "PPN %.*s: %.*s%s", PPN_NAME_MAX,
                   pool, ALERT_HEADLINE_MAX, headline, more);
    alert_clean(message->subject);
    (void)snprintf(line, sizeof(line), "Sent by %.*s of the pool %.*s.", PPN_NAME_MAX, sender,
                   PPN_NAME_MAX, pool);
    add_line(message, line);
}

/* Returns false if the news does not fit. */
static bool add_news(struct alert_message *message, const struct alert_news *news,
                     const char *headline)
{
    if (strlen(message->body) + strlen(headline) + strlen(news->text) + FOOTER_MAX > ALERT_BODY_MAX)
        return false;
    add_line(message, headline);
    if (news->text[0] != '\0')
        add_line(message, news->text);
    add_line(message, "");
    return true;
}

void alert_message_of(const struct alert_notifier *notifier, const char *pool, const char *sender,
                      struct alert_message *message)
{
    char first[ALERT_HEADLINE_MAX + 1] = "", line[ALERT_HEADLINE_MAX + 1];
    uint32_t count = 0, left_out = 0;
    *message = (struct alert_message){0};
    for (int over = 0; over < 2; over++) {
        for (uint32_t i = 0; i < notifier->news_count; i++) {
            const struct alert_news *news = &notifier->news[i];
            if (!news->chosen || news->over != (over == 1))
                continue;
            alert_headline(&news->key, news->level, news->name, news->over, line);
            if (count++ == 0)
                memcpy(first, line, sizeof(first));
            message->urgent = message->urgent || (!news->over && news->key.kind != ALERT_RELEASE);
            left_out += !add_news(message, news, line);
        }
    }
    PPN_ASSERT(count > 0);
    if (left_out > 0) {
        (void)snprintf(line, sizeof(line),
                       "And %u more; \"ppn alerts\" or Home in the web UI lists all problems.",
                       left_out);
        add_line(message, line);
    }
    finish(message, first, count - 1, pool, sender);
}

void alert_test_message(const char *pool, const char *sender, struct alert_message *message)
{
    *message = (struct alert_message){0};
    add_line(message, "This is a test. Alerts from this pool will reach you in the same way.");
    add_line(message, "");
    finish(message, "a test", 0, pool, sender);
}
