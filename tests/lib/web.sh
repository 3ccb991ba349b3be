# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# For the tests with a browser, after lab.sh. The browser and `ppn web` run in a namespace that reaches only the lab.
# shellcheck disable=SC2154 # lab.sh sets root
work=$(mktemp -d)
desk=ppn-$LAB-desk
# A test that fails leaves the nodes' whole logs here, and a picture of each open tab. With PPN_TRACE=1, which a long
# run sets, it also leaves their traces.
export PPN_FAILURE_FOLDER=${PPN_BIN%/*}/failures/${0##*/}-$LAB
keep_logs() {
    local node
    mkdir -p "$PPN_FAILURE_FOLDER"
    for node in $(seq -f 'n%g' "${nodes:-0}"); do "$root/tools/lab" logs "$node" >"$PPN_FAILURE_FOLDER/$node.log" 2>&1; done
    echo "Logs and traces are in $PPN_FAILURE_FOLDER. To open a trace, in web/: npx playwright-core show-trace FILE"
}
web_end() {
    local code=$? pids
    [[ $code = 0 || $code = 77 ]] || keep_logs
    mapfile -t pids < <(ip netns pids "$desk" 2>/dev/null)
    [ ${#pids[@]} = 0 ] || kill "${pids[@]}" 2>/dev/null
    ip netns del "$desk" 2>/dev/null
    [[ $code != 1 || ! -e /run/ppn-lab/$LAB ]] || lab check || record_failure "a daemon has crashed, ended or hangs"
    lab down # The lab's programs may be in $work.
    rm -rf "$work"
    (exit "$code")
    leave
}
trap web_end EXIT
[ -e "$PPN_BIN/../share/ppn/web/index.html" ] || fail "the web UI is not built: cmake --build --preset release"
"$root/tools/install-web" || fail "no libraries for the browser"
ip netns add "$desk" && ip -n "$desk" link set lo up || fail "no namespace"
: >"$work/resolv.conf"

# Makes the namespace a device of n1, as wg-quick would.
desk_is_device() { # NAME RIGHT [OPTION...]
    local nic=desk$$ item
    on n1 ppn device add "$1" --may "$2" "${@:3}" --file "$work/device.conf" >/dev/null || fail "device add"
    ip -n "ppn-$LAB-switch" link add desk type veth peer name eth0 netns "$desk" &&
        ip -n "ppn-$LAB-switch" link set desk master lan up &&
        ip -n "$desk" address add 10.99.9.1/16 dev eth0 && ip -n "$desk" link set eth0 up || fail "no NIC"
    WG_PROCESS_FOREGROUND=1 ip netns exec "$desk" wireguard-go -f "$nic" >/dev/null 2>&1 &
    within 30 accepts_connections "/run/wireguard/$nic.sock" || fail "wireguard-go does not start"
    grep -v '^Address\|^DNS' "$work/device.conf" | ip netns exec "$desk" wg setconf "$nic" /dev/stdin || fail "wg setconf"
    ip -n "$desk" link set "$nic" mtu 1420 up
    for item in $(desk_setting Address); do ip -n "$desk" address add "$item" dev "$nic" || fail "address $item"; done
    for item in $(desk_setting AllowedIPs); do ip -n "$desk" route add "$item" dev "$nic" || fail "route $item"; done
    echo "nameserver $(desk_setting DNS | cut -d' ' -f1)" >"$work/resolv.conf"
}
desk_setting() { sed -n "s/^$1 = //p" "$work/device.conf" | tr -d ,; }

browse() { # FILE-IN-tests/browser [ARGUMENT...]
    # shellcheck disable=SC2016 # the inner shell expands them
    env -u http_proxy -u https_proxy -u HTTP_PROXY -u HTTPS_PROXY -u all_proxy -u ALL_PROXY ip netns exec "$desk" \
        sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' "$work/resolv.conf" \
        node "$root/tests/browser/$1" "${@:2}" || fail "the web UI"
}
