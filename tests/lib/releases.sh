# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# For tests that begin with the programs of an earlier release, instead of lab.sh.
# shellcheck source=tests/lib/lab.sh
. "$(dirname "${BASH_SOURCE[0]}")/lab.sh"

work=/run/ppn-lab/$LAB
export XDG_RUNTIME_DIR=$work

# Sets $release to its folder. The lab then saves no answers, because openapi.yaml describes only this release's.
need_release() { # VERSION
    unset PPN_LAB_ANSWERS
    release=$("$root/tools/build-release" "$1")
    case $? in
    0) ;;
    77) echo "skipped: THE UPGRADE FROM $1 IS NOT TESTED without the git history" && exit 77 ;;
    *) fail "release $1 does not build" ;;
    esac
}

# Commands, and daemons that start from now on, are those of this folder.
use_programs() { # FOLDER
    local program
    for program in ppn ppn-node ppn-probe-kvm ppn-relay; do ln -sfn "$(realpath "$1/$program")" "/run/ppn-lab/$LAB/bin/$program"; done
}

must_run_daemon() { [ "/proc/$(daemon_of "$1")/exe" -ef "$2/ppn-node" ] || fail "$1 does not run the daemon in $2"; } # NODE FOLDER
# The node's guests keep running.
upgrade_daemon() { # NODE
    must_run_daemon "$1" "$release/bin"
    lab stop "$1"
    use_programs "$PPN_BIN"
    lab start "$1" || fail "$1 does not start with the state of the earlier release"
    must_run_daemon "$1" "$PPN_BIN"
}

# All daemons stop before the first one of today starts. The guests keep running.
upgrade_all_daemons() {
    local node all
    mapfile -t all < <(seq -f 'n%g' "$nodes")
    for node in "${all[@]}"; do must_run_daemon "$node" "$release/bin" && lab stop "$node"; done
    use_programs "$PPN_BIN"
    for node in "${all[@]}"; do
        lab start "$node" || fail "$node does not start with the state of the earlier release"
        must_run_daemon "$node" "$PPN_BIN"
    done
}
# From now on, old_ppn and its like run today's ppn, because that of a release before 0.6.0 need not work with this one.
retire_old_ppn() { mkdir "$work/today" && ln -s "$PPN_BIN" "$work/today/bin" && release=$work/today; }

old_ppn() { on "$1" "$release/bin/ppn" "${@:2}"; } # NODE ARGUMENT...
quietly() { "$@" >"$work/said" 2>&1 || fail "$*: $(cat "$work/said")"; }

# One more machine of the lab becomes the device whose settings are in $work/phone.conf.
connect_phone() { # MACHINE
    local item
    lab plug "$1" >/dev/null || fail "plug"
    quietly on "$1" wireguard-go phone
    grep -v '^Address\|^DNS' "$work/phone.conf" | on "$1" wg setconf phone /dev/stdin || fail "wg setconf"
    on "$1" ip link set phone mtu 1420 up
    while read -r item; do on "$1" ip address add "$item" dev phone; done < <(phone_setting Address)
    while read -r item; do on "$1" ip route replace "$item" dev phone; done < <(phone_setting AllowedIPs)
}
phone_setting() { sed -n "s/^$1 = //p" "$work/phone.conf" | tr -s ', ' '\n'; }

# Namespaces with n1 as the founder. 0.1.0 does not have the options that `lab up` gives to a founder.
found_with_010() { # NODES
    up "$1" --no-nodes --kvm none --env "PPN_RELEASE=$release"
    use_programs "$release/bin"
    ln -sfn "$root/tests/lib/ppn-node-0.1.0.sh" "$work/bin/ppn-node"
    lab start n1 --found old || fail "the release does not start"
}

rejoin() { on "$1" ppn-node --rejoin --state-dir "$work/nodes/$1/state"; } # NODE
serves() { [ "$(on "$1" curl -s --noproxy '*' -m 5 "http://$2")" = "$3" ]; } # NODE URL TEXT

qemu_pids() {
    local node pid
    for node in $(seq -f 'n%g' "$nodes"); do
        for pid in $(ip netns pids "ppn-$LAB-$node"); do
            ! grep -qs '^qemu-system' "/proc/$pid/comm" || echo "$pid"
        done
    done | sort
}

shut_down() { # NODE NAME
    on "$1" ppn stop "$2" >/dev/null || fail "stop $2"
    within 120 vm_is "$1" "$2" stopped || fail "$2 does not stop"
}

interface() { python3 "$root/tests/lib/interface.py" "$1" "$2" "/run/ppn-lab/$LAB/nodes/n1/ppn.sock"; } # SOURCE BIN
# An answer may have a field only for a moment, as during a replica's update. So the release must give it twice,
# and today's version once.
remember_interface() {
    local n
    for n in 1 2; do interface "$release/source" "$release/bin" >"$work/interface.$n" || fail "interface.py"; done
    LC_ALL=C comm -12 "$work"/interface.{1,2} >"$work/interface"
}
# Leaves out what the release's manual does not teach, such as deprecated fields and the older names of options.
forget_untaught_interface() { # [ITEM TO KEEP...]
    python3 "$root/tests/lib/upgrade/taught.py" "$release/source" <"$work/interface" >"$work/taught" || fail "taught.py"
    printf '%s\n' "$@" | LC_ALL=C sort -u - "$work/taught" | grep . >"$work/interface"
}
gone_from_interface() {
    interface "$root" "$PPN_BIN" >>"$work/interface.today"
    LC_ALL=C sort -u "$work/interface.today" | LC_ALL=C comm -23 "$work/interface" -
}
nothing_is_gone() { [ -z "$(gone_from_interface)" ]; }
keeps_interface() { within 30 nothing_is_gone || fail "gone from the interface: $(gone_from_interface)"; }
