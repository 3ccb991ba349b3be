// SPDX-License-Identifier: ISC
#include "lib/base/name.h"

#include <stdint.h>
#include <string.h>

#include "lib/base/assert.h"

static bool name_valid(const char *name, bool dots)
{
    size_t size = strnlen(name, PPN_NAME_MAX + 1);
    if (size == 0 || size > PPN_NAME_MAX)
        return false;
    for (size_t i = 0; i < size; i++) {
        char c = name[i];
        bool inner = i > 0 && i + 1 < size;
        bool alnum = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
        bool mark = c == '-' || (dots && c == '.' && name[i - (i > 0)] != '.');
        if (!alnum && !(mark && inner))
            return false;
    }
    return true;
}

bool ppn_name_valid(const char *name)
{
    return name_valid(name, false);
}

bool ppn_image_name_valid(const char *name)
{
    return name_valid(name, true);
}

bool ppn_user_valid(const char *user)
{
    return ((user[0] >= 'a' && user[0] <= 'z') || user[0] == '_') &&
           user[strspn(user, "abcdefghijklmnopqrstuvwxyz0123456789_.-")] == '\0';
}

bool ppn_domain_valid(const char *domain)
{
    char label[PPN_NAME_MAX + 1];
    uint32_t labels = 0;
    if (strnlen(domain, PPN_DOMAIN_MAX + 1) > PPN_DOMAIN_MAX)
        return false;
    for (const char *at = domain;; at++) {
        size_t size = strcspn(at, ".");
        if (size > PPN_NAME_MAX)
            return false;
        memcpy(label, at, size);
        label[size] = '\0';
        if (!ppn_name_valid(label))
            return false;
        labels++;
        at += size;
        if (*at == '\0')
            break;
    }
    /* If the last label has only digits, the name could be an IPv4 address. */
    return labels > 1 && strspn(label, "0123456789") != strlen(label);
}

bool ppn_label_value_valid(const char *value)
{
    size_t size = strnlen(value, PPN_LABEL_VALUE_MAX + 1);
    if (size > PPN_LABEL_VALUE_MAX)
        return false;
    for (size_t i = 0; i < size; i++) {
        if (value[i] <= ' ' || value[i] > '~' || strchr("\"'\\,=", value[i]) != NULL)
            return false;
    }
    return true;
}

bool ppn_text_copy(char *to, size_t capacity, const char *from)
{
    PPN_ASSERT(capacity > 0);
    size_t size = strnlen(from, capacity);
    bool whole = size < capacity;
    if (!whole)
        size = capacity - 1;
    memcpy(to, from, size);
    to[size] = '\0';
    return whole;
}
