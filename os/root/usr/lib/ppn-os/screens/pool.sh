# shellcheck shell=bash
# The screen of an installed machine: creating or joining a pool, and the few actions that the web UI cannot do.
# shellcheck disable=SC2034,SC2154 # the screen reads $refresh_s; common.sh sets $lib, $run and $data, and `ask` sets $answer

open_page() {
    local phase='' is_new=''
    echo
    row LAN "$(addresses)"
    if has_pool; then
        # An invite is a secret, so a status that cannot be read must not offer to enter another pool.
        phase=$(timeout 20 ppn status --json 2>/dev/null | jq -r .phase_code)
        timeout 20 ppn status 2>&1 | printable
        row "disk key" "$(cat "$run/protection" 2>/dev/null || echo "not checked yet")"
        [ "$phase" != member ] || sealing_row
        offer c Checks show_checks
    else
        paragraph "This machine is not in a pool yet."
    fi
    if [ "$phase" = member ]; then
        offer d "Add the owner's phone or PC" add_device
        offer p "Use the recovery phrase" use_phrase
        ! should_encrypt || offer e "Encrypt new VMs (recommended)" offer_encryption
    elif ! has_pool || [[ $phase =~ ^(joining|waiting|refused)$ ]]; then
        refresh_s=5
        if ! has_pool || was_never_member; then is_new=1; fi
        [ -z "$is_new" ] || offer f "Create ${setting[found]:-a new pool}" found_pool
        offer j "Join a pool" join_pool
        [ -z "$is_new" ] || offer r "Restore a lost pool" restore_pool
        offer p "Join with the recovery phrase" join_with_phrase
    else
        refresh_s=5
    fi
    ! has_pool || offer i "Take a new identity" take_identity
    ! secure_boot || [ -e "$(efi_variable StubInfo)" ] || offer b "Sign the boot with your own key" enroll_key
}

# Whether the machine has never been a member. On any other one, a thief could bring a pool's data into a new pool.
was_never_member() {
    local trace
    for trace in "$data/wrapped" "$run/sealed" "$vms_folder"/{rejoin,old-identity-*,vms/*}; do
        [[ ! -e $trace || $trace = */lost+found ]] || return 1
    done
    [ "$(timeout 20 ppn status --json 2>/dev/null | jq .log_entries)" = 0 ]
}

# Two own machines unlock each other, so nobody has to enter the recovery phrase after a reboot.
should_encrypt() {
    timeout 20 ppn encryption --json 2>/dev/null |
        jq -e '(.on | not) and ([.nodes[] | select(.opens != "rented")] | length > 1 and any(.self))' >/dev/null 2>&1
}
offer_encryption() {
    title "Encrypt new VMs"
    paragraph "Anyone who steals a machine then cannot read its new VMs, or open your backups. You need the recovery" \
        "phrase now. After that, the machines unlock each other."
    echo
    ask "Encrypt new VMs? [Y/n]" && [[ ${answer,,} != n* ]] || return
    is_owner && ppn encryption on
    pause
}

# Sets $name.
ask_name() {
    local usual=${setting[name]:-$HOSTNAME}
    ask "Name of this machine [$usual]:" && name=${answer:-$usual}
}
run_setup() { ppn setup "$@" "name=$name" ${setting[advertise]:+"advertise=${setting[advertise]}"}; }

# Succeeds only if the pool is this machine's own, because the person at the screen then counts as its owner. A machine
# that has asked to join could be admitted at any moment, so its daemon is stopped while the pool is created.
create_pool() { # SETTING...
    has_pool || { run_setup "$@" || has_pool; return; }
    was_never_member || { echo "This machine has joined a pool in the meantime." && return 1; }
    systemctl stop ppn-node && run_setup "$@"
    systemctl start ppn-node
    [ "$(timeout 20 ppn status --json | jq .admin)" = true ]
}

found_pool() {
    local pool=${setting[found]:-office} name
    title "Create a pool"
    paragraph "Have a pen and paper ready. Ctrl-C goes back."
    echo
    ask "Name of the pool [$pool]:" && pool=${answer:-$pool} && ask_name || return
    create_pool "found=$pool" || { pause && return; }
    pause
    as_owner add_device
}

# The restore comes before the first device, because the old VPN key cannot replace one that is in use.
restore_pool() {
    local pool=${setting[found]:-office} name
    title "Restore a lost pool"
    paragraph "This creates a new pool and restores your backups into it. Have the recovery sheet, the old recovery" \
        "phrase, and a pen and paper ready. Ctrl-C goes back."
    echo
    ask "Name of the pool [$pool]:" && pool=${answer:-$pool} && ask_name || return
    ask "Addresses on the recovery sheet, such as 10.20.0.0/15 (Enter: unknown):" || return
    create_pool "found=$pool" ${answer:+"guest-range=$answer"} || { pause && return; }
    pause
    as_owner restore_backups
    paragraph "To repeat the restore, press p and then b. To add the owner's phone or PC, press d."
    pause
}

restore_backups() {
    local options=(--all) items item
    is_owner || return
    ppn usb 2>/dev/null | printable
    ask "Backup destination (for a disk, only the path from /media on):" && [ -n "$answer" ] || return
    options+=("--from=$answer")
    ask "Do you have the OLD pool's recovery phrase? [Y/n]" || return
    [[ ${answer,,} = n* ]] || ppn unlock --recovery-phrase || return

    ppn restore "${options[@]}" --dry-run | show_in_pages
    [ "${PIPESTATUS[0]}" = 0 ] || return
    ask "Items to leave out, such as device:phone,vm:test (Enter: none):" || return
    IFS=, read -ra items <<<"${answer//, /,}"
    for item in "${items[@]}"; do options+=("--skip=$item"); done
    ppn restore "${options[@]}"
}

# The console cannot scroll back, and the owner must be able to read the whole preview.
show_in_pages() {
    local lines i
    mapfile -t lines < <(fold -s -w 78)
    for i in "${!lines[@]}"; do
        ((i == 0 || i % 20 > 0)) || pause </dev/tty
        printf '%s\n' "${lines[i]}"
    done
}

join_pool() {
    local seed name
    title "Join a pool"
    paragraph "The screen of each member shows its address. This machine then shows six words. If the web UI shows the" \
        "same ones, admit it there, and say whether it replaces another machine. Ctrl-C goes back."
    echo
    is_owner_if_sealed || { pause && return; }
    ask "Address of a member:" && [ -n "$answer" ] && seed=$answer && ask_name || return
    run_setup "seed=$seed" </dev/null >/dev/null || pause
}

# If the machine has a pool's VMs, this needs that pool's recovery phrase. Otherwise a thief could bring the VMs into
# another pool.
take_identity() {
    title "Take a new identity"
    paragraph "The VMs stay. This machine leaves its pool, and asks to be admitted again. When you admit it in" \
        "the web UI, choose the machine that it replaces, so that its old identity is revoked. Ctrl-C goes back."
    echo
    ask "Address of a member:" && [ -n "$answer" ] || return
    if [[ ! -e $data/wrapped && ! -e $run/sealed ]] || is_owner; then
        ppn-node --rejoin --seed "$answer" >/dev/null && systemctl restart ppn-node
    fi
    pause
}

show_checks() {
    title Checks
    ppn doctor 2>&1 | printable
    show_fingerprints
    pause
}

# The first device downloads the root certificate over HTTP, and has only this screen to check it against.
show_fingerprints() {
    ppn https --json 2>/dev/null | jq -r '.root // empty |
        "Fingerprints of the root certificate at http://pool.ppn:", "SHA-256  \(.sha256)", "SHA-1    \(.sha1)"' | printable
}

# The person who has just created the pool is its owner. At any later time, a thief could be at the screen.
as_owner() { printf '\e[H\e[J' && owner_is_here=1 "$@"; } # COMMAND...: does not ask for the recovery phrase
is_owner() {
    [ -z "${owner_is_here-}" ] || return 0
    # The daemon knows which recovery phrase is current. The stored copy may be ten minutes old.
    { ppn state-key wrap <"$data/key" || cat "$data/wrapped"; } >"$run/wrapped" 2>/dev/null ||
        { echo "This machine does not know the pool's recovery phrase yet." && return 1; }
    ppn state-key phrase "$run/wrapped" >/dev/null
}

add_device() {
    local name options=(--may owner)
    title "Add the owner's phone or PC"
    paragraph "The device needs the WireGuard app. It can then open the web UI, where you add all other devices."
    echo
    is_owner || { pause && return; }
    if is_sealed; then
        choose_sealed_tunnel || { pause && return; }
    elif ! ppn vpn --json | jq -e .on >/dev/null; then
        ask "Public name or address of your router (Enter: use a relay, or only the office):" || return
        ppn vpn on ${answer:+"--endpoint=$answer"} || { pause && return; }
    fi
    ask "Name of the device [phone]:" || return
    name=${answer:-phone}
    ask "Enter: show a code for a phone. s: write a file for a PC onto a stick." -n 1 || return
    printf '\e[H\e[J'
    if [ "$answer" = s ]; then
        onto_stick "${name//[^a-z0-9-]/}.conf" write_tunnel "$name"
    else
        ppn device add "${options[@]}" -- "$name"
    fi && [[ ${options[*]} = *--via* ]] && ppn sealing trust -- "$name"
    show_fingerprints
    pause
}
write_tunnel() { ppn device add "${options[@]}" --file "$2" -- "$1"; } # NAME FILE

# Each of the owner's machines has the VPN's key, so a thief has it too. The web UI cannot renew the key, because that
# ends its own tunnel.
renew_vpn() {
    local devices id same
    mapfile -t same < <(ppn vpn --json | jq -r 'select(.address) | "--address=\(.address)",
        (select((.router // "") != "") | "--endpoint=\(.endpoint)"),
        if .relayed then "--relay=\(.relay)", "--endpoint=\(.relay_host)" else "--no-relay" end')
    devices=$(ppn devices --json | jq -c '[.devices[] | select(.vpn)]') || return
    paragraph "These devices will be removed, and you must add each one again: $(jq -r 'map(.name) | join(", ")' <<<"$devices")"
    ask 'Type the word "remove" to continue:' && [ "${answer,,}" = remove ] || return
    for id in $(jq -r '.[].id' <<<"$devices"); do ppn device rm "$id" || return; done
    ppn vpn off && ppn vpn on "${same[@]}" || return
    as_owner add_device
}

use_phrase() {
    title "Use the recovery phrase"
    printf '\n  %s' 'e  Encrypt new VMs' 'u  Unlock the encrypted VMs of this machine, or open backups' \
        'a  Give this machine the admin key, if the machine that had it is lost' \
        'd  Unlock a phone or PC that is limited to viewing' 'v  Give the VPN a new key, after a theft' \
        's  Seal this machine' 'r  Create a new recovery phrase' 'l  Open the locked disk of another machine' \
        'b  Restore everything from a backup' 'f  Fail over from your other machines, if all of them are lost'
    printf '\n\n'
    ask "Which one? Enter: back." -n 1 || return
    echo
    case $answer in
    e) is_owner && ppn encryption on ;;
    u) ppn unlock --recovery-phrase ;;
    a) ppn recover --here ;;
    d) is_owner && ask "Name of the device:" && ppn device unlock -- "$answer" ;;
    v) is_owner && renew_vpn && return ;;
    s) seal_machine ;;
    r) new_phrase ;;
    l) is_owner && unlock_other_disk ;;
    b) restore_backups ;;
    f) is_owner && fail_over_lost ;;
    *) return ;;
    esac
    pause
}

new_phrase() { ppn encryption rotate && { "$lib/protect" >/dev/null 2>&1 || true; }; }

unlock_other_disk() {
    local name
    ppn status --json | jq -er '.problems[] | select(.code == "disk-locked").text' | printable | fold -s -w 78
    ask "Name of that machine:" && name=$answer && ask "The six words on its own screen:" || return
    ppn unlock "--words=$answer" -- "$name"
}

# shim asks for this password once, to verify that a person is at the machine.
enroll_key() {
    local password=$((10000000 + SRANDOM % 90000000)) mok=$data/mok
    title "Sign the boot with your own key"
    paragraph "Secure Boot checks only the kernel so far. With your own key, it checks everything that this machine" \
        "starts, and the TPM protects the disk better."
    echo
    ask "Create the key? [y/N]" && [ "${answer,}" = y ] || return
    if [ ! -e "$mok.der" ]; then
        openssl req -quiet -x509 -newkey rsa:2048 -noenc -days 36500 -subj "/CN=PPN OS on $HOSTNAME" \
            -keyout "$mok.key" -out "$mok.pem" && sync -f "$data" &&
            openssl x509 -in "$mok.pem" -outform der | replace "$mok.der"
    fi
    mokutil --revoke-import 2>/dev/null
    mokutil --import "$mok.der" --hash-file <(mokutil --generate-hash="$password") && mokutil --timeout -1 &&
        paragraph "Restart the machine. On the blue screen choose Enroll MOK, Continue and Yes, and type: $password"
    pause
}
