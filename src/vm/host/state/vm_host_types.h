// SPDX-License-Identifier: ISC
#pragma once

/* The hooks, arguments and limits of vm_host.h. */

#include "lib/base/error.h"
#include "lib/base/time.h"
#include "lib/model/vm.h"
#include "vm/core/vm_msg.h"
#include "vm/net/vm_address.h"
#include "vm/qemu/vm_image.h"

struct keys_pool_public;
struct os_loop;
struct os_worker;
struct vm_host;

/* The memory of this machine, with shrunk guests counted at their shares. */
struct vm_memory_budget {
    int64_t free_bytes;       /* what no VM has, other than those that wait; may be negative */
    uint64_t available_bytes; /* MemAvailable */
    uint64_t need_bytes;      /* what the given VM needs to start at its full size */
    bool failed_over;         /* a failover has brought that VM here */
};

/* Called from the loop, never from inside vm_host_open. */
struct vm_host_hooks {
    /* Finds a base image by its hash. Returns false if this node does not have it. */
    bool (*image)(void *context, const struct ppn_hash *hash, struct vm_image *image);
    /* Implements vm_base_image_require for that image. If it is NULL, images are not verified. */
    enum ppn_error (*require_image)(void *context, const struct ppn_hash *hash,
                                    struct ppn_instant since, struct ppn_failure *failure);
    /* Whether a waiting VM may start now. If not, `why` explains that to the user. */
    bool (*room)(void *context, const struct vm_record *record, struct ppn_failure *why);
    /* The last check before each launch: whether this node owns the VM. If the hook is NULL, the
     * answer is always yes. */
    bool (*may_run)(void *context, const struct vm_record *record, struct ppn_failure *why);
    /* Whether a task is working on this VM, and so will clean up after its move. If the hook is
     * NULL, the answer is always yes. */
    bool (*has_task)(void *context, const struct ppn_request_id *id);
    /* Something that users can see has changed, and should be published. */
    void (*changed)(void *context, const struct ppn_vm_info *info);
    /* Nobody can use the VM any more: it is in the trash, or gone. */
    void (*removed)(void *context, const struct ppn_request_id *id);
    /* An arriving guest has received its network interfaces (vm_host_expected). May be NULL. */
    void (*expected)(void *context);
    /* Requests this key from the pool. The answer arrives later, through vm_keys_put or
     * vm_keys_refuse (vm/host/state/vm_keys.h). If the hook is NULL, no other machine provides keys. */
    void (*want_key)(void *context, const struct ppn_vm_lock *lock);
    /* Gets the public half of the pool's key, or of the sealing key. Returns false if the pool has
     * no such key, or this machine is not sealed. A NULL hook means the same. */
    bool (*pool_key)(void *context, bool sealed, struct keys_pool_public *key);
    /* Fails if this machine must not hold any key. If the hook is NULL, it may hold keys. */
    enum ppn_error (*unfit)(void *context, struct ppn_failure *why);
    /* `record` may be NULL. If the hook is NULL, no guest gets a share. */
    void (*memory)(void *context, const struct vm_record *record, struct vm_memory_budget *budget);
};

struct vm_host_config {
    struct os_loop *loop;
    struct os_worker *worker;
    const char *state_dir; /* VMs live in state_dir/vms */
    /* A folder on a tmpfs, for data of encrypted VMs that must not reach a disk. If it is NULL,
     * they cannot run here. */
    const char *runtime_dir;
    const char *qemu_path; /* NULL selects qemu-system-x86_64 on PATH */
    const char *cpu;   /* -cpu under KVM, as tested by lib/host/kvm.h; NULL or "" means "host" */
    uint32_t uid_base; /* the VM in slot N runs as user uid_base + N; 0 means VM_UID_BASE */
    bool network;      /* if false, VMs get no tap device */
    const struct vm_host_hooks *hooks;
    void *context;
};

/* Above the ids that useradd assigns for containers (/etc/subuid, up to 600100000) and that sssd
 * assigns to directory users. A user with the id of a VM could read its memory. */
enum { VM_UID_BASE = 2100000000 };

enum { VM_ARRIVALS_MAX = 32 }; /* the most simultaneous arrivals (vm/arrival/vm_arrival.h) */

typedef void vm_prepared_fn(void *context, const struct ppn_request_id *id,
                            const struct ppn_failure *failure);
struct vm_prepare {
    const struct ppn_vm_spec *spec; /* copied; demand.image_hash must be set */
    bool kvm;
    enum ppn_isolation isolation;
    int64_t created_unix_ms;
    bool imported; /* as in struct vm_record */
    vm_prepared_fn *done;
    void *context;
};

/* The data for a login to the guest. */
struct vm_guest {
    char user[PPN_USER_MAX + 1];
    uint8_t login_secret[32];  /* vm_login.h */
    struct vm_address address; /* not set if the VM has no network interface */
};

enum {
    VM_CONSOLE_LOG_MAX = 4 * 1024 * 1024,
    VM_CONSOLE_MEMORY_MAX = 1024 * 1024 /* the limit for an encrypted VM */
};
