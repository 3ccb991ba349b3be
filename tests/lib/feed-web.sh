# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # web.sh sets work, and feed.sh sets feed_url and hash
# For tests in which the owner follows a release feed in the web UI of n1. After web.sh.
# shellcheck source=tests/lib/feed.sh
. "$root/tests/lib/feed.sh"

in_page() { # MACHINE-WITH-PPN-OS STEP-OF-tests/browser/releases/feed.ts...
    FEED_MACHINE=$1 FEED_URL=$feed_url FEED_HASH=$hash FEED_WORK=$work browse releases/feed.ts "${@:2}"
}
