// The operating system and the version of PPN on a machine.
import type { Texts } from "../text.ts";

const TEST_REPEATS = "PPN repeats the test automatically. To repeat it now, restart PPN.";
const ONLY_EMULATED = "VMs can run there only if you allow emulation, which is slow and does not protect the machine from them";
const OWN_SUBVOLUME =
  "move {folder} to a partition or a top-level btrfs subvolume of its own, as “System snapshots” in the manual describes.";
const SNAPSHOT_RISK = "Its snapshots can fill the disk, and restoring one would take every VM on that machine back in time.";

export const SYSTEM: Texts = {
  "daemon-unreachable": { title: "PPN is not responding on {name}", says: "You cannot manage this machine until PPN runs on it again." },
  "node-problem": {
    title: "{name} is not working properly",
    says: "PPN has found a fault on this machine that it cannot fix automatically.",
  },
  "program-missing": {
    title: "{name} is missing a program",
    says: "Install {package} there[, because PPN needs it to {purpose}].",
    more: "[The missing program is {program}.]",
  },
  "no-tun": {
    title: "{name} cannot create networks",
    says: "Its kernel has no TUN device, which VM networks and wireguard-go need.",
  },
  "no-ipv6": {
    title: "IPv6 is turned off on {name}",
    says: "Turn it on, because your machines use IPv6 to talk to each other.",
    more: "Remove `ipv6.disable=1` from /etc/default/grub, run `sudo update-grub`, and restart the machine.",
  },
  "wireguard-kernel": {
    title: "WireGuard is not loaded on {name}",
    says: "The machine needs WireGuard to connect to the rest of the pool.",
    next: "Load the kernel module.",
    other: "If that fails, install wireguard-go.",
  },
  "no-smartctl": { title: "{name} cannot detect a failing disk", says: "Install {package} there to be warned before a disk fails." },
  "no-ovmf": { title: "{name} cannot run VMs that boot with UEFI", says: "Install {package} there if you need such VMs." },
  "no-swtpm": { title: "{name} cannot run VMs that have a TPM", says: "Install {package} there if you need such VMs, as for Windows 11." },
  "clock-off": {
    title: "The clock of {name} is wrong",
    says: "It is {offset} the rest of the pool, so leases and invites expire at the wrong time there.",
    cases: [
      {
        when: { has: "peer" },
        title: "The clocks of {name} and {peer} differ",
        says: "Check the time on both machines, because leases and invites expire at the wrong time on one of them.",
        more: "The clock of {name} is {offset} the clock of {peer}.",
        next: "Do this on whichever machine is wrong.",
      },
    ],
  },
  "clock-unsynced": {
    title: "The clock of {name} is not set automatically",
    says: "The ages that PPN shows and the expiry times of invites may be wrong.",
  },
  "time-zone-ignored": {
    title: "{name} does not follow the pool’s time zone",
    says: "Upgrade PPN and the tzdata package on it, so that its schedules use {zone}.",
  },
  "pool-without-kvm": {
    title: "No machine has hardware virtualisation",
    says: "Enable it in a machine’s firmware setup, because emulated VMs are slow and the machine is not protected from them.",
    more: "The setting is usually called Virtualization, VT-x or SVM. Each machine’s checks show why it cannot use KVM.",
  },
  "no-kvm": {
    title: "{name} has no hardware virtualisation (KVM)",
    says: `${ONLY_EMULATED}.`,
    cases: [{ when: { next: "load-module" }, next: "Try to load KVM.", other: "If that fails, the kernel’s log shows why." }],
  },
  "kvm-testing": { title: "Virtualisation is being tested on {name}", says: "VMs that need it wait a few seconds for the result." },
  "kvm-not-proven": {
    title: "Virtualisation has not passed its test on {name}",
    says: "VMs may fail to start there, or run only if you allow emulation.",
    more: "The test is skipped while `PPN_LAB_KVM` is set.",
    cases: [{ when: { next: "restart-daemon" }, more: "", next: TEST_REPEATS }],
  },
  "kvm-slow": {
    title: "Virtualisation is too slow on {name}",
    says: "If this machine is itself a VM, choose a machine type that supports nested virtualisation in hardware.",
    next: TEST_REPEATS,
  },
  "kvm-basic-cpu": {
    title: "VMs on {name} get a basic CPU",
    says: "From their next start they run without AVX, until you upgrade the machine’s kernel and QEMU.",
    next: TEST_REPEATS,
  },
  "old-microcode": {
    title: "Update the CPU microcode of {name}",
    says: "VMs that started on other machines cannot move there while they run.",
    more: "Linux has disabled the CPU’s PCID feature, usually because of old microcode.",
    next: "Install the update, and then reboot the machine.",
  },
  timeshift: {
    title: "Timeshift includes the VMs on {name}",
    says: SNAPSHOT_RISK,
    more: `If Timeshift uses rsync, open its Settings and Filters, exclude \`{folder}/**\`, and drag that pattern to the top. If it uses btrfs, ${OWN_SUBVOLUME}`,
  },
  snapper: {
    title: "Snapper includes the VMs on {name}",
    says: SNAPSHOT_RISK,
    more: `To take them out of its configuration[ {config}], ${OWN_SUBVOLUME}`,
  },
  "btrfs-cow": {
    title: "VMs on {name} may use more disk space than is reserved",
    says: "Keep plenty of space free there, because on btrfs their disks can take twice the space that PPN reserves.",
    more: "You can also store the VMs on ext4 or XFS. If btrfs stores the data only once, you can convert the disks instead, as the manual describes.",
  },
  lab: {
    title: "{name} is running in test mode",
    says: "It may report simulated KVM and boot information, and does not monitor its battery.",
    more: "Unless this is a test, remove `PPN_LAB` from the environment of ppn-node.",
  },
  "newer-version": {
    title: "{name} has a newer version of PPN",
    says: "Upgrade the machine that serves this web UI, which cannot show the VMs of {name} until then.",
  },
  "version-too-old": {
    title: "Upgrade {name}",
    says: "Its version of PPN[ ({version})] is too old for this pool[, so nothing protects {vms}].",
    more: "Until you upgrade it, the machine gets no VMs, replicas or backup jobs. Nothing on it is deleted.",
  },
  "version-skew": {
    title: "{name} has a different version of PPN",
    says: "Upgrade whichever is older, {name}[ ({version})] or the machine that reports this[ ({own_version})].",
    cases: [
      {
        when: { next: "enroll" },
        title: "Upgrade {name}",
        says: "It runs an older version of PPN[ ({version})] than the machine that reports this[ ({own_version})].",
      },
      {
        when: { next: "restart-daemon" },
        title: "Restart PPN on {name}",
        says: "The version that is running[ ({version})] is not the one that is installed[ ({own_version})].",
      },
    ],
  },
  "security-updates": {
    title: "Install security updates on {name}",
    says: "Debian has security updates for this machine, which take effect after you install them and reboot.",
    next: "First install them.",
    other: "Then reboot the machine.",
  },
  "old-release": {
    title: "Upgrade {name}",
    says: "PPN OS gets security fixes only with a new release[, and this one is {days} days old].",
  },
  "upgrade-failed": { title: "The upgrade of {name} has failed", says: "No other machine will install this release of PPN OS." },
};
