# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets LAB
# For tests that run many commands in a single guest, after lab.sh.

# Like `up`, but ppn and the daemons each keep one SSH connection to the guest, because a login costs an emulated guest
# more than half a second of CPU time. Both still log in for real after each boot. The cipher is the cheapest to emulate.
up_reusing_ssh() { # NODES [OPTION...]
    local folder=/run/ppn-lab/$LAB
    export PPN_LAB_SBIN=$folder/bin # ppn has this folder in its PATH already
    up "$@"

    chmod 755 "$folder/bin" && mkdir -m 1777 "$folder/ssh" || fail "no folder for SSH's sockets"
    install /dev/stdin "$folder/bin/ssh" <<END
#!/bin/sh
exec $(command -v ssh) -oControlMaster=auto -oControlPersist=yes -oControlPath=$folder/ssh/%i-%h -c aes128-gcm@openssh.com "\$@"
END
}
