// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/cli_print.h"
#include "cli/cli_tunnel.h"

#define MACHINE_OPTIONS                                                                            \
    "  --name NAME      name of the VM (default: based on the image name)\n"                       \
    "  --memory SIZE    default 1G\n"                                                              \
    "  --cpus N         default 1\n"                                                               \
    "  --disk SIZE      default: 20G, or less where a machine has little room\n"                   \
    "  --ssh-key FILE   public key that may also log in (default: your own keys); repeatable\n"    \
    "  --user NAME      default \"ppn\"\n"                                                         \
    "  --password       asks for a password, for the console\n"                                    \
    "  --user-data FILE cloud-init user data\n"                                                    \
    "  --node NAME      only on this node\n"                                                       \
    "  --label K=V      only on nodes with this label; repeatable\n"                               \
    "  --private        never on a rented machine: its provider could read the VM\n"               \
    "  --allow-emulation   also without KVM: slow, and not isolated from its host\n"               \
    "  --group NAME     the VM can talk to the VMs of this group, and to no other VM\n"            \
    "  --alone          reaches no other VM, and none reaches it\n"                                \
    "  --lan            also give it an address in your LAN; everybody there can reach it\n"       \
    "  --no-network     no network card: log in on the console, with --password\n"                 \
    "  --restart WHEN   always (default) or never: after a crash or a power cut\n"                 \
    "  --isolation MIN  kvm, kvm+sandbox, sev-snp, tdx\n"                                          \
    "  --request-id ID  repeat an earlier request without making a second VM\n"

#define FORCE_OPTION                                                                               \
    "  --force          sign with the local log; only if your own other machines are lost\n"
#define KEY_OPTION                                                                                 \
    "  --key FILE       sign with this admin key; repeat it if several keys must sign;\n"          \
    "                   at:KEY names a key on another machine (ppn sign)\n" FORCE_OPTION

const struct cli_command cli_commands[] = {
    {"run", "IMAGE [OPTION]...", "Runs a new VM on the node that suits it best",
     MACHINE_OPTIONS "  --publish PORT[:VMPORT]   as ppn publish; repeatable\n"
                     "  --wait-ready     wait until its first boot has finished\n"
                     "  --dry-run        only show where it would go\n",
     cmd_run},
    {"ps", "", "Lists all VMs of the network", "", cmd_ps},
    {"show", "VM", "Shows a VM with its addresses, and who reaches it", "", cmd_show},
    {"ssh", "VM [OPTION OF SSH]... [COMMAND]", "Logs in to a VM, or runs a command there", "",
     cmd_ssh},
    {"cp", "[-r] FROM... TO", "Copies files to or from a VM, written VM:PATH",
     "  -r               whole folders\n", cmd_cp},
    {"logs", "VM [-f] [-n LINES] [--raw]", "Shows the output of a VM's serial console",
     "  -f, --follow     keep showing new output\n"
     "  -n, --tail LINES only the last lines\n"
     "  --raw            keep escape sequences\n",
     cmd_logs},
    {"console", "VM", "Opens a VM's serial console; Ctrl-] leaves it", "", cmd_console},
    {"stop", "VM... [--grace TIME]", "Asks VMs to shut down",
     "  --grace TIME     switch them off by force after this time (default 60s)\n", cmd_stop},
    {"start", "VM...", "Starts stopped VMs again", "", cmd_start},
    {"kill", "VM...", "Switches VMs off at once, like a power cut", "", cmd_kill},
    {"rm", "VM... [--lost] [--yes]",
     "Puts VMs and their disks into the trash; a running VM is shut down first",
     "  --yes            do not ask\n"
     "  --lost           its machine is gone: free the name, and keep the VM off if "
     "the machine returns\n" FORCE_OPTION,
     cmd_rm},
    {"trash", "[restore VM... | empty [VM...]]",
     "Shows removed VMs, brings them back, or deletes their disks permanently",
     "  --name NAME      restore: under this name\n"
     "  --node NODE      only on this node\n"
     "  --yes            empty: do not ask\n",
     cmd_trash},
    {"publish", "[VM (PORT[:VMPORT][/udp]... | --domain DOMAIN) [--on NODE]]",
     "Lets people reach a port of a VM, or shows what is published",
     "  --on NODE        open the port at all addresses of NODE (default: the VM gets an address\n"
     "                   in its machine's local network)\n"
     "  --domain DOMAIN  the web server in the VM answers for this name on the internet\n",
     cmd_publish},
    {"unpublish", "VM PORT[/udp] | VM DOMAIN", "Stops publishing a port or a domain", "",
     cmd_unpublish},
    {"vms-off", "", "Shuts down all VMs of this machine and waits; they start again with ppn-node",
     "", cmd_vms_off},
    {"explain", "IMAGE [OPTION]...", "Shows where a VM would go, and why not elsewhere",
     MACHINE_OPTIONS, cmd_explain},
    {"image", "ls | add FILE --name NAME | pull NAME | fetch NAME | rm NAME", "Manages images",
     "  ls               all images, and which nodes have them\n"
     "  add FILE         adds a qcow2 or raw file\n"
     "  pull NAME        downloads debian-12 or ubuntu-24.04 and checks it\n"
     "  fetch NAME       copies it from another node to this one\n"
     "  rm NAME          removes it from this node\n"
     "  --name NAME      with add: the name of the image\n"
     "  --sha256 HEX     with add: the checksum that the file must have\n",
     cmd_image},
    {"nodes", "", "Lists all nodes of the network", "", cmd_nodes},
    {"why", "NODE", "Shows the path to a node and why it was chosen", "", cmd_why},
    {"cordon", "NODE", "Stops placing new VMs on a node", "", cmd_cordon},
    {"uncordon", "NODE", "Lets a node take new VMs again", "", cmd_uncordon},
    {"set", "KEY=VALUE...", "Sets labels of this node; KEY= removes one", "", cmd_set},
    {"rekey", "", "Gives this node a new WireGuard key", "", cmd_rekey},
    {"leave", "--yes", "Disconnects this node from the pool until ppn-node starts again",
     "  --yes            really\n", cmd_leave},
    {"joins", "", "Lists machines that ask to join", "", cmd_joins},
    {"admit",
     "NAME|FINGERPRINT [--rented] [--relay] [--replaces NODE [--yes]] [--lease TIME] "
     "[--label K=V]... [--key FILE]...",
     "Admits a machine",
     "  --rented         you rent it: it runs VMs, but cannot control other machines\n"
     "  --relay          it may also relay for others\n"
     "  --replaces NODE  the machine was NODE before, and gets NODE's VMs\n"
     "  --yes            do not ask, even if NODE is alive\n"
     "  --lease TIME     its membership ends after TIME, unless ppn seal --renew extends it\n"
     "  --label K=V      a label that the machine cannot change; repeatable\n" KEY_OPTION,
     cmd_admit},
    {"deny", "NAME|FINGERPRINT [--key FILE]...", "Refuses a machine that asks to join", KEY_OPTION,
     cmd_deny},
    {"revoke",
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
     cmd_revoke},
    {"rights", "NODE [LIST [--own] [--yes]] [--key FILE]...", "Shows or sets what a node may do",
     "  LIST             all its rights: any of host, operate, relay and rented with commas\n"
     "                   between them, or none; a rented machine stays rented\n"
     "  --own            mark a rented machine as your own\n"
     "  --yes            do not ask before a rented machine gets more rights\n" KEY_OPTION,
     cmd_rights},
    {"devices", "", "Lists phones and laptops that reach VMs without PPN", "", cmd_devices},
    {"device",
     "add NAME [--via NODE] [--file FILE] [--endpoint HOST[:PORT]] | rm NAME [--key FILE]...",
     "Lets a phone or laptop reach VMs with the WireGuard app, or removes it",
     "  add NAME         shows a code for the app to scan\n"
     "  rm NAME          removes the device permanently\n"
     "  --via NODE       it connects to NODE (default: this machine, or another one of yours,\n"
     "                   that is reached from the internet)\n"
     "  --file FILE      write the settings for wg-quick to FILE instead\n"
     "  --endpoint HOST[:PORT]\n"
     "                   where the device finds that machine, for example a name of the "
     "router\n" KEY_OPTION,
     cmd_device},
    {"admins", "", "Lists the keys that decide who is a member", "", cmd_admins},
    {"admin",
     "add NAME KEY [--may LIST] | remove NAME [--trust-until ENTRY] "
     "[--key FILE]...",
     "Adds or removes an admin key",
     "  --may LIST       with add: any of admit,revoke,admin,seal,root (default: the first three)\n"
     "  --trust-until ENTRY\n"
     "                   with remove: the last entry of that key that is still trusted, as its\n"
     "                   id or number; its later entries become invalid (0: all its entries)\n"
     "  --reason TEXT    for the log\n" KEY_OPTION,
     cmd_admin},
    {"policy",
     "[--admit N] [--revoke N] [--admin N] [--root N] [--version N] "
     "[--key FILE]...",
     "Shows or changes how many keys must sign",
     "  --admit N        to admit, deny, invite and set rights\n"
     "  --revoke N       to revoke\n"
     "  --admin N        to add and remove admins\n"
     "  --root N         to change the policy and root keys\n"
     "  --version N      format of new log entries; all members must be able to read "
     "it\n" KEY_OPTION,
     cmd_policy},
    {"seal", "[--renew TIME] [--key FILE]...",
     "Seals the log, so that a removed key cannot add older entries",
     "  --renew TIME     leases of members last at least that long from now\n" KEY_OPTION,
     cmd_seal},
    {"sign", "FILE --key FILE", "Adds a signature to an entry that several keys sign",
     "  --key FILE       one of the keys that the entry names\n", cmd_sign},
    {"authority", "show VM | move --to-vm VM --operator FILE",
     "Moves the admin role into a VM, or shows a VM that has it",
     "  --to-vm VM       a VM that runs the authority image (tools/image-authority)\n"
     "  --operator FILE  the key that controls it; from then on: --key vm:VM:FILE\n" FORCE_OPTION,
     cmd_authority},
    {"recover",
     "--root KEY... [--recovery FILE]... [--next KEY]... "
     "[--trust-until KEY:NUMBER]...",
     "Sets new root keys when the old ones are lost or stolen",
     "  --recovery FILE  a recovery key that the network was founded with (default: paper,\n"
     "                   you type its words)\n"
     "  --root KEY       the public half of a new root key\n"
     "  --next KEY       the public half of a new recovery key (default: keep the old ones)\n"
     "  --trust-until KEY:NUMBER\n"
     "                   the entries of that root key after NUMBER become invalid\n",
     cmd_recover},
    {"key", "new FILE [--no-passphrase] | found [FILE] | show FILE",
     "Makes an admin key, or shows its public half",
     "  new FILE         makes a key and prints its public half\n"
     "  found [FILE]     for a new network: shows a recovery key, to be written on paper, and\n"
     "                   makes the admin key in FILE; prints the settings for tools/install\n"
     "  --no-passphrase  anyone who has the file can use the key\n",
     cmd_key},
    {"invite",
     "[--uses N] [--ttl TIME] [--rented] [--relay] [--lease TIME] [--label K=V]... "
     "[--key FILE]...",
     "Prints a token that lets machines join without waiting for approval",
     "  --uses N         how many machines (default 1)\n"
     "  --ttl TIME       how long it is valid (default 1h)\n"
     "  --rented         you rent them: they run VMs, but cannot control other machines\n"
     "  --relay          they may also relay for others\n"
     "  --lease TIME     each membership ends after TIME, unless ppn seal --renew extends it\n"
     "  --label K=V      repeatable\n" KEY_OPTION,
     cmd_invite},
    {"invites", "", "Lists invites with their uses, author and state", "", cmd_invites},
    {"log", "[audit NODE | --verify | --export FILE]", "Shows the signed log of admissions",
     "  audit NODE       who admitted it, when, and on whose authority\n"
     "  --verify         check every signature again\n"
     "  --export FILE    write the signed entries; - is standard output\n",
     cmd_log},
    {"events", "", "Shows the present state, then each change as it happens", "", cmd_events},
    {"status", "", "Shows this node", "", cmd_status},
    {"doctor", "", "Looks for problems and says how to fix them", "", cmd_doctor},
    {NULL, NULL, NULL, NULL, NULL}};

const struct cli_command *cli_find(const char *name)
{
    for (const struct cli_command *command = cli_commands; command->name != NULL; command++) {
        if (strcmp(command->name, name) == 0)
            return command;
    }
    return NULL;
}

static void print_commands(FILE *out)
{
    (void)fprintf(out,
                  "Usage: ppn [--socket PATH] [--json] COMMAND [ARGUMENT]...\n"
                  "       ppn --node HOST[:PORT] --key FILE COMMAND   for an admin elsewhere\n\n");
    for (const struct cli_command *command = cli_commands; command->name != NULL; command++)
        (void)fprintf(out, "  %-9s %s\n", command->name, command->summary);
    (void)fprintf(
        out, "\n\"ppn COMMAND --help\" explains one command; \"man ppn\" is the full manual.\n");
}

/* For bash completion: prints the commands, or the long options of one command. */
static int print_words(const char *name)
{
    for (const struct cli_command *command = cli_commands; command->name != NULL; command++) {
        if (name == NULL)
            (void)puts(command->name);
    }
    const struct cli_command *command = name != NULL ? cli_find(name) : NULL;
    const char *at = command != NULL ? command->options : "";
    while ((at = strstr(at, "--")) != NULL) {
        size_t size = strcspn(at, " ,\n");
        if (size > 2)
            (void)printf("%.*s\n", (int)size, at);
        at += size;
    }
    if (command != NULL)
        (void)puts("--json\n--socket\n--help");
    return cli_finish(CLI_OK);
}

static void look_around(struct cli *cli)
{
    const char *socket = getenv("PPN_SOCKET"), *no_colour = getenv("NO_COLOR");
    const char *kind = getenv("TERM");
    bool dumb = kind != NULL && strcmp(kind, "dumb") == 0;
    cli->socket = socket != NULL && socket[0] != '\0' ? socket : CLI_DEFAULT_SOCKET;
    cli->own_socket = cli->socket;
    cli->terminal = isatty(STDOUT_FILENO) == 1;
    cli->progress = isatty(STDERR_FILENO) == 1 && !dumb;
    cli->colour = cli->terminal && !dumb && (no_colour == NULL || no_colour[0] == '\0');
    cli->exit = -1;
}

/* Options before the command; the exit code, or -1 to go on at optind. */
static int global_options(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"version", no_argument, NULL, 'V'},
                                            {"node", required_argument, NULL, 'N'},
                                            {"key", required_argument, NULL, 'k'},
                                            CLI_COMMON_OPTIONS};
    int letter;
    while ((letter = getopt_long(argc, argv, "+hV", options, NULL)) != -1) {
        switch (letter) {
        case 'S':
            cli->socket = optarg;
            break;
        case 'J':
            cli->json = true;
            break;
        case 'N':
            cli->node = optarg;
            break;
        case 'k':
            cli->node_key = optarg;
            break;
        case 'V':
            (void)puts("ppn " PPN_VERSION);
            return cli_finish(CLI_OK);
        case 'h':
            print_commands(stdout);
            return cli_finish(CLI_OK);
        default:
            (void)fputs("Try \"ppn --help\".\n", stderr);
            return CLI_USAGE;
        }
    }
    return -1;
}

int cli_main(int argc, char **argv)
{
    struct cli cli = {0};
    look_around(&cli);
    int code = global_options(&cli, argc, argv);
    if (code >= 0)
        return code;
    if (optind == argc) {
        print_commands(stderr);
        return CLI_USAGE;
    }
    const char *name = argv[optind];
    char *again[] = {argv[0], name[0] == 'v' ? "--version" : "--help", NULL};
    if (strcmp(name, "version") == 0 || strcmp(name, "help") == 0) {
        if (name[0] == 'h' && optind + 1 < argc && cli_find(argv[optind + 1]) != NULL)
            name = again[0] = argv[optind + 1];
        argc = 2;
        argv = again;
        optind = 0;
        if (cli_find(name) == NULL)
            return global_options(&cli, argc, argv);
    } else if (strcmp(name, "complete") == 0) {
        return print_words(argv[optind + 1]);
    } else {
        argc -= optind;
        argv += optind;
        optind = 0; /* the subcommand scans its own arguments from the start */
    }
    cli.command = cli_find(name);
    if (cli.command == NULL) {
        char shown[CLI_TEXT_MAX];
        (void)snprintf(shown, sizeof(shown), "%s", name);
        cli_clean(shown);
        (void)fprintf(stderr, "ppn: there is no command \"%s\"; \"ppn --help\" lists them\n",
                      shown);
        return CLI_USAGE;
    }
    if (sodium_init() < 0) {
        (void)fputs("ppn: libsodium does not start\n", stderr);
        return CLI_FAILED;
    }
    code = cli_tunnel_open(&cli);
    if (code != CLI_OK)
        return code;
    code = cli.command->run(&cli, argc, argv);
    api_client_close(cli.api);
    cli_tunnel_close(cli.tunnel);
    return cli.exit >= 0 ? cli.exit : code;
}
