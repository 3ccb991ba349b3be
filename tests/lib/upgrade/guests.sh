# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2317 # the libraries set the variables, and within calls functions
# After shop.sh: VMs with the settings and histories that the other steps do not have. The schedule backs up none of them.
#   diary   on n3, whose state has gone back in time. Its newer state is on n1.
#   web     on n2: a Linux guest that reaches only a printer, and fails over automatically
#   vault   on n2: encrypted, with a snapshot and an export
#   pc      on n1: a Windows VM on a VLAN, with I/O limits
#   spare   in the trash of n1: UEFI
# shellcheck source=tests/lib/rewind.sh
. "$root/tests/lib/rewind.sh"
# shellcheck source=tests/lib/firewall.sh
. "$root/tests/lib/firewall.sh"
# shellcheck source=tests/lib/balloon.sh
. "$root/tests/lib/balloon.sh"
# shellcheck source=tests/lib/encryption.sh
. "$root/tests/lib/encryption.sh"

guests_inventory() { # NODE
    stored "$1" vms 'memory_bytes disk_bytes vcpus group restart no_backup firmware tpm encrypted smbios_uuid
        restart_elsewhere has_keepers priority min_memory_bytes outbound outbound_router outbound_state no_internet
        io_limit_bytes_per_s iops_limit vlan lan_vlan lan_mac windows virtio vmgenid ssd cpu_type cpu_profile' ps
    stored "$1" vms 'id node firmware' trash
    stored "$1" snapshots 'id created_unix_ms' snapshots vault
    stored "$1" nodes 'opens helper' encryption
    stored "$1" nodes vlans nodes
    query "$1" status --json | jq -c '[.problems[] | select(.code | IN("disk-rewound", "vm-missing", "vm-diverged")) | .subject.name]'
}

# n3 must not have other VMs or replicas yet, because it would lose them.
create_diary() {
    say "a machine goes back in time, and its VM's newer state is kept"
    create_on_monday n3 diary n1
    old backup diary --off
    save_state n3
    write_on_friday n3 diary
    restore_state n3
    must_have_problem n1 disk-rewound diary
}

create_web() {
    say "it creates a VM with outbound rules, a minimum memory and automatic failover"
    mkdir "$office/pages" && echo hello >"$office/pages/index.html"
    serves_pages n8 9100 631
    must_succeed old_ppn n2 image add "$release/images/tiny.qcow2" --name tiny
    old run "${run_tiny[@]}" --name web --node n2 --disk 256M --group office --no-internet --outbound "$printer:9100" \
        --min-memory 128M --priority 20 --replica-on n3 --replica-every 1h --restart-elsewhere
    old backup web --off
}

# Other steps can run while its guest boots.
fill_web() {
    log_in n1 web
    guest_says '^0$' 'echo tuesday >/disk/data && sync && httpd -p 8000 -h /disk; echo $?' || fail "web has no server"
    log_out
    balloon_is n1 web ready
    old protect web
    within 120 vm_field_matches n1 web has_keepers true || fail "web has no voters: $(query n1 show web)"
    web_hardware=$(hardware_of n2 web)
}

create_vault() {
    say "it creates an encrypted VM with a snapshot and an export"
    encryption_on n1
    old run "${run_sector[@]}" --name vault --node n2 --encrypt --replica-on n3 --replica-every 1h
    old backup vault --off
    old change vault --no-node
    sector_writes n1 vault 0 snapshot
    in_snapshot=$markers
    old snapshot vault first
    sector_writes n1 vault 0 exported
    in_export=$markers
    old export vault "$work/vault.ppnvm"
    sector_writes n1 vault 0 topmost_
    in_vault=$markers
    old protect vault
}

# n1 needs a cable.
create_pc() {
    say "it creates a Windows VM on a VLAN with I/O limits, and puts a UEFI VM in the trash"
    assemble_guest "$work/burst.raw" burst_guest.s
    old image add "$work/burst.raw" --name burst
    old vlans n1 --add 20
    old run burst --name pc --memory 32M --disk 16M --cpus 1 --allow-emulation --no-replica --windows --bios --prepare-virtio \
        --cpu-type IvyBridge --cpu-profile windows --vlan 20 --priority 50 --io-limit 20M --iops-limit 10
    old backup pc --off
    pc_must_be_limited
    pc_hardware=$(hardware_of n1 pc)

    old run burst --name spare --node n1 --memory 128M --disk 16M --allow-emulation --no-replica --uefi
    old backup spare --off
    old kill spare
    within 60 vm_is n1 spare stopped || fail "spare does not stop"
    old rm spare --yes
}

# A guest notices every change of these options. Its generation ID is among them.
hardware_of() { # NODE VM
    tr '\0' '\n' <"/proc/$(qemu_of "$1" "$2")/cmdline" |
        sed -n '/^-\(cpu\|device\|global\|smbios\|rtc\|uuid\)$/ {n; s/drive=[^,]*//; p}' | grep .
}
must_have_hardware() { # NODE VM EXPECTED
    said=$(diff <(echo "$3") <(hardware_of "$1" "$2")) || fail "$2 has other hardware: $said"
}

# A burst of 12 requests needs a second at 10 operations per second. A busy machine only adds to that.
pc_is_limited() { [ "$(cd "$(vm_folder n1 pc)" && python3 "$root/tests/lib/burst.py" 1 1)" -ge 700 ]; }
pc_must_be_limited() { within 30 pc_is_limited && within 30 pc_is_limited || fail "pc has no I/O limit: $(query n1 show pc)"; }

web_must_be_confined() {
    log_in n1 web
    guest_says '^tuesday$' 'cat /disk/data' || fail "the disk of web has \"$answer\""
    must_reach "$printer:9100"
    must_not_reach "$printer:631"
    must_not_reach "$mirror:80"
    log_out
}

vault_must_move_live() { # NODE
    within 60 ppn_via n1 move vault "$1" || fail "the move: $(cat "$work/said")"
    is_running_on "$1" vault
    grep -qxze -incoming "/proc/$(qemu_of "$1" vault)/cmdline" || fail "vault was restarted"
    sector_has n1 vault "$in_vault"
}

guests_must_recover() {
    say "the Windows VM restarts with its devices, its VLAN and its limits"
    old kill pc
    within 60 vm_is n1 pc stopped || fail "pc does not stop"
    old start pc
    pc_must_be_limited
    must_have_hardware n1 pc "$pc_hardware"
    must_fail_with 'n3.*does not carry VLAN 20' old_ppn n1 move pc n3

    say "the snapshot, the export, the trash and the newer state have their data"
    old revert vault first
    sector_has n1 vault "$in_snapshot"
    old import "$work/vault.ppnvm" --name imported --node n1 --allow-emulation
    sector_has n1 imported "$in_export"
    old rm imported --purge --yes

    old trash restore spare
    old start spare
    within 60 vm_is n1 spare running || within 1 vm_is n1 spare booting || fail "spare does not start: $(query n1 show spare)"
    old rm spare --purge --yes

    must_have_problem n1 disk-rewound diary
    sector_has n1 diary "$monday"
    follow_step n1 next --yes
    sector_has n1 diary "$friday"
}

# After n2 has been switched off.
guests_must_fail_over() {
    say "the replicas that $from began start with their settings"
    old takeover n2 vault --yes
    sector_has n1 vault "$in_snapshot"
    is_running_on n3 web
    web_must_be_confined
    must_have_hardware n3 web "$web_hardware"
}
