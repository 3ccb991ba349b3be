# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root is the test's
# Runs a build of tools/release with a clock that is days ahead. Linux has no namespace for the wall clock, so libfaketime
# goes along into each Debian that the build enters. The times that the kernel gives to files stay real.
# shellcheck source=tools/release.d/bootstrap.sh
. "$root/tools/release.d/bootstrap.sh"

prepare_later_clock() { # FOLDER DAYS
    mkdir -p "$1/bin"
    # The library of Debian 12 also loads in Debian 13.
    in_debian bookworm "$1" 'cp /usr/lib/*/faketime/libfaketimeMT.so.1 .' --include=libfaketime --quiet || fail "no libfaketime"
    cat >"$1/settings" <<END
export LD_PRELOAD=/dev/shm/libfaketimeMT.so.1 FAKETIME=+$2d NO_FAKE_STAT=1 FAKE_UTIME=0 FAKETIME_DONT_FAKE_MONOTONIC=1
export PATH=/dev/shm/bin:\$PATH BASH_ENV=/dev/shm/bash-env
END
    # usrmerge and the build of the initrd copy each library that ldd names.
    # tools/os-image sets its own PATH, so it gets one wrapper as a function, and the other in /usr/sbin.
    cat >"$1/bash-env" <<'END'
[ "${0##*/}" != ldd ] || unset LD_PRELOAD
chroot() { /dev/shm/bin/chroot "$@"; }
END
    cat >"$1/bin/note-time" <<'END'
#!/bin/sh
. /etc/os-release
date "+$VERSION_CODENAME-$1 %s" >>/dev/shm/times
END
    # in_debian empties the environment before it runs its script. mmdebstrap needs a pipe with a one-digit descriptor,
    # and libfaketime takes one of those.
    cat >"$1/bin/mmdebstrap" <<'END'
#!/bin/sh
PPN_SCRIPT=". /dev/shm/settings; note-time build; cp $0 /usr/sbin; $PPN_SCRIPT" \
    exec /usr/bin/mmdebstrap --customize-hook='chroot "$1" /dev/shm/bin/note-time install' "$@" 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-
END
    # A machine that ignores the expiry of Debian's lists would pass that on. The check has to do so itself.
    cat >"$1/bin/apt-config" <<'END'
#!/bin/sh
[ -n "$PPN_DEBIAN_KEPT" ] && [ "$1" = dump ] || exec /usr/bin/apt-config "$@"
/usr/bin/apt-config "$@" | sed '/^Acquire::Check-/d'
END
    # The root of PPN OS is also entered without mmdebstrap.
    cat >"$1/bin/chroot" <<'END'
#!/bin/sh
[ ! -e "$1/dev/shm/settings" ] || exec /usr/sbin/chroot "$@"
exec unshare --mount sh -ec 'mount --rbind /dev "$1/dev"; /usr/sbin/chroot "$1" /dev/shm/bin/note-time chroot
    exec /usr/sbin/chroot "$@"' - "$@"
END
    chmod -R 755 "$1" && chmod 1777 "$1"
}

# FOLDER becomes /dev/shm, which mmdebstrap mounts in each Debian. FOLDER/times gets the time of each step in them.
with_later_clock() { # FOLDER COMMAND...
    # shellcheck disable=SC2016 # for the inner shell
    unshare --mount sh -ec 'mount --bind "$0" /dev/shm; . /dev/shm/settings; exec "$@"' "$@"
}
