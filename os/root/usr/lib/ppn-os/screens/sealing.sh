# shellcheck shell=bash
# Sealing this machine, and what its screen then does differently.
# shellcheck disable=SC2154 # common.sh sets $lib, $run and $data, and `ask` sets $answer

own_node() { timeout 20 ppn nodes --json | jq -er ".nodes[] | select(.self) | $1"; } # FILTER
is_sealed() { own_node '.sealing.state == "sealed"' >/dev/null; }
why_unsealed() { own_node '.sealing | values | if .state == "sealed" then "" else "\(.cause). Next: \(.fix)" end'; }
disk_is_sealed() { grep -qsx sealed "$run/key-place"; }
# The kernel asks for that at each boot, if the firmware has this variable.
clears_memory() { (($(od -An -tu1 -j4 -N1 "$(efi_variable MemoryOverwriteRequestControl)" 2>/dev/null) + 0 & 1)); }

sealing_row() {
    local text
    text=$(why_unsealed 2>/dev/null) || return
    if [ -n "$text" ]; then
        text="no: $text"
    elif ! disk_is_sealed; then
        text="not finished: its disk is not checked yet. If this persists, see the logs"
    elif clears_memory; then
        text="yes. Its firmware clears the memory at a reset"
    else
        text="yes, but its firmware does not clear the memory at a reset"
    fi
    row sealed "$(printable <<<"$text" | fold -s -w 68 | sed '2,$s/^/          /')"
}

# A machine that was once sealed always asks for the recovery phrase. Otherwise anybody at the screen could seal it
# again with their own phrase.
is_owner_if_sealed() { ! is_sealed_key "$data/key" || is_owner; }

# Root on a machine where the recovery phrase was shown or entered may have read it, and can derive the sealing key from
# it.
prepare_phrase() {
    local seen=''
    if ! ppn sealing --json | jq -e .on >/dev/null; then
        paragraph "Sealed VMs are only as safe as the recovery phrase. If it was ever shown or entered on a machine that was" \
            "not sealed, you get a new one now."
        ask "Was it? [Y/n]" || return
        [[ ${answer,} = n* ]] || seen=--new-recovery-phrase
    fi
    if ! ppn encryption --json | jq -e .on >/dev/null; then
        is_owner && ppn encryption on $seen
    elif [ -n "$seen" ]; then
        new_phrase
    fi
}

agree_to_own_cores() {
    threads_leak || return 0
    paragraph "On this processor a VM can read the data of another that runs on the same core. So sealing switches" \
        "Hyper-Threading off. The machine then has half as many CPUs for VMs, and does up to a third less work when it is busy."
    ask "Continue? [y/N]" && [ "${answer,}" = y ]
}

seal_with_own_cores() {
    local needed=0 leaked=0
    ! needs_own_cores || needed=1
    ! threads_leak || leaked=1
    if ! replace "$data/own-cores" </dev/null || ! stop_leak 2>/dev/null; then
        paragraph "This machine is not sealed, because Hyper-Threading cannot be switched off. Do that in its firmware's settings."
    elif ppn sealing on >/dev/null; then
        return
    fi
    # After an error the pool may still have sealed the machine.
    if [ $needed = 0 ] && own_node '.sealing.state == "unsealed"' >/dev/null; then
        rm -f "$data/own-cores"
        [ $leaked = 0 ] || set_threads on 2>/dev/null
    fi
    return 1
}

seal_machine() {
    if own_node '.sealing.state | test("^(rented|shared-cores|no-(uefi|tpm|iommu|uki))$")' >/dev/null; then
        paragraph "This machine cannot be sealed: $(why_unsealed)."
        return
    fi
    agree_to_own_cores && is_owner_if_sealed && prepare_phrase || return
    # The clear slot must be gone before the state stores any part of the sealing key.
    if ! "$lib/protect" >/dev/null 2>&1 || ! grep -qsxE 'tpm|sealed' "$run/key-place"; then
        paragraph "This machine is not sealed, because the key of its disk is not in the TPM yet. Try again in ten minutes."
        return
    fi
    seal_with_own_cores || return
    if "$lib/protect" >/dev/null 2>&1 && disk_is_sealed; then
        paragraph "This machine is sealed. Press d next, to add a device that may use sealed VMs."
    else
        paragraph "Sealing is not finished, because the disk has no new key yet. Stay at the machine until the status says that it is sealed."
    fi
}

# Other members have the VPN's key, so the device's tunnel must end here. Adds to $options.
choose_sealed_tunnel() {
    local lan
    lan=$(addresses)
    if ! own_node .admin_key >/dev/null; then
        paragraph "This moves the admin key from its current machine to this one. You need the recovery phrase" \
            "that the pool was created with, unless you have replaced the recovery key since."
        ask "Continue? [y/N]" && [ "${answer,}" = y ] && ppn recover --here || return
    fi
    ask "Public name or address that leads to this machine (Enter: it works only in the office):" || return
    options+=("--via=$(own_node .name)" "--endpoint=${answer:-${lan%% *}}")
}
