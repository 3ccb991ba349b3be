# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # os.sh sets $work and $root
# A guest reads from a USB disk of its machine, through the real kernel, units and sandboxes.

usb_plug_stick() { # ID PORT SERIAL: with the content of $work/ID.raw
    screen command blockdev-add "{\"driver\": \"file\", \"node-name\": \"$1\", \"filename\": \"$work/$1.raw\"}" &&
        screen command device_add "{\"driver\": \"usb-storage\", \"id\": \"$1\", \"drive\": \"$1\", \"port\": \"$2\", \"serial\": \"$3\"}" ||
        fail "$1 is not plugged in"
}
usb_pull() { screen command device_del "{\"id\": \"$1\"}" || fail "$1 is not pulled"; } # ID
usb_listed() { on n1 ppn usb-devices attic --json | jq -e ".devices[] | select($1)"; }  # CONDITION
usb_state_is() { vms n1 | jq -e --arg s "$1" '.vms[] | select(.name == "reader") | .usb_devices[0].state == $s'; }
usb_has_printed() { on n1 ppn logs reader | contains -aF "[$1]"; }
# A key resets the guest. SeaBIOS may give up on a device while the emulated machine starves, so it gets several.
usb_guest_reads() { # MARKER
    local try
    await "the guest has its device: $1" usb_state_is attached
    for try in 1 2 3 4 5; do
        { printf x && sleep 5; } | on n1 timeout 20 ppn console reader >/dev/null 2>&1
        within $((10 * try)) seldom usb_has_printed "$1" && return
    done
    fail "the guest does not read $1: $(on n1 ppn logs reader | tail -n 5; inside 'cat /var/lib/ppn/vms/*/qemu.log')"
}

laptop_usb() {
    local name
    as --32 -o "$work/reader.o" "$root/tests/lib/usb_reader.s" &&
        ld -m elf_i386 -e 0x7c00 -Ttext 0x7c00 --oformat binary -o "$work/reader.raw" "$work/reader.o" || fail "no guest"
    for name in licence1 licence2; do printf %s $name >"$work/$name.raw"; done
    truncate -s 8M "$work"/{reader,licence1,licence2,photos}.raw && mkfs.ext4 -q "$work/photos.raw" || fail "no disks"
    on n1 ppn image add "$work/reader.raw" --name reader >/dev/null 2>&1 || fail "image add"
    usb_plug_stick licence1 1 LICENCE
    usb_plug_stick photos 2 PHOTOS
    screen command device_add '{"driver": "usb-kbd", "id": "usb-keys", "port": "3"}' || fail "no keyboard"
    run_vm reader attic reader --memory 64M --disk 128M --allow-emulation --no-replica

    say "the keyboard and a mounted disk stay with the machine"
    await "the disk can be mounted" inside 'mkdir -p /run/photos && mount /dev/disk/by-id/usb-*PHOTOS-0:0 /run/photos'
    await "the keyboard is listed" usb_listed '.name | test("Keyboard")'
    refuses 'keyboard of the machine' on n1 ppn attach reader keyboard || fail "the keyboard: $(on n1 ppn usb-devices attic)"
    refuses 'disk that the machine uses' on n1 ppn attach reader PHOTOS || fail "the disk: $(on n1 ppn usb-devices attic)"
    inside 'umount /run/photos' || fail "the disk stays mounted"
    usb_pull photos
    usb_pull usb-keys

    say "a guest reads from its device"
    await "the stick is free" usb_listed '.serial == "LICENCE" and .refusal == null'
    patiently on n1 ppn attach reader LICENCE || fail "ppn attach"
    patiently on n1 ppn stop reader --grace 1s && patiently on n1 ppn start reader || fail "no restart"
    usb_guest_reads licence1

    say "and again, after it was pulled and put into another port"
    usb_pull licence1
    await "the device is missed" usb_state_is unplugged
    on n1 ppn status --json | jq -e 'any(.problems[]; .code == "usb-missing")' >/dev/null || fail "Home does not say so"
    usb_plug_stick licence2 2 LICENCE
    usb_guest_reads licence2

    say "the machine's driver gets it back, also from a QEMU that was killed"
    inside '! test -e /dev/disk/by-id/usb-*LICENCE-0:0' || fail "the machine has the disk beside the guest"
    patiently on n1 ppn kill reader || fail "ppn kill"
    await "the machine has the disk" inside 'test -e /dev/disk/by-id/usb-*LICENCE-0:0'
    patiently on n1 ppn detach reader && patiently on n1 ppn rm reader || fail "the VM stays"
    usb_pull licence2
}
