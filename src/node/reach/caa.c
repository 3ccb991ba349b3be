// SPDX-License-Identifier: ISC
#include "node/reach/caa.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define ISSUE "issue"

/* A record starts with a byte of flags, the size of its tag, and the tag. */
enum { TAG_AT = 2, TAG_SIZE = sizeof(ISSUE) - 1, VALUE_AT = TAG_AT + TAG_SIZE };

/* Takes the text up to the separator out of *rest, and returns it without the blanks around it. */
static struct ppn_slice take_part(struct ppn_slice *rest, char separator)
{
    const uint8_t *end = memchr(rest->data, separator, rest->size);
    struct ppn_slice part =
        ppn_slice(rest->data, end != NULL ? (size_t)(end - rest->data) : rest->size);
    size_t taken = part.size + (end != NULL);
    *rest = ppn_slice(rest->data + taken, rest->size - taken);

    while (part.size > 0 && (part.data[0] == ' ' || part.data[0] == '\t'))
        part = ppn_slice(part.data + 1, part.size - 1);
    while (part.size > 0 && (part.data[part.size - 1] == ' ' || part.data[part.size - 1] == '\t'))
        part.size--;
    return part;
}

static bool is_word(struct ppn_slice text, const char *word)
{
    return text.size == strlen(word) && strncasecmp((const char *)text.data, word, text.size) == 0;
}

static void add_account(struct node_caa *caa, struct ppn_slice url)
{
    if (caa->account_count == NODE_CAA_ACCOUNTS_MAX || url.size == 0 ||
        url.size > PPN_ACME_ACCOUNT_MAX || memchr(url.data, '\0', url.size) != NULL)
        return;
    char *account = caa->accounts[caa->account_count++];
    memcpy(account, url.data, url.size);
    account[url.size] = '\0';
}

void node_caa_add(struct node_caa *caa, struct ppn_slice data)
{
    if (data.size < VALUE_AT || data.data[1] != TAG_SIZE ||
        !is_word(ppn_slice(data.data + TAG_AT, TAG_SIZE), ISSUE))
        return;
    struct ppn_slice rest = ppn_slice(data.data + VALUE_AT, data.size - VALUE_AT);
    if (take_part(&rest, ';').size == 0)
        return; /* a record without an authority allows nothing */

    while (rest.size > 0) {
        struct ppn_slice parameter = take_part(&rest, ';');
        if (is_word(take_part(&parameter, '='), "accounturi")) {
            add_account(caa, take_part(&parameter, ';'));
            return;
        }
    }
    caa->open = true;
}

bool node_caa_protects(const struct node_caa *caa, const char *account)
{
    for (uint32_t i = 0; i < caa->account_count && !caa->open; i++) {
        if (account[0] == '\0' || strcmp(caa->accounts[i], account) == 0)
            return true;
    }
    return false;
}

void node_caa_record(const char *account, char text[static NODE_CAA_RECORD_TEXT])
{
    (void)snprintf(text, NODE_CAA_RECORD_TEXT, "0 issue \"letsencrypt.org; accounturi=%.*s\"",
                   PPN_ACME_ACCOUNT_MAX, account);
}
