# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root and LAB are those of lab.sh
# For tests of guests that boot by UEFI, after lab.sh.

# Adds the tiny guest as image-uefi makes it with these options.
uefi_image() { # NODE NAME [OPTION...]
    local file=/run/ppn-lab/$LAB/$2.qcow2 said
    image_built "$PPN_IMAGES/tiny.qcow2" image-tiny
    said=$("$root/tools/image-uefi" "$file" "$PPN_IMAGES/tiny.qcow2" "${@:3}" 2>&1) || fail "image-uefi: $said"
    on "$1" ppn image add "$file" --name "$2" >/dev/null || fail "image add $2"
}

# GRUB has no memory for the kernel in the 192M that are enough with a BIOS.
# shellcheck disable=SC2034
uefi_size=(--memory 256M --disk 1G --allow-emulation)

field() { vms "$1" | jq -r --arg n "$2" --arg f "$3" '.vms[] | select(.name == $n) | .[$f] // ""'; } # NODE VM FIELD
booted_by_uefi() { on "$1" ppn ssh "$2" test -d /sys/firmware/efi; } # NODE VM

# Starts the daemon on a machine where the package ovmf seems not to be installed.
start_without_ovmf() { # NODE
    unshare --mount sh -c 'mount -t tmpfs none /usr/share/OVMF && exec "$@"' - "$root/tools/lab" start "$1" ||
        fail "$1 does not start without OVMF"
}

# Downloads the firmware of a Debian suite from this machine's mirror, and unpacks it without installing it.
unpack_ovmf() { # SUITE FOLDER
    local apt=(apt-get -q -o "Dir::State=$2" -o "Dir::State::status=$2/status" -o "Dir::Cache=$2"
        -o "Dir::Etc::SourceList=$2/sources.list" -o Dir::Etc::SourceParts=/dev/null -o Dir::Etc::PreferencesParts=/dev/null
        -o APT::Sandbox::User=root -o Acquire::Languages=none) package
    # shellcheck source=tools/images/guest/debian-sources
    . "$root/tools/images/guest/debian-sources"
    mkdir -p "$2"/{lists,archives}/partial
    touch "$2/status"
    debian_sources "$1" | grep " $1 main" >"$2/sources.list" || fail "apt has no mirror of Debian"

    # Newer suites keep the files in a package that ovmf depends on.
    must_succeed "${apt[@]}" update
    must_succeed "${apt[@]}" -y --download-only --no-install-recommends install ovmf
    for package in "$2"/archives/*.deb; do must_succeed dpkg-deb --extract "$package" "$2/root"; done
    ls "$2"/archives/*.deb
}

start_with_ovmf() { # NODE FOLDER: of unpack_ovmf
    # shellcheck disable=SC2016 # for the inner shell
    unshare --mount sh -ec 'mount --bind "$0" /usr/share/OVMF; exec "$@"' "$2/root/usr/share/OVMF" "$root/tools/lab" start "$1" ||
        fail "$1 does not start with another OVMF"
}
