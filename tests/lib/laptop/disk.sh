# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # os.sh sets $work
# For machines/os-two-disks: the system goes onto LAPTOP-1 and the VMs onto LAPTOP-2, which is then away for one boot.

install_on_two_disks() {
    answer 'Erase disk 2 and install' 2 # the larger disk is the first
    answer 'The number of the disk for the VMs' $'1\n'
    answer 'Type the word' $'erase\n'
    answer 'Erase disk 1, for the VMs' $'erase\n'
    await_screen 'Remove the stick'
    unplug_stick
    screen keys ret
}

home_has() { on n1 ppn status --json | jq -e --arg code "$1" ".problems[] | select(.code == \$code) | ${2:-true}"; } # CODE [FILTER]
home_lacks() { on n1 ppn status --json | jq -e --arg code "$1" 'all(.problems[]; .code != $code)'; }                  # CODE

two_disks_story() {
    local id
    say "the stick puts the VMs onto the second disk"
    install_on_two_disks
    step_s=600 await_member
    id=$(os_node .id)
    os_node '.disk_total_bytes > 10e9' >/dev/null || fail "the VMs have the small disk: $(os_node .)"
    run_books attic --replica-on n1
    patiently on n1 ppn protect books || fail "no replica"
    inside 'findmnt -no SOURCE -T /var/lib/ppn/vms/*/disk.qcow2' | contains /dev/mapper/vms || fail "books is not on the second disk"
    [ "$(blkid -p -O 1M -o value -s TYPE "$work/other.raw")" != ext4 ] || fail "the second disk is not encrypted"
    on n1 ppn usb --json | jq -e '.internal_disks == []' >/dev/null || fail "a disk in use is offered for backups"
    await "it can tell the pool of a missing disk" inside 'test -e /var/lib/ppn-os/wrapped && sync'

    say "without that disk, Home names it, and nothing is recreated"
    cut_power
    await_gone
    mv "$work/other.raw" "$work/away"
    power_on
    await "Home names the disk" home_has disk-missing '.text | test("attic.*LAPTOP-2")'
    await_screen 'serial number LAPTOP-2'
    await "Home offers the copy" home_has takeover
    # shellcheck disable=SC2016 # for the machine's shell
    inside '[ -z "$(ls -A /var/lib/ppn)" ] && ! mkdir /var/lib/ppn/new && ! systemctl is-active ppn-node' >/dev/null 2>&1 ||
        fail "a state can be made without the disk"
    home_lacks disk-locked >/dev/null || fail "the pool misreads it: $(on n1 ppn status)"

    say "with the disk, all is as before"
    cut_power
    mv "$work/away" "$work/other.raw"
    power_on
    await_member
    [ "$(os_node .id)" = "$id" ] || fail "attic has another identity"
    await "books runs" vm_is n1 books running attic
    await "the problem is gone" home_lacks disk-missing
}
