# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Makes nodes of the lab look like machines of PPN OS. After move.sh.
# shellcheck disable=SC2154 # the test sets root, work and lab_folder
# shellcheck source=tests/lib/os-release.sh
. "$root/tests/lib/os-release.sh"
manifest() { printf '%s\n' format=1 version=0.4.0 "built=$1" "packages=$(($(date +%s) - 3 * 86400))"; } # BUILT
make_release() { manifest "$2" | pack_release "$work" "$1" 3000; } # NAME BUILT: prints its hash
# The stand-in for their slots runs in the namespace of the switch, so that it ends with the lab.
serve_slots() {
    : >"$work/slots"
    ip netns exec "ppn-$LAB-switch" python3 "$root/tests/lib/slot_server.py" "$work/slots" "$lab_folder"/nodes/*/ppn-os &
    disown
}
run_ppn_os() { # NODE...
    local node
    for node; do
        may_reboot "$node"
        mkdir "$lab_folder/nodes/$node/ppn-os"
        { manifest 100 && printf 'sha256=%064d\n' 1; } >"$lab_folder/nodes/$node/ppn-os/release"
        lab stop "$node" && lab start "$node" || fail "$node does not restart"
    done
    serve_slots
}
asked() { cat "$work/slots"; }
asker() { (cd "$lab_folder/nodes" && compgen -G '*/reboot/now' | cut -d / -f 1 | grep .); }
# Reboots the machine that asks for it, and names it in $node.
next_reboots() { # boots|hangs
    within 120 asker >/dev/null || fail "nobody reboots: $(on n1 ppn upgrade)"
    node=$(asker)
    local folder=$lab_folder/nodes/$node
    [[ $node = n? && -e $folder/ppn-os/once ]] || fail "$node reboots, after: $(asked)"
    vm_is n1 web running "$node" >/dev/null && fail "web is still on $node"
    lab off "$node" || fail "$node does not go off"
    [ "$1" = hangs ] || { cp "$folder/ppn-os/once" "$folder/ppn-os/release" && : >"$folder/ppn-os/trial"; }
    rm "$folder/reboot/now" "$folder/ppn-os/once"
    cat /proc/sys/kernel/random/uuid >"$folder/boot_id"
    lab start "$node"
}
