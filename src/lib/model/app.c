// SPDX-License-Identifier: ISC
#include "lib/model/app.h"

#include <stdio.h>
#include <string.h>

bool ppn_app_address_valid(const char *text)
{
    if (strcmp(text, "smb") == 0)
        return true;
    if (strncmp(text, "http", strlen("http")) != 0)
        return false;
    text += strlen("http");
    text += text[0] == 's';
    if (text[0] != ':')
        return text[0] == '\0';
    const char *port = text + 1;
    size_t digits = strspn(port, "0123456789");
    return digits > 0 && port[0] != '0' && port[digits] == '\0' &&
           (digits < 5 || (digits == 5 && strcmp(port, "65535") <= 0));
}

/* Windows treats a share whose host name contains a dot as part of the internet, and Office then
 * blocks its macros. The short name works because a device's search domain completes it. */
void ppn_app_url(const struct ppn_app *app, const char *vm, char text[static PPN_APP_URL_TEXT])
{
    size_t scheme = strcspn(app->address, ":");
    if (!ppn_app_address_valid(app->address))
        text[0] = '\0';
    else if (strcmp(app->address, "smb") == 0)
        (void)snprintf(text, PPN_APP_URL_TEXT, "\\\\%s", vm);
    else
        (void)snprintf(text, PPN_APP_URL_TEXT, "%.*s://%s.ppn%s", (int)scheme, app->address, vm,
                       app->address + scheme);
}
