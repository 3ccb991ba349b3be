# shellcheck shell=bash disable=SC2034
# For the tests of "ppn image add FILE": one node, and a work folder as the current one.
# shellcheck source=tests/lib/lab.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../lib/lab.sh"

up 1
work=$(mktemp -d /var/tmp/ppn-formats.XXXXXX)
clean() {
    local status=$?
    ! mountpoint -q "$work/small" || umount -l "$work/small"
    rm -rf "$work"
    return $status
}
trap 'clean; leave' EXIT
mkdir "$work/tmp" "$work/small"
cd "$work" || exit 1
store=/run/ppn-lab/$LAB/nodes/n1/state/images
export PPN_SOCKET=/run/ppn-lab/$LAB/nodes/n1/ppn.sock TMPDIR=$work/tmp
ppn() { "$PPN_BIN/ppn" "$@"; }
field() { # IMAGE FIELD...
    ppn image ls --json | jq -r --arg n "$1" --arg f "${*:2}" '.images[] | select(.name == $n) | [.[$f | split(" ")[]]] | @tsv'
}
stored() { echo "$store/$(field "$1" sha256)".*; }
sum() { sha256sum "$1" | cut -d ' ' -f 1; }
write_samples() { python3 "$root/tests/system/image/lib/formats.py" || fail "cannot write the samples"; }
equal() { # FILE [OPTION...]: sets $said, $id and $firmware
    said=$(ppn image add "$@" --name x 2>&1) || fail "$1: $said"
    read -r id format firmware <<<"$(field x sha256 format firmware)"
    qemu-img compare -q -f raw -F "$format" "${original:-disk.raw}" "$store/$id".* || fail "$1 is another disk"
    ppn image rm x >/dev/null || fail "image rm"
}
refused() { # PATTERN FILE [OPTION...]
    said=$(ppn image add "${@:2}" --name x 2>&1)
    [[ $? = 1 && $said =~ $1 ]] || fail "$2 is not refused with '$1': $said"
}
