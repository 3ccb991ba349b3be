# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root, LAB and nodes are those of lab.sh
# A Debian mirror for guests, after lab.sh. It runs on n9, a machine without PPN that is the lab's router and leads
# nowhere else. Its packages are downloaded once, before the lab is up, and kept with the images.
#
#     mirror_fetch trixie samba               # before "up"
#     mirror_start                            # after it
#     mirror_image n1                         # the image debian-13, whose apt knows only this mirror
#     mirror_package hello 2 'exit 1'         # a package of the test's own, with that postinst
# shellcheck source=tools/guest/debian-sources
. "$root/tools/guest/debian-sources"
mirror=203.0.113.10
mirror_folder=/run/ppn-lab/$LAB/mirror

# An emulated guest needs minutes to unpack these, so the image has them. None of them starts a server.
# Each recipe still fetches its servers from the mirror.
mirror_unpacked=samba-common-bin,smbclient,rsync,runc,tini,iptables,libnss3-tools,apache2-bin,apache2-data,apache2-utils
mirror_unpacked+=,php-cli,php-gd,php-curl,php-xml,php-mbstring,php-zip,php-mysql,php-getid3,libjs-cropper,libjs-lodash
mirror_unpacked+=,libjs-underscore,mariadb-server-core,mariadb-client,galera-4,gawk,libdbi-perl,lsof,psmisc,socat

# Downloads the packages with all that they depend on. Sets $mirror_suite, $mirror_cache and $mirror_base.
mirror_fetch() { # SUITE [PACKAGE...]
    local apt lock
    mirror_suite=$1 mirror_cache=$PPN_IMAGES/mirror-$1 mirror_base=$PPN_IMAGES/debian-$1-apps.qcow2
    shift
    apt=(apt-get -qy -o "Dir::State=$mirror_cache" -o "Dir::State::status=$mirror_cache/status" -o "Dir::Cache=$mirror_cache"
        -o "Dir::Etc::SourceList=$mirror_cache/sources.list" -o Dir::Etc::SourceParts=/dev/null -o Dir::Etc::PreferencesParts=/dev/null
        -o Dir::Cache::pkgcache=pkgcache.bin -o APT::Sandbox::User=root -o Acquire::Languages=none --no-install-recommends)
    mkdir -p "$mirror_cache"/{lists,archives}/partial "$mirror_cache/pool"
    exec {lock}>"$mirror_cache/lock"
    flock "$lock"
    # A server needs the very version of its libraries, so the mirror must not be older than the image.
    ! "$root/tools/guest/outdated" "$mirror_base" "$root/tools/image-debian" || rm -f "$mirror_cache/fetched"
    touch "$mirror_cache"/{status,fetched,Packages}
    if [ $# -gt 0 ] && printf '%s\n' "$@" | contains -vxFf "$mirror_cache/fetched"; then
        say "downloading $*"
        debian_sources "$mirror_suite" >"$mirror_cache/sources.list"
        { "${apt[@]}" update && "${apt[@]}" --download-only install "$@"; } >"$mirror_cache/log" 2>&1 ||
            { tail -n 5 "$mirror_cache/log"; echo "skipped: the packages cannot be downloaded"; exit 77; }
        (cd "$mirror_cache/archives" && for file in *.deb; do ln -f "$file" "../pool/${file//%/}"; done)
        env -C "$mirror_cache" apt-ftparchive --no-md5 --no-sha1 --no-sha512 --db index.db packages pool \
            >"$mirror_cache/Packages.new" 2>/dev/null &&
            mv "$mirror_cache"/Packages{.new,} || fail "apt-ftparchive"
        printf '%s\n' "$@" >>"$mirror_cache/fetched"
    fi
    exec {lock}>&-
}

mirror_index() {
    local release
    { cat "$mirror_cache/Packages" && env -C "$mirror_folder" apt-ftparchive packages own; } >"$mirror_folder/Packages" &&
        rm -f "$mirror_folder/Release" && release=$(apt-ftparchive release "$mirror_folder") || fail "apt-ftparchive"
    echo "$release" >"$mirror_folder/Release"
}

mirror_start() {
    local node
    mkdir -p "$mirror_folder/own"
    ln -s "$mirror_cache/pool" "$mirror_folder/pool"
    mirror_index
    lab plug n9 >/dev/null && on n9 ip address add $mirror/32 dev eth0 &&
        on n9 busybox httpd -p $mirror:80 -h "$mirror_folder" || fail "the mirror does not start"
    for node in $(seq -f 'n%g' "$nodes"); do on "$node" ip route replace default via 10.99.0.9 || fail "no route on $node"; done
}

mirror_add() { # FILE.deb
    cp "$1" "$mirror_folder/own" && mirror_index
}

# The package has the file /usr/share/NAME/version.
mirror_package() { # NAME VERSION [POSTINST]
    local tree=$mirror_folder.package
    rm -rf "$tree" && mkdir -p "$tree/DEBIAN" "$tree/usr/share/$1" && chmod 755 "$tree/DEBIAN"
    echo "$2" >"$tree/usr/share/$1/version"
    printf '%s\n' "Package: $1" "Version: $2" 'Architecture: all' 'Maintainer: nobody' 'Description: for a test' >"$tree/DEBIAN/control"
    printf '%s\n' '#!/bin/sh -e' "${3-}" | install -m 755 /dev/stdin "$tree/DEBIAN/postinst"
    dpkg-deb -Znone --build "$tree" "$mirror_folder/own/$1_$2.deb" >/dev/null && mirror_index || fail "no package $1"
}

# With random addresses QEMU translates a program anew at each start. The other arguments leave out self-tests and
# AppArmor's profiles for desktops, and let services start while other tests have the CPU.
mirror_arguments="norandmaps quiet mitigations=off cryptomgr.notests init_on_alloc=0 no_timer_check nowatchdog audit=0"
mirror_arguments+=" initcall_blacklist=ftrace_check_for_weak_functions,trace_eval_init,init_kprobe_trace"
mirror_arguments+=" clearcpuid=erms,fsrm,smap systemd.mask=apparmor.service systemd.default_timeout_start_sec=600"

# Adds those arguments, and files that keep apt, Docker and WordPress inside the lab. cloud-init stays as it is. The image
# is compressed, as the published one is.
mirror_adapt() { # IMAGE
    local raw=$1.raw files=$mirror_folder.files
    mkdir -p "$files"
    echo "deb [trusted=yes] http://$mirror/ ./" >"$files/list"
    echo 'Dir::Etc::SourceList "mirror.list"; Dir::Etc::SourceParts "/dev/null"; Acquire::Languages "none";' >"$files/apt"
    echo "{\"insecure-registries\": [\"$mirror:5000\"]}" >"$files/docker"
    echo "<?php define('WP_HTTP_BLOCK_EXTERNAL', true);" >"$files/wordpress"
    qemu-img convert -O raw "$mirror_base" "$raw" &&
        debugfs -R 'cat /boot/grub/grub.cfg' "$raw?offset=$((4 << 20))" 2>"$files/log" |
        sed "s/timeout=5/timeout=0/; s/^\\slinux\\s.*/& $mirror_arguments/" >"$files/grub" &&
        env -C "$files" debugfs -w -f - "$raw?offset=$((4 << 20))" >"$files/log" 2>&1 <<'END' &&
cd /boot/grub
rm grub.cfg
write grub grub.cfg
cd /etc/apt
write list mirror.list
cd apt.conf.d
write apt 00mirror
cd /etc
mkdir docker
mkdir wordpress
cd docker
write docker daemon.json
cd ../wordpress
write wordpress local.php
END
        [ "$(grep -c '^Allocated inode' "$files/log")" = 5 ] &&
        qemu-img convert -f raw -c -O qcow2 -o compression_type=zstd "$raw" "$1.part" && mv "$1.part" "$1"
    local status=$?
    rm -f "$raw"
    [ $status = 0 ] || fail "no image with the mirror: $(cat "$files/log")"
}

# Adds the image of tools/image-debian under the name that recipes ask for, whatever its suite is. Each node gets it from
# here, which costs far less than the lab's tunnels.
mirror_image() { # NODE...
    local image=${mirror_base%.qcow2}-mirror.qcow2 lock node said
    image_built "$mirror_base" "$root/tools/image-debian" image-debian --suite "$mirror_suite" --add "$mirror_unpacked"
    exec {lock}>"$image.lock"
    flock "$lock"
    [[ $image -nt $mirror_base && $image -nt $root/tests/lib/mirror.sh ]] || mirror_adapt "$image"
    exec {lock}>&-
    for node; do said=$(on "$node" ppn image add "$image" --name debian-13 2>&1) || fail "image add: $said"; done
}
