# Sourced by the image builders: a kernel, an initramfs's modules and a bootable disk. No loop
# device, no mount, nothing of the building machine inside the image.
. "$(dirname "${BASH_SOURCE[0]}")/report-errors"

# Arguments for the kernel that leave out self-tests and tracing. In an emulated machine these take seconds.
quick_boot="cryptomgr.notests no_timer_check noreplace-smp edd=off initcall_blacklist=ftrace_check_for_weak_functions,\
trace_eval_init,tracer_init_tracefs,init_kprobe_trace,slab_sysfs_init,crypto_kdf108_init"

fail() {
    echo "$(basename "$0"): $*" >&2
    exit 1
}

say() { # a line of progress, with the seconds since the start
    echo "[${SECONDS}s] $*" >&2
}

# A private directory, gone at the end whatever happens.
make_work_dir() {
    work=$(mktemp -d "${TMPDIR:-/tmp}/ppn-image.XXXXXX")
    trap 'rm -rf --one-file-system "$work"' EXIT
    trap 'exit 130' INT
    trap 'exit 143' TERM
}

# The name of this distribution's small kernel for VMs, for example linux-image-6.1.0-37-cloud-amd64.
kernel_package() {
    local meta
    for meta in linux-image-cloud-amd64 linux-image-virtual; do # Debian's and Ubuntu's, which their derivatives share
        apt-cache depends --no-recommends --no-suggests "$meta" 2>/dev/null || true
    done | awk '$1 == "Depends:" && $2 ~ /^linux-image-[0-9]/ && !found++ {print $2}'
}

# fetch_package CACHE DIR NAME: unpacks it into DIR; nothing happens if it cannot be had. CACHE keeps it.
fetch_package() {
    local cache=$1 dir=$2 name=$3 file lock
    exec {lock}>"$cache/.lock"
    flock "$lock" # another builder may be downloading it
    if ! compgen -G "$cache/${name}_*.deb" >/dev/null; then
        say "downloading $name"
        (cd "$cache" && apt-get -qq -o APT::Sandbox::User=root download "$name") || true
    fi
    exec {lock}>&-
    for file in "$cache/${name}"_*.deb; do
        [ ! -f "$file" ] || dpkg-deb --extract "$file" "$dir"
    done
}

# fetch_kernel CACHE DIR: unpacks vmlinuz and lib/modules into DIR; sets kernel (path), kernel_version
# and module_root. The downloaded packages stay in CACHE. Without packages to be had, the machine's
# own kernel serves.
fetch_kernel() {
    local cache=$1 dir=$2 package names name
    mkdir -p "$cache" "$dir"
    package=$(kernel_package)
    if [ -z "$package" ] && [ "$(id -u)" -eq 0 ]; then
        apt-get -qq update >/dev/null 2>&1 || true
        package=$(kernel_package)
    fi
    names=$package
    # Ubuntu keeps the modules in a package of their own.
    apt-cache show "linux-modules-${package#linux-image-}" >/dev/null 2>&1 &&
        names="$names linux-modules-${package#linux-image-}"
    for name in $names; do
        fetch_package "$cache" "$dir" "$name"
    done
    kernel=$(compgen -G "$dir/boot/vmlinuz-*" | head -n 1) || kernel=
    module_root=$dir
    if [ -z "$kernel" ]; then
        kernel=/boot/vmlinuz-$(uname -r)
        module_root=/
        [ -r "$kernel" ] && [ -d "/lib/modules/$(uname -r)" ] ||
            fail "no kernel package can be downloaded, and there is none in /boot. Check apt-get update."
    fi
    kernel_version=${kernel##*/vmlinuz-}
    [ -d "$module_root/lib/modules" ] || module_root=$dir/usr
    [ "$module_root" = / ] || depmod -b "$module_root" "$kernel_version"
}

# copy_ssh_server CACHE DIR: OpenSSH's server and the libraries that it needs into DIR. It is not installed
# on this machine, since it would start here.
copy_ssh_server() {
    local cache=$1 dir=$2 from=$work/ssh name missing
    mkdir -p "$from" "$dir/lib"
    for name in $(apt-cache show openssh-server libwrap0 libwtmpdb0 2>/dev/null | sed -n 's/^Package: //p' | sort -u); do
        fetch_package "$cache" "$from" "$name"
    done
    [ -x "$from/usr/sbin/sshd" ] || fail "openssh-server cannot be downloaded. Check apt-get update."
    find "$from/usr/sbin/sshd" "$from/usr/lib/openssh" -type f -perm -u+x -name 'sshd*' -exec cp {} "$dir" \;
    LD_LIBRARY_PATH=$(find "$from" -name '*.so.*' -printf '%h\n' | sort -u | paste -sd:) ldd "$dir"/sshd* >"$from/libraries"
    missing=$(awk '/not found/ {print $1}' "$from/libraries" | sort -u | paste -sd' ')
    [ -z "$missing" ] || fail "the SSH server needs libraries that are not here: $missing"
    grep -oE '/[^ ]+' "$from/libraries" | grep '\.so' | sort -u | xargs cp -Lt "$dir/lib"
}

# copy_modules DIR NAME...: the modules with all they need into DIR/modules, uncompressed, and their
# order of loading into DIR/modules/order. A built-in or missing one is skipped.
copy_modules() {
    local dir=$1/modules path base
    shift
    mkdir -p "$dir"
    : >>"$dir/order"
    { modprobe -d "$module_root" -S "$kernel_version" --show-depends -a "$@" 2>/dev/null || true; } |
        awk '$1 == "insmod" && !seen[$2]++ {print $2}' | while read -r path; do
            base=${path##*/}
            case $base in
            *.ko.zst) base=${base%.zst}; zstd -qdcf "$path" >"$dir/$base" ;;
            *.ko.xz) base=${base%.xz}; xz -dc "$path" >"$dir/$base" ;;
            *) cp "$path" "$dir/$base" ;;
            esac
            echo "$base" >>"$dir/order"
        done
}

# pack_initramfs DIR FILE
pack_initramfs() {
    (cd "$1" && find . -print0 | sort -z | cpio --null --quiet -o -H newc -R 0:0 | gzip -9n) >"$2"
}

# make_quick_disk ROOT MIB LABEL TYPE KERNEL INITRD ARGUMENTS OUT: a qcow2 whose first partition is filled from ROOT.
# The kernel is in a second one for SYSLINUX, which reads 64 KiB with each call to the firmware,
# GRUB half of that and less: in an emulated machine each call costs up to 10 ms.
make_quick_disk() {
    local root=$1 mib=$2 label=$3 type=$4 kernel=$5 initrd=$6 arguments=$7 out=$8 raw=$work/disk.raw boot_mib=32
    local first=$((mib * 2048)) boot=$raw@@${mib}M
    truncate -s "$((mib + boot_mib))M" "$raw"
    printf 'start=%s, size=%s, type=%s\n' 2048 $((first - 2048)) 83 $first $((boot_mib * 2048)) '6, bootable' |
        sfdisk -q "$raw"
    "mkfs.$type" -q -F -b 4096 -m 0 -L "$label" -E offset=1048576 -d "$root" "$raw" $(((mib - 1) * 1024))k
    mkfs.fat -F 16 -s 8 --offset $first -h $first "$raw" $((boot_mib * 1024)) >/dev/null
    printf '%s\n' 'DEFAULT linux' 'LABEL linux' 'LINUX /vmlinuz' 'INITRD /initrd' "APPEND $arguments" >"$work/syslinux.cfg"
    mcopy -i "$boot" "$kernel" ::vmlinuz
    mcopy -i "$boot" "$initrd" ::initrd
    mcopy -i "$boot" "$work/syslinux.cfg" ::
    syslinux --install --offset $((first * 512)) "$raw"
    dd if=/usr/lib/syslinux/mbr/mbr.bin of="$raw" bs=440 count=1 conv=notrunc status=none
    qemu-img convert -O qcow2 "$raw" "$out.part"
    mv "$out.part" "$out"
    rm -f "$raw"
}
