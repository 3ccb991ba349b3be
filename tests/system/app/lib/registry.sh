# SPDX-License-Identifier: ISC
# shellcheck shell=bash disable=SC2154 # mirror.sh sets mirror, and the test sets work
# A container registry beside the mirror of mirror.sh. It is Debian's docker-registry, which is only unpacked, since its
# package would start a server on this machine.
registry=$mirror:5000

registry_start() {
    mkdir "$work/registry"
    env -C "$work/registry" apt-get -qq -o APT::Sandbox::User=root download docker-registry &&
        dpkg-deb -x "$work"/registry/*.deb "$work/registry" || fail "no docker-registry; run: apt-get update"
    jq -n --arg folder "$work/registry/data" --arg at "$registry" \
        '{version: "0.1", storage: {filesystem: {rootdirectory: $folder}}, http: {addr: $at}}' >"$work/registry/config"
    on n9 "$work/registry/usr/bin/docker-registry" serve "$work/registry/config" >"$work/registry/log" 2>&1 &
    within 30 asks_registry "http://$registry/v2/" || fail "the registry does not start: $(cat "$work/registry/log")"
}
asks_registry() { on n9 curl -fsS --noproxy '*' "$@"; }

# Prints the blob's descriptor.
registry_upload() { # NAME FILE MEDIA-TYPE
    local digest upload_url
    digest=sha256:$(sha256sum <"$2" | cut -c 1-64)
    upload_url=$(asks_registry -X POST -w '%header{location}' "http://$registry/v2/$1/blobs/uploads/") &&
        asks_registry -T "$2" "$upload_url&digest=$digest" &&
        printf '{"mediaType": "application/vnd.oci.image.%s", "size": %d, "digest": "%s"}' "$3" "$(stat -c %s "$2")" "$digest"
}

# Pushes an image with this machine's busybox, and with the text in /version, as NAME:latest.
registry_push() { # NAME TEXT
    local tree=$work/registry/tree layer config
    mkdir -p "$tree/bin" && cp "$(command -v busybox)" "$tree/bin" && ln -sf busybox "$tree/bin/sh" && echo "$2" >"$tree/version"
    tar -C "$tree" -cf "$tree.tar" .
    printf '{"architecture": "amd64", "os": "linux", "config": {}, "rootfs": {"type": "layers", "diff_ids": ["sha256:%s"]}}' \
        "$(sha256sum <"$tree.tar" | cut -c 1-64)" >"$tree.json"
    gzip -1f "$tree.tar"
    layer=$(registry_upload "$1" "$tree.tar.gz" layer.v1.tar+gzip) && config=$(registry_upload "$1" "$tree.json" config.v1+json) &&
        asks_registry -X PUT -H 'Content-Type: application/vnd.oci.image.manifest.v1+json' "http://$registry/v2/$1/manifests/latest" \
            -d "{\"schemaVersion\": 2, \"config\": $config, \"layers\": [$layer]}" || fail "the registry takes no image"
}
