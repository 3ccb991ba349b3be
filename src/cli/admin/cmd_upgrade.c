// SPDX-License-Identifier: ISC
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/admin/cli_release_feed.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "lib/host/os_release.h"
#include "pool/admission/releases.h"

static long long days_old(const json_t *release)
{
    int64_t ms = cli_now_ms() - cli_number(release, "packages_unix_ms", 0);
    return ms > 0 ? ms / 86400000 : 0;
}

static void print_nodes(const struct cli *cli, const json_t *nodes)
{
    static const char *const heads[] = {"NAME", "RELEASE", ">PACKAGES", "STATE", "NOTE"};
    struct cli_table table;
    json_t *node;
    size_t index;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    json_array_foreach(nodes, index, node)
    {
        cli_cell(&table, CLI_BOLD, "%s", cli_text(node, "name"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(node, "release"));
        cli_cell(&table, CLI_PLAIN, "%lldd old", days_old(node));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(node, "state"));
        cli_cell(&table, CLI_DIM, "%s", cli_text(node, "text"));
    }
    cli_table_print(cli, &table, stdout);
}

static int show(struct cli *cli)
{
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_GET, "/v1/upgrade", NULL, &answer);
    const json_t *nodes = json_object_get(answer, "nodes");
    const json_t *approved = json_object_get(answer, "approved");
    const json_t *stopped = json_object_get(answer, "stopped");
    if (answer != NULL && !cli->json) {
        if (json_array_size(nodes) > 0)
            print_nodes(cli, nodes);
        else
            (void)printf("No machine runs PPN OS. On Debian, upgrade PPN with apt, and then "
                         "upgrade the other machines with: sudo ppn enroll USER@HOST\n");
        (void)printf("\nApproved release: %.16s\n",
                     approved != NULL ? cli_text(approved, "release") : "none");
        if (stopped != NULL)
            (void)printf("The upgrade has stopped at %s: %s.\n"
                         "Approve another release, or retry this one: ppn upgrade --again\n",
                         cli_text(stopped, "node"), cli_text(stopped, "cause"));
        if (json_object_get(answer, "feed") != NULL)
            cli_release_feed_print(cli, json_object_get(answer, "feed"));
    }
    return code;
}

/* ---- the upload ---- */

struct sending {
    struct cli_progress progress;
    uint64_t bytes;
};

static void on_sent(void *context, uint64_t sent)
{
    struct sending *sending = context;
    cli_progress_bytes(&sending->progress, sent, sending->bytes, "Uploading the release");
}

static int send_file(struct cli *cli, int fd, uint64_t bytes, struct ppn_hash *hash)
{
    struct sending sending = {.progress = {.cli = cli}, .bytes = bytes};
    struct api_client_call call = {.method = API_PUT,
                                   .target = "/v1/upgrade/release",
                                   .upload = true,
                                   .upload_fd = fd,
                                   .upload_bytes = bytes,
                                   .context = &sending,
                                   .on_upload = on_sent};
    struct api_client_failure failure;
    char *text = NULL;
    api_client_timeout(cli_api(cli), 0);
    enum ppn_error error = api_client_do(cli_api(cli), &call, &text, &failure);
    api_client_timeout(cli_api(cli), API_CLIENT_TIMEOUT_S);
    cli_progress_clear(&sending.progress);
    json_t *answer = error == PPN_OK ? json_loads(text, 0, NULL) : NULL;
    free(text);
    if (error != PPN_OK)
        return cli_failed(cli, &failure);
    error = ppn_unhex(cli_text(answer, "sha256"), hash->bytes, PPN_HASH_SIZE);
    (void)fprintf(stderr, "PPN OS %s, packages %lld days old, SHA-256 %s\n",
                  cli_text(answer, "version"), days_old(answer), cli_text(answer, "sha256"));
    json_decref(answer);
    return error == PPN_OK ? CLI_OK : CLI_FAILED;
}

/* Checks the file locally first, because the node answers only after it has received all of it. */
static int upload(struct cli *cli, const char *path, struct ppn_hash *hash)
{
    uint8_t head[HOST_RELEASE_HEAD];
    struct host_os_release release;
    struct ppn_failure failure = {0};
    struct stat file;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd >= 0 && fstat(fd, &file) == 0 ? pread(fd, head, sizeof(head), 0) : -1;
    if (got < 0)
        (void)ppn_fail(&failure, errno == ENOENT ? PPN_ERROR_NOT_FOUND : PPN_ERROR_IO,
                       "%s cannot be read: %s", path, strerror(errno));
    bool good = got >= 0 &&
                host_os_release_head(ppn_slice(head, (size_t)got), &release, &failure) == PPN_OK;
    int code = good ? send_file(cli, fd, (uint64_t)file.st_size, hash)
                    : cli_admin_failed(cli, failure.code, &failure);
    if (fd >= 0)
        (void)close(fd);
    return code;
}

/* ---- the approval ---- */

/* Gets the prefix of the approved hash that the log stores, which is all that an approval needs. */
static int approved_hash(struct cli *cli, struct ppn_hash *hash)
{
    static const struct ppn_failure none = {
        .code = PPN_ERROR_NOT_FOUND,
        .text = "no release is approved; to approve one, run ppn upgrade FILE"};
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/upgrade", NULL, NULL, &code);
    if (answer != NULL && ppn_unhex(cli_text(json_object_get(answer, "approved"), "release"),
                                    hash->bytes, ADMISSION_RELEASE_SIZE) != PPN_OK)
        code = cli_admin_failed(cli, none.code, &none);
    return code;
}

static int approve(struct cli *cli, const struct cli_keys *keys, const struct ppn_hash *hash,
                   bool full_hash)
{
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS,
                                    .as.rights.node = admission_release_mark(hash)};
    bool withdraws = ppn_hash_is_zero(hash);
    struct cli_admin admin;
    char text[PPN_HEX_MAX], sent[PPN_HEX_MAX];
    bool here = cli_signs_here(cli, keys);
    int code = here ? cli_admin_open(cli, keys, &admin) : cli_own_key(cli);
    ppn_hex(hash->bytes, ADMISSION_RELEASE_SIZE, text);
    ppn_hex(hash->bytes, full_hash ? PPN_HASH_SIZE : ADMISSION_RELEASE_SIZE, sent);
    if (here) {
        if (code == CLI_OK)
            code = cli_admin_sign(cli, &admin, &entry);
        cli_admin_close(&admin);
    } else if (code == CLI_OK) {
        json_t *body =
            withdraws ? json_pack("{sb}", "withdraw", true) : json_pack("{ss}", "release", sent);
        json_decref(cli_call(cli, API_POST, "/v1/upgrade", body, NULL, &code));
    }
    if (code == CLI_OK && cli->json)
        cli_print_json(json_pack("{si ss*}", "schema", 1, "release", withdraws ? NULL : text));
    else if (code == CLI_OK && withdraws)
        (void)printf("No release is approved now. Machines that have installed it keep it.\n");
    else if (code == CLI_OK)
        (void)printf("Approved. The machines will reboot one at a time; a VM that cannot be moved "
                     "is shut down during the reboot.\n"
                     "To follow the progress: ppn upgrade\n");
    return code;
}

static struct cli_keys keys;
static struct ppn_hash expected;
static bool withdraw, again, checks, unfollows, checks_release_feed, offered;
static const char *release_feed_url;

static int take_sha256(const struct cli_arg *arg)
{
    if (ppn_unhex(arg->value, expected.bytes, PPN_HASH_SIZE) != PPN_OK)
        return cli_usage(arg->cli, "--sha256 takes 64 hexadecimal digits");
    return CLI_OK;
}

static int unfollow(struct cli *cli)
{
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_DELETE, "/v1/upgrade/feed", NULL, &answer);
    if (code == CLI_OK && !cli->json)
        (void)printf("The pool no longer follows a release feed. An upgrade that was already "
                     "approved continues.\n");
    return code;
}

static int run(struct cli *cli)
{
    static const struct ppn_failure differs = {
        .code = PPN_ERROR_CORRUPT,
        .text = "the file has another SHA-256 checksum, and was not approved; download it again"};
    static const struct ppn_failure replaced = {
        .code = PPN_ERROR_CONFLICT,
        .text = "the release feed offers another release, so nothing was approved; read its "
                "release notes first"};
    struct ppn_hash hash = {{0}};
    const char *path = cli->args[0];
    int approvals = (path != NULL) + withdraw + again + offered;
    if (approvals + (release_feed_url != NULL) + unfollows + checks_release_feed > 1 ||
        (checks && path == NULL && !offered))
        return cli_usage(cli, "give only one of a file, --again, --withdraw and the release feed "
                              "options; --sha256 needs a file or --approve");
    if (release_feed_url != NULL)
        return cli_finish(cli_release_feed_follow(cli, release_feed_url, keys));
    if (approvals == 0)
        return cli_finish(unfollows             ? unfollow(cli)
                          : checks_release_feed ? cli_release_feed_check(cli)
                                                : show(cli));
    int code = withdraw  ? CLI_OK
               : again   ? approved_hash(cli, &hash)
               : offered ? cli_release_feed_offer(cli, checks, &hash)
                         : upload(cli, path, &hash);
    if (code == CLI_OK && checks && !ppn_hash_equal(&hash, &expected))
        code = cli_admin_failed(cli, offered ? replaced.code : differs.code,
                                offered ? &replaced : &differs);
    return cli_finish(code == CLI_OK ? approve(cli, &keys, &hash, !again) : code);
}

static const struct cli_option options[] = {
    {"--sha256 HASH", "approve the release only if it has this SHA-256 checksum",
     .take = take_sha256, .flag = &checks},
    {"--again", "retry the approved release after a rollback", .flag = &again},
    {"--withdraw", "stop any more machines from installing the approved release",
     .flag = &withdraw},
    {"--follow URL", "check this release feed every day", .text = &release_feed_url},
    {"--unfollow", "stop following the release feed", .flag = &unfollows},
    {"--check", "check the release feed now", .flag = &checks_release_feed},
    {"--approve", "approve the release that the release feed offers", .flag = &offered},
    {"--key FILE",
     "sign with this admin key (repeatable if several keys must sign); with --follow, the first "
     "--key is the release feed's public key or a file that contains it",
     CLI_KEYS(&keys)},
    {"--force", "sign even if no other machine can confirm that the admission log is up to date",
     .take = cli_take_force},
    {0}};

CLI_COMMAND(cli_upgrade, "upgrade", "[FILE | --follow URL --key KEY | --approve] [OPTION...]",
            "Upgrades PPN OS across the pool, or shows the upgrade's progress", .run = run,
            .options = options, .arguments = {0, 1, ":files"},
            .examples =
                "ppn upgrade ppn-os.release\nppn upgrade\n"
                "ppn upgrade --follow https://example.org/ppn/feed.txt --key minisign.pub\n");
