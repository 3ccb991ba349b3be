# SPDX-License-Identifier: ISC
name: files
title: Shared folders
description: Folders for Windows, macOS and Linux, with permissions, previous versions and a recycle bin.
system: debian-13
memory: 1G
min-memory: 512M
lan: true
ports: [445]
address: smb
data: /srv/folders/data
packages: [samba, smbclient, wsdd2, avahi-daemon, btrfs-progs, python3, libmd0, python3-samba, python3-dnspython, ntfs-3g, wimtools, python3-unidecode]

settings:
  PASSWORD: # of the user "owner"
    secret: true
  FULL_CONTROL: # for programs that request every permission when they open a file
    default: "yes"

files:
  /usr/local/sbin/files: {from: files/files}
  /usr/local/lib/shared-folders/ppn_files: {from: files/ppn_files}
  /usr/local/lib/shared-folders/free-space: {from: files/free-space}
  /etc/samba/smb.conf: {from: files/smb.conf}
  /etc/avahi/services/files.service: |
    <?xml version="1.0"?>
    <service-group>
      <name replace-wildcards="yes">%h</name>
      <service><type>_smb._tcp</type><port>445</port></service>
    </service-group>
  # On a machine with Wi-Fi the office reaches the VM only by IPv4, so no other address is announced.
  /etc/avahi/avahi-daemon.conf: |
    [server]
    use-ipv6=no
    enable-dbus=warn
    [publish]
    publish-aaaa-on-ipv4=no
  /etc/systemd/system/wsdd2.service.d/files.conf: |
    [Service]
    ExecStart=
    ExecStart=/usr/sbin/wsdd2 -4
  /etc/systemd/resolved.conf.d/files.conf: |
    [Resolve]
    LLMNR=no
    MulticastDNS=no
  # smbd starts after nmbd, which becomes ready only once it has a network. A VM that tests a backup has no network.
  /etc/systemd/system/nmbd.service.d/files.conf: |
    [Service]
    Type=simple
  # After a restore, nobody may connect until the access that was withdrawn since then has been withdrawn again.
  /etc/systemd/system/smbd.service.d/files.conf: |
    [Service]
    ExecStartPre=/usr/local/sbin/ppn-app counters
    TimeoutStartSec=15min
    Restart=on-failure
    RestartSec=30
  /etc/systemd/system/files-versions.service: |
    [Unit]
    Description=Previous Versions of the shared folders
    [Service]
    Type=oneshot
    ExecStart=/usr/local/sbin/files versions
    IOSchedulingClass=idle
    Nice=10
  /etc/systemd/system/files-versions.timer: |
    [Timer]
    OnBootSec=30
    OnCalendar=*:0/5
    [Install]
    WantedBy=timers.target
  /etc/systemd/system/files-watch.service: |
    [Unit]
    Description=Detect mass changes in the shared folders
    After=srv-folders.mount
    Before=smbd.service
    StartLimitIntervalSec=0
    [Service]
    ExecStart=/usr/local/sbin/files watch
    Restart=always
    RestartSec=10
    OOMScoreAdjust=-500
    [Install]
    WantedBy=multi-user.target
  /etc/systemd/system/files-rollback.service: |
    [Unit]
    Description=Roll back a shared folder, or purge an item from its versions
    After=srv-folders.mount
    StartLimitIntervalSec=0
    [Service]
    ExecStart=/usr/local/sbin/files rollback-work
    Restart=on-failure
    RestartSec=30
    [Install]
    WantedBy=multi-user.target
  # Each action restarts it. Its mount of a USB disk ends with it, however it ends.
  /etc/systemd/system/files-import.service: |
    [Unit]
    Description=Copy files from a NAS or a USB disk
    After=srv-folders.mount
    StartLimitIntervalSec=0
    [Service]
    ExecStart=/usr/local/sbin/files import-work
    Restart=on-failure
    RestartSec=30
    TimeoutStopSec=10
    PrivateMounts=yes
    OOMScoreAdjust=500
    Nice=10
    [Install]
    WantedBy=multi-user.target
  /etc/systemd/system/files-sizes.service: |
    [Unit]
    Description=Measure the shared folders and enforce their quotas
    After=srv-folders.mount
    StartLimitIntervalSec=0
    [Service]
    ExecStart=/usr/local/sbin/files sizes-watch
    Restart=always
    RestartSec=10
    [Install]
    WantedBy=multi-user.target
  /etc/systemd/system/files-scrub.service: |
    [Unit]
    Description=Check the shared folders for damaged files
    After=srv-folders.mount
    StartLimitIntervalSec=0
    [Service]
    ExecStart=/usr/local/sbin/files scrub
    IOSchedulingClass=idle
    Nice=10
  # The service decides whether a scrub is due.
  /etc/systemd/system/files-scrub.timer: |
    [Timer]
    OnBootSec=15min
    OnCalendar=22:00
    [Install]
    WantedBy=timers.target
  /etc/systemd/system/files-recycle.service: |
    [Unit]
    Description=Delete old files from the recycle bins
    After=srv-folders.mount
    [Service]
    Type=oneshot
    ExecStart=/usr/local/sbin/files recycle-expire
    ExecStart=/usr/local/sbin/files fetch-expire
    Nice=10
  /etc/systemd/system/files-recycle.timer: |
    [Timer]
    OnCalendar=daily
    Persistent=true
    [Install]
    WantedBy=timers.target

# The share of the first recipe stays as it is if it cannot be converted.
preflight: |
  export PYTHONPATH="$PPN_FILES/usr/local/lib/shared-folders"
  [ ! -d /srv/files ] || [ -L /srv/files ] || [ ! -f "$PYTHONPATH/ppn_files/__init__.py" ] || python3 -B -m ppn_files.convert

setup: |
  # Debian 13 has these modules in the package samba.
  ls /usr/lib/*/samba/vfs/shadow_copy2.so >/dev/null 2>&1 || ppn-app install samba-vfs-modules
  systemctl daemon-reload
  files setup
  systemctl --quiet enable files-watch files-rollback
  systemctl restart files-watch
  systemctl --quiet enable files-sizes files-scrub.timer
  systemctl --no-block restart files-sizes files-scrub files-scrub.timer
  systemctl try-restart wsdd2 avahi-daemon
  ! systemctl --quiet is-active systemd-resolved || systemctl restart systemd-resolved
  systemctl --quiet enable --now smbd nmbd wsdd2 avahi-daemon files-versions.timer files-recycle.timer files-import

people: files people
counters: files counters
status: files status
action: files action
report: files report "$PPN_SYNC"
grow: files grow
download: files download
restore: if [ -n "$PPN_STAGE" ]; then files fetch "$PPN_STAGE"; else files restore; fi

check: smbclient -A /var/lib/shared-folders/check-login '//127.0.0.1/check$' -c 'allinfo .' >/dev/null
