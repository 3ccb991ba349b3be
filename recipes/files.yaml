# SPDX-License-Identifier: ISC
name: files
title: Shared folders
description: Folders for Windows, macOS and Linux, with a login for each person, and Previous Versions.
system: debian-13
memory: 1G
lan: true
ports: [445]
address: smb
packages: [samba, smbclient, wsdd2, rsync]

settings:
  PASSWORD: # of the user "owner"
    secret: true

files:
  /etc/samba/smb.conf: {from: files/smb.conf}
  /usr/local/sbin/files-logins: {from: files/logins}
  /usr/local/sbin/files-versions: {from: files/versions}
  # smbd starts after nmbd, which reports only once it has a network. A VM that proves a backup has none.
  /etc/systemd/system/nmbd.service.d/files.conf: |
    [Service]
    Type=simple
  /etc/systemd/system/files-versions.service: |
    [Unit]
    Description=Previous Versions of the shared folders
    [Service]
    Type=oneshot
    ExecStart=/usr/local/sbin/files-versions /srv/files /srv/versions
    IOSchedulingClass=idle
    Nice=10
  /etc/systemd/system/files-versions.timer: |
    [Timer]
    OnCalendar=*:0/5
    [Install]
    WantedBy=timers.target

setup: |
  # Debian 13 has these modules in the package samba.
  ls /usr/lib/*/samba/vfs/shadow_copy2.so >/dev/null 2>&1 || ppn-app install samba-vfs-modules
  id files >/dev/null 2>&1 || useradd --system --user-group --no-create-home --shell /usr/sbin/nologin files
  install -d -o files -g files -m 770 /srv/files
  install -d -g files -m 750 /srv/versions
  touch /etc/samba/local.conf
  files-logins owner
  systemctl daemon-reload
  systemctl --quiet enable --now smbd nmbd wsdd2 files-versions.timer
  systemctl reload smbd

people: files-logins people

check: USER=owner PASSWD=$PASSWORD smbclient //127.0.0.1/Shared -c 'allinfo .' >/dev/null
