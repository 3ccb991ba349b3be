# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets root and LAB, and the test sets work
# For the tests of authority, after sealing.sh. The owner's phone is one more machine of the lab.
# shellcheck source=tests/lib/passkey.sh
. "$(dirname "${BASH_SOURCE[0]}")/passkey.sh"
# shellcheck source=tests/lib/people.sh
. "$(dirname "${BASH_SOURCE[0]}")/people.sh"

# n1 keeps its copy, as whoever had root there would. NODE has it after its next start.
gets_admin_key() { cp -p "$lab_folder/nodes/n1/state/keys/admin.key" "$lab_folder/nodes/$1/state/keys/" || fail "no key"; } # NODE
screen() { on "$1" ppn "${@:2}" >"$work/said" 2>&1 </dev/null || fail "ppn ${*:2} on $1: $(cat "$work/said")"; } # NODE ARGUMENT...
policy_has() { on "$1" ppn sealing --json | jq -e "$2"; } # NODE JQ-CONDITION

fetch() { # TARGET [OPTION...]
    at "$phone" curl -sS -m 60 --noproxy '*' --resolve "pool.ppn:443:$page" --cacert "$work/root.crt" \
        -H 'Origin: https://pool.ppn' -H "Authorization: Bearer ${token-}" "https://pool.ppn$1" "${@:2}"
}
has_session() { token=$(fetch /web/session -m 3 --json '{}' | jq -er 'select(.right == "owner").token'); }
# The screen of NODE adds and trusts the device "phone", which makes its passkey.
trusted_phone() { # MACHINE NODE [OPTION OF ppn device add...]
    phone=$1
    within 60 on n1 ppn https on && on n1 ppn https root >"$work/root.crt" || fail "https on"
    screen "$2" device add phone --may owner --file "$lab_folder/$phone.conf" "${@:3}"
    screen "$2" sealing trust phone
    connects "$phone"
    within 60 has_session || fail "no page"
    new_key key || fail "openssl"
    works adds_key key
}
# Prints what the VM's screen says within two seconds.
views() { # VM [SECONDS]
    local ticket
    ticket=$(fetch /web/tickets --json '{}' | jq -er .ticket) || return
    printf '%s\r\n' "GET /web/vms/$1/screen?ticket=$ticket HTTP/1.1" 'Host: pool.ppn' 'Origin: https://pool.ppn' 'Connection: Upgrade' \
        'Upgrade: websocket' 'Sec-WebSocket-Version: 13' 'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==' '' |
        at "$phone" timeout "${2-2}" openssl s_client -quiet -connect "$page:443" 2>&1
}
task() { echo "{\"id\":\"$(cat /proc/sys/kernel/random/uuid)\"${1-}}"; } # [MORE-FIELDS]
is_closed() { gives '.error.message | test("is sealed, and .*(owner.s device|owner.s trusted devices)")' "$@"; } # COMMAND...

# shellcheck source=tests/lib/os-release.sh
. "$root/tests/lib/os-release.sh"
# Prints the hash of a release that boots_os knows as release=NAME.
measurable_release() { # NAME BUILT
    { printf '%s\n' format=1 version=0.4.0 "built=$2" packages=86400 && measured_release "$1"; } | pack_release "$work" "$1" 8
}
# Reboots a machine that has asked for it. The release is on trial if it is the one that the machine was to try.
reboot_into() { # NODE RELEASE
    local folder=$lab_folder/nodes/$1
    lab off "$1"
    cp "$folder/ppn-os/release" "$work/running"
    measure_boot "$1" "release=$2"
    cp "$work/running" "$folder/ppn-os/release"
    ! grep -q "$(digest "uki $2")" "$folder/ppn-os/once" || { cp "$folder/ppn-os/once" "$folder/ppn-os/release" && : >"$folder/ppn-os/trial"; }
    rm "$folder/reboot/now" "$folder/ppn-os/once"
    cat /proc/sys/kernel/random/uuid >"$folder/boot_id"
    lab start "$1"
}
