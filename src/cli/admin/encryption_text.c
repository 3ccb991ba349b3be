// SPDX-License-Identifier: ISC
#include <stdarg.h>
#include <string.h>

#include "cli/admin/cli_encryption.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "lib/os/os_time_text.h"

enum { LINE_MAX_BYTES = 640, SECONDS_A_MINUTE = 60 };

__attribute__((format(printf, 4, 5))) static void
say(const struct cli *cli, FILE *out, struct ppn_advice advice, const char *format, ...)
{
    char line[LINE_MAX_BYTES];
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(line, sizeof(line), &advice, format, arguments);
    va_end(arguments);
    cli_clean(line);
    cli_advise(cli, out, advice, "%s", line);
}

static const char *joined(const json_t *names, char text[static CLI_CELL_MAX])
{
    size_t used = 0;
    text[0] = '\0';
    for (size_t i = 0; i < json_array_size(names) && used < CLI_CELL_MAX; i++) {
        const char *name = json_string_value(json_array_get(names, i));
        used += (size_t)snprintf(text + used, CLI_CELL_MAX - used, "%s%s", i > 0 ? ", " : "",
                                 name != NULL ? name : "?");
    }
    return text;
}

static bool opens(const json_t *node, const char *how)
{
    return ppn_json_is(node, "opens", how);
}

static void add_node(struct cli_table *table, const json_t *node)
{
    static const struct {
        const char *word, *text;
        enum cli_colour colour;
    } ways[] = {{"itself", "automatically", CLI_GREEN},
                {"paper", "only with the recovery phrase", CLI_YELLOW},
                {"away", "after ppn unlock: it is on another network", CLI_RED},
                {"swap", "never: its swap is not encrypted", CLI_YELLOW},
                {"rented", "never: it is rented", CLI_PLAIN}};
    char names[CLI_CELL_MAX];
    size_t way = 0;
    while (way + 1 < sizeof(ways) / sizeof(*ways) && !opens(node, ways[way].word))
        way++;
    cli_cell(table, CLI_BOLD, "%s%s", cli_text(node, "name"),
             cli_flag(node, "alive") ? "" : " (silent)");
    cli_cell(table, CLI_PLAIN, "%s", cli_flag(node, "helper") ? "yes" : "no");
    cli_cell(table, CLI_PLAIN, "%s", joined(json_object_get(node, "helped_by"), names));
    cli_cell(table, ways[way].colour, "%s", ways[way].text);
}

/* The name of the first other member with this flag, or NULL. */
static const char *another_with(const json_t *state, const char *flag)
{
    const json_t *nodes = json_object_get(state, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (!cli_flag(node, "self") && cli_flag(node, flag))
            return cli_text(node, "name");
    }
    return NULL;
}

const char *cli_encryption_other_key(const json_t *state)
{
    return another_with(state, "other_key");
}

static void warn_of_no_helper(const struct cli *cli, const json_t *state, const char *name,
                              FILE *out)
{
    struct ppn_advice advice = PPN_NEXT_OR(PPN_STEP(UNLOCK_PHRASE, name), PPN_STEP(ENROLL));
    char way[PPN_FAILURE_TEXT_MAX];
    if (json_array_size(json_object_get(state, "helpers")) > 0) {
        advice.other = PPN_STEP(NAME_HELPERS);
        ppn_advise(way, sizeof(way), &advice, "Name one more helper: {other}");
    } else if (json_array_size(json_object_get(state, "nodes")) > 1) {
        advice.other = PPN_STEP(UNLOCK);
        ppn_advise(
            way, sizeof(way), &advice,
            "Another machine can help once it is on, upgraded and on its usual network ({other})");
    } else {
        ppn_advise(way, sizeof(way), &advice,
                   "To avoid this, add a second machine, which can be a rented one: {other}");
    }
    say(cli, out, advice,
        "No other machine can help %s to unlock its disks: after each reboot, its encrypted VMs "
        "wait until you enter the recovery phrase there ({next}). %s",
        name, way);
}

void cli_encryption_warn_of(const struct cli *cli, const json_t *state, const json_t *node,
                            FILE *out)
{
    const char *name = cli_text(node, "name");
    if (cli_flag(node, "other_key"))
        say(cli, out, PPN_NEXT(UNLOCK_PHRASE, name),
            "%s has the key of a different recovery phrase, so it and this machine cannot help "
            "each other. Enter the correct phrase on the machine that has the wrong key: {next}. "
            "Keep both phrases",
            name);
    else if (opens(node, "rented") && cli_flag(node, "away"))
        say(cli, out, PPN_NEXT(UNLOCK, name),
            "%s does not help other machines, because it is new or has a different address. If it "
            "is your server, run this on one of your own machines: {next}",
            name);
    else if (opens(node, "away"))
        say(cli, out, PPN_NEXT_OR(PPN_STEP(UNLOCK, name), PPN_STEP(REVOKE, name)),
            "%s is on a different network than before. If you still have it, run this on another "
            "machine: {next}. If it was stolen: {other}",
            name);
    else if (opens(node, "swap"))
        say(cli, out, PPN_NEXT(ENCRYPT_SWAP, name),
            "%s cannot run encrypted VMs, because its swap is not encrypted. Run this on it: "
            "{next}",
            name);
    else if (opens(node, "paper") && cli_flag(node, "alive"))
        warn_of_no_helper(cli, state, name, out);
}

void cli_encryption_warn(const struct cli *cli, const json_t *state, FILE *out)
{
    const json_t *nodes = json_object_get(state, "nodes");
    const json_t *waiting = json_object_get(state, "waiting");
    for (size_t i = 0; cli_flag(state, "on") && i < json_array_size(nodes); i++)
        cli_encryption_warn_of(cli, state, json_array_get(nodes, i), out);
    for (size_t i = 0; i < json_array_size(waiting); i++) {
        const json_t *vm = json_array_get(waiting, i);
        say(cli, out, CLI_NO_ADVICE, "%s on %s: %s", cli_text(vm, "name"), cli_text(vm, "node"),
            CLI_ADVISED(cli, vm, "reason"));
    }
}

void cli_encryption_print_rotation(const struct cli *cli, const json_t *state)
{
    const json_t *nodes = json_object_get(state, "nodes"),
                 *vms = json_object_get(state, "old_key_vms");
    int64_t rotated_ms = cli_number(state, "rotated_unix_ms", 0);
    struct os_time_text rotated = os_time_text_zoned(rotated_ms, OS_TIME_MINUTE);
    const char *when = rotated_ms > 0 ? rotated.text : "the last rotation";
    if (cli_text(state, "next_key_id")[0] != '\0')
        say(cli, stdout, CLI_NO_ADVICE,
            "The last rotation is not finished, so keep both recovery phrases. Start it again on "
            "the screen of a sealed machine, and enter the new phrase there.");
    if (cli_number(state, "rotations", 0) == 0)
        return;
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (cli_flag(json_array_get(nodes, i), "behind"))
            say(cli, stdout, CLI_NO_ADVICE,
                "%s has not confirmed the new key yet. It will accept the key when it is running "
                "on its usual network.",
                cli_text(json_array_get(nodes, i), "name"));
    for (size_t i = 0; i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        say(cli, stdout, CLI_NO_ADVICE,
            "The key of %s%s on %s is still encrypted with an old recovery phrase, until that "
            "machine unlocks the VM.",
            cli_text(vm, "name"), cli_flag(vm, "trashed") ? " in the trash" : "",
            cli_text(vm, "node"));
    }
    say(cli, stdout, CLI_NO_ADVICE,
        "Keep the old recovery phrase for backups and exports from before %s%s, and for replicas "
        "that have not been updated since. This pool opens them automatically; without the pool, "
        "you need that phrase.",
        when, json_array_size(vms) > 0 ? ", for later ones of the VMs listed above" : "");
    if (cli_flag(state, "was_sealed"))
        say(cli, stdout, CLI_NO_ADVICE,
            "However, if the new phrase was not created on a sealed machine, only the old phrase "
            "opens those of sealed VMs.");
    say(cli, stdout, PPN_NEXT(NEW_VM_KEY),
        "Anyone with the old phrase or key can still open them. Each contains its VM's key, which "
        "also decrypts what that VM writes from now on. To give a VM a new key: {next}");
}

void cli_encryption_print(const struct cli *cli, const json_t *state)
{
    static const char *const heads[] = {"NODE", "HELPS", "HELPED BY",
                                        "ITS ENCRYPTED VMS START AFTER A REBOOT"};
    const json_t *nodes = json_object_get(state, "nodes");
    int64_t phrase_s = cli_number(state, "paper_seconds", 0);
    char names[CLI_CELL_MAX];
    struct cli_table table;
    if (!cli_flag(state, "on") && cli_encryption_other_key(state) != NULL) {
        say(cli, stdout, PPN_NEXT(UNLOCK_PHRASE),
            "%s reports that this pool has a key, which this machine does not have yet. If none of "
            "your other machines is left, enter the recovery phrase here: {next}",
            cli_encryption_other_key(state));
    } else if (!cli_flag(state, "on")) {
        (void)puts("Encryption is off: anyone who steals a machine can read its VMs and replicas.\n"
                   "To turn it on, have the recovery phrase ready and run: ppn encryption on");
    } else {
        cli_fact(cli, "new VMs", CLI_BOLD, "%s",
                 cli_flag(state, "default") ? "are encrypted, unless you use --no-encrypt"
                 : cli_flag(state, "awaits_swap")
                     ? "are not encrypted while a machine has unencrypted swap"
                     : "are encrypted only with ppn run --encrypt");
        cli_fact(cli, "VMs", CLI_PLAIN, "%lld encrypted, %lld not%s",
                 (long long)cli_number(state, "encrypted_vms", 0),
                 (long long)cli_number(state, "plain_vms", 0),
                 cli_number(state, "plain_vms", 0) > 0 ? " (ppn encrypt VM)" : "");
        (void)joined(json_object_get(state, "helpers"), names);
        cli_fact(cli, "helpers", CLI_PLAIN, "%s%s", names[0] != '\0' ? "only " : "any other member",
                 names);
    }
    if (phrase_s > 0)
        cli_fact(cli, "phrase", CLI_YELLOW,
                 "this machine keeps the key of the recovery phrase for %lld more min",
                 (long long)((phrase_s + SECONDS_A_MINUTE - 1) / SECONDS_A_MINUTE));
    if (cli_flag(state, "on")) {
        (void)putchar('\n');
        cli_table_init(&table, heads, sizeof(heads) / sizeof(*heads));
        for (size_t i = 0; i < json_array_size(nodes); i++)
            add_node(&table, json_array_get(nodes, i));
        cli_table_print(cli, &table, stdout);
    }
    cli_encryption_print_rotation(cli, state);
    cli_encryption_warn(cli, state, stdout);
}

void cli_encryption_revoked(const struct cli *cli, const json_t *state, const char *who, FILE *out)
{
    const json_t *nodes = json_object_get(state, "nodes");
    const char *name = who;
    if (!cli_flag(state, "on"))
        return;
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (cli_node_meant(json_array_get(nodes, i), who))
            name = cli_text(json_array_get(nodes, i), "name");
    say(cli, out, PPN_NEXT(DECRYPT),
        "Machines that have received this revocation never help %s again, so its encrypted disks "
        "stay locked once it has been switched off. While it is running or suspended, its keys are "
        "still in memory. The recovery phrase can still decrypt those disks: {next}",
        name);
    say(cli, out, PPN_NEXT(ROTATE_KEY),
        "If it was stolen while it was running or suspended, give the pool a new key: {next}");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const json_t *helpers = json_object_get(node, "helped_by");
        const char *only = json_string_value(json_array_get(helpers, 0));
        if (json_array_size(helpers) == 1 && only != NULL && strcmp(only, name) == 0)
            say(cli, out,
                PPN_NEXT_OR(PPN_STEP(UNLOCK_PHRASE, cli_text(node, "name")),
                            PPN_STEP(SHOW_ENCRYPTION)),
                "%s was the only helper of %s: after a reboot, its encrypted VMs wait for the "
                "recovery phrase ({next}). See {other}",
                name, cli_text(node, "name"));
    }
}
