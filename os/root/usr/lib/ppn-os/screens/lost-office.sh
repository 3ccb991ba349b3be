# shellcheck shell=bash
# Recovering a pool of which only rented machines are left. The owner has no working device then, so no web UI either.
# shellcheck disable=SC2154 # common.sh sets $data, and `ask` sets $answer

join_with_phrase() {
    local seed name
    title "Join with the recovery phrase"
    paragraph "Use this if all your own machines are lost, and a rented server is left. This machine joins the pool, and" \
        "its new admin key replaces the old ones. Never enter the phrase on a rented machine. Ctrl-C goes back."
    echo
    is_owner_if_sealed || { pause && return; }
    ask "Address of the server:" && [ -n "$answer" ] && seed=$answer && ask_name || return
    run_setup "seed=$seed" </dev/null >/dev/null && ppn "--node=$seed" recover --here || { pause && return; }
    fail_over_lost
    paragraph "To repeat the failover, press p and then f. To add the owner's phone or PC, press d."
    pause
}

other_machines() { # CONDITION on .rented and .down: prints their names in $nodes
    jq -r '.nodes[] | select(.self | not)
        | {name, rented: (.rights | test("rented")), down: (.state == "dead" or .state == "left")}'" | select($1).name" <<<"$nodes"
}

# Sets $lost and $servers. A stolen machine may be switched on, so an answer does not prove that a machine is the owner's.
find_lost() {
    local nodes answering node end=$((SECONDS + 90))
    # A machine that has just joined or started counts the others as alive until they have failed to answer.
    paragraph "Looking for your other machines. This takes up to two minutes."
    while :; do
        nodes=$(ppn nodes --json) || return
        mapfile -t answering < <(other_machines '(.rented | not) and (.down | not)')
        ((${#answering[@]} > 0 && SECONDS < end)) || break
        sleep 2 || return
    done
    mapfile -t lost < <(other_machines '(.rented | not) and .down')
    mapfile -t servers < <(other_machines '.rented and (.down | not)')

    for node in "${answering[@]}"; do
        answer=''
        until [[ ${answer,,} =~ ^(y|yes|n|no)$ ]]; do # Neither answer is safe as a default.
            ask "The machine $node answers. Do you still have it? Type y or n:" || return
        done
        [[ ${answer,,} = y* ]] || lost+=("$node")
    done
}

only_on() { # MACHINE
    ppn what-if --json -- "$1" | jq -r '.node as $node | (.only_there[] | "Only on \($node): \(.text)"), .only_there_note // empty'
}

# The lost machines are revoked before the pool's key is entered, so that no other machine can receive that key. --force
# is needed because a rented machine cannot confirm that this machine has the latest admission log.
fail_over_lost() {
    local lost servers node failed='' pending=$data/lost-machines
    ppn status --json | jq -e .admin >/dev/null ||
        { paragraph "This machine does not have the admin key. Press p and then a to give it the key."; return 1; }
    find_lost || return
    if ((${#lost[@]} > 0)); then
        for node in "${lost[@]}"; do only_on "$node"; done | printable | show_in_pages
        paragraph "These machines seem to be lost: ${lost[*]}. If all of them are permanently lost, they are removed from" \
            "the pool, and their VMs start from their replicas. If one is only switched off, switch it on instead."
        echo
        ask 'Type the word "lost" to continue:' && [ "${answer,,}" = lost ] || return
        # A revoked machine is no longer listed, so an interrupted run needs this file to find it again.
        printf '%s\n' "${lost[@]}" >>"$pending" && sync -f "$pending" || return
    fi
    for node in "${lost[@]}"; do ppn revoke --force --yes --vms keep -- "$node" || return; done

    paragraph "Enter the recovery phrase to unlock your encrypted VMs and backups."
    ppn unlock --recovery-phrase || return
    if ppn encryption --json | jq -e .on >/dev/null; then
        for node in "${servers[@]}"; do ppn unlock -- "$node"; done
    fi
    mapfile -t lost < <(sort -u "$pending" 2>/dev/null)
    for node in "${lost[@]}"; do ppn takeover --yes -- "$node" || failed=1; done
    [ -n "$failed" ] || rm -f "$pending"
}
