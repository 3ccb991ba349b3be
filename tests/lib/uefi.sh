# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root and LAB are those of lab.sh
# For tests of guests that boot by UEFI, after lab.sh.

# Adds the tiny guest as image-uefi makes it with these options.
uefi_image() { # NODE NAME [OPTION...]
    local file=/run/ppn-lab/$LAB/$2.qcow2 said
    image_built "$PPN_IMAGES/tiny.qcow2" image-tiny
    said=$("$root/tools/image-uefi" "$file" "$PPN_IMAGES/tiny.qcow2" "${@:3}" 2>&1) || fail "image-uefi: $said"
    on "$1" ppn image add "$file" --name "$2" >/dev/null || fail "image add $2"
}

# GRUB finds no room for the kernel in the 192M that are enough with a BIOS.
# shellcheck disable=SC2034
uefi_size=(--memory 256M --disk 1G --allow-emulation)

field() { vms "$1" | jq -r --arg n "$2" --arg f "$3" '.vms[] | select(.name == $n) | .[$f] // ""'; } # NODE VM FIELD
booted_by_uefi() { on "$1" ppn ssh "$2" test -d /sys/firmware/efi; } # NODE VM

# Starts the daemon on a machine where the package ovmf seems not to be installed.
start_without_ovmf() { # NODE
    unshare --mount sh -c 'mount -t tmpfs none /usr/share/OVMF && exec "$@"' - "$root/tools/lab" start "$1" ||
        fail "$1 does not start without OVMF"
}
