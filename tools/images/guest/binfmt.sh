# SPDX-License-Identifier: ISC
# shellcheck shell=bash

# Runs a command that starts programs for arm64. With systemd, the package qemu-user-static has registered the emulator
# already. The default CPU signs pointers, which is slow to emulate.
with_arm64() { # COMMAND...
    # shellcheck disable=SC2016 # for the inner shell
    QEMU_CPU=cortex-a72 unshare --mount sh -ec '
        [ -e "$0/register" ] || mount -t binfmt_misc binfmt_misc "$0"
        [ -e "$0/qemu-aarch64" ] || cat /usr/lib/binfmt.d/qemu-aarch64.conf >"$0/register"
        exec "$@"' /proc/sys/fs/binfmt_misc "$@"
}
