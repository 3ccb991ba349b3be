# shellcheck shell=bash
# The screen of a machine whose TPM refuses to release the state's key. It keeps asking the pool for the key, so the
# owner does not have to visit the machine.
# shellcheck disable=SC2034,SC2154 # the screen reads $refresh_s; common.sh sets $lib and $run

locked_begin() {
    "$lib/state" measured >"$run/last-boot" && changed=$(what_has_changed "$run/last-boot" "$run/boot")
    "$lib/state" wrapped >"$run/wrapped" || return 0
    (trap '' INT && keep_asking) </dev/null &
}

# The result is only a hint, because a modified system can report anything. The most serious change is checked first.
what_has_changed() { # OLD NEW
    local row
    grep -q ^key= "$1" || return
    case $(value obstacle "$2") in
    uefi | tpm) echo "it has no working TPM" && return ;;
    iommu) echo "its IOMMU (VT-d or AMD-Vi) is off" && return ;;
    uki) echo "it starts without its UKI" && return ;;
    esac
    for row in 'key it has another TPM' "pcr12 its kernel's command line" 'pcr13 extensions of its system' \
        'event its system or its boot loader' 'pcr0 its firmware' 'pcr2 an adapter or a dock'; do
        [ "$(value "${row%% *}" "$1")" = "$(value "${row%% *}" "$2")" ] || { echo "${row#* }" && return; }
    done
    echo "its TPM was cleared"
}

# A refused request is not repeated, because that would train the owner to approve it.
keep_asking() {
    local refused=4
    until open_with ask >"$run/asking" 2>&1; do
        [ $? != $refused ] || { echo "Restart this machine to ask again." >>"$run/asking" && return; }
        sleep 10
    done
}

open_with() { # ask|phrase [OPTION...]
    local key
    key=$(ppn state-key "$1" "$run/wrapped" "${@:2}") && "$lib/state" recover <<<"$key" || return
    echo "The disk is open again. The machine restarts."
    [ "$1" = ask ] || { echo "Remove any stick first, or the disk may lock again." && pause; } # the firmware measures each boot attempt
    systemctl reboot
}
enter_phrase() {
    title "Open the disk with the recovery phrase"
    open_with phrase || pause
}
read_key_file() {
    title "Open the disk with a recovery key"
    paragraph "This is for a pool whose recovery key is a file. Copy it onto a USB stick, under the name recovery.key." \
        "Plug in no other stick, and delete the file from it afterwards."
    with_stick recovery.key open_with phrase --recovery || pause
}

locked_page() {
    refresh_s=3
    paragraph "This machine's disk is locked, because the machine does not start as it did before. Its VMs are intact."
    [ -z "${changed-}" ] || paragraph "What has changed: $changed."
    paragraph "First unplug sticks and docks, and restart it. That may be enough."
    paragraph "A firmware update, a cleared TPM, a repair or a move to another laptop keeps it locked. Otherwise," \
        "somebody may have changed the system: repair it with a stick before you enter the recovery phrase."
    echo
    row LAN "$(addresses)"
    echo "The Wi-Fi password is locked too. Press n to enter it again."
    echo
    tail -n 8 "$run/asking" 2>/dev/null | printable | fold -s -w 78
    offer p "Open it with the recovery phrase" enter_phrase
    offer f "Open it with a key on a stick" read_key_file
}
