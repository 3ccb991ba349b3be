// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/backup/cli_files.h"
#include "cli/common/cli.h"
#include "cli/setup/setup.h"

/* All commands with their help. Within a group, ppn --help keeps this order. */

#define MACHINE_OPTIONS                                                                            \
    "  --name NAME      name of the VM (default: based on the image name)\n"                       \
    "  -m, --memory SIZE   default 1G\n"                                                           \
    "  --cpus N         default 1\n"                                                               \
    "  --disk SIZE      default: 20G, or less where a machine has little room\n"                   \
    "  --ssh-key FILE   public key that may also log in (default: your own keys); repeatable\n"    \
    "  --user NAME      default \"ppn\"\n"                                                         \
    "  --password       asks for a password, for the console\n"                                    \
    "  --user-data FILE cloud-init user data; - is standard input\n"                               \
    "  --node NAME      only on this node\n"                                                       \
    "  --label K=V      only on nodes with this label; repeatable\n"                               \
    "  --private        never on a rented machine: its provider could read the VM\n"               \
    "  --encrypt, --no-encrypt   whether a thief can read its disk; default: see ppn encryption\n" \
    "  --allow-emulation   also without KVM: slow, and not isolated from its host\n"               \
    "  --group NAME     the VM can talk to the VMs of this group, and to no other VM\n"            \
    "  --alone          reaches no other VM, and none reaches it\n"                                \
    "  --lan            also give it an address in your LAN; everybody there can reach it\n"       \
    "  --no-network     no network card: log in on the console, with --password\n"                 \
    "  --restart WHEN   always (default) or never: after a crash or a power cut\n"                 \
    "  --isolation MIN  kvm, kvm+sandbox, sev-snp, tdx; sealed: only on sealed machines\n"         \
    "  --uefi           boot with UEFI firmware, also if the image does not ask for it\n"          \
    "  --bios           boot with a BIOS, also if the image asks for UEFI\n"                       \
    "  --cpu-type TYPE  host: all of its machine's CPU, also nesting. Or Nehalem, Westmere,\n"     \
    "                   SandyBridge, IvyBridge, Haswell, Broadwell. Default: what all can give\n"  \
    "  --tpm            give it a TPM 2.0; without --encrypt a thief reads what the TPM holds\n"   \
    "  --iso ISO        instead of IMAGE: an empty disk, and this file or added ISO as its CD\n"   \
    "  --iso2 ISO       a second CD, for example with drivers\n"                                   \
    "  --windows        devices and sizes for Windows, and a TPM unless --no-tpm\n"                \
    "  --no-copy        keep no copy of it on a second machine\n"                                  \
    "  --copy-on NODE, --copy-every TIME, --allow-rented, --restart-elsewhere\n"                   \
    "                   as --on, --every and the other two of ppn protect\n"                       \
    "  --request-id ID  repeat an earlier request without making a second VM\n"

#define FORCE_OPTION                                                                               \
    "  --force          sign with the local log; only if your own other machines are lost\n"
#define KEY_OPTION                                                                                 \
    "  --key FILE       sign with this admin key; repeat it if several keys must sign;\n"          \
    "                   at:KEY names a key on another machine (ppn sign)\n" FORCE_OPTION

/* Commands that are defined beside their options. */
extern const struct cli_command cli_alerts;
extern const struct cli_command cli_https;
extern const struct cli_command cli_vpn;
extern const struct cli_command cli_encryption, cli_sealing, cli_unlock, cli_state_key;
extern const struct cli_command cli_kill;
extern const struct cli_command cli_drain, cli_reboot, cli_journal;
extern const struct cli_command cli_upgrade;
extern const struct cli_command cli_takeover;
extern const struct cli_command cli_what_if;
extern const struct cli_command cli_top, cli_metrics;
extern const struct cli_command cli_move;
extern const struct cli_command cli_protect, cli_copies;
extern const struct cli_command cli_clone, cli_export, cli_import, cli_decrypt;
extern const struct cli_command cli_backup, cli_backups, cli_restore, cli_files, cli_prove, cli_usb;
extern const struct cli_command cli_thaw;
extern const struct cli_command cli_restart;
extern const struct cli_command cli_start;
extern const struct cli_command cli_stop;
extern const struct cli_command cli_tasks;
extern const struct cli_command cli_person, cli_people;
extern const struct cli_command cli_web;
extern const struct cli_command cli_history;
extern const struct cli_command cli_stick;
extern const struct cli_command cli_up;

/* Defines a command in this table. Its completion rules are in cli_complete.c. */
#define COMMAND(...)                                                                               \
    &(const struct cli_command)                                                                    \
    {                                                                                              \
        __VA_ARGS__, NULL                                                                          \
    }

extern const struct cli_command cli_snapshot, cli_snapshots, cli_revert, cli_update;
extern const struct cli_command cli_encrypt;
extern const struct cli_command cli_resize, cli_rename, cli_change, cli_eject;
extern const struct cli_command cli_notes, cli_keyboard, cli_type, cli_password;

const struct cli_command *const cli_commands[] = {
    COMMAND("run", "IMAGE [OPTION]...", "Runs a new VM on the node that suits it best",
            MACHINE_OPTIONS
            "  -p, --publish PORT[:VMPORT]   as ppn publish; repeatable\n"
            "  --wait-ready     wait until its first boot has finished\n"
            "  --dry-run        only show where it would go\n"
            "\nAn IMAGE that \"ppn image pull\" lists is downloaded if no node has it.\n",
            cmd_run, CLI_GROUP_EVERYDAY, "ppn run debian-13 --name web --memory 2G\n"),
    &cli_up,
    COMMAND("ls", "", "Lists all VMs of the network", "", cmd_ps, CLI_GROUP_EVERYDAY, "ppn ls\n"),
    COMMAND("ssh", "[OPTION OF SSH]... [USER@]VM [COMMAND]",
            "Logs in to a VM, or runs a command there", "", cmd_ssh, CLI_GROUP_EVERYDAY,
            "ppn ssh web\n"
            "ppn ssh ppn@web.ppn uptime\n"
            "ppn ssh -L 8080:localhost:80 web\n"),
    COMMAND("cp", "[-r] FROM... TO [--at WHEN] [--from PLACE] [--snapshot NAME]",
            "Copies files to or from a VM, written VM:PATH, or out of a backup or snapshot",
            "  -r               whole folders\n" CLI_FILES_HELP, cmd_cp, CLI_GROUP_EVERYDAY,
            "ppn cp report.pdf web:\n"
            "ppn cp -r web:/var/www .\n"
            "ppn cp web:/etc/fstab . --at 2026-01-31\n"),
    &cli_stop,
    &cli_start,
    &cli_restart,
    COMMAND("rm", "VM... [--lost] [--yes]",
            "Puts VMs and their disks into the trash; a running VM is shut down first",
            "  --yes            do not ask\n"
            "  --lost           its machine is gone: free the name, and keep the VM off if "
            "the machine returns\n" FORCE_OPTION,
            cmd_rm, CLI_GROUP_EVERYDAY, "ppn rm web\n"),
    COMMAND("nodes", "", "Lists all nodes of the network", "", cmd_nodes, CLI_GROUP_EVERYDAY,
            "ppn nodes\n"),
    COMMAND("doctor", "[NODE]", "Looks for problems, here or on NODE, and says how to fix them", "",
            cmd_doctor, CLI_GROUP_EVERYDAY, "ppn doctor\nppn doctor attic\n"),
    &cli_web,

    COMMAND("show", "VM", "Shows a VM with its addresses, and who reaches it", "", cmd_show,
            CLI_GROUP_VMS, "ppn show web\n"),
    &cli_resize,
    &cli_rename,
    &cli_change,
    &cli_eject,
    &cli_notes,
    COMMAND("ps", "", "The same as ls", "", cmd_ps, CLI_GROUP_VMS, "ppn ps --json\n"),
    COMMAND("shell", "[USER@]VM", "Opens a shell in a VM", "", cmd_shell, CLI_GROUP_VMS,
            "ppn shell web\n"),
    COMMAND("exec", "[-t] [USER@]VM [--] PROGRAM [ARGUMENT]...",
            "Runs a program in a VM, with exactly these arguments",
            "  -t               give it a terminal\n"
            "  -i               changes nothing: the program always gets standard input\n",
            cmd_exec, CLI_GROUP_VMS, "ppn exec web -- ls -l /var/www\n"),
    COMMAND("ssh-config", "[--folder PATH]",
            "Prints settings with which ssh, rsync, Ansible and editors reach VMs",
            "  --folder PATH    where the keys for VMs are kept (default: ~/.ssh/ppn)\n",
            cmd_ssh_config, CLI_GROUP_VMS, "ppn ssh-config >> ~/.ssh/config\n"),
    COMMAND("logs", "VM [-f] [-n LINES] [--raw]", "Shows the output of a VM's serial console",
            "  -f, --follow     keep showing new output\n"
            "  -n, --tail LINES only the last lines\n"
            "  --raw            keep escape sequences\n",
            cmd_logs, CLI_GROUP_VMS, "ppn logs web -f\n"),
    COMMAND("console", "VM", "Opens a VM's serial console; Ctrl-] leaves it", "", cmd_console,
            CLI_GROUP_VMS, "ppn console web\n"),
    &cli_password,
    &cli_keyboard,
    &cli_type,
    &cli_kill,
    &cli_protect,
    &cli_copies,
    &cli_thaw,
    &cli_move,
    &cli_clone,
    &cli_export,
    &cli_import,
    &cli_decrypt,
    &cli_backup,
    &cli_backups,
    &cli_usb,
    &cli_restore,
    &cli_files,
    &cli_prove,
    &cli_tasks,
    &cli_history,
    &cli_snapshot,
    &cli_snapshots,
    &cli_revert,
    &cli_update,
    &cli_encrypt,
    COMMAND("trash", "[restore VM... | empty [VM...]]",
            "Shows removed VMs, brings them back, or deletes their disks permanently",
            "  --name NAME      restore: under this name\n"
            "  --node NODE      only on this node\n"
            "  --yes            empty: do not ask\n",
            cmd_trash, CLI_GROUP_VMS, "ppn trash restore web\n"),
    COMMAND(
        "image", "ls | add FILE|URL [OPTION]... | pull [NAME] | fetch NAME | rm NAME",
        "Manages images",
        "  ls               all images, and which nodes have them\n"
        "  add FILE|URL     adds a qcow2, raw, VMDK, VHD, VHDX, VDI, OVA or ISO, also packed with\n"
        "                   xz, gzip, zstd, bzip2, zip or tar; or the disk in the folder of a VM\n"
        "  pull [NAME]      downloads Debian, Ubuntu, AlmaLinux, Fedora or Alpine and checks it;\n"
        "                   without NAME, lists them\n"
        "  fetch NAME       copies it from another node to this one\n"
        "  rm NAME          removes it from this node\n"
        "  --name NAME      with add: its name (default: the file's, without its endings)\n"
        "  --sha256 HEX     with add: the checksum of the file as given or downloaded\n"
        "  --disk NAME      with add: which disk of an archive that holds several\n"
        "  --uefi           with add: boot it with UEFI, also if it has boot code for a BIOS\n"
        "  --bios           with add: boot it with a BIOS, whatever PPN finds\n"
        "  --no-boot-check  with add: take a disk in which PPN finds nothing to boot\n",
        cmd_image, CLI_GROUP_VMS,
        "ppn image pull debian-13\n"
        "ppn image add shop.ova\n"
        "ppn image add https://example.org/disk.raw.xz --name base\n"),
    COMMAND("explain", "IMAGE [OPTION]...", "Shows where a VM would go, and why not elsewhere",
            MACHINE_OPTIONS, cmd_explain, CLI_GROUP_VMS, "ppn explain debian-13 --memory 8G\n"),

    COMMAND("publish", "[VM (PORT[:VMPORT][/udp]... | --domain DOMAIN) [--on NODE]]",
            "Lets people reach a port of a VM, or shows what is published",
            "  --on NODE        open the port at all addresses of NODE (default: the VM gets an "
            "address\n"
            "                   in its machine's local network)\n"
            "  --domain DOMAIN  the web server in the VM answers for this name on the internet\n",
            cmd_publish, CLI_GROUP_REACH,
            "ppn publish web 8080:80\n"
            "ppn publish web --domain shop.example.com\n"),
    COMMAND("unpublish", "VM PORT[/udp] | VM DOMAIN", "Stops publishing a port or a domain", "",
            cmd_unpublish, CLI_GROUP_REACH, "ppn unpublish web 8080\n"),
    COMMAND(
        "device", "add NAME [OPTION]... | may NAME RIGHT | unlock|block|rm NAME [--key FILE]...",
        "Lets a phone or laptop reach VMs with the WireGuard app, or removes it",
        "  add NAME         shows a code for the app to scan\n"
        "  may NAME RIGHT   sets what it may do on http://pool.ppn: look, operate or nothing;\n"
        "                   owner: also machines, people and keys, with a passkey\n"
        "  unlock NAME      with encryption on: lets it operate; run this on a machine at home\n"
        "  block NAME       locks a lost device out for good; this needs no admin key\n"
        "  rm NAME          removes the device permanently\n"
        "  --yes            with unlock: do not ask\n"
        "  --for PERSON     with add: it reaches only the VMs of that person (default: all VMs)\n"
        "  --may RIGHT      with add: look, operate or owner (default: nothing)\n"
        "  --via NODE       it connects to NODE (default: this machine, or another one of yours,\n"
        "                   that is reached from the internet)\n"
        "  --file FILE      write the settings for wg-quick to FILE instead\n"
        "  --endpoint HOST[:PORT]\n"
        "                   where the device finds that machine, for example a name of the "
        "router\n" KEY_OPTION,
        cmd_device, CLI_GROUP_REACH,
        "ppn device add phone --may look\nppn device may phone operate\n"),
    COMMAND("devices", "", "Lists phones and laptops that reach VMs without PPN", "", cmd_devices,
            CLI_GROUP_REACH, "ppn devices\n"),
    &cli_person,
    &cli_people,
    &cli_vpn,
    &cli_https,

    COMMAND("setup", "[--check] [--encrypt | --no-encrypt] [--swap HOW] [KEY=VALUE]...",
            "Makes this machine a node, or changes its settings; asks on a terminal",
            "  found=NAME       start a new pool: this is the first machine\n"
            "  seed=HOST        join through a member, and wait to be admitted\n"
            "  token=@FILE      join with an invite; @- is standard input\n"
            "  advertise=HOST   the public address of this machine, if it has one\n"
            "  KEY=VALUE        any other option of ppn-node; it replaces the one with that key\n"
            "  --encrypt, --no-encrypt   whether the pool encrypts new VMs; see ppn encryption\n"
            "  --swap HOW       encrypt, off or keep: encrypted VMs need the first or second\n"
            "  --check          only check the settings; change nothing\n",
            cmd_setup, CLI_GROUP_MACHINES,
            "ppn setup found=office\n"
            "ppn setup token=@invite.txt\n"),
    COMMAND("enroll", "[USER@]HOST [--rented|--own] [--relay] [OPTION]... [KEY=VALUE]...",
            "Makes another machine a node over SSH, or upgrades it",
            "  --rented         you rent it: it runs VMs, but cannot control other machines\n"
            "  --own            it is yours; a machine outside your local network needs one of the "
            "two\n"
            "  --relay          it may also relay for others\n"
            "  --package FILE   install this .deb (default: the package of this machine)\n"
            "  -p PORT, -i FILE, -o OPTION   as for ssh\n"
            "  KEY=VALUE        a setting for that machine, as for ppn setup\n" KEY_OPTION,
            cmd_enroll, CLI_GROUP_MACHINES,
            "ppn enroll anna@attic\n"
            "ppn enroll root@203.0.113.7 --rented --relay name=cloud\n"),
    &cli_stick,
    COMMAND("status", "", "Shows this node", "", cmd_status, CLI_GROUP_MACHINES, "ppn status\n"),
    COMMAND("why", "NODE", "Shows the path to a node and why it was chosen", "", cmd_why,
            CLI_GROUP_MACHINES, "ppn why attic\n"),
    COMMAND("label", "KEY=VALUE...", "Sets labels of this node; KEY= removes one", "", cmd_set,
            CLI_GROUP_MACHINES, "ppn label disk=ssd\n"),
    COMMAND("set", "KEY=VALUE...", "The same as label", "", cmd_set, CLI_GROUP_MACHINES,
            "ppn set disk=\n"),
    COMMAND("cordon", "NODE", "Stops placing new VMs on a node", "", cmd_cordon, CLI_GROUP_MACHINES,
            "ppn cordon attic\n"),
    COMMAND("uncordon", "NODE", "Lets a node take new VMs again", "", cmd_uncordon,
            CLI_GROUP_MACHINES, "ppn uncordon attic\n"),
    &cli_drain,
    &cli_reboot,
    &cli_upgrade,
    &cli_journal,
    &cli_takeover,
    &cli_what_if,
    &cli_top,
    &cli_metrics,
    &cli_alerts,
    COMMAND("vms-off", "",
            "Shuts down all VMs of this machine and waits; they start again with ppn-node", "",
            cmd_vms_off, CLI_GROUP_MACHINES, "ppn vms-off\n"),
    COMMAND("leave", "--yes", "Disconnects this node from the pool until ppn-node starts again",
            "  --yes            really\n", cmd_leave, CLI_GROUP_MACHINES, "ppn leave --yes\n"),
    COMMAND("rekey", "", "Gives this node a new WireGuard key", "", cmd_rekey, CLI_GROUP_MACHINES,
            "ppn rekey\n"),
    COMMAND("events", "", "Shows the present state, then each change as it happens", "", cmd_events,
            CLI_GROUP_MACHINES, "ppn events --json\n"),

    COMMAND(
        "invite",
        "[--uses N] [--ttl TIME] [--rented] [--relay] [--lease TIME] [--label K=V]... "
        "[--key FILE]...",
        "Prints a token that lets machines join without waiting for approval",
        "  --uses N         how many machines (default 1)\n"
        "  --ttl TIME       how long it is valid (default 1h)\n"
        "  --rented         you rent them: they run VMs, but cannot control other machines\n"
        "  --relay          they may also relay for others\n"
        "  --lease TIME     each membership ends after TIME, unless ppn seal --renew extends it\n"
        "  --label K=V      repeatable\n" KEY_OPTION,
        cmd_invite, CLI_GROUP_MEMBERS, "ppn invite --uses 2 --ttl 1d\n"),
    COMMAND("invites", "", "Lists invites with their uses, author and state", "", cmd_invites,
            CLI_GROUP_MEMBERS, "ppn invites\n"),
    COMMAND("joins", "", "Lists machines that ask to join", "", cmd_joins, CLI_GROUP_MEMBERS,
            "ppn joins\n"),
    COMMAND(
        "admit",
        "NAME|FINGERPRINT [--rented] [--relay] [--replaces NODE [--yes]] [--lease TIME] "
        "[--label K=V]... [--key FILE]...",
        "Admits a machine",
        "  --rented         you rent it: it runs VMs, but cannot control other machines\n"
        "  --relay          it may also relay for others\n"
        "  --replaces NODE  the machine was NODE before, and gets NODE's VMs\n"
        "  --yes            do not ask, even if NODE is alive\n"
        "  --lease TIME     its membership ends after TIME, unless ppn seal --renew extends it\n"
        "  --label K=V      a label that the machine cannot change; repeatable\n" KEY_OPTION,
        cmd_admit, CLI_GROUP_MEMBERS, "ppn admit attic\n"),
    COMMAND("deny", "NAME|FINGERPRINT [--key FILE]...", "Refuses a machine that asks to join",
            KEY_OPTION, cmd_deny, CLI_GROUP_MEMBERS, "ppn deny 1234-5678-9abc-def0\n"),
    COMMAND(
        "revoke",
        "NAME|FINGERPRINT|ID [--vms keep|stop|kill] [--ports keep|close] [--reason TEXT] [--yes] "
        "[--key FILE]... | --invite ID",
        "Removes a member permanently, or closes an invite",
        "  --invite ID      close this invite, so that nobody can join with it; ppn\n"
        "                   invites shows its id\n"
        "  --vms WHAT       what to do with its VMs: keep them running there, or stop or kill\n"
        "                   them first; ppn asks if necessary\n"
        "  --ports WHAT     keep or close the ports that it published for VMs elsewhere; asks\n"
        "  --yes            do not ask, even if the member is alive\n"
        "  --reason TEXT    for the log\n" KEY_OPTION,
        cmd_revoke, CLI_GROUP_MEMBERS, "ppn revoke attic --reason stolen\n"),
    COMMAND(
        "rights", "NODE [LIST [--own] [--yes]] [--key FILE]...", "Shows or sets what a node may do",
        "  LIST             all its rights: any of host, operate, relay and rented with commas\n"
        "                   between them, or none; a rented machine stays rented\n"
        "  --own            mark a rented machine as your own\n"
        "  --yes            do not ask before a rented machine gets more rights\n" KEY_OPTION,
        cmd_rights, CLI_GROUP_MEMBERS, "ppn rights attic host,operate\n"),

    COMMAND("admins", "", "Lists the keys that decide who is a member", "", cmd_admins,
            CLI_GROUP_KEYS, "ppn admins\n"),
    COMMAND(
        "admin",
        "add NAME KEY [--may LIST] | remove NAME [--trust-until ENTRY] "
        "[--key FILE]...",
        "Adds or removes an admin key",
        "  --may LIST       with add: any of admit,revoke,admin,seal,root (default: the first "
        "three)\n"
        "  --trust-until ENTRY\n"
        "                   with remove: the last entry of that key that is still trusted, as its\n"
        "                   id or number; its later entries become invalid (0: all its entries)\n"
        "  --reason TEXT    for the log\n" KEY_OPTION,
        cmd_admin, CLI_GROUP_KEYS, "ppn admin remove anna\n"),
    COMMAND(
        "key", "new FILE [--no-passphrase] | found [FILE] | show FILE",
        "Makes an admin key, or shows its public half",
        "  new FILE         makes a key and prints its public half\n"
        "  found [FILE]     for a new network: shows a recovery key, to be written on paper, and\n"
        "                   makes the admin key in FILE; prints the settings for ppn setup\n"
        "  --no-passphrase  anyone who has the file can use the key\n",
        cmd_key, CLI_GROUP_KEYS, "ppn key new admin.key\n"),
    &cli_encryption,
    &cli_sealing,
    &cli_unlock,
    &cli_state_key,
    COMMAND("policy",
            "[--admit N] [--revoke N] [--admin N] [--root N] [--version N] "
            "[--key FILE]...",
            "Shows or changes how many keys must sign",
            "  --admit N        to admit, deny, invite and set rights\n"
            "  --revoke N       to revoke\n"
            "  --admin N        to add and remove admins\n"
            "  --root N         to change the policy and root keys\n"
            "  --version N      format of new log entries; all members must be able to read "
            "it\n" KEY_OPTION,
            cmd_policy, CLI_GROUP_KEYS, "ppn policy --revoke 2\n"),
    COMMAND("sign", "FILE --key FILE", "Adds a signature to an entry that several keys sign",
            "  --key FILE       one of the keys that the entry names\n", cmd_sign, CLI_GROUP_KEYS,
            "ppn sign entry.json --key admin.key\n"),
    COMMAND("seal", "[--renew TIME] [--key FILE]...",
            "Seals the log, so that a removed key cannot add older entries",
            "  --renew TIME     leases of members last at least that long from now\n" KEY_OPTION,
            cmd_seal, CLI_GROUP_KEYS, "ppn seal --renew 30d\n"),
    COMMAND("log", "[audit NODE | --verify | --export FILE]", "Shows the signed log of admissions",
            "  audit NODE       who admitted it, when, and on whose authority\n"
            "  --verify         check every signature again\n"
            "  --export FILE    write the signed entries; - is standard output\n",
            cmd_log, CLI_GROUP_KEYS, "ppn log audit attic\n"),
    COMMAND("authority", "show VM | move --to-vm VM --operator FILE",
            "Moves the admin role into a VM, or shows a VM that has it",
            "  --to-vm VM       a VM that runs the authority image (tools/image-authority)\n"
            "  --operator FILE  the key that controls it; from then on: --key "
            "vm:VM:FILE\n" FORCE_OPTION,
            cmd_authority, CLI_GROUP_KEYS, "ppn authority show vault\n"),
    COMMAND(
        "recover",
        "[--here] [--root KEY]... [--recovery FILE]... [--next KEY]... "
        "[--trust-until KEY:NUMBER]...",
        "Sets new root keys when the old ones are lost or stolen",
        "  --recovery FILE  a recovery key that the network was founded with (default: paper,\n"
        "                   you type its words)\n"
        "  --here           this machine gets the new root key, as the first one had the old\n"
        "  --root KEY       the public half of a new root key\n"
        "  --next KEY       the public half of a new recovery key (default: keep the old ones)\n"
        "  --trust-until KEY:NUMBER\n"
        "                   the entries of that root key after NUMBER become invalid\n",
        cmd_recover, CLI_GROUP_KEYS,
        "ppn recover --here\nppn recover --root \"$(ppn key show new.key)\"\n"),

    NULL};

const struct cli_command *cli_find(const char *name)
{
    for (size_t at = 0; cli_commands[at] != NULL; at++) {
        const struct cli_command *command = cli_commands[at];
        if (strcmp(command->name, name) == 0)
            return command;
    }
    return NULL;
}
