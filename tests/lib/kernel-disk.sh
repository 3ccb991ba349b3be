# shellcheck shell=bash
# Sourced by kernel.sh and package: the disk of a Debian machine without PPN, with the kernel that Debian ships today.
# shellcheck source=tests/lib/machine.sh
. "$(dirname "${BASH_SOURCE[0]}")/machine.sh"

# An update of the kernel can break PPN, so a kept disk must not get old.
disk_age_max_min=$((24 * 60))

disk_packages() { # SUITE
    local t64=t64
    [ "$1" != bookworm ] || t64=
    echo linux-image-amd64 systemd-sysv udev dbus apparmor systemd-resolved openssh-server e2fsprogs iputils-ping \
        libsodium23 liblmdb0 libjansson4 libyaml-0-2 libqrencode4 libexpat1 libwslay1 libnbd0 libfido2-1 \
        {libev4,libmicrohttpd12,libarchive13,libguestfs0,libwim15}"$t64"
    awk '$1 == "run" {print $2}' "$root/tools/packages"
}

disk_install() { # SUITE TREE
    local sources unused options=()
    sources=$(debian_sources "$1")
    mapfile -t options < <(apt_settings | sed 's/^/--aptopt=/; s/;$//')
    for unused in /usr/share/{doc,man,locale} \
        '*/kernel/'{sound,drivers/{gpu,media,infiniband,net/{ethernet,wireless}}}; do
        options+=(--dpkgopt="path-exclude=$unused/*")
    done
    options+=(--dpkgopt='path-include=*/mac80211_hwsim.ko*')
    INITRD=No unshare --mount mmdebstrap --mode=root --variant=apt --dpkgopt=force-unsafe-io "${options[@]}" \
        --include="$(disk_packages "$1" | xargs)" "$1" "$2" ${sources:+-} <<<"$sources"
}

# It only mounts the disk. Debian's initramfs runs udev, which takes a quarter of an emulated boot.
disk_initramfs() ( # TREE FILE
    # shellcheck source=/dev/null
    . "$root/tools/images/guest/disk.sh"
    local dir=$2.d
    install -D "$(command -v busybox)" "$dir/bin/busybox" || exit
    install /dev/stdin "$dir/init" <<'INIT'
#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /dev /root
mount -t devtmpfs dev /dev
while read -r module; do insmod "/modules/$module"; done </modules/order
mount -r -t ext4 /dev/vda /root
exec switch_root /root /sbin/init
INIT
    module_root=$1 kernel_version=$(ls "$1/lib/modules") copy_modules "$dir" virtio_pci virtio_blk ext4 &&
        pack_initramfs "$dir" "$2" && rm -r "$dir"
)

# Each machine gets its name and address from the kernel's command line.
disk_configure() { # TREE PUBLIC-KEY
    rm -f "$1"/etc/{hostname,resolv.conf} "$1/var/lib/dbus/machine-id" &&
        echo "/dev/vda / ext4 defaults 0 1" >"$1/etc/fstab" &&
        truncate -s 0 "$1/etc/machine-id" &&
        ln -s ../run/systemd/resolve/stub-resolv.conf "$1/etc/resolv.conf" &&
        install -D -m 600 "$2" "$1/root/.ssh/authorized_keys" &&
        chroot "$1" systemctl enable systemd-network{d,-generator}.service &&
        chroot "$1" systemctl mask {apt-daily,apt-daily-upgrade,dpkg-db-backup,e2scrub_all,fstrim}.timer \
            e2scrub_reap.service getty.target
}

# Each process of a boot costs a quarter of a second here. This leaves out some that have nothing to do with PPN.
disk_trim() { # TREE
    local units=$1/etc/systemd/system name
    mkdir -p "$units-generators" || return
    for name in cryptsetup getty gpt-auto hibernate-resume integritysetup rc-local run system-update sysv veritysetup; do
        ln -s /dev/null "$units-generators/systemd-$name-generator" || return
    done
    for name in modprobe@{configfs,dm_mod,drm,efi_pstore,fuse,loop}.service dev-{hugepages,mqueue}.mount \
        sys-{kernel-{config,debug,tracing},fs-fuse-connections}.mount proc-sys-fs-binfmt_misc.automount \
        systemd-{binfmt,update-utmp,update-utmp-runlevel}.service {blk-availability,ldmtool,lvm2-monitor}.service; do
        ln -s /dev/null "$units/$name" || return
    done
    for name in journald logind networkd resolved udevd; do # their seccomp filters are compiled at each start
        printf '%s\n' '[Service]' SystemCallFilter= RestrictAddressFamilies= |
            install -D -m 644 /dev/stdin "$units/systemd-$name.service.d/test.conf" || return
    done
    sed 's/^ExecStart=.*/ExecStart=udevadm trigger --action=add -s cpu -s virtio -s block -s net -s misc/' \
        "$1/lib/systemd/system/systemd-udev-trigger.service" >"$units/few-devices.service"
}

disk_make() { # SUITE DIRECTORY
    local tree=$2/tree
    mkdir "$2" && ssh-keygen -q -t ed25519 -N '' -C test -f "$2/key" &&
        disk_install "$1" "$tree" && disk_configure "$tree" "$2/key.pub" && disk_trim "$tree" &&
        disk_initramfs "$tree" "$2/initrd" && cp "$tree"/boot/vmlinuz-* "$2/vmlinuz" &&
        mkfs.ext4 -q -O ^orphan_file -N 100000 -J size=64 -E lazy_itable_init=0 -d "$tree" "$2/disk.raw" 200G
}

# machine_disk SUITE DIRECTORY [tree]: links disk.raw, vmlinuz, initrd and root's SSH key into DIRECTORY, which is in
# $kept. With "tree" also a folder of that name, which has the files of the disk and must not be written to.
machine_disk() {
    local base=$kept/kernel-$1 recipe lock
    recipe=$({ disk_packages "$1"; debian_sources "$1"; declare -f disk_{install,initramfs,configure,trim,make}; } |
        sha256sum)
    exec {lock}>"$kept/.lock-kernel-$1"
    flock "$lock"
    if [ "$(find "$base/recipe" -mmin -$disk_age_max_min -exec cat {} + 2>/dev/null)" != "$recipe" ]; then
        say "making a Debian $1 with its current kernel"
        rm -rf --one-file-system "$base"
        disk_make "$1" "$base" >"$base.log" 2>&1 {lock}>&- ||
            { tail "$base.log"; fail "no Debian $1 could be made; the whole output is in $base.log"; }
        echo "$recipe" >"$base/recipe"
    fi
    cp -al "$base"/{disk.raw,vmlinuz,initrd,key} ${3:+"$base/tree"} "$2" || fail "cannot link $base"
    exec {lock}>&-
}
