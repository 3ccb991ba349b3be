# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh and counter.sh set the variables
# Debian guests without emulation, after counter.sh. The VM is real, but its QEMU runs only container/relay.s. Beside it
# systemd-nspawn boots the root of a Debian image, with the VM's seed, taps, ready port and power button. So ppn up, ssh,
# publish, update, stop and start work as always. The root is not on the VM's disk: it follows the VM to any node, but a
# revert does not change it, and a backup has it only through container_backup or container_to_disk. It grows with the
# VM's disk, and can mount loop devices.
containers=

# Keeps the image's root partition as IMAGE.xfs, with the time of the image. To grow while mounted, ext4 would need
# CAP_SYS_RESOURCE, which root does not have on some test machines.
container_root() { # IMAGE, with its lock as descriptor 9
    flock 9
    [[ $1 -nt $1.xfs || $1 -ot $1.xfs ]] || return 0
    # shellcheck disable=SC2016 # for the inner shell
    qemu-img convert -O raw --image-opts "driver=raw,offset=$((4 << 20)),file.driver=qcow2,file.file.filename=$1" "$1.raw" &&
        truncate -s 4G "$1.part" && mkfs.xfs -qf -m "uuid=$(blkid -po value -s UUID "$1.raw")" "$1.part" &&
        unshare --mount sh -ec 'mkdir "$1/old" "$1/new"; mount -o loop,ro "$0.raw" "$1/old"; mount -o loop,nouuid "$0.part" "$1/new"
            cp -a "$1/old/." "$1/new"; umount "$1/old" "$1/new"' "$1" "$containers" &&
        rm "$1.raw" && touch -r "$1" "$1.part" && mv "$1.part" "$1.xfs"
}

# Adds the image debian-13, whose VMs get the root of IMAGE.
container_image() { # IMAGE NODE...
    local cgroups node said
    command -v systemd-nspawn >/dev/null || fail "needs systemd-nspawn (package systemd-container)"
    cgroups=$(findmnt -fnt cgroup2 -o TARGET) || fail "needs cgroup v2"
    containers=$(mktemp -d /var/tmp/ppn-containers.XXXXXX)
    python3 "$root/tests/lib/container/guests.py" "$lab_folder" "$containers" "$cgroups$(sed -n 's/^0:://p' /proc/self/cgroup)" &
    container_guests=$!
    trap 'container_end; counter_end; leave' EXIT
    container_root "$1" 9>"$1.lock" && ln -s "$1.xfs" "$containers/template" || fail "no root of $1"
    as --32 -o "$work/relay.o" "$root/tests/lib/container/relay.s" &&
        ld -m elf_i386 -e 0x7c00 -Ttext 0x7c00 --oformat binary -o "$work/relay.raw" "$work/relay.o" &&
        truncate -s 1M "$work/relay.raw" || fail "no relay"
    for node in "${@:2}"; do said=$(on "$node" ppn image add "$work/relay.raw" --name debian-13 2>&1) || fail "image add: $said"; done
}

# Each new VM from now on, such as that of a restore test or a restore, begins with the root that this one has now.
container_backup() { # NAME
    local folder init
    folder=$containers/$(vm_field n1 "$1" id | tr -d -)
    # Frozen processes write nothing more, but a volume in a file would write what it has cached.
    init=$(head -n 1 "$folder/cgroup/payload/init.scope/cgroup.procs")
    echo 1 >"$folder/cgroup/cgroup.freeze" && within 60 grep -x 'frozen 1' "$folder/cgroup/cgroup.events" &&
        awk '$3 == "btrfs" { print $2 }' "/proc/$init/mounts" | xargs -I{} sync -f "/proc/$init/root{}" &&
        sync -f "/proc/$init/root" &&
        cp --reflink=auto --remove-destination "$folder/disk" "$containers/template" &&
        echo 0 >"$folder/cgroup/cgroup.freeze" || fail "no copy of $1"
}

# Puts /etc, /srv and the runner's state on the VM's own disk, where the reader of a later backup finds them. Only QEMU may
# write to the disk of a running VM, so this stops the VM and starts it again. The VM must have no snapshot.
container_to_disk() { # NAME
    local folder disk raw=$containers/raw
    folder=$containers/$(vm_field n1 "$1" id | tr -d -) disk=$(vm_folder n1 "$1")/disk.qcow2
    patiently on n1 ppn stop "$1" >/dev/null && within 300 test ! -e "$folder/cgroup/" || fail "$1 does not stop"
    cp "$work/relay.raw" "$raw" && truncate -r "$folder/disk" "$raw" && echo 'start=1MiB' | sfdisk -q --no-tell-kernel "$raw" &&
        mkfs.ext4 -qF -m 0 -U "$(blkid -po value -s UUID "$folder/disk")" -E offset=1048576 "$raw" \
            $(($(stat -c %s "$raw") / 1024 - 1024))k || fail "no file system for $1"
    # shellcheck disable=SC2016 # for the inner shell
    unshare --mount sh -ec 'mkdir -p "$0/copy"; mount -o loop,offset=1M "$1" "$0/copy"; mount -o loop,nouuid "$0/disk" "$0/root"
        env -C "$0/root" cp -a --sparse=always --parents etc srv var/lib/ppn-app "$0/copy"
        sed -i "s/^#UUID/UUID/" "$0/copy/etc/fstab"; umount "$0/copy" "$0/root"' "$folder" "$raw" &&
        qemu-img convert -n -f raw "$raw" "json:$(jq -n --arg disk "$disk" \
            '{driver: "qcow2", backing: null, file: {driver: "file", filename: $disk}}')" -O qcow2 || fail "no copy of $1"
    rm "$raw"
    patiently on n1 ppn start "$1" >/dev/null || fail "$1 does not start"
}

container_end() {
    local status=$? procs
    [ $status = 0 ] || for procs in "$containers"/*/cgroup/payload/init.scope/cgroup.procs; do
        nsenter --all --target "$(head -n 1 "$procs")" timeout 30 journalctl --no-pager -n 60
    done
    end_jobs "$container_guests"
    wait "$container_guests"
    [ $status = 0 ] || tail -v -n 25 "$containers"/*/console
    rm -rf --one-file-system "$containers"
    return $status
}
