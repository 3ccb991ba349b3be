# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # the script sets work, and lab.sh LAB
# USB devices for the VMs of a lab that is started with --env "PPN_LAB_USB=$work". All machines see the same made-up /sys,
# and a device is a file with its descriptors. Call stop_ppn_usb before $work is removed.
servers=()
devices=$work/sys/bus/usb/devices address=1
mkdir -p "$devices" "$work/nodes/dev/bus/usb/001" "$work/dev"
plug_device() { # PORT VENDOR:PRODUCT NAME [FILE=TEXT...]
    local folder=$work/new pair
    for pair in busnum=1 "devnum=$((++address))" "idVendor=${2%:*}" "idProduct=${2#*:}" "product=$3" "${@:4}"; do
        install -D -m 644 /dev/stdin "$folder/${pair%%=*}" <<<"${pair#*=}"
    done
    # The descriptors of a device, its configuration and its interface.
    printf '\x12\1\0\2\0\0\0\x40\x29\5\1\0\0\1\0\0\0\1\x09\2\x12\0\1\1\0\x80\x32\x09\4\0\0\0\xff\0\0\0' \
        >"$work/dev/bus/usb/001/$(printf %03d $address)"
    mv "$folder" "$devices/$1"
}
unplug() { mv "$devices/$1" "$work/gone-$address-$1"; } # PORT

start_ppn_usb() { # NODE...
    local node detached
    # libusb treats a file as a device if its path begins with /dev/bus/usb. In a detached mount, paths begin at that mount.
    mount --bind "$work/nodes" "$work/nodes" && exec {detached}<"$work/nodes" && umount -l "$work/nodes" || fail "no mount"
    ln -s "/proc/$$/fd/$detached/dev/bus" "$work/dev/bus"
    for node; do
        systemd-socket-activate --listen="/run/ppn-lab/$LAB/nodes/$node/usb.sock" --accept --inetd \
            -E "PATH=$PATH" -E PPN_LAB=1 -E "PPN_LAB_USB=$work" "$PPN_BIN/ppn-usb" "$work/media" 2>>"$work/log" &
        servers+=($!)
        within 10 test -S "/run/ppn-lab/$LAB/nodes/$node/usb.sock" || fail "no socket for ppn-usb: $(cat "$work/log")"
    done
}
stop_ppn_usb() { end_jobs "${servers[@]}"; }

# The addresses of the devices that QEMUs have open.
opened() {
    local pid
    for pid in $(ip netns pids "ppn-$LAB-$1"); do readlink "/proc/$pid/fd/"*; done | sed -n 's,^/dev/bus/usb/001/0*,,p' | sort -n | xargs
}
has_open() { [ "$(opened "$1")" = "$2" ]; }
holds() { within 20 has_open "$@" || fail "$1 has the devices \"$(opened "$1")\" open, not \"$2\""; } # NODE ADDRESSES
