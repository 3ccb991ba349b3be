#!/bin/bash
# SPDX-License-Identifier: ISC
# Process 1 of the machine in tests/machines/intel. It reports on the serial console, and then powers the machine off.
# There is no systemd, because booting it would take longer in Bochs than the test itself.
export PATH=/usr/sbin:/usr/bin HOME=/root
wait_max_s=120 # on the machine's clock, which counts instructions, so the load of the host does not matter

finish() { # VERDICT
    echo "$1"
    sleep 1 # for the serial port
    busybox poweroff -fn
}

fail() {
    tail -n 30 /run/node.log /var/lib/ppn/vms/*/{console,qemu}.log
    finish "FAILED: $*"
}

check() { # WHAT COMMAND...
    "${@:2}" || fail "not true: $1"
    echo "-- $1"
}

await() { # WHAT COMMAND...
    local end=$((SECONDS + wait_max_s))
    until "${@:2}"; do
        [ $SECONDS -lt $end ] || fail "never true: $1"
        sleep 1
    done
    echo "-- $1"
}

start_system() {
    mount -t proc proc /proc && mount -t sysfs sys /sys && mount -t tmpfs run /run &&
        mount -t cgroup2 cgroup /sys/fs/cgroup && mkdir /run/ppn &&
        ln -s /proc/self/fd /dev/fd && ln -s fd/0 /dev/stdin &&
        modprobe -a kvm_intel vhost_net dummy && chgrp kvm /dev/kvm /dev/vhost-net && chmod 660 /dev/kvm /dev/vhost-net &&
        ip link set lo up && ip link add eth0 up type dummy && ip address add 203.0.113.7/24 dev eth0
}

console_shows() { grep -aqs "$1" /var/lib/ppn/vms/*/console.log; }
qemu_has_open() { [ -n "$(find "/proc/$(pgrep qemu-system)/fd" -lname "$1")" ]; }

check "the system starts" start_system
check "KVM uses VT-x with EPT" grep -qx Y /sys/module/kvm_intel/parameters/ept

ppn-node --found office --name laptop --advertise 203.0.113.7 >/run/node.log 2>&1 &
await "the node proves KVM at the default minimum speed" grep -s 'event=kvm level=boots' /run/node.log

check "the node accepts the image" ppn image add /root/tiny.qcow2 --name tiny
check "a VM starts without --allow-emulation" ppn run tiny --name web --memory 192M --disk 128M --user-data /root/web-server
await "the guest boots" console_shows 'TINY ready'
check "QEMU uses KVM" qemu_has_open '*kvm-vcpu*'
check "QEMU uses vhost-net" qemu_has_open /dev/vhost-net

ipv4=$(ppn ps --json | jq -r '.vms[0].ipv4')
await "the guest serves its web page" sh -c "busybox wget -qO- http://$ipv4 | grep Hello"

check "the VM stops" ppn stop web
await "the guest shuts down cleanly" console_shows 'reboot: Power down'
finish PASSED
