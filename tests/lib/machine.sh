# Sourced by the tests of tests/machines: root file systems of whole Debian machines, made once and kept.
# What a test needs from the machine it runs on and does not get makes it exit 77: skipped, with the cause.
set -uo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
kept=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/ppn/machines

say() { printf -- '-- %s (%ds)\n' "$*" "$SECONDS"; }
fail() {
    echo "FAILED: $*"
    exit 1
}
skip() {
    echo "skipped: $*"
    exit 77
}
[ "$(id -u)" = 0 ] || skip "needs root to make machines"
command -v mmdebstrap >/dev/null || skip "needs mmdebstrap; run: sudo tools/install-packages image"

# shellcheck source=tools/images/guest/debian-sources
. "$root/tools/images/guest/debian-sources"
# shellcheck source=tests/lib/wait.sh
. "$root/tests/lib/wait.sh"
# shellcheck source=tests/lib/commands.sh
. "$root/tests/lib/commands.sh"
# shellcheck source=tests/lib/assert.sh
. "$root/tests/lib/assert.sh"

# machine_archive SUITE: sets $archive, a tar file with the root of a Debian machine: what
# every installation has, git and sudo. Made when it is missing or would be made of something else.
# Sets $packages too: where the machines of that suite keep what apt downloaded.
machine_archive() {
    local suite=$1 more=git,ca-certificates,sudo sources setting settings options=() key lock
    sources=$(debian_sources "$suite")
    mapfile -t settings < <(apt_settings)
    for setting in ${settings[@]+"${settings[@]}"}; do options+=(--aptopt="${setting%;}"); done
    key=$(printf '%s\n' "$more" "$sources" ${options[@]+"${options[@]}"} | sha256sum | cut -c 1-12)
    archive=$kept/fresh-$suite-$key.tar.zst
    packages=$kept/packages-$suite
    mkdir -p "$packages"
    exec {lock}>"$kept/.lock-fresh-$suite"
    flock "$lock"
    if [ ! -e "$archive" ]; then
        say "making a Debian $suite"
        rm -f "$kept/fresh-$suite-"*.tar.zst*
        options+=(--mode=root --format=tar --dpkgopt=force-unsafe-io --include="$more" "$suite" -)
        [ -z "$sources" ] || options+=(-)
        # The mounts that it makes end with it, whatever happens.
        unshare --mount mmdebstrap "${options[@]}" <<<"$sources" {lock}>&- 2>"$kept/fresh-$suite.log" |
            zstd -q -1 >"$archive.part" ||
            { tail -n 5 "$kept/fresh-$suite.log"; skip "no Debian $suite can be made here; the lines above say why"; }
        mv "$archive.part" "$archive"
    fi
    exec {lock}>&-
}

# machine_unpack DIRECTORY: $archive as a new directory, with this machine's way to find names.
machine_unpack() {
    mkdir -p "$1"
    tar --zstd --numeric-owner --xattrs --xattrs-include='*' -xpf "$archive" -C "$1" || fail "cannot unpack $archive"
    rm -f "$1/etc/resolv.conf"
    cp -L /etc/resolv.conf "$1/etc/resolv.conf"
    if [ -d /usr/local/share/ca-certificates ]; then # npm needs them behind a proxy
        cp -r --parents /usr/local/share/ca-certificates "$1" && chroot "$1" update-ca-certificates >/dev/null
    fi
    echo 'Acquire::Languages "none";' >"$1/etc/apt/apt.conf.d/99test" # nobody reads descriptions of packages here
    echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/test" # no sync for each file: the machine is thrown away
}

# machine_share_ccache DIRECTORY: under machine_enter, ccache there has what earlier machines of that suite compiled.
machine_share_ccache() { printf '%s\n' 'cache_dir = /var/cache/apt/archives/ccache' 'max_size = 500M' >"$1/etc/ccache.conf"; }

# machine_checkout DIRECTORY: this checkout as it is, without what was built.
machine_checkout() {
    mkdir -p "$1"
    tar -C "$root" --exclude=./build --exclude='./build-*' --exclude=./.cache --exclude=node_modules -c . | tar -C "$1" -x --no-same-owner
}

# machine_package SUITE: sets $deb, the package of this checkout for a machine of SUITE. tools/package builds it once
# for all tests. What this machine builds serves its own Debian and later ones. PPN_DEB names another file.
machine_package() {
    local options=()
    # shellcheck source=/dev/null
    case $(. /etc/os-release && echo "${VERSION_CODENAME-}") in
    bookworm | "$1") ;;
    *) options=(--suite bookworm) ;;
    esac
    deb=${PPN_DEB:-$("$root/tools/package" "${options[@]}" </dev/null)} || fail "tools/package"
}

# machine_enter DIRECTORY COMMAND...: as process 1 of a machine with that root, without booting it. It has this
# machine's network, and mounts and processes of its own, which all end with the command.
machine_enter() {
    unshare --mount --uts --pid --fork --kill-child --propagation private bash -ec '
        cd "$1"
        mount --bind . .
        cd "$PWD"
        mount -t proc proc proc
        mount -t sysfs sysfs sys
        mount --rbind /sys/fs/cgroup sys/fs/cgroup
        mount --rbind /dev dev
        mount -t tmpfs -o nosuid,nodev,noexec,size=400m,mode=755 tmpfs run # as on a laptop with 4 GB
        mount --bind "$2" var/cache/apt/archives
        shift 2
        mount --make-rprivate .
        mkdir run/lock
        pivot_root . mnt
        umount -l /mnt
        hostname machine
        cd /
        exec env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"' - "$1" "$packages" "${@:2}"
}

# Unpacks packages of Debian 13, with all that they depend on.
extract_trixie() { # FOLDER PACKAGE,...
    local sources options
    sources=$(debian_sources trixie)
    mapfile -t options < <(apt_settings | sed 's/^/--aptopt=/; s/;$//')

    rm -rf --one-file-system "$1.new"
    unshare --mount mmdebstrap --mode=root --variant=extract --include="$2" "${options[@]}" \
        trixie "$1.new" ${sources:+-} <<<"$sources" 2>"$1.log" || skip "no $2 of Debian 13; see $1.log"
    mv "$1.new" "$1"
}
