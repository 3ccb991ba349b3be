# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# USB disks for the machines of a lab, after lab.sh and once $work exists. Each disk is a file on a loop device. The real
# ppn-usb runs, but its lsblk knows only these devices, so it can touch no disk of this machine.
# A disk whose name begins with "inner" is an internal one.
# Call usb_end before $work is removed. A program can plug a disk in too: "$work/usb-disks/plug" NODE DISK.
# shellcheck disable=SC2154 # the script sets work
usb_disks=$work/usb-disks
usb_servers=()
if ! command -v systemd-socket-activate >/dev/null || ! losetup -f >/dev/null; then
    echo "skipped: needs systemd's programs and loop devices"
    exit 77
fi

# A shared mount, so that the nodes see disks come and go. Call it before the lab is up.
usb_begin() {
    mkdir -p "$usb_disks/bin"
    mount --bind --make-shared "$usb_disks" "$usb_disks" || fail "no mount"
    install /dev/stdin "$usb_disks/lsblk" <<'SCRIPT'
#!/bin/bash
cd "$(dirname "$0")/ports" && shopt -s nullglob || exit
for disk in *; do
    /usr/bin/lsblk "$@" "$(readlink "$disk")" |
        jq --arg name "$disk" '.blockdevices[] + {type: "disk", subsystems: "block:scsi:pci", vendor: "Lab ", model: $name,
            serial: $name, tran: (if $name | startswith("inner") then "sata" else "usb" end)}'
done | jq -s '{blockdevices: .}'
SCRIPT
    # Some kernels of build machines read no partition tables, so partx tells them.
    install /dev/stdin "$usb_disks/bin/sfdisk" <<'SCRIPT'
#!/bin/bash
/usr/sbin/sfdisk "$@" && partx --update "${@: -1}"
SCRIPT
    install /dev/stdin "$usb_disks/plug" <<'SCRIPT'
#!/bin/bash
cd "$(dirname "$0")" && device=$(losetup --find --show --partscan "$2.disk") || exit
partx --update "$device" 2>/dev/null
ln -s "$device" "$1/ports/$2" && exec ./shake
SCRIPT
    # The daemon rescans when the kernel's devices change, which they did a moment too early, or not at all while mounted.
    install /dev/stdin "$usb_disks/shake" <<'SCRIPT'
#!/bin/bash
cd "$(dirname "$0")" && truncate -s 1M nothing && losetup --detach "$(losetup --find --show nothing)"
SCRIPT
}
# As ppn-usb.socket does. Unlike real machines, each has another path for /media, unless it takes that of one that stopped.
usb_serve() { # NODE [OTHER]
    local socket=/run/ppn-lab/$LAB/nodes/$1/usb.sock
    mkdir -p "$usb_disks/$1/ports"
    ln -sf ../lsblk "$usb_disks/$1"
    rm -f "$socket"
    systemd-socket-activate --listen="$socket" --accept --inetd -E "PATH=$usb_disks/$1:$usb_disks/bin:$PATH" \
        "$PPN_BIN/ppn-usb" "$usb_disks/${2:-$1}/media/ppn-usb" 2>>"$usb_disks/log" &
    usb_servers+=($!)
    within 10 test -S "$socket" || fail "no socket for ppn-usb: $(cat "$usb_disks/log")"
}
usb_stop() {
    end_jobs "${usb_servers[@]}"
    usb_servers=()
}
usb_new() { truncate -s "$2" "$usb_disks/$1.disk"; }                   # DISK SIZE: it has only zeros
usb_plug() { "$usb_disks/plug" "$1" "$2" || fail "no loop device"; }  # NODE DISK
usb_device() { readlink "$usb_disks/$1/ports/$2"; }                    # NODE DISK
usb_is_free() { [ -z "$(losetup --associated "$usb_disks/$1.disk")" ]; } # DISK
usb_unplug() { # NODE DISK: returns when the node has unmounted it, which is before it removes the mount point
    local device
    device=$(usb_device "$1" "$2")
    rm "$usb_disks/$1/ports/$2"
    losetup --detach "$device"
    "$usb_disks/shake"
    within 60 usb_is_free "$2" || fail "$1 keeps $2 mounted"
}
usb_end() {
    local disk
    usb_stop
    for disk in "$usb_disks"/*.disk; do losetup -nO NAME --associated "$disk" | xargs -r losetup --detach; done
    umount -l "$usb_disks"
}
