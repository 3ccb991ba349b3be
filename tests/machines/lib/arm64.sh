# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root, work and deb are set by the files before it
# After cross.sh: "pi", an emulated arm64 machine in the lab's network. Like a Raspberry Pi 5 it has a Cortex-A76, pages
# of 16 KiB, and no DMI.
pi_address=10.99.0.100
pi_login=(-i "$work/key" -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=error
    -o KexAlgorithms=curve25519-sha256)

in_switch() { ip netns exec "ppn-$LAB-switch" "$@"; }
on_pi() { # SHELL-WORDS...
    in_switch deadline 600 ssh -nF /dev/null "${pi_login[@]}" -o BatchMode=yes -o ControlMaster=auto \
        -o "ControlPath=$work/ssh" -o ControlPersist=yes "root@$pi_address" "$@"
}

make_pi_initrd() { # TREE
    local version module initrd=$work/initrd.d
    version=$(basename "$1"/usr/lib/modules/*)
    # depmod would unpack thousands of drivers.
    find "$1/usr/lib/modules/$version"/kernel/{drivers,sound} -type f ! -name '*virtio*' ! -name '*failover*' \
        ! -name 'wireguard.*' ! -name 'tun.*' ! -name 'dummy.*' -delete
    depmod -b "$1" "$version" && install -D "$1/usr/bin/busybox" "$initrd/bin/sh" && mkdir "$initrd"/{dev,root} || return
    {
        echo '#!/bin/sh'
        for module in $(modprobe -C /dev/null -d "$1" -S "$version" -aD virtio_pci virtio_blk virtio_net ext4 crc32c_generic |
            awk '$1 == "insmod" && !seen[$2]++ {print $2}'); do
            xz -dcf "$module" >"$initrd/${module##*/}.ko" && echo "busybox insmod /${module##*/}.ko"
        done
        echo "busybox ip address add $pi_address/16 dev eth0; busybox ip link set eth0 up"
        echo 'busybox mount -t devtmpfs dev /dev; busybox mount -t ext4 /dev/vda /root'
        echo 'exec busybox switch_root /root /sbin/init'
    } | sed 's|busybox|/bin/&|g' | install /dev/stdin "$initrd/init"
    ln -s sh "$initrd/bin/busybox" && (cd "$initrd" && find . | cpio --quiet -o -H newc) >"$work/initrd"
}

# It has what the package depends on, since the lab leads to no mirror.
make_pi() {
    local tree=$work/pi packages
    packages=$(dpkg-deb -f "$deb" Depends | tr , '\n' | awk '{print $1}' | LC_ALL=C sort -u | paste -sd,)
    image_built "$PPN_IMAGES/debian-arm64.tar" image-arm64 "$packages,busybox-static,dbus,kmod,openssh-server,systemd-sysv"
    mkdir "$tree" && tar -xf "$PPN_IMAGES/debian-arm64.tar" --numeric-owner -C "$tree" || fail "no root"
    make_pi_initrd "$tree" && mv "$tree"/boot/vmlinuz-* "$work/kernel" || fail "no kernel"
    ssh-keygen -q -t ed25519 -N '' -f "$work/key" && install -D "$work/key.pub" "$tree/root/.ssh/authorized_keys" || fail "no key"
    echo pi >"$tree/etc/hostname"
    echo 'UsePAM no' >"$tree/etc/ssh/sshd_config.d/quick.conf"
    rm -f "$tree"/etc/{apt/sources.list,resolv.conf,systemd/system/timers.target.wants/*}
    mkfs.ext4 -q -d "$tree" "$work/pi.raw" 16G >/dev/null && rm -r "$tree" || fail "no disk"
}

boot_pi() {
    local arguments="console=ttyAMA0 quiet norandmaps mitigations=off cryptomgr.notests nowatchdog audit=0"
    arguments+=" systemd.default_timeout_start_sec=600 systemd.getty_auto=no systemd.firstboot=no"
    in_switch sh -ec 'ip address add 10.99.0.200/16 dev lan; ip tuntap add arm mode tap; ip link set arm up master lan' &&
        in_switch qemu-system-aarch64 -nodefaults -display none -no-reboot -daemonize -pidfile "$work/pi.pid" \
            -machine virt -cpu cortex-a76 -m 1G -serial "file:$work/pi.console" \
            -kernel "$work/kernel" -initrd "$work/initrd" -append "$arguments" \
            -drive "if=virtio,format=raw,cache=unsafe,file=$work/pi.raw" \
            -netdev tap,id=lan,ifname=arm,script=no,downscript=no -device virtio-net-pci,netdev=lan,romfile= || fail "QEMU"
    echo -10 2>/dev/null >"/proc/$(<"$work/pi.pid")/autogroup" # or other tests make it suspect
    within 300 on_pi true || fail "pi does not boot: $(tail -n 30 "$work/pi.console")"
}
