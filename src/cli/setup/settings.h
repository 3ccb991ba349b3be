// SPDX-License-Identifier: ISC
#pragma once

/* Parses the settings that the user gives to ppn setup, and merges them into ppn-node.conf. Pure.
 * Keys and values are validated later, by ppn-node --check-config. */

#include "lib/base/slice.h"
#include "lib/input/invite.h"
#include "lib/input/setting.h"

#define SETUP_CONFIG    "/etc/ppn/ppn-node.conf"
#define SETUP_STATE_DIR "/var/lib/ppn"

enum {
    SETUP_SETTINGS_MAX = 128, /* more than all lists of ppn-node hold together */
    SETUP_KEY_MAX = 31,
    SETUP_VALUE_MAX = INPUT_INVITE_MAX
};

struct setup_setting {
    char key[SETUP_KEY_MAX + 1], value[SETUP_VALUE_MAX + 1];
};

struct setup_settings {
    uint32_t count;
    struct setup_setting items[SETUP_SETTINGS_MAX];
};

/* Appends a setting, without the blanks and quotes around its value. Returns INVALID if the value
 * is empty or cannot be written as a line of the file; other errors are TOO_BIG and FULL. The
 * failure's text never contains the value. */
enum ppn_error setup_add(struct setup_settings *settings, struct ppn_slice key,
                         struct ppn_slice value, struct ppn_failure *failure) PPN_CHECK;

/* The last value given for the key; NULL if there is none. */
const char *setup_given(const struct setup_settings *settings, const char *key);

/* Whether `found`, `seed` or `token` is given, or is in the file. */
bool setup_gives_pool(const struct setup_settings *settings);
bool setup_file_has_pool(struct ppn_slice file);

/* Finds the last line of the file that has this key. */
bool setup_find(struct ppn_slice file, const char *key, struct input_setting *setting);

/* Appends the content of the new file. The given settings replace the lines with the same key;
 * `found`, `seed` and `token` count as one key. All other lines and all comments stay. */
void setup_merge(struct ppn_slice file, const struct setup_settings *settings,
                 struct ppn_writer *out);

/* Maps line `number` of `merged` to its number in `file`; 0 for a newly given setting. */
uint32_t setup_origin(struct ppn_slice file, struct ppn_slice merged, uint32_t number);

/* Fails with INVALID unless the service, in its sandbox, can keep its state in this folder. */
enum ppn_error setup_check_state_dir(const char *path, struct ppn_failure *failure) PPN_CHECK;

/* Appends the text as one word of a POSIX shell, in quotes if it needs them. */
void setup_quote(struct ppn_writer *out, const char *text);

/* Appends " KEY=VALUE" for each setting, as words of a shell. An invite becomes token=@-. */
void setup_words(const struct setup_settings *settings, struct ppn_writer *out);
