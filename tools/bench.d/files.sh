# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# tools/bench files: how much of a backup is read to list a folder and fetch a small file. The guest's ext4 has 100
# files of random bytes for each GiB. strace counts what restic reads from the repository, with indexes and trees.

bench_files() { # WORK BIN [--mib N]
    local root=$PWD work=$1 bin=$2 mib=${4:-1024} n began read_mib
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
    mkdir -m 777 "$work/programs"
    cat >"$work/programs/restic" <<END
#!/bin/sh
[ -e $work/counting ] || exec $(command -v restic) "\$@"
exec strace -ff --seccomp-bpf -qq -y -s 0 -e trace=read,pread64 -o $work/programs/reads $(command -v restic) "\$@"
END
    chmod 755 "$work" "$work/programs/restic"
    reader_kernel || return 1
    PATH=$work/programs:$PATH lab up --nodes 1 --bin "$bin" --kvm none --copies no --timeout 300 >/dev/null &&
        on n1 ppn image add "$disk" --name disk >/dev/null &&
        on n1 ppn run disk --name web --memory 64M --disk $((size + 2))M --allow-emulation >/dev/null &&
        on n1 ppn backup web --to "$work/programs/place" --system-disk >/dev/null || return 1
    touch "$work/counting"
    began=$(now_ms)
    on n1 ppn files "web:/srv/$n" | grep small >/dev/null &&
        on n1 ppn cp "web:/srv/$n/small" "$work/small" --at 2999-01-01 && [ "$(cat "$work/small")" = wanted ] || return 1
    read_mib=$(cat "$work"/programs/reads.* | awk '/<[^>]*\/place\// {sum += $NF} END {printf "%d", sum / 1048576 + 1}')
    echo "$mib MiB of data: $read_mib MiB of the backup read, in $((($(now_ms) - began) / 1000)) s; promised: 100 MiB"
    printf '{"schema":1,"bench":"files","data_mib":%s,"read_mib":%s}\n' "$mib" "$read_mib"
    [ "$read_mib" -gt 1 ] && [ "$read_mib" -le 100 ]
}
