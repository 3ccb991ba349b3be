// SPDX-License-Identifier: ISC
#include "cli/vm/cli_iso.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/image/disk_text.h"
#include "cli/image/disk_work.h"
#include "cli/image/http.h"
#include "cli/image/image_add.h"
#include "lib/model/vm.h"

static const char *const keys[PPN_CDS] = {"iso", "iso2"};

bool cli_iso_given(const json_t *body)
{
    return json_object_get(body, keys[0]) != NULL || json_object_get(body, keys[1]) != NULL;
}

static bool means_file(const char *typed)
{
    struct stat about;
    return typed[0] != '\0' &&
           (!ppn_image_name_valid(typed) || (stat(typed, &about) == 0 && S_ISREG(about.st_mode)));
}

/* A compressed file is accepted, because its content is known only after unpacking. */
static bool may_be_iso(struct cli *cli, const char *path, int fd, uint64_t size)
{
    struct disk_work work = {
        .progress = {.cli = cli}, .source = path, .file = {.fd = fd, .size = size}};
    struct disk_probe probe;
    if (!disk_probe(&work, &work.file, &probe))
        return false;
    if (probe.kind == DISK_ISO || probe.kind == DISK_FOREIGN || disk_kind_is_packed(probe.kind))
        return true;
    (void)cli_http_fail(cli,
                        "%s is not an ISO. If it is a system disk, run ppn image add FILE and then "
                        "ppn run NAME. If it is a failed download, download it again",
                        path);
    return false;
}

/* Adds the image with its messages on standard error. Standard output is the command's own. */
static int add_aside(struct cli *cli, int fd, uint64_t size,
                     const struct cli_image_request *request)
{
    bool json = cli->json;
    (void)fflush(stdout);
    int output = dup(STDOUT_FILENO);
    if (output < 0)
        return cli_http_fail(cli, "standard output is closed");
    (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    cli->json = false;
    int code = cli_image_add_file(cli, fd, size, request);
    cli->json = json;
    (void)dup2(output, STDOUT_FILENO);
    (void)close(output);
    return code;
}

static int add_file(struct cli *cli, const char *path, const char *name)
{
    struct cli_image_request request = {.name = name, .source = path, .path = path};
    struct stat about;
    int code = CLI_FAILED;
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC); /* a pipe would wait for a writer */
    if (fd < 0 || fstat(fd, &about) != 0 || !S_ISREG(about.st_mode))
        (void)cli_http_fail(cli, "cannot read %s: %s", path,
                            fd < 0 ? strerror(errno) : "it is not a regular file");
    else if (may_be_iso(cli, path, fd, (uint64_t)about.st_size))
        code = add_aside(cli, fd, (uint64_t)about.st_size, &request);
    if (fd >= 0)
        (void)close(fd);
    return code;
}

int cli_iso_add_files(struct cli *cli, json_t *body, bool only_names)
{
    for (size_t drive = 0; drive < PPN_CDS; drive++) {
        const char *typed = json_string_value(json_object_get(body, keys[drive]));
        char name[PPN_NAME_MAX + 1];
        if (typed == NULL || !means_file(typed))
            continue;
        if (cli_is_url(typed)) /* the URL may hold a password, so it is not printed */
            return cli_usage(cli, "--%s: that is a URL. First: ppn image add URL --name NAME",
                             keys[drive]);
        if (!disk_default_name(typed, name) || (drive > 0 && ppn_json_is(body, keys[0], name)))
            return cli_usage(cli,
                             "--%s: cannot derive a unique name from the file name. First run: ppn "
                             "image add FILE --name NAME",
                             keys[drive]);
        int code = only_names ? CLI_OK : add_file(cli, typed, name);
        if (code != CLI_OK)
            return code;
        if (json_object_set_new(body, keys[drive], json_string(name)) != 0)
            return cli_http_fail(cli, "out of memory");
    }
    return CLI_OK;
}
