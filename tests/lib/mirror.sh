# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # root, LAB and nodes are those of lab.sh
# A Debian mirror for guests, after lab.sh. It runs on n9, a machine without PPN that is the lab's router and leads
# nowhere else. Its packages are downloaded once, before the lab is up, and kept in ~/.cache/ppn.
#
#     mirror_fetch trixie samba               # before "up"
#     mirror_start                            # after it
#     mirror_image n1                         # the image debian-13, whose apt knows only this mirror
#     mirror_package hello 2 'exit 1'         # a package of the test's own, with that postinst
# shellcheck source=tools/images/guest/debian-sources
. "$root/tools/images/guest/debian-sources"
mirror=203.0.113.10
mirror_folder=/run/ppn-lab/$LAB/mirror

# An emulated guest needs minutes to unpack these, so the image has them. None of them starts a server.
# Each recipe still fetches its servers from the mirror.
mirror_unpacked=samba-common-bin,smbclient,rsync,runc,tini,iptables,libnss3-tools,apache2-bin,apache2-data,apache2-utils
mirror_unpacked+=,php-cli,php-gd,php-curl,php-xml,php-mbstring,php-zip,php-mysql,php-getid3,libjs-cropper,libjs-lodash
mirror_unpacked+=,libjs-underscore,mariadb-server-core,mariadb-client,galera-4,gawk,libdbi-perl,lsof,psmisc,socat

# These files keep apt, Docker and WordPress inside the lab. cloud-init stays as it is.
mirror_files=(--file /etc/apt/mirror.list "deb [trusted=yes] http://$mirror/ ./"
    --file /etc/apt/apt.conf.d/00mirror 'Dir::Etc::SourceList "mirror.list"; Dir::Etc::SourceParts "/dev/null"; Acquire::Languages "none";'
    --file /etc/docker/daemon.json "{\"insecure-registries\": [\"$mirror:5000\"]}"
    --file /etc/default/website "WORDPRESS_API=http://$mirror/wordpress"
    --file /etc/wordpress/local.php "<?php define('WP_HTTP_BLOCK_EXTERNAL', true);")

# Builds the image, and downloads the packages with all that they depend on. Sets $mirror_cache and $mirror_base.
mirror_fetch() { # SUITE [PACKAGE...]
    local apt lock
    mirror_suite=$1 mirror_cache=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/ppn/mirror-$1 mirror_base=$PPN_IMAGES/debian-$1-apps.qcow2
    shift
    "$root/tools/images/cached-image" "$mirror_base" image-debian-quick "${mirror_files[@]}" --suite "$mirror_suite" --add "$mirror_unpacked" ||
        fail "no image"
    apt=(apt-get -qy -o "Dir::State=$mirror_cache" -o "Dir::State::status=$mirror_cache/status" -o "Dir::Cache=$mirror_cache"
        -o "Dir::Etc::SourceList=$mirror_cache/sources.list" -o Dir::Etc::SourceParts=/dev/null -o Dir::Etc::PreferencesParts=/dev/null
        -o Dir::Cache::pkgcache=pkgcache.bin -o APT::Sandbox::User=root -o Acquire::Languages=none --no-install-recommends)
    mkdir -p "$mirror_cache"/{lists,archives}/partial "$mirror_cache/pool"
    exec {lock}>"$mirror_cache/lock"
    flock "$lock"
    # A server needs the very version of its libraries, so the mirror must not be older than the image.
    [ "$mirror_cache/fetched" -nt "$mirror_base" ] || rm -f "$mirror_cache/fetched"
    touch "$mirror_cache"/{status,fetched,Packages}
    if [ $# -gt 0 ] && printf '%s\n' "$@" | contains -vxFf "$mirror_cache/fetched"; then
        say "downloading $*"
        debian_sources "$mirror_suite" >"$mirror_cache/sources.list"
        { "${apt[@]}" update && "${apt[@]}" --download-only install "$@"; } >"$mirror_cache/log" 2>&1 ||
            fail "the packages cannot be downloaded: $(tail -n 5 "$mirror_cache/log")"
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

# A guest with a LAN interface has its default route from there.
router_leases() {
    on n9 dnsmasq --port=0 --conf-file=/dev/null --interface=eth0 --user=root --pid-file= --no-ping \
        --dhcp-range=10.99.0.100,10.99.0.150 --dhcp-leasefile="$lab_folder/leases" || fail "no DHCP server"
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

# Adds the image under the name that recipes ask for, whatever its suite is. Each node gets it from here, which costs far
# less than the lab's tunnels.
mirror_image() { # NODE...
    local node said
    for node; do said=$(on "$node" ppn image add "$mirror_base" --name debian-13 2>&1) || fail "image add: $said"; done
}
