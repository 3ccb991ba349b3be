# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets root
# After lab.sh, for the tests of a member that runs no VMs.
# shellcheck source=tests/lib/counter.sh
. "$root/tests/lib/counter.sh"
# shellcheck source=tests/lib/takeover.sh
. "$root/tests/lib/takeover.sh"
# shellcheck source=tests/lib/sector.sh
. "$root/tests/lib/sector.sh"
guard=patiently

answers() { on "$1" ppn "${@:3}" --json 2>/dev/null >"$work/said"; jq -es "last | $2" "$work/said"; } # FROM CONDITION ARGUMENT...
comes_to_answer() { within 120 answers "$@" || fail "ppn ${*:3} on $1 has not $2: $(cat "$work/said")"; }
ppn_prints() { asks "${@:2}"; has_said "$1"; } # PATTERN FROM ARGUMENT...
comes_to_say() { within 120 ppn_prints "$@" || must_say "$1"; }

# The daemon asks uname for the architecture, and setarch changes that answer. The package for arm64 brings neither
# OVMF nor QEMU's emulator, so both are hidden.
start_without_vms() { # NODE
    # shellcheck disable=SC2016 # for the inner shell
    unshare --mount sh -ec 'mount -t tmpfs none /usr/share/OVMF; mount --bind /dev/null /usr/bin/qemu-system-x86_64; exec "$@"' - \
        setarch i686 "$root/tools/lab" start "$1" || fail "$1 does not start"
    comes_to_answer n1 "any(.nodes[]; .name == \"$1\" and .arch == \"i686\" and .state == \"alive\")" nodes
}
switch_off() { # NODE OBSERVER...
    local observer
    lab off "$1"
    for observer in "${@:2}"; do within 120 node_is_lost "$observer" "$1" || fail "$observer does not miss $1"; done
}
