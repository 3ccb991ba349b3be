# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# For the tests and the benchmark of `ppn files`. It needs $root and $work.
# shellcheck disable=SC2154 # the caller sets those two

# libguestfs boots a kernel of /boot. A container has none, so there it gets Debian's. Call it before the lab starts.
reader_kernel() {
    local kernel
    [ -z "${LIBGUESTFS_PATH-}" ] && ! compgen -G '/boot/vmlinuz-*' >/dev/null || return 0
    chmod 755 "$work"
    mkdir -p /lib/modules # supermin fails without it
    # shellcheck source=/dev/null # its variables stay in the subshell
    (umask 022 && . "$root/tools/guest/disk.sh" && fetch_kernel "${XDG_CACHE_HOME:-$HOME/.cache}/ppn" "$work/kernel") || return
    kernel=$(compgen -G "$work/kernel/boot/vmlinuz-*")
    SUPERMIN_MODULES=$(find "$work/kernel" -type d -path "*/modules/${kernel##*/vmlinuz-}")
    export SUPERMIN_KERNEL=$kernel SUPERMIN_MODULES
}

system_tree() { # FOLDER FSTAB-LINE...
    mkdir -p "$1/etc"
    printf '%s 0 0\n' "${@:2}" >"$1/etc/fstab"
}

# The disk of a guest that only halts. Its partitions have these sizes.
partitioned_disk() { # FILE MIB...
    local size total=2
    for size in "${@:2}"; do total=$((total + size)); done
    truncate -s "${total}M" "$1"
    { echo 'label: gpt' && printf 'size=%sMiB\n' "${@:2}"; } | sfdisk -q "$1" || return
    printf '\xfa\xf4\xeb\xfd' | dd of="$1" conv=notrunc status=none # cli, hlt, jump back
}
