# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154,SC2317 # the libraries set the variables, and within calls functions
# The parts of offline.sh in which today's daemons continue what the release began.
lab_folder=$work
# shellcheck source=tests/lib/protect.sh
. "$root/tests/lib/protect.sh"

vm_folder() { echo "$lab_folder/nodes/$(vm_field "$1" "$2" node)/state/vms/$(vm_field "$1" "$2" id)"; } # FROM VM
guest_of() { # VM: its QEMU process
    local id pid
    id=$(vm_field n1 "$1" id) || return
    for pid in $(guests); do ! grep -qsF "$id" "/proc/$pid/cmdline" || echo "$pid"; done
}

# ---- since 0.2.0: "site" serves a file on n2, and n5 is the phone of write_vms ----

write_access() {
    say "it publishes a port of a Linux guest, and the phone connects"
    pool image add "$release/images/tiny.qcow2" --name tiny
    pool run "${run_tiny[@]}" --name site --node n2 --wait-ready
    within 90 on n1 ppn ssh site 'echo welcome >/disk/data && httpd -p 8000 -h /disk' || fail "no login"
    pool publish site 8081:8000 --on n1
    connect_phone n5
    site_must_answer
}
site_must_answer() {
    local address
    address=$(vm_field n1 site ipv4) || fail "site has no address"
    within 60 serves n5 10.99.0.1:8081/data welcome || fail "the published port does not answer"
    within 120 serves n5 "${address%/*}:8000/data" welcome || fail "the phone does not reach site"
}
check_access() {
    say "the published port answers, and the phone connects with its old settings"
    site_must_answer
    pool kill site
}

# ---- since 0.3.0: "archive" and the encrypted "safe" run on n2, and n1 has their replicas and backups ----

data_mib=16
traffic_bytes() { awk '$1 == "eth0:" { print $2 + $10 }' "/proc/$(daemon_of n2)/net/dev"; }
backup_bytes() { du -bs "${backups#*:}" | cut -f 1; }
must_be_small() { # WHAT BYTES
    echo "$1: $2 bytes"
    (($2 < data_mib << 20)) || fail "$1: that is as much as the data of a VM"
}

write_increments() {
    local vm
    say "it replicates and backs up two VMs with $data_mib MiB of data"
    for vm in archive safe; do
        pool run "${run_sector[@]}" --name $vm --node n2 --no-copy
        pool kill $vm
        must_become $vm stopped
        head -c ${data_mib}M /dev/urandom >"$work/data"
        must_succeed qemu-io -c "write -s $work/data 100M ${data_mib}M" "$(vm_folder n1 $vm)/disk.qcow2"
        # Now and then qemu-img cannot time its key derivation, and 0.3.0 gives up at that.
        [ $vm != safe ] || within 60 on n1 ppn encrypt safe --yes || pool encrypt safe --yes
        pool start $vm
        writes $vm released
        pool protect $vm --on n1 --every 1h
        pool backup $vm --to "$backups" --system-disk --yes
    done
}
# The count begins before the upgrade, because a daemon may send a replica without being asked.
begin_increments() { traffic_before=$(traffic_bytes) backups_before=$(backup_bytes); }
check_increments() {
    local vm
    say "the next replica updates and backups have only the changes"
    for vm in archive safe; do
        writes $vm "${vm:0:4}-new"
        pool protect $vm
        replica_equals n1 $vm n1 || fail "the replica of $vm differs"
        pool backup $vm
    done
    must_be_small "sent" $(($(traffic_bytes) - traffic_before))
    must_be_small "added to the backups" $(($(backup_bytes) - backups_before))

    for vm in archive safe; do
        pool restore $vm --name $vm-restored --node n1 --stopped
        must_become $vm-restored stopped
        compare_disks -q "$(vm_folder n1 $vm)/disk.qcow2" "$(vm_folder n1 $vm-restored)/disk.qcow2" ||
            fail "the backup of $vm differs"
        pool kill $vm
    done
}

# ---- since 0.3.0: "deaf" ignores the power button, so its restart waits for a minute ----

write_task() {
    halting_disk "$work/deaf.raw" 1M
    # PPN does not wait for a guest that has never written, so this one has the BIOS write sector 2 before it halts.
    printf '\xb8\x01\x03\xb9\x02\x00\x30\xf6\xbb\x00\x7c\xcd\x13\xfa\xf4\xeb\xfd' |
        dd of="$work/deaf.raw" conv=notrunc status=none
    pool image add "$work/deaf.raw" --name deaf
    pool run deaf --memory 64M --disk 128M --allow-emulation --name deaf --node n1 --no-copy
    must_become deaf running
}
# n1 stops first, long before the minute is over.
begin_task() {
    say "it begins a restart"
    deaf_pid=$(guest_of deaf)
    task=$(query n1 restart deaf --detach) || fail "no restart"
    stays 3 shows '.task.state == "running"' tasks "$task" || fail "the restart does not wait: $(query n1 tasks)"
}
check_task() {
    say "the unfinished restart resumes and finishes"
    pool tasks wait "$task"
    must_become deaf running
    [[ -n $deaf_pid && $(guest_of deaf) != "$deaf_pid" ]] || fail "deaf has not restarted"
    pool kill deaf
}

# ---- since 0.3.0: "till" runs on n3 and has its replica on n2, so n1 is the witness ----

write_voters() {
    say "it creates a VM with automatic failover"
    pool run "${run_sector[@]}" --name till --node n3 --no-copy
    writes till receipts
    pool protect till --on n2 --every 1h --restart-elsewhere
    must_have_voters
}
must_have_voters() { within 120 vm_field n3 till has_keepers || fail "till has no voters: $(query n3 show till)"; }
list_voters() { stored "$1" vms restart_elsewhere ps; } # NODE
check_voters() {
    say "the VM fails over automatically"
    must_have_voters
    lab off n3
    within 240 vm_is n1 till running n2 || fail "till does not fail over: $(query n1 show till)"
    must_have till receipts
    lab start n3 || fail "n3 does not start"
    within 120 all_are_alive || fail "n3 does not return"
    pool kill till
}

# ---- since 0.3.0: "pc" has the virtual hardware for Windows ----

# The names of QEMU's block nodes are not visible to the guest.
hardware_of() { # VM
    tr '\0' '\n' <"/proc/$(guest_of "$1")/cmdline" |
        sed -n '/^-\(device\|global\|smbios\|rtc\)$/ {n; s/drive=[^,]*//; p}'
}
write_windows() {
    say "it creates a Windows VM"
    pool run "${run_sector[@]}" --windows --bios --no-tpm --cpus 1 --name pc --node n1 --no-copy
    writes pc registry
    hardware_of pc >"$work/hardware"
    grep -q '^ide-hd' "$work/hardware" && grep -q '^e1000e' "$work/hardware" || fail "pc has: $(cat "$work/hardware")"
}
check_windows() {
    local old_pid
    say "the Windows VM keeps its virtual hardware after a restart"
    old_pid=$(guest_of pc)
    pool restart pc
    must_have pc registry
    [ "$(guest_of pc)" != "$old_pid" ] || fail "pc has not restarted"
    hardware_of pc | diff "$work/hardware" - || fail "the hardware of pc has changed"
    pool kill pc
}

# ---- since 0.4.0, which stores the settings after the first 1,024 under other keys ----

# A removed person keeps a setting. As the first part, it puts the settings of all others beyond the limit.
write_many_settings() {
    local to_n1=(-s --noproxy '*' --unix-socket "$work/nodes/n1/ppn.sock") adds=() number ids
    say "it stores 1,024 settings"
    # One curl makes many requests, because 2,000 runs of ppn are slow.
    for number in {1..128}; do
        adds+=(--next "${to_n1[@]}" --json "{\"name\":\"p$number\"}" http://localhost/v1/people)
    done
    for _ in {1..8}; do
        ids=$(curl "${adds[@]:1}" | jq -r '.person.id // empty' | paste -sd ,)
        must_succeed curl "${to_n1[@]}" --fail -X DELETE "http://localhost/v1/people/{$ids}"
    done
    pool person add carl
    grep -rqF 'shared:~' "$work/nodes/n1/state" || fail "no setting is stored beyond the limit"
}
check_many_settings() {
    say "the store takes more settings"
    pool person add dora
    within 60 prints dora query n2 people || fail "n2 does not learn of dora: $(query n2 people)"
    must_print carl query n2 people
}
