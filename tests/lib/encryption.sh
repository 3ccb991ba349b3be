# For tests of encrypted VMs; source it after lab.sh.
# shellcheck disable=SC2154 # lab.sh sets root

# The file with the lab's recovery phrase. It is stored outside the nodes' disks.
phrase_file() { echo "/run/ppn-lab/$PPN_LAB_NAME/paper"; }
recovery_phrase() { cat "$(phrase_file)"; }

# Runs a command at a terminal, records any recovery phrase that it shows, and enters that phrase when asked.
with_prompts() { # COMMAND...
    python3 "$root/tests/lib/phrase_terminal.py" "$(phrase_file)" "$@"
    note_command $? "$@"
}
on_with_prompts() { with_prompts "$root/tools/lab" exec "$1" -- "${@:2}"; } # NODE COMMAND...
with_previous_phrase() { python3 "$root/tests/lib/phrase_terminal.py" "$(phrase_file).old" "$@"; } # COMMAND...: uses the phrase from before a rotation

encryption_is() { # NODE JQ-CONDITION
    on "$1" ppn encryption --json | jq -e "$2"
}
# NODE says that the encrypted VMs of OTHER open in this way: itself, paper, away, swap, rented, old.
opens() { # NODE OTHER HOW
    encryption_is "$1" "any(.nodes[]; .name == \"$2\" and .opens == \"$3\")"
}

# Without options, only VMs of --encrypt are encrypted. It returns when each own machine that runs
# has a share for every other helper that runs.
encryption_on() { # NODE [OPTION...]
    local node=$1 said
    shift
    said=$(on_with_prompts "$node" ppn encryption on "${@:---no-default}") || fail "ppn encryption on: $said"
    # shellcheck disable=SC2016 # jq's variable
    within 30 encryption_is "$node" '[.nodes[] | select(.alive and .opens != "old")] as $all
        | all($all[]; .helper and (.opens == "rented" or (.helped_by | length) >= ($all | length) - 1))' ||
        fail "the shares do not spread: $(on "$node" ppn encryption)"
}

unlock_with_phrase() { # NODE
    local said
    said=$(on_with_prompts "$1" ppn unlock --recovery-phrase) || fail "ppn unlock --recovery-phrase: $said"
}

rotates() { said=$(on_with_prompts "$1" ppn encryption rotate --yes) || fail "ppn encryption rotate: $said"; } # NODE
all_is_rewrapped() { # NODE
    within 60 encryption_is "$1" '.old_key_vms == [] and all(.nodes[]; .behind | not) and .next_key_id == null' ||
        fail "something keeps the old key: $(on "$1" ppn encryption)"
}
