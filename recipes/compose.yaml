# SPDX-License-Identifier: ISC
# ppn up uses this recipe for a Compose file. It adds that file as /srv/compose/compose.yaml, and adds its ports.
# /etc/compose/files lists the file and its overrides. /etc/compose/external lists what the project expects to exist.
name: compose
title: Docker Compose
description: Run any application that comes with a Docker Compose file.
system: debian-13
memory: 2G
data: /srv/compose
packages: [docker.io, docker-compose, apparmor, ca-certificates, iptables, git]

files:
  /usr/local/sbin/compose: |
    #!/bin/sh
    # Compose for this VM's file. Its environment is always the same, so that only .env gives values.
    # ppn-app sets PPN_ROOT to try new files before they replace the old ones.
    cd "${PPN_ROOT-}/srv/compose" || exit
    exec env -i PATH=/usr/sbin:/usr/bin HOME=/root PWD="$PWD" LC_ALL=C.UTF-8 TERM="${TERM-}" \
      COMPOSE_PATH_SEPARATOR=: COMPOSE_FILE="$(cat "${PPN_ROOT-}/etc/compose/files")" docker-compose "$@"
  /usr/local/sbin/compose-check: {from: compose/check}
  /usr/local/sbin/compose-update: {from: compose/update}
  # Without this, the logs of containers grow until the disk is full.
  /etc/default/docker: |
    DOCKER_OPTS=--log-driver=local
  # It also starts the services that have no "restart:".
  /etc/systemd/system/compose.service: |
    [Unit]
    Description=The containers of /srv/compose/compose.yaml
    Wants=docker.service
    After=docker.service
    [Service]
    Type=oneshot
    RemainAfterExit=yes
    # A boot starts the images that ran before, and needs no registry.
    ExecStartPre=/usr/local/sbin/compose-update discard
    ExecStart=/usr/local/sbin/compose-update start
    [Install]
    WantedBy=multi-user.target
  # Containers do not know that the VM's NIC has a smaller MTU than theirs.
  /etc/systemd/system/docker.service.d/mtu.conf: |
    [Service]
    ExecStartPre=-/usr/sbin/iptables -t mangle -A FORWARD -p tcp --tcp-flags SYN,RST SYN -j TCPMSS --clamp-mss-to-pmtu

setup: |
  # Debian 13 has the client and the builder in packages of their own.
  dpkg -L docker.io | grep -qx /usr/bin/docker || ppn-app install docker-cli docker-buildx
  project=$(compose config)
  has() { [ "$(printf '%s\n' "$project" | grep -cE "$1")" != 0 ]; }
  # The folder has passwords, but a container that mounts it may not run as root.
  if has '(source:|device:|-) /srv/compose(:|$)'; then chmod go+rx /srv/compose; else chmod 700 /srv/compose; fi
  # Many projects mount this file, which Debian 13 no longer has. Docker may have made a folder in its place.
  [ ! -d /etc/timezone ] || rmdir /etc/timezone || :
  zone=$(readlink /etc/localtime || echo Etc/UTC)
  [ -e /etc/timezone ] || echo "${zone#*zoneinfo/}" >/etc/timezone
  # A name server needs port 53, which systemd-resolved holds.
  if has 'published: "?53"?$|[ :]53:[0-9]+/|network_mode: host' && systemctl --quiet is-active systemd-resolved; then
    mkdir -p /etc/systemd/resolved.conf.d
    printf '%s\n' '[Resolve]' DNSStubListener=no >/etc/systemd/resolved.conf.d/compose.conf
    ln -sf /run/systemd/resolve/resolv.conf /etc/resolv.conf
    systemctl restart systemd-resolved
  fi
  systemctl daemon-reload
  systemctl --quiet enable compose
  [ "$(docker info --format '{{.LoggingDriver}}')" = local ] || systemctl restart docker
  compose-update discard
  while read -r kind name; do
    docker "$kind" inspect "$name" >/dev/null 2>&1 || docker "$kind" create "$name" >/dev/null
  done </etc/compose/external
  # A container would keep the old content of a changed file, so all containers are recreated. Their volumes are kept.
  compose up --detach --build --force-recreate --remove-orphans --quiet-pull

fetch: compose-update fetch
update: compose-update install

check: compose-check
