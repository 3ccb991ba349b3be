// SPDX-License-Identifier: ISC
/* ppn files, ppn put-back and ppn cp. Without a backup or a snapshot, cp copies over SSH. With one,
 * the result gets its final name only when it is complete. If parts of a folder cannot be read, the
 * rest is saved as NAME.incomplete. */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/backup/cli_files.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_request.h"
#include "cli/common/cli_task.h"
#include "cli/vm/cli_ssh.h"
#include "lib/input/file_name.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "lib/os/os_time_text.h"

enum { TEXT_MAX = PATH_MAX * INPUT_FILE_NAME_GROWTH, PERMISSIONS = 0777, BLOCK = 4096 };
enum { SEARCH_MAX = 80 }; /* in bytes, the limit for each parameter of the API */
#define TOO_LONG "the path is too long; copy one of its parent folders"

struct source {
    struct cli *cli;
    struct cli_repository repo;
    const char *at, *snapshot, *search;
    bool recursive;
    bool seeks; /* `fd` is a file, in which zeros are left as holes */
    char vm[CLI_SSH_VM_MAX];
    /* without its last segment; "" until the disk is chosen */
    char route[API_TARGET_MAX / 2];
    char key[RESTIC_REPOSITORY_KEY_TEXT]; /* the key of the backup's destination */
    char backup[RESTIC_ID_TEXT];
    char text[TEXT_MAX];       /* the path, as the API spells it */
    char path[API_TARGET_MAX]; /* percent-encoded */
    struct cli_progress progress;
    int fd;                            /* receives the download */
    int error;                         /* the errno of a write to `fd` */
    uint64_t bytes;                    /* received so far */
    uint64_t total;                    /* 0 if unknown */
    struct api_client_failure failure; /* the failure of the last request */
};

static struct source given;

static const struct cli_option source_options[] = {
    {"--at WHEN",
     "use the backup with this ID, or the latest backup up to a time such as 2026-01-31 or "
     "\"2026-01-31 14:00\"",
     .text = &given.at},
    {"--from DESTINATION",
     "the backup destination to read from (optional if the pool has only one)",
     .text = &given.repo.text},
    CLI_AS_OF_OPTION(&given.repo),
    CLI_CA_OPTION(&given.repo),
    CLI_PASSWORD_OPTION(&given.repo),
    CLI_PHRASE_OPTION(&given.repo),
    {"--snapshot NAME", "read from this snapshot instead of a backup", .text = &given.snapshot},
    {0}};

static int choose_disk(struct source *source)
{
    char snapshot[API_TARGET_MAX / 4], *id = source->backup;
    source->progress.cli = source->cli;
    if (source->snapshot == NULL) {
        int code =
            cli_restore_choose(source->cli, source->vm, &source->repo, source->at, source->key, id);
        (void)cli_target(source->route, sizeof(source->route), "backups", id, "");
        return code;
    }
    if (source->at != NULL || source->repo.text != NULL)
        return cli_usage(source->cli, "--snapshot cannot be combined with --at or --from");
    if (source->repo.as_of != NULL)
        return cli_usage(source->cli,
                         "--as-of is for backups, so it cannot be combined with --snapshot");
    if (source->snapshot[0] == '\0' ||
        !cli_target(snapshot, sizeof(snapshot), "snapshots", source->snapshot, "") ||
        !cli_target(source->route, sizeof(source->route), "vms", source->vm,
                    snapshot + strlen("/v1")))
        return cli_usage(source->cli, "that is not a valid snapshot name");
    return CLI_OK;
}

/* Parses VM:PATH. The first such argument chooses the disk. */
static int take_path(struct source *source, const char *argument)
{
    char vm[CLI_SSH_VM_MAX], *text = source->text, name[PATH_MAX], encoded[API_TARGET_MAX];
    size_t size = strcspn(argument, ":/");
    if (argument[size] != ':' || !cli_ssh_vm_name(argument, size, vm))
        return cli_usage(source->cli, "\"%.80s\" does not name a VM; write VM:/PATH", argument);
    if (source->route[0] != '\0' && strcmp(vm, source->vm) != 0)
        return cli_usage(source->cli, "name only one VM");
    /* A name may be given as raw bytes, or escaped as a listing shows it. */
    if (!input_file_name_unescape(argument + size + 1, name, sizeof(name)) ||
        !input_file_name_escape(name, text, sizeof(source->text)) ||
        !cli_target(encoded, sizeof(encoded), "", text, ""))
        return cli_usage(source->cli, TOO_LONG);
    (void)ppn_text_copy(source->path, sizeof(source->path), encoded + strlen("/v1//"));
    memcpy(source->vm, vm, sizeof(vm));
    return source->route[0] == '\0' ? choose_disk(source) : CLI_OK;
}

static void on_tick(void *context)
{
    struct source *source = context;
    if (source->bytes > 0)
        cli_progress_bytes(&source->progress, source->bytes, source->total, "copying");
    else if (source->cli->progress)
        cli_progress_show(&source->progress, -1, "reading the disk");
}

static bool on_bytes(void *context, struct ppn_slice bytes)
{
    struct source *source = context;
    for (size_t done = 0; done < bytes.size && source->error == 0;) {
        size_t size = source->seeks ? BLOCK - (source->bytes + done) % BLOCK : SIZE_MAX;
        size = size < bytes.size - done ? size : bytes.size - done;
        bool hole = source->seeks && ppn_all_zero(bytes.data + done, size) &&
                    lseek(source->fd, (off_t)size, SEEK_CUR) >= 0;
        ssize_t written = hole ? (ssize_t)size : write(source->fd, bytes.data + done, size);
        if (written < 0)
            source->error = errno;
        else
            done += (size_t)written;
    }
    source->bytes += bytes.size;
    return source->error == 0;
}

/* Fetches a listing into *listed, or downloads into source->fd if `listed` is NULL. `more` is
 * appended to the query. */
static enum ppn_error ask(struct source *source, const char *more, json_t **listed)
{
    char target[API_TARGET_MAX], *text = NULL;
    struct ppn_failure *failure = &source->failure.failure;
    struct api_client_call call = {.method = API_GET,
                                   .target = target,
                                   .context = source,
                                   .on_tick = on_tick,
                                   .on_bytes = listed == NULL ? on_bytes : NULL};
    if (snprintf(target, sizeof(target), "%s/%s?path=%s%s%s%s", source->route,
                 listed != NULL ? "files" : "download", source->path,
                 source->snapshot == NULL ? "&place=" : "", source->key,
                 more) >= (int)sizeof(target))
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, TOO_LONG);
    source->bytes = 0;
    api_client_timeout(cli_api(source->cli), 0);
    enum ppn_error error =
        cli_request(source->cli, &call, listed != NULL ? &text : NULL, &source->failure);
    cli_progress_clear(&source->progress);
    if (error == PPN_OK && listed != NULL) {
        *listed = json_loads(text, 0, NULL);
        error = *listed != NULL ? PPN_OK
                                : ppn_fail(failure, PPN_ERROR_IO, "the listing is not valid JSON");
    }
    free(text);
    return error;
}

/* The first request does not wait, so that the user can be told what they are waiting for. An older
 * node rejects such a request as invalid. */
static int list(struct source *source, const char *argument, json_t **listed)
{
    char more[API_TARGET_MAX], search[API_TARGET_MAX / 2] = "";
    if (source->search != NULL && (strlen(source->search) > SEARCH_MAX ||
                                   !cli_target(search, sizeof(search), "", source->search, "")))
        return cli_usage(source->cli, "--search takes at most %d bytes", SEARCH_MAX);
    int code = take_path(source, argument);
    if (code != CLI_OK)
        return code;
    (void)snprintf(more, sizeof(more), "&wait=false%s%s%s",
                   source->search != NULL && source->recursive ? "&recursive=true" : "",
                   source->search != NULL ? "&search=" : "", search + strlen("/v1//"));
    enum ppn_error error = ask(source, more, listed);
    cli_clean(source->failure.failure.text);
    if (error == PPN_ERROR_BUSY)
        (void)fprintf(stderr, "Waiting: %s.\n", source->failure.failure.text);
    if (error == PPN_ERROR_BUSY || error == PPN_ERROR_INVALID || error == PPN_ERROR_TOO_BIG)
        error = ask(source, more + strlen("&wait=false"), listed);
    if (error == PPN_ERROR_TOO_BIG)
        return cli_usage(source->cli, TOO_LONG);
    return error == PPN_OK ? CLI_OK : cli_failed(source->cli, &source->failure);
}

/* ---- ppn files ---- */

static void print_entry(const json_t *entry)
{
    char size[CLI_TEXT_MAX] = "-", line[2 * TEXT_MAX];
    const char *type = cli_text(entry, "type"), *target = cli_text(entry, "target");
    const char *problem = cli_text(entry, "message");
    int64_t modified_ms = cli_number(entry, "modified_unix_ms", 0);
    if (strcmp(type, "file") == 0)
        cli_size_text((uint64_t)cli_number(entry, "size_bytes", 0), size);
    (void)snprintf(line, sizeof(line), "%-7s  %5s  %-16s  %s%s%s%s%s", type, size,
                   modified_ms != 0 ? os_time_text(modified_ms, OS_TIME_MINUTE).text : "-",
                   cli_text(entry, json_object_get(entry, "path") ? "path" : "name"),
                   target[0] != '\0' ? " -> " : "", target, problem[0] != '\0' ? ": " : "",
                   problem);
    cli_clean(line);
    (void)puts(line);
}

static void print_listing(const struct cli *cli, const json_t *listed)
{
    const json_t *files = json_object_get(listed, "files");
    (void)printf("%sTYPE      SIZE  CHANGED           NAME%s\n", cli_colour(cli, CLI_BOLD),
                 cli_colour(cli, CLI_PLAIN));
    if (files == NULL)
        print_entry(listed);
    for (size_t i = 0; i < json_array_size(files); i++)
        print_entry(json_array_get(files, i));
    if (cli_number(listed, "omitted", 0) > 0)
        (void)fprintf(
            stderr, "%lld more are not listed. --search finds them, and ppn cp copies them all.\n",
            (long long)cli_number(listed, "omitted", 0));
    if (cli_flag(listed, "incomplete"))
        (void)fputs("Not every folder was searched. Search in a subfolder, or for a longer text.\n",
                    stderr);
}

/* Any listing shows where the app's data is. A disk without an app opens at its root. */
static int list_data(struct source *source, const char *vm, json_t **listed)
{
    char argument[TEXT_MAX];
    const char *search = source->search;
    json_auto_t *root = NULL;
    (void)snprintf(argument, sizeof(argument), "%s:/", vm);
    source->search = NULL;
    int code = list(source, argument, &root);
    source->search = search;
    if (code != CLI_OK)
        return code;
    if (cli_text(root, "data")[0] != '\0')
        (void)snprintf(argument, sizeof(argument), "%s:%s", vm, cli_text(root, "data"));
    cli_clean(argument);
    (void)fprintf(stderr, "%s\n", argument);
    return list(source, argument, listed);
}

static int run(struct cli *cli)
{
    given.cli = cli;
    json_auto_t *listed = NULL;
    if (given.recursive && given.search == NULL)
        return cli_usage(cli, "-r needs --search");
    int code =
        (strpbrk(cli->args[0], ":/") != NULL ? list : list_data)(&given, cli->args[0], &listed);
    if (listed != NULL && cli->json)
        cli_print_json(json_incref(listed));
    else if (listed != NULL)
        print_listing(cli, listed);
    return cli_finish(code);
}

static const struct cli_option files_options[] = {
    {.include = source_options},
    {"--search TEXT", "list only names that contain TEXT, ignoring case", .text = &given.search},
    {"-r", "also search subfolders", .flag = &given.recursive},
    {0}};

CLI_COMMAND(cli_files, "files",
            "VM[:/PATH] [--at WHEN] [--from DESTINATION] [--snapshot NAME] [--search TEXT [-r]]",
            "Lists files in a backup (by default the latest) or a snapshot", .run = run,
            .options = files_options, .arguments = {1, 1, NULL},
            .examples = "ppn files web:/var/www --at 2026-01-31\n"
                        "ppn files web:/etc --snapshot before-upgrade\n"
                        "ppn files files --search offer -r\n");

/* ---- ppn put-back ---- */

static struct cli_task put_back_task;
static uint32_t put_back_skip;

static int cmd_put_back(struct cli *cli)
{
    given.cli = cli;
    int code = take_path(&given, cli->args[0]);
    if (code != CLI_OK)
        return code;
    json_t *body =
        json_pack("{ss ss ss ss* sI}", "path", given.text, "backup", given.backup, "place",
                  given.key, "snapshot", given.snapshot, "skip", (json_int_t)put_back_skip);
    return cli_task_run_on(cli, &put_back_task, given.vm, "put-back", body, NULL);
}

static const struct cli_option put_back_options[] = {
    {.include = source_options},
    {"--skip N", "skip up to N unreadable files or folders", CLI_NUMBER(0, UINT32_MAX),
     .number = &put_back_skip},
    CLI_DETACH_OPTIONS(&put_back_task),
    {0}};

CLI_COMMAND(cli_put_back, "put-back", "VM:/PATH [--at WHEN] [--from DESTINATION] [--snapshot NAME]",
            "Restores an app's files without overwriting newer ones", .run = cmd_put_back,
            .options = put_back_options, .arguments = {1, 1, NULL},
            .examples = "ppn put-back files:/srv/folders/data/Shared/offers --at 2026-01-31\n");

/* ---- ppn cp ---- */

static int refuse(const struct source *source, const char *path, const char *why)
{
    struct ppn_failure failure;
    (void)ppn_fail(&failure, PPN_ERROR_IO, "%.150s: %s", path, why);
    return cli_admin_failed(source->cli, failure.code, &failure);
}

static pid_t start_unpacker(int input, const char *folder)
{
    char program[OS_PROGRAM_MAX];
    struct ppn_failure failure;
    os_process_helper("ppn-files", PPN_HELPERS_FROM_BIN, program);
    struct os_child_config config = {.argv = (const char *const[]){program, "unpack", NULL},
                                     .directory = folder,
                                     .fds = {{input, STDIN_FILENO}},
                                     .fd_count = 1,
                                     .foreground = true};
    pid_t pid = os_child_start(&config, &failure);
    if (pid < 0)
        (void)fprintf(stderr, "%s\n", failure.text);
    return pid;
}

/* These two functions set source->error if the fault is on this machine. */
static bool fetch_folder(struct source *source, const char *path, int64_t skip)
{
    char more[CLI_TEXT_MAX];
    int ends[2];
    if (mkdir(path, 0700) != 0 || pipe2(ends, O_CLOEXEC) != 0) {
        source->error = errno;
        return false;
    }
    (void)snprintf(more, sizeof(more), "&skip=%lld", (long long)skip);
    (void)signal(SIGPIPE, SIG_IGN);
    pid_t unpacker = start_unpacker(ends[0], path);
    source->error = unpacker < 0 ? EPIPE : 0;
    close(ends[0]);
    source->fd = ends[1];
    bool came = unpacker > 0 && ask(source, skip > 0 ? more : "", NULL) == PPN_OK;
    close(ends[1]);
    if (unpacker > 0 && os_child_wait(unpacker) != 0 && came)
        source->error = EPIPE;
    return came && source->error == 0;
}

static bool fetch_file(struct source *source, const char *path)
{
    source->fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool came = source->fd >= 0 && ask(source, "", NULL) == PPN_OK;
    if (source->fd < 0 ||
        (came && (ftruncate(source->fd, (off_t)source->bytes) != 0 || fsync(source->fd) != 0)))
        source->error = errno;
    if (source->fd >= 0)
        close(source->fd);
    return came && source->error == 0;
}

static int64_t count_unreadable(const json_t *checked)
{
    return (int64_t)json_array_size(json_object_get(checked, "unreadable")) +
           (uint32_t)cli_number(checked, "omitted", 0);
}

/* After a failure, this asks which entries cannot be read, and fetches the rest of the folder. That
 * may reveal further damaged files, whose damage shows only when their contents are read. */
static int fetch_readable(struct source *source, const char *from, const char *path,
                          json_t **checked)
{
    for (int64_t skip = 0;; skip = count_unreadable(*checked)) {
        if (source->seeks ? fetch_file(source, path) : fetch_folder(source, path, skip))
            return CLI_OK;
        if (source->error != 0)
            return refuse(source, "the file cannot be written",
                          source->error == EPIPE ? "nothing was kept" : strerror(source->error));
        struct api_client_failure failure = source->failure;
        if (source->bytes > 0)
            (void)ppn_fail(&failure.failure, PPN_ERROR_IO,
                           "copying %.120s was interrupted, and nothing was kept. If that happens "
                           "again, try another backup or snapshot",
                           from);
        json_decref(*checked);
        *checked = NULL;
        if (source->seeks || ask(source, "&unreadable=true", checked) != PPN_OK ||
            count_unreadable(*checked) <= skip || os_delete(path, NULL) != PPN_OK)
            return cli_failed(source->cli, &failure);
    }
}

static int name_unreadable(const json_t *checked, const char *kept)
{
    const json_t *named = json_object_get(checked, "unreadable");
    for (size_t i = 0; i < json_array_size(named); i++) {
        char line[2 * TEXT_MAX];
        const json_t *one = json_array_get(named, i);
        (void)snprintf(line, sizeof(line), "%s: %s", cli_text(one, "path"),
                       cli_text(one, "message"));
        cli_clean(line);
        (void)fprintf(stderr, "ppn cp: %s\n", line);
    }
    (void)fprintf(stderr, "ppn cp: %lld could not be read. The rest is in %s\n",
                  (long long)count_unreadable(checked), kept);
    return CLI_FAILED;
}

/* Fetches into a new folder beside `to`, and then renames. */
static int fetch(struct source *source, const char *from, const json_t *listed, const char *to)
{
    char work[PATH_MAX + sizeof(".ppn-XXXXXX")], path[sizeof(work) + sizeof("/copy")];
    char kept[PATH_MAX + sizeof(".incomplete-4294967295")];
    json_t *checked = NULL;
    const char *slash = strrchr(to, '/');
    const struct timespec times[] = {{.tv_nsec = UTIME_NOW},
                                     {.tv_sec = cli_number(listed, "modified_unix_ms", 0) / 1000}};
    mode_t mask = umask(0);
    (void)umask(mask);
    (void)snprintf(work, sizeof(work), "%.*s.ppn-XXXXXX", slash ? (int)(slash + 1 - to) : 0, to);
    if (mkdtemp(work) == NULL)
        return refuse(source, to, strerror(errno));
    (void)snprintf(path, sizeof(path), "%s/copy", work);
    source->total = (uint64_t)cli_number(listed, "size_bytes", 0);
    int code = fetch_readable(source, from, path, &checked);
    (void)snprintf(kept, sizeof(kept), "%s%s", to, checked != NULL ? ".incomplete" : "");
    for (unsigned number = 2; checked != NULL && access(kept, F_OK) == 0; number++)
        (void)snprintf(kept, sizeof(kept), "%s.incomplete-%u", to, number);
    if (code == CLI_OK && rename(path, kept) != 0)
        code = refuse(source, kept, strerror(errno));
    if (code == CLI_OK) {
        (void)chmod(kept, (mode_t)cli_number(listed, "mode", 0) & PERMISSIONS & ~mask);
        (void)utimensat(AT_FDCWD, kept, times, 0);
        code = checked != NULL ? name_unreadable(checked, kept) : CLI_OK;
    }
    json_decref(checked);
    enum ppn_error left = os_delete(work, NULL);
    (void)left;
    return code;
}

static bool is_folder(const char *path)
{
    struct stat about;
    return stat(path, &about) == 0 && S_ISDIR(about.st_mode);
}

/* Like cp, this copies into `to` if that is a folder. The file gets the name that the user typed.
 * The node's answer only determines the name's letter case, and whether a backslash is part of the
 * name. */
static int copy(struct source *source, const char *from, const json_t *listed, const char *to)
{
    char path[PATH_MAX], typed[PATH_MAX] = "";
    struct stat about;
    bool folder = ppn_json_is(listed, "type", "folder");
    (void)input_file_name_unescape(strchr(from, ':') + 1, typed, sizeof(typed));
    const char *found = cli_text(listed, "name");
    for (char *at = typed; strchr(found, '\\') == NULL && (at = strchr(at, '\\')) != NULL;)
        *at = '/';
    for (size_t size = strlen(typed); size > 0 && typed[size - 1] == '/';)
        typed[--size] = '\0';
    const char *name = strrchr(typed, '/') != NULL ? strrchr(typed, '/') + 1 : typed;
    name = strcasecmp(name, found) == 0 ? found : name;
    if (snprintf(path, sizeof(path), "%s%s%s", to, is_folder(to) ? "/" : "",
                 is_folder(to) ? name : "") >= (int)sizeof(path))
        return refuse(source, to, strerror(ENAMETOOLONG));
    for (size_t size = strlen(path); folder && size > 1 && path[size - 1] == '/';)
        path[--size] = '\0';
    if (folder && !source->recursive)
        return refuse(source, from, "it is a folder; add -r");
    if (lstat(path, &about) == 0 && (folder || !S_ISREG(about.st_mode)))
        return refuse(source, path, "it already exists; choose another name");
    source->seeks = !folder;
    return fetch(source, from, listed, path);
}

static int cmd_cp(struct cli *cli)
{
    given.cli = cli;
    if (given.at == NULL && given.repo.text == NULL && given.repo.as_of == NULL &&
        given.snapshot == NULL)
        return cli_ssh_copy(cli, given.recursive);
    const char *to = cli->args[cli->arg_count - 1];
    if (to[strcspn(to, ":/")] == ':')
        return cli_usage(cli, "files from a backup or snapshot can be copied only to this machine: "
                              "copy them here first, or write ./ before a local file");
    if (cli->arg_count > 2 && !is_folder(to))
        return cli_usage(cli, "to copy several files, the target must be a folder");
    int code = CLI_OK;
    for (int i = 0; i < cli->arg_count - 1 && code == CLI_OK; i++) {
        json_t *listed = NULL;
        code = list(&given, cli->args[i], &listed);
        if (code == CLI_OK)
            code = copy(&given, cli->args[i], listed, to);
        json_decref(listed);
    }
    return code;
}

static const struct cli_option cp_options[] = {
    {"-r", "copy folders recursively", .flag = &given.recursive}, {.include = source_options}, {0}};

CLI_COMMAND(cli_cp, "cp", "[-r] FROM... TO [--at WHEN] [--from DESTINATION] [--snapshot NAME]",
            "Copies files to or from VM:PATH, or out of a backup or snapshot", .run = cmd_cp,
            .options = cp_options, .arguments = {2, CLI_MANY, "/v1/vms :files|..."},
            .examples = "ppn cp report.pdf web:\n"
                        "ppn cp -r web:/var/www .\n"
                        "ppn cp web:/etc/fstab . --at 2026-01-31\n");
