# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh and counter.sh set the variables
# For tests that search for the texts of a guest, after counter.sh and takeover.sh. Guests are reached from the node $asked, or n1.

raw_disk() { # NODE: its state moves to an ext4 in a file
    local state=$lab_folder/nodes/$1/state
    lab stop "$1"
    truncate -s 16G "$work/$1.img"
    mkfs.ext4 -q "$work/$1.img" || fail "mkfs.ext4"
    mv "$state" "$work/$1.old" && mkdir "$state"
    mount -o loop "$work/$1.img" "$state" || { echo "skipped: needs loop devices"; exit 77; }
    small_disks+=("$1")
    cp -a "$work/$1.old/." "$state"
    lab start "$1" || fail "$1 does not start on its raw disk"
}
needle() { echo "$1 $(printf %s "$2" | od -An -v -tx1 | tr -d ' \n')" >>"$work/needles"; } # NAME TEXT
text() { head -c 18 /dev/urandom | base64 | tr '+/' 'xy'; }
in_guest() { on "${asked:-n1}" ppn ssh "$1" "$2"; } # VM COMMAND
answers() { within 300 in_guest "$1" true || fail "no login to $1: $(on "${asked:-n1}" ppn ps)"; }
declare -A written

runs_with_texts() { # VM OPTION...
    local data console
    data=$(text) console=$(text) written[$1]=$(text)
    needle "$1-user-data" "$data"
    needle "$1-console" "$console"
    needle "$1-written" "${written[$1]}"
    ssh-keygen -q -t ed25519 -N '' -f "$work/$1.key"
    needle "$1-ssh-key" "$(cut -d ' ' -f 2 "$work/$1.key.pub" | tail -c 40)"
    printf '#cloud-config\n{"write_files": [{"path": "/tmp/given", "content": "%s"}]}\n' "$data" >"$work/data"
    must_succeed ppn_via n2 run "${run_tiny[@]}" --disk 1G --user root --name "$1" --replica-every 2s \
        --user-data "$work/data" --ssh-key "$work/$1.key.pub" "${@:2}"
    answers "$1"
    [ "$(in_guest "$1" 'cat /tmp/given')" = "$data" ] || fail "$1 did not get its user-data"
    in_guest "$1" "echo $console >/dev/ttyS0; echo ${written[$1]} | dd of=/dev/vda bs=1M seek=500 conv=notrunc,fsync" \
        2>/dev/null || fail "$1 does not write"
    within 30 has_on_console "$1" "$console" || fail "ppn logs $1 lacks the text"
}
has_on_console() { on "${asked:-n1}" ppn logs "$1" | grep -F "$2" >/dev/null; }
still_has_text() { # VM
    answers "$1"
    in_guest "$1" 'dd if=/dev/vda bs=1M skip=500 count=1 2>/dev/null | head -n 1' | contains -F "${written[$1]}" ||
        fail "$1 has lost its text"
}

search() { python3 "$root/tests/lib/search_disks.py" "$work/needles" "$@"; }
