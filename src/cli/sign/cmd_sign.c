// SPDX-License-Identifier: ISC
#include <arpa/inet.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pool/admission/newcomer.h"
#include "pool/admission/token.h"
#include "pool/admission/words.h"
#include "lib/base/name.h"
#include "lib/model/rights.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_authority.h"

/* A waiting join request, as a node reports it. The node is not trusted: this command computes the
 * words that people compare from the key and id that it will sign. */
struct asked {
    struct ppn_node_id id;
    uint8_t wg_key[ADMISSION_WG_KEY_SIZE];
    struct admission_wg_proof wg_proof;
    char name[PPN_NAME_MAX + 1];
    char address[INET6_ADDRSTRLEN];
    bool outside, invited;
    struct admission_key invite;
};

static bool read_request(const json_t *join, struct asked *asked)
{
    struct admission_key id, wg_key;
    struct admission_wg_proof *proof = &asked->wg_proof;
    if (!cli_parse_key(cli_text(join, "id"), &id) ||
        !cli_parse_key(cli_text(join, "wg_key"), &wg_key) ||
        !cli_parse_key(cli_text(join, "wg_proof_key"), &proof->key) ||
        ppn_unhex(cli_text(join, "wg_proof_signature"), proof->signature.bytes,
                  sizeof(proof->signature.bytes)) != PPN_OK ||
        !ppn_text_copy(asked->name, sizeof(asked->name), cli_text(join, "name")))
        return false;
    asked->id = admission_key_node(&id);
    (void)ppn_text_copy(asked->address, sizeof(asked->address), cli_text(join, "address"));
    asked->outside = cli_flag(join, "outside");
    asked->invited = cli_parse_key(cli_text(join, "invite_key"), &asked->invite);
    memcpy(asked->wg_key, wg_key.bytes, sizeof(asked->wg_key));
    return true;
}

static int find_request(struct cli *cli, const char *who, struct asked *asked)
{
    json_t *answer, *join;
    size_t index;
    uint32_t found = 0;
    bool json = cli->json;
    cli->json = false;
    int code = cli_simple(cli, API_GET, "/v1/joins", NULL, &answer);
    cli->json = json;
    if (answer == NULL)
        return code;
    json_array_foreach(json_object_get(answer, "joins"), index, join)
    {
        if (cli_node_meant(join, who) && read_request(join, asked))
            found++;
    }
    json_decref(answer);
    if (found == 1)
        return CLI_OK;
    (void)fprintf(stderr,
                  found == 0 ? "ppn %s: no machine has asked to join as %s; see ppn joins\n"
                             : "ppn %s: several machines have asked to join as %s; specify one by "
                               "its fingerprint: ppn joins\n",
                  cli->command->name, who);
    return found == 0 ? CLI_NOT_FOUND : CLI_FAILED;
}

static int told(struct cli *cli, int code, const char *name, const struct ppn_node_id *id,
                const char *what)
{
    char print[PPN_FINGERPRINT_TEXT];
    ppn_fingerprint(id, print);
    if (code == CLI_OK && cli->json)
        (void)printf("{\"schema\":1,\"node\":{\"name\":\"%s\",\"fingerprint\":\"%s\"}}\n", name,
                     print);
    else if (code == CLI_OK)
        (void)printf("%s %s (%s)\n", name, what, print);
    return code;
}

static int compare_labels(const void *a, const void *b)
{
    return strcmp(((const struct ppn_label *)a)->key, ((const struct ppn_label *)b)->key);
}

static bool take_labels(const json_t *labels, struct admission_labels *to)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)labels, key, value)
    {
        if (to->count == PPN_LABELS_MAX ||
            !ppn_text_copy(to->items[to->count].key, sizeof(to->items[0].key), key) ||
            !ppn_text_copy(to->items[to->count].value, sizeof(to->items[0].value),
                           json_string_value(value)))
            return false;
        to->count++;
    }
    qsort(to->items, to->count, sizeof(to->items[0]), compare_labels);
    return true;
}

static bool has_wg_key(const struct admission *log, const struct asked *asked)
{
    struct ppn_hash network = admission_network(log);
    if (admission_wg_proven(admission_crypto_sodium(), &network, &asked->id, asked->wg_key,
                            &asked->wg_proof))
        return true;
    (void)fprintf(stderr, "ppn admit: %s does not prove that it has its WireGuard key\n",
                  asked->name);
    return false;
}

/* The admission stands even if the key cannot close the invite. */
static void close_spent_invite(struct cli *cli, struct cli_admin *admin, const struct asked *asked,
                               uint32_t rights)
{
    char id[PPN_FINGERPRINT_TEXT];
    if (!asked->invited || !admission_invite_is_spent(admin->log, &asked->invite, rights))
        return;
    struct admission_entry entry = {
        .kind = ADMISSION_REVOKE,
        .as.revoke = {.subject = asked->invite, .reason = ADMISSION_INVITE_SPENT}};
    struct ppn_node_id key = admission_key_node(&asked->invite);
    ppn_fingerprint(&key, id);
    /* With a cosigner, the admission itself is not in the log yet. */
    if (admin->away_count > 0 || cli_admin_sign(cli, admin, &entry) != CLI_OK)
        cli_advise(cli, stderr, PPN_NEXT(CLOSE_INVITE, id),
                   "The invite of %s still lets machines in. Close it: {next}", asked->name);
}

int cli_sign_admit(struct cli *cli, const struct cli_keys *keys, const char *who, json_t *body)
{
    struct admission_entry entry = {.kind = ADMISSION_ADMIT};
    struct admission_admit *admit = &entry.as.admit;
    struct cli_admin admin = {0};
    struct asked asked;
    struct ppn_failure why = {};
    char words[ADMISSION_WORDS_TEXT];
    bool labels = take_labels(json_object_get(body, "labels"), &admit->labels);
    admit->lease_ms = (uint64_t)cli_number(body, "lease_seconds", 0) * 1000;
    admit->rights = cli_take_rights(body);
    bool said = json_object_get(body, "rights") != NULL;
    char replaces[CLI_TEXT_MAX];
    (void)ppn_text_copy(replaces, sizeof(replaces), cli_text(body, "replaces"));
    bool relay = cli_flag(body, "relay");
    json_decref(body);
    if (!labels)
        return cli_usage(cli, "--label is KEY=VALUE, at most %d of them", PPN_LABELS_MAX);
    int code = find_request(cli, who, &asked);
    if (code == CLI_OK && asked.outside && !said)
        code =
            cli_admin_failed(cli, admission_refuse_outside(asked.name, asked.address, &why), &why);
    if (code == CLI_OK)
        code = cli_admin_open(cli, keys, &admin);
    if (code == CLI_OK && admission_check_name(admin.log, &asked.id, asked.name, &why) != PPN_OK)
        code = cli_admin_failed(cli, why.code, &why);
    if (code == CLI_OK && !has_wg_key(admin.log, &asked))
        code = CLI_REFUSED;
    if (code == CLI_OK)
        admit->replaces = admission_replaced(admin.log, &asked.id);
    if (code == CLI_OK && replaces[0] != '\0' &&
        !admission_node_find(admin.log, replaces, &admit->replaces)) {
        (void)fprintf(stderr,
                      "ppn admit: no node was ever named %s; the old fingerprint is in ppn log. If "
                      "the machine was never a member, leave out --replaces\n",
                      replaces);
        code = CLI_NOT_FOUND;
    }
    if (code == CLI_OK && !said)
        admit->rights = admission_rights_before(admin.log, &asked.id);
    admit->rights |= relay ? PPN_RIGHT_RELAY : 0;
    if (code == CLI_OK) {
        struct ppn_hash network = admission_network(admin.log);
        admit->node = asked.id;
        memcpy(admit->wg_key, asked.wg_key, sizeof(admit->wg_key));
        memcpy(admit->name, asked.name, sizeof(admit->name));
        admission_words(admission_crypto_sodium(), &network, &asked.id, asked.wg_key, words);
        (void)fprintf(stderr, "%s shows: %s\n", asked.name, words);
        code = told(cli, cli_admin_sign(cli, &admin, &entry), asked.name, &asked.id, "is admitted");
    }
    if (code == CLI_OK)
        close_spent_invite(cli, &admin, &asked, admit->rights);
    cli_admin_close(&admin);
    return code;
}

/* Fetches the endpoints at which a joiner can reach the node. */
static int fetch_endpoints(struct cli *cli, struct admission_token *token)
{
    json_t *status, *item;
    size_t index;
    bool json = cli->json;
    cli->json = false;
    int code = cli_simple(cli, API_GET, "/v1/status", NULL, &status);
    cli->json = json;
    if (status == NULL)
        return code;
    json_array_foreach(json_object_get(status, "endpoints"), index, item)
    {
        static const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
        struct ppn_endpoint *to = &token->endpoints[token->endpoint_count];
        const char *address = cli_text(item, "address");
        if (token->endpoint_count == ADMISSION_TOKEN_ENDPOINTS_MAX)
            break;
        memcpy(to->address, mapped, sizeof(mapped));
        to->port = (uint16_t)cli_number(item, "port", 0);
        token->endpoint_count += inet_pton(AF_INET, address, to->address + sizeof(mapped)) == 1 ||
                                 inet_pton(AF_INET6, address, to->address) == 1;
    }
    json_decref(status);
    if (token->endpoint_count > 0)
        return CLI_OK;
    (void)fprintf(stderr, "ppn invite: this machine has no address that a new machine could "
                          "connect to; start it with --advertise, or use another machine\n");
    return CLI_FAILED;
}

/* The one-time key is made here, and is nowhere but in the token. */
int cli_sign_invite(struct cli *cli, const struct cli_keys *keys, json_t *body, json_t **answer)
{
    struct admission_entry entry = {.kind = ADMISSION_INVITE};
    struct admission_invite *invite = &entry.as.invite;
    struct admission_token token = {.endpoint_count = 0};
    struct admission_keypair once;
    struct cli_admin admin = {0};
    char text[ADMISSION_TOKEN_TEXT_MAX] = "", print[PPN_FINGERPRINT_TEXT];
    bool labels = take_labels(json_object_get(body, "labels"), &invite->labels);
    invite->uses = (uint32_t)cli_number(body, "uses", 1);
    invite->expires_unix_ms = cli_now_ms() + 1000 * cli_number(body, "ttl_seconds", 3600);
    invite->lease_ms = (uint64_t)cli_number(body, "lease_seconds", 0) * 1000;
    invite->rights = cli_take_rights(body);
    bool own = cli_flag(body, "own");
    struct ppn_failure why = {};
    json_decref(body);
    if (!labels)
        return cli_usage(cli, "--label is KEY=VALUE, at most %d of them", PPN_LABELS_MAX);
    if (own && admission_invite_mark_own(invite, &why) != PPN_OK)
        return cli_usage(cli, "%s", why.text);
    int code = cli_admin_open(cli, keys, &admin);
    if (code == CLI_OK)
        code = fetch_endpoints(cli, &token);
    if (code == CLI_OK) {
        randombytes_buf(token.seed, sizeof(token.seed));
        token.network = admission_network(admin.log);
        admission_keypair_from_seed(token.seed, &once);
        invite->key = once.key;
        admission_keypair_wipe(&once);
        code = cli_admin_sign(cli, &admin, &entry);
    }
    struct ppn_node_id id = admission_key_node(&invite->key);
    ppn_fingerprint(&id, print);
    if (code == CLI_OK && admission_token_text(&token, text) == PPN_OK)
        *answer = json_pack("{s:i,s:s,s:s,s:I,s:I}", "schema", 1, "id", print, "token", text,
                            "uses", (json_int_t)invite->uses, "expires_unix_ms",
                            (json_int_t)invite->expires_unix_ms);
    if (*answer != NULL && cli->json)
        (void)json_dumpf(*answer, stdout, JSON_COMPACT), (void)putchar('\n');
    sodium_memzero(&token, sizeof(token));
    sodium_memzero(text, sizeof(text));
    cli_admin_close(&admin);
    return code;
}

int cli_sign_deny(struct cli *cli, const struct cli_keys *keys, const char *who)
{
    struct admission_entry entry = {.kind = ADMISSION_DENY};
    struct cli_admin admin = {0};
    struct asked asked;
    int code = find_request(cli, who, &asked);
    if (code == CLI_OK)
        code = cli_admin_open(cli, keys, &admin);
    if (code == CLI_OK) {
        entry.as.deny.node = asked.id;
        code = told(cli, cli_admin_sign(cli, &admin, &entry), asked.name, &asked.id, "is denied");
    }
    cli_admin_close(&admin);
    return code;
}

/* Checks that the keys may revoke, before any VM is ended. */
static int may_revoke(struct cli *cli, const struct cli_admin *admin)
{
    uint32_t needed = admission_policy_now(admin->log).revoke;
    uint32_t signers = admin->authority != NULL ? 1 : admin->count + admin->away_count;
    bool all = true;
    for (uint32_t i = 0; i < signers; i++) {
        const struct admission_key *key = admin->authority != NULL
                                              ? cli_authority_key(admin->authority)
                                          : i < admin->count ? &admin->pairs[i].key
                                                             : &admin->away[i - admin->count];
        const struct admission_admin *known = admission_admin_by_key(admin->log, key);
        all = all && known != NULL && known->live && (known->powers & ADMISSION_POWER_REVOKE) != 0;
    }
    if (all && signers >= needed)
        return CLI_OK;
    if (!all)
        (void)cli_fail(cli, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_ADMINS),
                       "a key does not have the power to revoke; see {next}");
    else
        (void)fprintf(stderr,
                      "ppn %s: %u keys must sign, %u did: add --key FILE, or --key at:KEY\n",
                      cli->command->name, needed, signers);
    return CLI_REFUSED;
}

int cli_sign_revoke(struct cli *cli, const struct cli_keys *keys, const char *who, const char *vms,
                    const char *reason)
{
    struct admission_entry entry = {.kind = ADMISSION_REVOKE};
    struct cli_admin admin;
    struct ppn_node_id id;
    if (!ppn_text_copy(entry.as.revoke.reason, sizeof(entry.as.revoke.reason), reason))
        return cli_usage(cli, "--reason: at most %d bytes", ADMISSION_REASON_MAX);
    int code = cli_admin_open(cli, keys, &admin);
    if (code == CLI_OK && !admission_node_find(admin.log, who, &id)) {
        (void)cli_fail(cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_NODES),
                       "no member is called %s; see {next}", who);
        code = CLI_NOT_FOUND;
    }
    if (code == CLI_OK)
        code = may_revoke(cli, &admin);
    if (code == CLI_OK)
        code = cli_settle_vms(cli, who, vms);
    if (code == CLI_OK) {
        entry.as.revoke.subject = admission_node_key(&id);
        code = told(cli, cli_admin_sign(cli, &admin, &entry), who, &id,
                    "is revoked; its identity cannot join again");
    }
    cli_admin_close(&admin);
    return code;
}

int cli_sign_revoke_replaced(struct cli *cli, const struct cli_keys *keys,
                             const struct ppn_node_id *id)
{
    struct admission_entry entry = {
        .kind = ADMISSION_REVOKE,
        .as.revoke = {.subject = admission_node_key(id), .reason = "replaced"}};
    struct cli_admin admin;
    int code = cli_admin_open(cli, keys, &admin);
    if (code == CLI_OK)
        code = may_revoke(cli, &admin);
    if (code == CLI_OK)
        code = cli_admin_sign(cli, &admin, &entry);
    cli_admin_close(&admin);
    return code;
}

/* ---- the VMs of a revoked node ---- */

static bool runs_there(const json_t *vm, const char *node)
{
    const char *state = cli_text(vm, "state");
    return strcmp(cli_text(vm, "node"), node) == 0 && strcmp(state, "stopped") != 0 &&
           strcmp(state, "failed") != 0 && strcmp(state, "lost") != 0;
}

static int end_all(struct cli *cli, const json_t *vms, const char *node, const char *how)
{
    char rest[16], target[512];
    size_t index;
    json_t *vm, *answer;
    int code = CLI_OK;
    (void)snprintf(rest, sizeof(rest), "/%s", how);
    json_array_foreach(vms, index, vm)
    {
        if (code != CLI_OK || !runs_there(vm, node))
            continue;
        if (!cli_target(target, sizeof(target), "vms", cli_text(vm, "id"), rest))
            return CLI_FAILED;
        (void)fprintf(stderr, "%s: %s ...\n", cli_text(vm, "name"), how);
        code = cli_simple(cli, API_POST, target, NULL, &answer);
        json_decref(answer);
    }
    if (code != CLI_OK)
        (void)fprintf(stderr, "%s was not revoked; --vms keep does it anyway\n", node);
    return code;
}

/* NULL: the person wants no revocation now. */
static const char *ask_how(const json_t *vms, const char *node)
{
    char answer[16] = "";
    size_t index;
    json_t *vm;
    (void)fprintf(
        stderr, "These VMs run on %s, where the pool will no longer be able to reach them:", node);
    json_array_foreach(vms, index, vm)
    {
        if (runs_there(vm, node))
            (void)fprintf(stderr, " %s", cli_text(vm, "name"));
    }
    if (isatty(STDIN_FILENO) != 1) {
        (void)fprintf(stderr, "\nChoose what to do with them: --vms keep, stop or kill\n");
        return NULL;
    }
    (void)fprintf(stderr, "\n[k]eep them running there, [s]top or [e]nd them first, or cancel? ");
    if (fgets(answer, sizeof(answer), stdin) == NULL)
        return NULL;
    return answer[0] == 'k' ? "keep" : answer[0] == 's' ? "stop" : answer[0] == 'e' ? "kill" : NULL;
}

/* Finds the name of the member, even if the person typed its fingerprint. Returns whether the asked
 * node can end all VMs. It cannot with --node, or without `operate`. */
static bool member_name(struct cli *cli, const char *who, char name[static CLI_TEXT_MAX])
{
    json_t *answer, *node;
    size_t index;
    bool operates = false;
    (void)ppn_text_copy(name, CLI_TEXT_MAX, who);
    (void)cli_simple(cli, API_GET, "/v1/nodes", NULL, &answer);
    json_array_foreach(json_object_get(answer, "nodes"), index, node)
    {
        if (cli_node_meant(node, who))
            (void)ppn_text_copy(name, CLI_TEXT_MAX, cli_text(node, "name"));
        if (cli_flag(node, "self"))
            operates = (cli_take_rights(node) & PPN_RIGHT_OPERATE) != 0;
    }
    json_decref(answer);
    return operates && cli->tunnel == NULL;
}

/* Lists the VMs that the revoked node owns on other machines. They now belong to the pool, so a
 * broken laptop costs no VM. But a thief may have started some of them. */
static void name_asked_for(const json_t *vms, const char *node)
{
    size_t index;
    json_t *vm;
    bool any = false;
    json_array_foreach(vms, index, vm)
    {
        if (strcmp(cli_text(vm, "asked_by"), node) != 0 || strcmp(cli_text(vm, "node"), node) == 0)
            continue;
        if (!any)
            (void)fprintf(stderr,
                          "These VMs were created from %s, and keep running elsewhere:", node);
        (void)fprintf(stderr, " %s", cli_text(vm, "name"));
        any = true;
    }
    if (any)
        (void)fprintf(stderr, "\n");
}

/* They leave all lists with their machine, so this is the last time that they are named here. */
static void name_copied(const struct cli *cli, const json_t *vms, const char *node)
{
    size_t index;
    json_t *vm;
    bool any = false;
    json_array_foreach(vms, index, vm)
    {
        if (strcmp(cli_text(vm, "node"), node) != 0 || cli_text(vm, "copy_node")[0] == '\0')
            continue;
        if (!any) {
            struct ppn_advice advice = PPN_NEXT(TAKEOVER, node);
            char text[PPN_FAILURE_TEXT_MAX], worded[CLI_ADVISED_MAX];
            ppn_advise(text, sizeof(text), &advice,
                       "Once %s is off, {next} starts these VMs from their replicas:", node);
            (void)fputs(cli_advised(cli, text, &advice, worded), stderr);
        }
        (void)fprintf(stderr, " %s", cli_text(vm, "name"));
        any = true;
    }
    if (any)
        (void)fprintf(stderr, "\n");
}

/* A revoked machine reaches no voter, so it can neither renew a lease nor end it. */
static void warn_of_freeze(const json_t *vm, const char *node)
{
    if (runs_there(vm, node) && cli_flag(vm, "has_keepers"))
        (void)fprintf(stderr,
                      "If %s is kept running, it freezes, and starts on %s automatically.\n",
                      cli_text(vm, "name"), cli_text(vm, "copy_node"));
    else if (runs_there(vm, node) && cli_flag(vm, "sync_witnessed"))
        (void)fprintf(stderr, "If %s is kept running, it freezes until ppn thaw is run on %s.\n",
                      cli_text(vm, "name"), node);
}

void cli_warn_unseen(struct cli *cli, const char *who)
{
    char node[CLI_TEXT_MAX];
    bool json = cli->json;
    cli->json = false;
    if (!member_name(cli, who, node))
        (void)fprintf(stderr,
                      "This machine may not see all VMs on %s. Any others keep running there, but "
                      "will no longer be reachable.\n",
                      who);
    cli->json = json;
}

int cli_settle_vms(struct cli *cli, const char *who, const char *how)
{
    char node[CLI_TEXT_MAX];
    json_t *answer, *vm;
    size_t index;
    bool any = false, json = cli->json, keep = how != NULL && strcmp(how, "keep") == 0;
    cli->json = false;
    bool all = member_name(cli, who, node);
    if (!all && how != NULL && !keep) {
        cli->json = json;
        (void)fprintf(stderr,
                      "ppn revoke: %s was not revoked: this machine may not see all VMs there. To "
                      "%s them first, run this on a member with the `operate` permission; to leave "
                      "them running there: --vms keep\n",
                      who, how);
        return CLI_REFUSED;
    }
    int code = cli_simple(cli, API_GET, "/v1/vms", NULL, &answer);
    const json_t *vms = json_object_get(answer, "vms");
    json_array_foreach(vms, index, vm) any = any || runs_there(vm, node);
    name_asked_for(vms, node);
    name_copied(cli, vms, node);
    json_array_foreach(vms, index, vm) warn_of_freeze(vm, node);
    if (!all)
        (void)fprintf(stderr,
                      "Ports that were published from %s will close, but will reopen if another "
                      "machine replaces it. \"ppn publish\" on a member with the `operate` "
                      "permission shows all of them.\n",
                      who);
    if (code == CLI_OK && any && how == NULL)
        how = ask_how(vms, node);
    if (code == CLI_OK && any && how == NULL)
        code = CLI_REFUSED;
    else if (code == CLI_OK && any && strcmp(how, "keep") != 0)
        code = end_all(cli, vms, node, how);
    json_decref(answer);
    cli->json = json;
    return keep ? CLI_OK : code;
}
