# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# For the tests and the benchmark of `ppn files`. It needs $root and $work.
# shellcheck disable=SC2154 # the caller sets those two

# Kernel arguments for the emulated reader. Without random addresses, QEMU translates each library once and not once for
# each process. The initcalls set up tracing, BPF, keys and NVMe.
quick_reader="norandmaps nokaslr mitigations=off noxsave rodata=off init_on_alloc=0 randomize_kstack_offset=off \
hardened_usercopy=off audit=0 lsm=capability noreplace-smp nowatchdog preempt=none clearcpuid=smap ipv6.disable=1 \
acpi=off udev.children_max=1 initcall_blacklist=ftrace_check_for_weak_functions,trace_eval_init,tracer_init_tracefs,\
init_kprobe_trace,slab_sysfs_init,crypto_kdf108_init,cubictcp_register,bpf_rstat_kfunc_init,bpf_key_sig_kfuncs_init,\
kfunc_init,bpf_prog_test_run_init,bpf_tcp_ca_kfunc_init,btf_module_init,bpf_ksym_iter_register,init_ima,init_evm,\
blake2s_mod_init,load_system_certificate_list,nvme_core_init,nvme_init"

# Debian's kernel, without the drivers that the reader would load in vain. A module whose last byte is missing counts as
# unsigned, so the kernel does not hash it.
unpack_reader_kernel() ( # CACHE FOLDER
    umask 022
    # shellcheck source=/dev/null # its variables stay in the subshell
    . "$root/tools/images/guest/disk.sh" && rm -rf "$2.part" && fetch_kernel "$1" "$2.part" && [ "$module_root" != / ] || exit
    cd "$module_root/lib/modules/$kernel_version/kernel" || exit
    rm -rf net drivers/{acpi,ata,infiniband,net,nvdimm} drivers/virtio/virtio_{balloon,input,mem,mmio}.* fs/fuse/virtiofs.*
    grep -rlZF --include='*.ko' '~Module signature appended~' . | xargs -0r truncate -s -1
    depmod -b "$module_root" "$kernel_version" && mv "$2.part" "$2"
)

# libguestfs boots a kernel of /boot. A container has none, so there it gets Debian's. Call it before the lab starts.
reader_kernel() {
    local kernel cache=${XDG_CACHE_HOME:-$HOME/.cache}/ppn kept
    [ -z "${LAB-}" ] || export LIBGUESTFS_APPEND=$quick_reader # the benchmark keeps the arguments that users get
    [ -z "${LIBGUESTFS_PATH-}" ] && ! compgen -G '/boot/vmlinuz-*' >/dev/null || return 0
    chmod 755 "$work"
    mkdir -p /lib/modules # supermin fails without it

    kept=$cache/images/reader-kernel.$(declare -f unpack_reader_kernel | cat - /etc/os-release | sha256sum | cut -c 1-16)
    mkdir -p "$cache/images"
    { flock 9 && { [ -d "$kept" ] || unpack_reader_kernel "$cache" "$kept"; }; } 9>"$kept.lock" || return
    cp -a "$kept" "$work/kernel" || return # the reader's user cannot enter the cache
    kernel=$(compgen -G "$work/kernel/boot/vmlinuz-*")
    chmod 600 "$kernel" # as on Ubuntu
    SUPERMIN_MODULES=$(find "$work/kernel" -type d -path "*/modules/${kernel##*/vmlinuz-}")
    export SUPERMIN_KERNEL=$kernel SUPERMIN_MODULES
}

system_tree() { # FOLDER FSTAB-LINE...
    mkdir -p "$1/etc"
    printf '%s 0 0\n' "${@:2}" >"$1/etc/fstab"
}

# The disk of a guest that only halts. Its partitions have these sizes.
partitioned_disk() { # FILE MIB...
    local size total=2
    for size in "${@:2}"; do total=$((total + size)); done
    truncate -s "${total}M" "$1"
    { echo 'label: gpt' && printf 'size=%sMiB\n' "${@:2}"; } | sfdisk -q "$1" || return
    printf '\xfa\xf4\xeb\xfd' | dd of="$1" conv=notrunc status=none # cli, hlt, jump back
}
