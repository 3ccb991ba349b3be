# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# tools/bench os: the size of PPN OS, and the memory of an idle machine beside that of Debian 13 with the package. Both
# machines are emulated, have 1 GiB, and are members. Used memory is what the kernel does not count as available.
# The helpers of the two kinds of machine share names, so each gets a shell of its own.
# shellcheck disable=SC2154 # those helpers set the variables

settle_s=60
# Gossip rounds the memory of a machine, and `ppn top` asks for the exact figure.
used_mb() { jq -e --arg name "$1" '.nodes[] | select(.name == $name and .status == "ok") | .memory_used_bytes / 1e6 | floor'; } # NODE

ppn_os_figures() { # FILE
    # shellcheck source=tests/lib/os.sh
    . tests/lib/os.sh
    os_image stock
    os_lab 1
    image_on_disk name=attic "invite=$(invite)"
    power_on
    await_member
    restarts_as_member
    sleep $settle_s
    echo "$(on n1 ppn top --json | used_mb attic)" "$(($(zstd -q -T0 -c "$image" | wc -c) / 1000000))" >"$1"
}

debian_figure() { # FILE
    # shellcheck source=tests/lib/kernel.sh
    . tests/lib/kernel.sh
    make_lab
    machine_disk trixie "$work"
    machine_package trixie
    new_machine office
    await "it boots" office true
    check "it creates a pool" office 'cat >ppn.deb && dpkg --install ppn.deb && ppn setup --own found=office name=office </dev/null' <"$deb"
    power_off office reboot
    power_on office
    await "it is a member" office 'ppn status | grep "phase *member"'
    sleep $settle_s
    on office ppn top --json | used_mb office >"$1"
}

bench_os() { # WORK
    local image_mb os_mb debian_mb part
    for part in ppn_os_figures debian_figure; do
        bash -c '. tools/bench.d/os.sh && "$@"' - $part "$1/$part" >&2 || return 1
    done
    read -r os_mb image_mb <"$1/ppn_os_figures"
    read -r debian_mb <"$1/debian_figure"
    echo "the image, compressed by zstd: $image_mb MB (goal: at most 600)"
    echo "an idle machine: $os_mb MB (goal: at most 200); Debian with the package: $debian_mb MB (goal: no less)"
    ((image_mb <= 600 && os_mb <= 200 && os_mb <= debian_mb))
}
