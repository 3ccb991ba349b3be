# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# The UEFI variables and the disk of the guest "web", through n1. After uefi.sh.

# shellcheck disable=SC2034
variable=/efi/Kept-7b1f3c52-64d0-4a8e-9c35-0d2e8a41f6b7
in_guest() {
    within 300 booted_by_uefi n1 web || fail "no login to web: $(on n1 ppn ps)"
    on n1 ppn ssh web "[ -d /efi ] || { insmod /rare/modules/efivarfs.ko; mkdir /efi; mount -t efivarfs none /efi; }; $1"
}
sets() { in_guest "printf '\7\0\0\0$1' >/tmp/value && cat /tmp/value >$2 && echo $1 >/disk/note && sync" || fail "the guest cannot set $1"; }
sees() {
    said=$(in_guest 'tail -qc 3 /efi/Kept*; cat /disk/note')
    [ "$said" = "$1" ] || fail "the guest sees \"$said\", not \"$1\""
}
