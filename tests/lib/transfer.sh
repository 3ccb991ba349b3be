# shellcheck shell=bash
# Sourced after lab.sh: images that are large enough to be interrupted, and what a test asks about their fetch.
# shellcheck disable=SC2154 # lab.sh sets LAB
folder=/run/ppn-lab/$LAB

# A raw disk with random data, a hole as large as that, and one more MiB of data. Sets $sha256.
big_image() { # NODE NAME MIB
    local file=$folder/$2.raw
    halting_disk "$file" 512
    head -c $((($3 << 20) - 512)) /dev/urandom >>"$file"
    head -c 1M /dev/urandom | dd of="$file" bs=1M seek=$((2 * $3)) iflag=fullblock status=none
    on "$1" ppn image add "$file" --name "$2" >/dev/null || fail "image add"
    sha256=$(sha256sum "$file" | cut -c 1-64)
}
part() { echo "$folder/nodes/$1/state/images/$sha256.part"; }
stored() { echo "$folder/nodes/$1/state/images/$sha256.raw"; }
kib() { du -k "$1" | cut -f 1; }
part_has() { [ "$(kib "$(part "$1")")" -ge $(($2 << 10)) ]; } # NODE MIB
sees_image() { on "$1" ppn image ls --json | jq -e --arg n "$2" 'any(.images[]; .name == $n)'; }
# Sets $fetch, the process.
fetch_begins() { # NODE NAME
    within 60 sees_image "$1" "$2" || fail "$1 does not see the image $2"
    on "$1" ppn image fetch "$2" >"$folder/fetch" 2>&1 &
    fetch=$!
}
has_ended() { ! job_runs "$1"; }
fetch_succeeds() { # NODE NAME
    within 120 has_ended "$fetch" || fail "the fetch does not end"
    wait "$fetch" || fail "the fetch failed: $(cat "$folder/fetch")"
    cmp -s "$folder/$2.raw" "$(stored "$1")" || fail "$1 stores another file"
}
fetch_fails() { # PATTERN
    within 120 has_ended "$fetch" || fail "the fetch does not end"
    ! wait "$fetch" || fail "the fetch succeeded"
    grep -qE -- "$1" "$folder/fetch" || fail "the fetch says: $(cat "$folder/fetch")"
}
# What the last pull of this node got over the network, in KiB.
received_kib() { echo $(($(lab logs "$1" | sed -n 's/.*event=transfer-ended .* received=\([0-9]*\).*/\1/p' | tail -n 1) >> 10)); }
damage() { printf damage | dd of="$1" bs=1 seek="$2" conv=notrunc status=none; } # FILE OFFSET
restart() { # NODE [OPTION...]
    lab kill "$1"
    lab start "$@" || fail "$1 does not start"
}
