# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Makes an interrupted test finish its cleanup, which is its trap on EXIT.
#
# A plain "exit" is not enough. More signals follow the first one, and SIGPIPE does too, because CTest no longer reads the
# output. The signal can also arrive during the cleanup, which therefore starts over here and must be safe to repeat.
clean_up_after_signal() {
    trap '' INT TERM HUP PIPE
    eval "set -- $(trap -p EXIT)" # trap -- COMMAND EXIT
    trap - EXIT

    # `leave` clears the trap when it begins.
    eval "false; ${3:-! declare -F leave >/dev/null || leave}"
    exit 1
}
trap clean_up_after_signal INT TERM HUP PIPE
