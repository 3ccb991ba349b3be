# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# tools/bench files: how much of a backup is read to list a folder and fetch a small file. The guest's ext4 has 100
# files of random bytes for each GiB. The repository has a block device of its own, which counts the reads.

sectors_read() { awk '{print $3}' "/sys/dev/block/$(mountpoint -d "$1")/stat"; } # MOUNT-POINT

bench_files() { # WORK BIN [--mib N]
    local root=$PWD work=$1 bin=$2 mib=${4:-1024} n began before read_mib
    local tree=$work/tree disk=$work/disk.raw size=$((mib + mib / 8 + 256))
    # shellcheck source=tests/lib/files.sh
    . tests/lib/files.sh
    system_tree "$tree" 'LABEL=root / ext4 defaults'
    for n in $(seq $(((mib + 1023) / 1024))); do
        mkdir -p "$tree/srv/$n"
        head -c "$((mib < 1024 ? mib : 1024))M" /dev/urandom | split -b 10486K - "$tree/srv/$n/"
    done
    echo wanted >"$tree/srv/$n/small"
    partitioned_disk "$disk" $size && mkfs.ext4 -qF -L root -E offset=1048576,nodiscard -d "$tree" "$disk" "${size}M" || return 1
    rm -r "$tree"
    truncate -s $((2 * size))M "$work/place.raw" && mkfs.ext4 -q -E lazy_itable_init=0 "$work/place.raw" &&
        mkdir "$work/place" && mount -o loop "$work/place.raw" "$work/place" || return 1
    # shellcheck disable=SC2064 # the variable is local
    trap "umount --lazy '$work/place'" RETURN
    chmod 755 "$work"
    reader_kernel || return 1
    lab up --nodes 1 --bin "$bin" --kvm none --copies no --timeout 300 >/dev/null &&
        on n1 ppn image add "$disk" --name disk >/dev/null &&
        on n1 ppn run disk --name web --memory 64M --disk $((size + 2))M --allow-emulation >/dev/null &&
        on n1 ppn backup web --to "$work/place/backups" --system-disk >/dev/null || return 1
    sync -f "$work/place" && find "$work/place" -type f -exec dd if={} iflag=nocache count=0 status=none \;
    began=$(now_ms) before=$(sectors_read "$work/place")
    on n1 ppn files "web:/srv/$n" | grep small >/dev/null &&
        on n1 ppn cp "web:/srv/$n/small" "$work/small" --at 2999-01-01 && [ "$(cat "$work/small")" = wanted ] || return 1
    read_mib=$((($(sectors_read "$work/place") - before + 2047) / 2048))
    echo "$mib MiB of data: $read_mib MiB of the backup read, in $((($(now_ms) - began) / 1000)) s; promised: 100 MiB"
    printf '{"schema":1,"bench":"files","data_mib":%s,"read_mib":%s}\n' "$mib" "$read_mib"
    [ "$read_mib" -gt 0 ] && [ "$read_mib" -le 100 ]
}
