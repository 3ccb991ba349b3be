// SPDX-License-Identifier: ISC
#pragma once

/* ppn.txt, the settings of a machine with PPN OS. Its lines are those of setting.h, but keys may
 * have capital letters, and a value that begins and ends with a double quote is exactly what is
 * between those two. No failure quotes an invite or a password. */

#include "lib/input/invite.h"

enum { INPUT_STICK_FILE_MAX = 64 * 1024, INPUT_STICK_VALUE_MAX = INPUT_INVITE_MAX };

enum input_stick_key {
    INPUT_STICK_INVITE,
    INPUT_STICK_SEED,
    INPUT_STICK_FOUND,
    INPUT_STICK_NAME,
    INPUT_STICK_ADVERTISE,
    INPUT_STICK_ADMIN_KEY,
    INPUT_STICK_RECOVERY_KEY,
    INPUT_STICK_KEYBOARD,
    INPUT_STICK_WIFI,
    INPUT_STICK_WIFI_PASSWORD,
    INPUT_STICK_ADDRESS,
    INPUT_STICK_GATEWAY,
    INPUT_STICK_DNS,
    INPUT_STICK_ERASE,
    INPUT_STICK_ERASE_FOR_VMS,
    INPUT_STICK_KEYS
};

/* Initialize it with zeros, and set `check`. A value is UTF-8 without control characters; "" means
 * that it is not set. */
struct input_stick {
    input_invite_check *check;
    /* Set for a file that a machine is already using. The reader then refuses only what every
     * release has refused, so that no upgrade takes a machine's address away. */
    bool in_use;
    char values[INPUT_STICK_KEYS][INPUT_STICK_VALUE_MAX + 1];
    uint32_t lines[INPUT_STICK_KEYS];
    uint32_t line; /* the line that a failure is about, or 0 */
};

const char *input_stick_key(enum input_stick_key key);

/* Reads a text from input_text, and calls input_stick_review. Values must be UTF-8, and comments
 * may be in any encoding. */
enum ppn_error input_stick_read(struct input_stick *stick, struct ppn_slice text,
                                struct ppn_failure *failure) PPN_CHECK;

/* Stores one setting. Its value is used exactly as given. */
enum ppn_error input_stick_set(struct input_stick *stick, struct ppn_slice key,
                               struct ppn_slice value, struct ppn_failure *failure) PPN_CHECK;

/* Refuses settings that contradict each other. */
enum ppn_error input_stick_review(struct input_stick *stick, struct ppn_failure *failure) PPN_CHECK;

/* Appends the text of a file with these settings. It is smaller than INPUT_STICK_FILE_MAX. */
void input_stick_write(const struct input_stick *stick, struct ppn_writer *out);
