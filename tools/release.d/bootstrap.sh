# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# Installs the Debian systems that a release is built in, and built from.
# shellcheck source=tools/images/guest/debian-sources
. "${BASH_SOURCE[0]%/*}/../images/guest/debian-sources"

build_sources() { # SUITE
    [ -n "${PPN_DEBIAN_MIRROR-}" ] || { debian_sources "$1" && return; }
    printf "deb $PPN_DEBIAN_MIRROR/%s main\n" "debian $1" "debian $1-updates" "debian-security $1-security"
}

# The lists that a release has kept expire after a week, and its check sets PPN_DEBIAN_KEPT.
build_settings() {
    apt_settings || true
    [ -z "${PPN_DEBIAN_MIRROR-}" ] || printf 'Acquire::%s;\n' 'http::Proxy::127.0.0.1 "DIRECT"' 'By-Hash "no"' 'http::Timeout "3600"'
    [ -z "${PPN_DEBIAN_KEPT-}" ] || echo 'Acquire::Check-Valid-Until "false";'
}

bootstrap() { # SUITE COMPONENTS TARGET [OPTION OF mmdebstrap...]
    local servers options
    servers=$(build_sources "$1" | sed "s/main\$/$2/")
    mapfile -t options < <(build_settings | sed 's/^/--aptopt=/; s/;$//')
    unshare --mount mmdebstrap --mode=root --variant=apt --components="$2" --dpkgopt=force-unsafe-io \
        "${options[@]}" "${@:4}" "$1" "$3" ${servers:+-} <<<"$servers"
}

# Runs SCRIPT in /srv of a throw-away Debian, where FOLDER is mounted. It sees nothing of this machine's paths, programs, name
# and environment. Only the certificates come along, which npm needs behind a proxy, and $PPN_TOOLCHAIN, if that
# names a folder from "tools/toolchain fetch".
in_debian() { # SUITE FOLDER SCRIPT [OPTION OF mmdebstrap...]
    # shellcheck disable=SC2016 # for the shell of the hook
    local enter='[ ! -d /usr/local/share/ca-certificates ] || cp -r --parents /usr/local/share/ca-certificates "$0"
        mount --rbind "$0" "$0"
        mount --bind "$PPN_FOLDER" "$0/srv"
        [ -z "$PPN_TOOLCHAIN" ] || mount --mkdir --bind --read-only "$PPN_TOOLCHAIN" "$0/opt/ppn-toolchain"
        hostname ppn
        exec chroot "$0" /usr/bin/env -i -C /srv PATH=/opt/ppn-toolchain/bin:/usr/sbin:/usr/bin:/sbin:/bin \
            LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive \
            ${SOURCE_DATE_EPOCH:+SOURCE_DATE_EPOCH=$SOURCE_DATE_EPOCH} PPN_DEBIAN_MIRROR="$PPN_DEBIAN_MIRROR" sh -ec "$PPN_SCRIPT"'
    # shellcheck disable=SC2016
    PPN_FOLDER=$2 PPN_SCRIPT=$3 PPN_ENTER=$enter bootstrap "$1" main /dev/null --format=null "${@:4}" \
        --customize-hook='unshare --mount --uts sh -ec "$PPN_ENTER" "$1"'
}
