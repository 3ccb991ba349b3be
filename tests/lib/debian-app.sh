# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh, counter.sh and mirror.sh set the variables
# For the long tests of the shipped recipes, after lab.sh: an app in a Debian with its stock cloud-init, on n2, with a
# replica on n3. Commands and clients run on n1. $vm is the VM's name. With GUEST=container, Debian runs as container.sh
# describes. Otherwise it is emulated.
# shellcheck source=tests/lib/counter.sh
. "$root/tests/lib/counter.sh"
# shellcheck source=tests/lib/takeover.sh
. "$root/tests/lib/takeover.sh"
# shellcheck source=tests/lib/restic.sh
. "$root/tests/lib/restic.sh"
# shellcheck source=tests/lib/mirror.sh
. "$root/tests/lib/mirror.sh"
# shellcheck source=tests/lib/container.sh
. "$root/tests/lib/container.sh"
command -v dnsmasq >/dev/null || { echo "skipped: needs dnsmasq (package dnsmasq-base)"; exit 77; }

finishes() { patiently on n1 deadline 5400 ppn "$@" </dev/null >"$work/said" 2>&1 || fail "ppn $*: $(cat "$work/said")"; }
in_guest() { on n1 ppn ssh "$vm" "sudo sh -ec '$1'" </dev/null; } # SCRIPT, without single quotes
address() { vm_field n1 "$vm" ipv4; }
health_is() { [ "$(vm_field n1 "$vm" health)" = "$1" ]; }
becomes() { within 1500 health_is "$1" || fail "$vm is not $1: $(on n1 ppn show "$vm"; in_guest 'ppn-app check' 2>&1)"; }
password_of() { in_guest 'ppn-app logins' | awk -F '\t' -v user="$1" '$2 == user { print $3 }'; } # USER
packages_of() { sed -n 's/^packages: \[\(.*\)\]/\1/p' "$root/recipes/$1.yaml" | tr -d ,; }         # RECIPE

pool_with_mirror() { # SUITE RECIPE [PACKAGE...]
    # shellcheck disable=SC2046 # a list of names
    mirror_fetch "$1" $(packages_of "$2") "${@:3}"
    up 3 --kvm none --copies yes
    lab stop n1
    lab start n1 --copies no || fail "n1 does not start" # it has the clients, so it must not be the one that dies
    within 60 node_is n1 n2 alive && within 60 node_is n2 n1 alive || fail "n1 is not back"
    export XDG_RUNTIME_DIR=$lab_folder
    mirror_start
    router_leases
    if [ "${GUEST-}" = container ]; then container_image "$mirror_base" n2 n3; else mirror_image n2 n3; fi
}

# Sets the app up, and checks that the same command then finds nothing to do.
comes_up() { # ARGUMENT OF ppn up...
    finishes up "$@" --name "$vm" --node n2 --disk 4G --replica-every 10s --allow-emulation
    cp "$work/said" "$work/first"
    in_guest 'loginctl enable-linger ppn' || fail "loginctl" # else each login starts a systemd, which takes seconds here
    becomes ok
    finishes up "$@" --name "$vm" --dry-run
    ! has_said '^  (install|write|store|set|make|finish)' || fail "a second ppn up has changes: $(cat "$work/said")"
}

# Leaves the guest with the runner and the recipe of an earlier release.
set_up_by() { # FOLDER-FROM-build-release ARGUMENT OF ppn up...
    patiently on n1 "$1/bin/ppn" up "${@:2}" --name "$vm" --node n2 --disk 4G --allow-emulation </dev/null >"$work/said" 2>&1 ||
        fail "the earlier ppn up: $(cat "$work/said")"
}

# The command must succeed after a takeover, and again in a VM that is restored from a backup.
keeps_its_data() { # COMMAND...
    say "a backup is proven, and then the machine dies"
    in_guest sync || fail "sync"
    finishes backup "$vm" --to "n3:$work/backups" --system-disk --yes
    [ -z "$containers" ] || container_backup "$vm"
    finishes prove "$vm" # it starts without a network
    has_said 'passed its restore test: the app answered' || fail "the proof: $(cat "$work/said")"
    within 900 has_current_replica n1 "$vm" n3 "$(now_ms)" || fail "no new replica: $(on n1 ppn show "$vm")"
    power_cut n2
    within 120 node_is n1 n2 dead || fail "n2 is not dead"
    finishes takeover n2 "$vm" --yes
    becomes ok
    within 600 "$@" || fail "after the takeover: $("$@" 2>&1)"

    say "the backup is restored under another name"
    finishes kill "$vm"
    finishes restore "$vm" --name restored --node n3
    vm=restored
    becomes ok
    within 600 "$@" || fail "after the restore: $("$@" 2>&1)"
}
