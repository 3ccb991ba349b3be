# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root, LAB and nodes are those of lab.sh
# A Debian mirror for guests, after lab.sh. It runs on n9, a machine without PPN that is the lab's router and leads
# nowhere else. Its packages are downloaded once, before the lab is up, and kept with the images.
#
#     mirror_fetch trixie samba               # before "up"
#     mirror_start                            # after it
#     mirror_image                            # the image debian-13 on n1, whose apt knows only this mirror
#     mirror_package hello 2 'exit 1'         # a package of the test's own, with that postinst
# shellcheck source=tools/guest/debian-sources
. "$root/tools/guest/debian-sources"
mirror=203.0.113.10
mirror_folder=/run/ppn-lab/$LAB/mirror

# Downloads the packages with all that they depend on. Sets $mirror_suite and $mirror_cache.
mirror_fetch() { # SUITE [PACKAGE...]
    local apt lock
    mirror_suite=$1 mirror_cache=$PPN_IMAGES/mirror-$1
    shift
    apt=(apt-get -qy -o "Dir::State=$mirror_cache" -o "Dir::State::status=$mirror_cache/status" -o "Dir::Cache=$mirror_cache"
        -o "Dir::Etc::SourceList=$mirror_cache/sources.list" -o Dir::Etc::SourceParts=/dev/null -o Dir::Etc::PreferencesParts=/dev/null
        -o Dir::Cache::pkgcache=pkgcache.bin -o APT::Sandbox::User=root -o Acquire::Languages=none --no-install-recommends)
    mkdir -p "$mirror_cache"/{lists,archives}/partial "$mirror_cache/pool"
    exec {lock}>"$mirror_cache/lock"
    flock "$lock"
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

# Adds the image of tools/image-debian under the name that recipes ask for, whatever its suite is. An emulated guest
# unpacks slowly, so a test may have packages installed beforehand; its NAME then names that image. Only files are added,
# which keep apt, Docker and WordPress inside the lab. cloud-init stays as it is.
mirror_image() { # [NAME PACKAGE,...]
    local base=$PPN_IMAGES/debian-$mirror_suite${1:+-$1}.qcow2 raw=$PPN_IMAGES/$LAB.raw files=$mirror_folder.files
    image_built "$base" "$root/tools/image-debian" image-debian --suite "$mirror_suite" ${2:+--add "$2"}
    mkdir -p "$files"
    echo "deb [trusted=yes] http://$mirror/ ./" >"$files/list"
    echo 'Dir::Etc::SourceList "mirror.list"; Dir::Etc::SourceParts "/dev/null"; Acquire::Languages "none";' >"$files/apt"
    echo "{\"insecure-registries\": [\"$mirror:5000\"]}" >"$files/docker"
    echo "<?php define('WP_HTTP_BLOCK_EXTERNAL', true);" >"$files/wordpress"
    qemu-img convert -O raw "$base" "$raw" &&
        env -C "$files" debugfs -w -f - "$raw?offset=$((4 << 20))" >"$files/log" 2>&1 <<'END' &&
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
        [ "$(grep -c '^Allocated inode' "$files/log")" = 4 ] && qemu-img convert -f raw -O qcow2 "$raw" "$raw.qcow2" &&
        on n1 ppn image add "$raw.qcow2" --name debian-13 >/dev/null
    local status=$?
    rm -f "$raw" "$raw.qcow2"
    [ $status = 0 ] || fail "no image with the mirror: $(cat "$files/log")"
}
