// SPDX-License-Identifier: ISC
#include "lib/os/os_zone.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "lib/os/os_clock.h"

/* The first period is the machine's own zone. */
static struct os_zone_period periods[1 + OS_ZONE_PERIODS_MAX];
static uint32_t current;
static char own[256], variable[sizeof("TZ=" OS_ZONE_FOLDER) + OS_ZONE_SIZE];

/* The name comes from another member, and ends up in a path and in a guest's script. */
static bool is_installed(const char *name)
{
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/_+-";
    char path[sizeof(variable)];
    struct stat file;
    (void)snprintf(path, sizeof(path), OS_ZONE_FOLDER "%.63s", name);
    return name[0] >= 'A' && name[0] <= 'Z' && name[strspn(name, letters)] == '\0' &&
           stat(path, &file) == 0 && S_ISREG(file.st_mode);
}

/* zone.tab has the names that countries use, including those that are links. tzdata.zi has a line
 * "Z NAME" for each zone, and "L TARGET NAME" for each link. */
static enum ppn_error search(const char *path, const char *name, char found[static OS_ZONE_SIZE])
{
    char line[256], words[3][OS_ZONE_SIZE];
    enum ppn_error error = PPN_ERROR_INVALID;
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return PPN_ERROR_NOT_FOUND;
    while (error != PPN_OK && fgets(line, sizeof(line), file) != NULL) {
        if (sscanf(line, "%63s %63s %63s", words[0], words[1], words[2]) != 3)
            continue;
        bool is_zone = strcmp(words[0], "Z") == 0, is_link = strcmp(words[0], "L") == 0;
        bool is_country = strlen(words[0]) == 2;
        if ((is_zone || is_link || is_country) && strcasecmp(words[is_zone ? 1 : 2], name) == 0) {
            memcpy(found, words[is_country ? 2 : 1], OS_ZONE_SIZE);
            error = is_installed(found) ? PPN_OK : PPN_ERROR_INVALID;
        }
    }
    (void)fclose(file);
    return error;
}

enum ppn_error os_zone_find(const char *name, char found[static OS_ZONE_SIZE])
{
    return search(OS_ZONE_FOLDER "zone.tab", name, found) == PPN_OK
               ? PPN_OK
               : search(OS_ZONE_FOLDER "tzdata.zi", name, found);
}

/* TZ is replaced and never removed, because other threads may be reading the environment. */
static void enter(uint32_t period)
{
    const char *name = periods[period].name;
    (void)setenv("TZ", name[0] != '\0' ? name : own, 1);
}

bool os_zone_use(const struct os_zone_period *given, uint32_t count)
{
    const char *first = getenv("TZ");
    PPN_ASSERT(count <= OS_ZONE_PERIODS_MAX);
    if (count == 0 && current == 0)
        return true;
    if (own[0] == '\0' &&
        !ppn_text_copy(own, sizeof(own), first != NULL ? first : ":/etc/localtime"))
        own[0] = '\0';
    for (uint32_t i = 0; i < count; i++) {
        periods[1 + i] = given[i];
        if (!is_installed(given[i].name))
            periods[1 + i].name[0] = '\0';
    }
    current = count;
    enter(current);
    (void)snprintf(variable, sizeof(variable), "TZ=" OS_ZONE_FOLDER "%.*s", OS_ZONE_SIZE - 1,
                   periods[current].name);
    return count == 0 || strcmp(periods[current].name, given[count - 1].name) == 0;
}

const char *os_zone_name(void)
{
    return periods[current].name[0] != '\0' ? periods[current].name : NULL;
}

char *os_zone_variable(void)
{
    return os_zone_name() != NULL ? variable : NULL;
}

int32_t os_zone_offset_s(int64_t unix_ms)
{
    uint32_t then = current;
    int64_t now_ms = os_clock_wall().unix_ms;
    /* A period that seems to begin in the future was dated by a wrong clock, and covers the past too. */
    while (then > 0 && unix_ms < periods[then].since_unix_ms &&
           periods[then].since_unix_ms <= now_ms)
        then--;
    if (then == current)
        return os_clock_utc_offset_s(unix_ms);
    enter(then);
    int32_t offset_s = os_clock_utc_offset_s(unix_ms);
    enter(current);
    return offset_s;
}
