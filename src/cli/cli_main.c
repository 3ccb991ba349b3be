// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/cli_print.h"
#include "cli/cli_tunnel.h"

#define MACHINE_OPTIONS                                                                            \
    "  --name NAME      of the VM (default: made of the image's)\n"                                \
    "  --memory SIZE    default 1G\n"                                                              \
    "  --cpus N         default 1\n"                                                               \
    "  --disk SIZE      default: the image's own\n"                                                \
    "  --ssh-key FILE   who may log in besides ppn ssh (default: your own keys); repeatable\n"     \
    "  --user NAME      default \"ppn\"\n"                                                         \
    "  --password       asks for a password, for the console\n"                                    \
    "  --user-data FILE cloud-init user data\n"                                                    \
    "  --node NAME      only there\n"                                                              \
    "  --label K=V      only on nodes that carry it; repeatable\n"                                 \
    "  --private        never on a rented machine: its provider could read the VM\n"               \
    "  --allow-emulation   also without KVM: slow, and not isolated from its host\n"               \
    "  --group NAME     of all VMs, it reaches only those of this group, and they reach it\n"      \
    "  --alone          reaches no other VM, and none reaches it\n"                                \
    "  --lan            also an address of its own in your LAN, for everybody there\n"             \
    "  --no-network     no network card: log in on the console, with --password\n"                 \
    "  --restart WHEN   always (default) or never: after a crash or a power cut\n"                 \
    "  --isolation MIN  kvm, kvm+sandbox, sev-snp, tdx\n"                                          \
    "  --request-id ID  repeat an earlier request: never a second VM\n"

#define FORCE_OPTION                                                                               \
    "  --force          all other machines are lost for good: sign by the log that is here\n"
#define KEY_OPTION                                                                                 \
    "  --key FILE       sign with this admin key, here; repeat it where several must sign;\n"      \
    "                   at:KEY names one that is elsewhere (ppn sign)\n" FORCE_OPTION

const struct cli_command cli_commands[] = {
    {"run", "IMAGE [OPTION]...", "Runs a new VM on the node that suits it best",
     MACHINE_OPTIONS "  --publish PORT[:VMPORT]   as ppn publish; repeatable\n"
                     "  --wait-ready     until its first boot has finished\n"
                     "  --dry-run        only show where it would go\n",
     cmd_run},
    {"ps", "", "Lists all VMs of the network", "", cmd_ps},
    {"show", "VM", "Shows a VM with its addresses, and who reaches it", "", cmd_show},
    {"ssh", "VM [OPTION OF SSH]... [COMMAND]", "Logs in to a VM, or runs a command there", "",
     cmd_ssh},
    {"cp", "[-r] FROM... TO", "Copies files to or from a VM, written VM:PATH",
     "  -r               whole folders\n", cmd_cp},
    {"logs", "VM [-f] [-n LINES] [--raw]", "Shows what a VM said on its serial console",
     "  -f, --follow     go on as it speaks\n"
     "  -n, --tail LINES only the last ones\n"
     "  --raw            escape sequences too\n",
     cmd_logs},
    {"console", "VM", "Opens a VM's serial console; Ctrl-] leaves it", "", cmd_console},
    {"stop", "VM... [--grace TIME]", "Asks VMs to shut down",
     "  --grace TIME     after it they are ended (default 60s)\n", cmd_stop},
    {"start", "VM...", "Starts stopped VMs again", "", cmd_start},
    {"kill", "VM...", "Ends VMs at once, as pulling the plug does", "", cmd_kill},
    {"rm", "VM... [--lost] [--yes]",
     "Puts VMs and their disks into the trash; one that runs is ended first",
     "  --yes            do not ask\n"
     "  --lost           its machine is gone: free the name, and keep the VM off if that comes "
     "back\n" FORCE_OPTION,
     cmd_rm},
    {"trash", "[restore VM... | empty [VM...]]",
     "Shows removed VMs, brings them back, or deletes their disks for good",
     "  --name NAME      restore: under this name\n"
     "  --node NODE      only there\n"
     "  --yes            empty: do not ask\n",
     cmd_trash},
    {"publish", "[VM (PORT[:VMPORT][/udp]... | --domain DOMAIN) [--on NODE]]",
     "Lets people reach a port of a VM, or shows what is published",
     "  --on NODE        this node answers, at all its addresses; else the VM gets an address of\n"
     "                   the network that its machine is in, for people there\n"
     "  --domain DOMAIN  the web server in the VM answers for this name on the internet\n",
     cmd_publish},
    {"unpublish", "VM PORT[/udp] | VM DOMAIN", "Closes a published port, or ends a domain", "",
     cmd_unpublish},
    {"vms-off", "", "Shuts down all VMs of this machine and waits; they start again with ppn-node",
     "", cmd_vms_off},
    {"explain", "IMAGE [OPTION]...", "Shows where a VM would go, and why not elsewhere",
     MACHINE_OPTIONS, cmd_explain},
    {"image", "ls | add FILE --name NAME | pull NAME | fetch NAME | rm NAME", "Handles images",
     "  ls               all images, and which nodes have them\n"
     "  add FILE         takes a qcow2 or raw file\n"
     "  pull NAME        downloads debian-12 or ubuntu-24.04 and checks it\n"
     "  fetch NAME       copies it from another node to this one\n"
     "  rm NAME          removes it from this node\n"
     "  --name NAME      of the image, with add\n"
     "  --sha256 HEX     the file must have it, with add\n",
     cmd_image},
    {"nodes", "", "Lists all nodes of the network", "", cmd_nodes},
    {"why", "NODE", "Says which path packets to a node take, and why", "", cmd_why},
    {"cordon", "NODE", "Lets a node take no new VMs", "", cmd_cordon},
    {"uncordon", "NODE", "Lets a node take new VMs again", "", cmd_uncordon},
    {"set", "KEY=VALUE...", "Sets labels of this node; KEY= removes one", "", cmd_set},
    {"rekey", "", "Gives this node a new WireGuard key", "", cmd_rekey},
    {"leave", "--yes", "Takes this node out until ppn-node starts again",
     "  --yes            really\n", cmd_leave},
    {"joins", "", "Lists machines that ask to join", "", cmd_joins},
    {"admit",
     "NAME|FINGERPRINT [--rented] [--relay] [--replaces NODE [--yes]] [--lease TIME] "
     "[--label K=V]... [--key FILE]...",
     "Admits a machine",
     "  --rented         somebody else provides it: it runs VMs and has no say over others\n"
     "  --relay          it may also relay for others\n"
     "  --replaces NODE  it had that identity before, and gets its VMs\n"
     "  --yes            do not ask whether a NODE that is alive is meant\n"
     "  --lease TIME     it is a member so long, unless ppn seal --renew extends it\n"
     "  --label K=V      a label by admission; repeatable\n" KEY_OPTION,
     cmd_admit},
    {"deny", "NAME|FINGERPRINT [--key FILE]...", "Refuses a machine that asks to join", KEY_OPTION,
     cmd_deny},
    {"revoke",
     "NAME|FINGERPRINT|ID [--vms keep|stop|kill] [--reason TEXT] [--yes] [--key FILE]... "
     "| --invite ID",
     "Takes a member out for good, or closes an invite",
     "  --invite ID      instead of a member: nobody comes in by this invite any more; ppn\n"
     "                   invites shows its id\n"
     "  --vms WHAT       what becomes of its VMs: keep them running there, or stop or kill\n"
     "                   them first; asked for when it matters\n"
     "  --yes            do not ask whether a member that is alive is meant\n"
     "  --reason TEXT    for the log\n" KEY_OPTION,
     cmd_revoke},
    {"rights", "NODE [LIST [--own] [--yes]] [--key FILE]...", "Shows or sets what a node may do",
     "  LIST             exactly these: words of host, operate, relay and rented with commas\n"
     "                   between them, or none; a rented machine stays rented\n"
     "  --own            it is rented no more, but your own\n"
     "  --yes            do not ask before the provider of a rented machine gets more\n" KEY_OPTION,
     cmd_rights},
    {"devices", "", "Lists phones and laptops that reach VMs without PPN", "", cmd_devices},
    {"device",
     "add NAME [--via NODE] [--file FILE] [--endpoint HOST[:PORT]] | rm NAME [--key FILE]...",
     "Lets a phone or laptop reach VMs by the WireGuard app, or cuts it off",
     "  add NAME         shows a code for the app to scan\n"
     "  rm NAME          it never connects again\n"
     "  --via NODE       its tunnel ends there (default: this machine, or another one of yours,\n"
     "                   that is reached from the internet)\n"
     "  --file FILE      write the settings for wg-quick there instead\n"
     "  --endpoint HOST[:PORT]\n"
     "                   where the device finds that machine, for example a name of the "
     "router\n" KEY_OPTION,
     cmd_device},
    {"admins", "", "Lists the keys that decide who is a member", "", cmd_admins},
    {"admin",
     "add NAME KEY [--may LIST] | remove NAME [--trust-until ENTRY] "
     "[--key FILE]...",
     "Adds or removes such a key",
     "  --may LIST       with add: of admit,revoke,admin,seal,root (default: the first three)\n"
     "  --trust-until ENTRY\n"
     "                   with remove: the last entry of that key that is still trusted, as its\n"
     "                   id or number; what it signed later is void. 0 voids all of it\n"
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
     "  --version N      of entries that are written: once all members can read it\n" KEY_OPTION,
     cmd_policy},
    {"seal", "[--renew TIME] [--key FILE]...", "Closes what the log says so far",
     "  --renew TIME     leases of members last at least that long from now\n" KEY_OPTION,
     cmd_seal},
    {"sign", "FILE --key FILE", "Adds a signature to an entry that several keys sign",
     "  --key FILE       of those that it names\n", cmd_sign},
    {"authority", "show VM | move --to-vm VM --operator FILE",
     "Moves the right to decide into a VM, or shows one that has it",
     "  --to-vm VM       which runs the authority image (tools/image-authority)\n"
     "  --operator FILE  the key that it will obey; from then on: --key vm:VM:FILE\n" FORCE_OPTION,
     cmd_authority},
    {"recover",
     "--root KEY... [--recovery FILE]... [--next KEY]... "
     "[--trust-until KEY:NUMBER]...",
     "Names new root keys when the old are lost or stolen",
     "  --recovery FILE  a recovery key that the network was founded with (default: paper,\n"
     "                   whose words are typed in)\n"
     "  --root KEY       the public half of a new root key\n"
     "  --next KEY       of the recovery keys from now on (default: the same)\n"
     "  --trust-until KEY:NUMBER\n"
     "                   what that root key signed after its entry NUMBER is void\n",
     cmd_recover},
    {"key", "new FILE [--no-passphrase] | found [FILE] | show FILE",
     "Makes an admin key, or shows its public half",
     "  new FILE         prints its public half\n"
     "  found [FILE]     for a new network: shows a recovery key, to be written on paper, and\n"
     "                   makes the admin key in FILE; prints the settings for tools/install\n"
     "  --no-passphrase  whoever has the file has the key\n",
     cmd_key},
    {"invite",
     "[--uses N] [--ttl TIME] [--rented] [--relay] [--lease TIME] [--label K=V]... "
     "[--key FILE]...",
     "Prints a token with which machines join without being asked for",
     "  --uses N         how many machines (default 1)\n"
     "  --ttl TIME       how long it is good (default 1h)\n"
     "  --rented         somebody else provides them: they run VMs and have no say over others\n"
     "  --relay          they may also relay for others\n"
     "  --lease TIME     each is a member so long, unless ppn seal --renew extends it\n"
     "  --label K=V      repeatable\n" KEY_OPTION,
     cmd_invite},
    {"invites", "", "Lists invites: used how often, by whom made, open or why not", "",
     cmd_invites},
    {"log", "[audit NODE | --verify | --export FILE]", "Shows the signed log of admissions",
     "  audit NODE       who admitted it, when, and on whose authority\n"
     "  --verify         check every signature anew\n"
     "  --export FILE    write the signed entries; - is standard output\n",
     cmd_log},
    {"events", "", "Tells changes as they happen, the present state first", "", cmd_events},
    {"status", "", "Shows this node", "", cmd_status},
    {"doctor", "", "Looks for problems, each with its fix", "", cmd_doctor},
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
    (void)fprintf(out, "\n\"ppn COMMAND --help\" tells more, \"man ppn\" all of it.\n");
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
    if (strcmp(name, "version") == 0 || strcmp(name, "help") == 0) {
        char *again[] = {argv[0], name[0] == 'v' ? "--version" : "--help", NULL};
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
        (void)fprintf(stderr, "ppn: there is no command \"%s\"; \"ppn --help\" lists them\n", name);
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
