// SPDX-License-Identifier: ISC
#include "lib/model/guest_report.h"

#include <string.h>

const char *const ppn_lan_state_words[] = {"unknown", "ok", "disconnected", "no-address",
                                           "unreachable"};

const char *const ppn_https_server_words[] = {"unknown", "app", "runner"};

bool ppn_acme_account_valid(const char *url)
{
    size_t size =
        strspn(url, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._:/");
    return strncmp(url, "https://", strlen("https://")) == 0 && url[size] == '\0' &&
           size <= PPN_ACME_ACCOUNT_MAX;
}

unsigned ppn_disk_percent(struct ppn_disk_usage usage)
{
    if (usage.used_bytes >= usage.total_bytes)
        return usage.total_bytes > 0 ? 100 : 0;
    return (unsigned)(usage.used_bytes * 100 / usage.total_bytes);
}

/* A disk counts as full before its last byte is used, because writes fail earlier, and a failed
 * file transfer frees its partial file again. */
enum ppn_disk_level ppn_disk_level(struct ppn_disk_usage usage)
{
    unsigned percent = ppn_disk_percent(usage);
    if (percent >= 98 && usage.used_bytes + ((uint64_t)1 << 30) > usage.total_bytes)
        return PPN_DISK_FULL;
    return percent >= PPN_DISK_WARNING_PERCENT ? PPN_DISK_NEARLY_FULL : PPN_DISK_FINE;
}
