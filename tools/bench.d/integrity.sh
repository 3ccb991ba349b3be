#!/usr/bin/env bash
# SPDX-License-Identifier: ISC
# tools/bench integrity: gives integrity.py Debian 13's kernel, and an initramfs with this machine's disk tools and a
# shell on the second serial port.
set -euo pipefail
# shellcheck source=tools/images/guest/disk.sh
. tools/images/guest/disk.sh
# shellcheck source=tools/images/guest/debian-sources
. tools/images/guest/debian-sources
cache=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/ppn/kernel-packages-trixie
programs=(bash blockdev cryptsetup dmsetup integritysetup mkfs.ext4 qemu-img qemu-io)

# apt gets its own lists, so this machine may run another Debian.
fetch_trixie_kernel() {
    mkdir -p "$cache/lists/partial"
    debian_sources trixie >"$cache/sources.list"
    printf '%s "%s";\n' Dir::State "$cache" Dir::State::status /dev/null Dir::Cache "$cache" \
        Dir::Etc::SourceList "$cache/sources.list" Dir::Etc::SourceParts /dev/null Acquire::Languages none \
        APT::Sandbox::User root >"$cache/apt.conf"
    APT_CONFIG=$cache/apt.conf fetch_kernel "$cache" "$work/kernel"
    [ "$module_root" != / ] || fail "Debian 13's kernel cannot be downloaded. Check apt-get update."
}

make_initramfs() { # FILE
    local tree=$work/init name path
    mkdir -p "$tree"/{dev,proc,sys,run/cryptsetup,mnt}
    install -D "$(command -v busybox)" "$tree/busybox/busybox"
    for name in "${programs[@]}"; do
        path=$(command -v "$name") || fail "$name is missing; run: sudo tools/install-packages run image os"
        install -D "$path" "$tree/bin/$name"
        ldd "$path"
    done | grep -o '/[^ ]*' | sort -u | xargs cp -L --parents -t "$tree"
    cp os/root/usr/lib/ppn-os/disk.sh "$tree"
    install -D -m 644 /etc/mke2fs.conf "$tree/etc/mke2fs.conf"
    copy_modules "$tree" mq_deadline virtio_pci virtio_blk ext4 dm_crypt dm_integrity crc32c crypto_null xts
    sed -i 's/^virtio_blk.ko/& queue_depth=32/' "$tree/modules/order" # as with SATA, so the scheduler can merge requests

    install /dev/stdin "$tree/init" <<'INIT'
#!/bin/bash
export PATH=/bin:/busybox DM_DISABLE_UDEV=1
/busybox/busybox --install -s /busybox
mount -t devtmpfs dev /dev && mount -t proc proc /proc && mount -t sysfs sys /sys
while read -r module option; do insmod "/modules/$module" $option; done </modules/order
. /disk.sh
exec <>/dev/ttyS1 >&0 2>&0
stty raw -echo
echo "status 0"
while read -r command; do
    eval "$command" </dev/null
    echo "status $?"
done
INIT
    (cd "$tree" && find . | cpio --quiet -o -H newc) >"$1" # unpacking a compressed one would double the boot's time
}

make_work_dir
fetch_trixie_kernel
make_initramfs "$work/initrd"
echo "Linux $kernel_version"
PYTHONDONTWRITEBYTECODE=1 python3 tools/bench.d/integrity.py --kernel "$kernel" --initrd "$work/initrd" \
    --append "$quick_boot" "$@" || exit
