# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # lab.sh sets root
# Cross builds for arm64, by debian/rules as in "tools/package --arch arm64". Here the Debian and the compiled files are
# kept, because a build from nothing takes ten minutes.
# shellcheck source=tools/release.d/bootstrap.sh
. "$root/tools/release.d/bootstrap.sh"
# shellcheck source=tools/images/guest/binfmt.sh
. "$root/tools/images/guest/binfmt.sh"
# shellcheck source=tests/machines/lib/toolchain.sh
. "$root/tests/machines/lib/toolchain.sh"
cross=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/ppn/cross-arm64

in_cross() { # SCRIPT
    # shellcheck disable=SC2016 # for the inner shell
    with_arm64 sh -ec 'mount --bind "$0" "$0"; mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"
        mount --mkdir --bind --read-only "$2" "$0/opt/ppn-toolchain"
        exec chroot "$0" env -i -C /srv/ppn PATH=/opt/ppn-toolchain/bin:/usr/sbin:/usr/bin QEMU_CPU="$QEMU_CPU" \
            DEBIAN_FRONTEND=noninteractive sh -ec "$1"' "$cross" "$1" "$toolchain" 8>&-
}

make_cross_root() {
    rm -rf --one-file-system "$cross"
    bootstrap bookworm main "$cross" --architectures=amd64,arm64 --skip=cleanup/apt/lists &&
        install -D -t "$cross/srv/ppn/debian" "$root"/debian/{control,changelog} || return
    [ ! -d /usr/local/share/ca-certificates ] || cp -r --parents /usr/local/share/ca-certificates "$cross" # for npm
    in_cross 'apt-get -qy --no-install-recommends -o APT::Build-Essential=, -aarm64 -Pcross,nocheck build-dep ./
        apt-get -qy --no-install-recommends install libcriterion-dev:arm64 && apt-get clean'
}

build_depends() { echo "$toolchain" && sed -n '/^Build-Depends:/,/^[A-Z]/p' "$root/debian/control"; }

# Sets $deb. The root stays locked until descriptor 8 is closed.
cross_build() {
    "$root/tools/install-packages" image arm64 || fail "packages are missing"
    fetch_toolchain arm64
    mkdir -p "${cross%/*}" && exec 8>"$cross.lock" && flock 8 || fail "no lock"
    if ! build_depends | cmp -s - "$cross/made-for"; then
        make_cross_root >"$cross.log" 2>&1 || fail "no Debian to build in: $(tail -n 20 "$cross.log")"
        build_depends >"$cross/made-for"
    fi
    rm -f "$cross"/srv/*.deb
    rsync -rlp --checksum --delete --exclude node_modules \
        "$root"/{CMakeLists.txt,cmake,debian,dist,docs,recipes,src,tests,tools,web} "$cross/srv/ppn" || fail "rsync"
    in_cross 'DPKG_DEB_COMPRESSOR_TYPE=gzip DPKG_DEB_COMPRESSOR_LEVEL=1 \
        dpkg-buildpackage -aarm64 -Pcross,nocheck --ignore-builtin-builddeps --build=binary --no-pre-clean --no-sign' >"$cross.log" 2>&1 ||
        fail "the cross build: $(grep -A 3 -m 5 'error' "$cross.log")"
    # A char has no sign there, and the compiler says where that matters.
    ! grep -A 3 ': warning: .*\[-W' "$cross.log" || fail "the compiler warns"
    # shellcheck disable=SC2034
    deb=$(echo "$cross"/srv/ppn_*_arm64.deb)
}
