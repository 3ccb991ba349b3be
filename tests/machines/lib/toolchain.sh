# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root is the test's
# The pinned toolchain, for machines in which a test builds PPN.

# Sets $toolchain, a folder that works at /opt/ppn-toolchain.
fetch_toolchain() { # ARCHITECTURE
    toolchain=$("$root/tools/toolchain" fetch "$1")
    case $? in
    0) ;;
    77) echo "skipped: needs micromamba, to fetch the toolchain" && exit 77 ;;
    *) fail "tools/toolchain fetch" ;;
    esac
}

# The same as "tools/toolchain install" on that machine, but without a download.
give_toolchain() { # ROOT-FOLDER
    fetch_toolchain amd64
    cp -a "$toolchain" "$1/opt/ppn-toolchain" || fail "cannot copy the toolchain"
}
