# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# For the tests of snapshots, after lab.sh. Commands go to n1.

listed() { on n1 ppn snapshots "$1" --json | jq -r '[.snapshots[] | .name + ":" + .guest] | join(" ")'; } # VM
lists() { [ "$(listed "$1")" = "$2" ] || fail "the list of $1 is \"$(listed "$1")\", not \"$2\""; }     # VM LIST
list_is_disk() { # VM DISK
    local in_list in_disk
    in_list=$(on n1 ppn snapshots "$1" --json | jq -c '[.snapshots[] | "ppn-" + .id] | sort')
    in_disk=$(qemu-img info -U --output=json "$2" | jq -c '[.snapshots[]?.name] | sort')
    [ "$in_list" = "$in_disk" ] || fail "the list has $in_list, the disk $in_disk"
}
# Status 3 means leaked clusters, which any killed QEMU may leave.
not_corrupt() { # DISK
    said=$(qemu-img check -U "$1" 2>&1) || [ $? = 3 ] || fail "qemu-img check: $said"
}
