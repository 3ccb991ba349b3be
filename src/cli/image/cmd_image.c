// SPDX-License-Identifier: ISC
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/name.h"
#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "cli/image/disk_text.h"
#include "cli/image/http.h"
#include "cli/image/image_add.h"
#include "cli/image/image_stream.h"
#include "cli/image/pull.h"

enum { SHA256_DIGITS = 64 };

static int add_file(struct cli *cli, const char *path, struct cli_image_request request)
{
    struct stat about;
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC); /* a pipe would wait for a writer */
    if (fd < 0 || fstat(fd, &about) != 0 || !S_ISREG(about.st_mode)) {
        (void)cli_http_fail(cli, "cannot read %s: %s", path,
                            fd < 0 ? strerror(errno) : "it is not a regular file");
        if (fd >= 0)
            (void)close(fd);
        return CLI_FAILED;
    }
    request.path = path;
    int code = cli_image_add_file(cli, fd, (uint64_t)about.st_size, &request);
    (void)close(fd);
    return code;
}

/* Checks --name and --sha256, and puts the sum into small letters in `sum`. */
static int check_options(struct cli *cli, struct cli_image_request *request,
                         char sum[static SHA256_DIGITS + 1])
{
    const char *given = request->sha256;
    if (request->name != NULL && !ppn_image_name_valid(request->name))
        return cli_usage(cli, "--name: expected 1 to 63 characters from a-z, 0-9, '-' and '.'");
    if (given == NULL)
        return CLI_OK;
    if (strlen(given) != SHA256_DIGITS || strspn(given, "0123456789abcdefABCDEF") != SHA256_DIGITS)
        return cli_usage(cli, "--sha256: 64 hexadecimal digits");
    for (size_t i = 0; i <= SHA256_DIGITS; i++)
        sum[i] = (char)tolower((unsigned char)given[i]);
    request->sha256 = sum;
    return CLI_OK;
}

int cli_image_add(struct cli *cli, const char *argument, struct cli_image_request request)
{
    char file[DISK_FILE_NAME_MAX + 1], name[PPN_NAME_MAX + 1], path[PATH_MAX];
    struct stat about;
    bool url = cli_is_url(argument);
    if (url) /* messages leave out the rest, which may hold a password */
        cli_url_file_name(argument, file, sizeof(file));
    request.source = url ? file : argument;
    if (!url && stat(argument, &about) == 0 && S_ISDIR(about.st_mode) &&
        !cli_image_choose_in_folder(cli, &request, path))
        return CLI_FAILED;
    const char *where = url ? argument : request.source;
    if (request.name == NULL && !disk_default_name(request.source, name))
        return cli_usage(cli, "cannot derive a name from the file name; give one with --name NAME");
    request.name = request.name != NULL ? request.name : name;
    request.source = request.source[0] != '\0' ? request.source : request.name;
    return url ? cli_image_add_url(cli, where, request, NULL) : add_file(cli, where, request);
}

static void join_nodes(const json_t *image, char text[static CLI_CELL_MAX + 1])
{
    size_t index, size = 0;
    json_t *node;
    text[0] = '\0';
    json_array_foreach(json_object_get(image, "nodes"), index, node)
    {
        size +=
            (size_t)snprintf(text + size, CLI_CELL_MAX + 1 - size, "%s%s%s", size > 0 ? " " : "",
                             json_string_value(node) != NULL ? json_string_value(node) : "?",
                             index == 0 && cli_flag(image, "damaged") ? " (damaged)" : "");
        if (size > CLI_CELL_MAX)
            break;
    }
}

static int list(struct cli *cli)
{
    static const char *const heads[] = {"NAME",   ">SIZE",    ">DISK", "FORMAT",
                                        "SHA256", "FIRMWARE", "NODES"};
    struct cli_table table;
    json_t *answer, *image;
    size_t index;
    int code = cli_simple(cli, API_GET, "/v1/images", NULL, &answer);
    if (answer == NULL)
        return code;
    const json_t *images = json_object_get(answer, "images");
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    json_array_foreach(images, index, image)
    {
        char size[CLI_TEXT_MAX], disk[CLI_TEXT_MAX] = "", nodes[CLI_CELL_MAX + 1];
        cli_size_text((uint64_t)cli_number(image, "size_bytes", 0), size);
        if (cli_number(image, "virtual_bytes", 0) > 0)
            cli_size_text((uint64_t)cli_number(image, "virtual_bytes", 0), disk);
        join_nodes(image, nodes);
        const char *name = cli_text(image, "name");
        cli_cell(&table, CLI_BOLD, "%s", name[0] != '\0' ? name : "-");
        cli_cell(&table, CLI_PLAIN, "%s", size);
        cli_cell(&table, CLI_PLAIN, "%s", disk);
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(image, "format"));
        cli_cell(&table, CLI_DIM, "%.12s", cli_text(image, "sha256"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(image, "firmware"));
        cli_cell(&table, CLI_PLAIN, "%s", nodes);
    }
    if (!cli->json && json_array_size(images) > 0)
        cli_table_print(cli, &table, stdout);
    else
        free(table.cells);
    if (!cli->json && json_array_size(images) == 0)
        (void)fprintf(stderr, "No images yet. \"ppn image pull debian-12\" downloads one; \"ppn "
                              "image add FILE\" adds a disk that you already have.\n");
    json_decref(answer);
    return cli_finish(CLI_OK);
}

static int with_image(struct cli *cli, const char *verb, const char *name)
{
    char target[CLI_IMAGE_TARGET_MAX];
    json_auto_t *answer = NULL;
    bool fetch = strcmp(verb, "fetch") == 0;
    if (!cli_target(target, sizeof(target), "images", name, fetch ? "/fetch" : ""))
        return cli_usage(cli, "the name is too long");
    if (fetch)
        return cli_image_stream(cli, API_POST, target, -1, 0, NULL, NULL);
    int code = cli_simple(cli, API_DELETE, target, NULL, &answer);
    if (answer != NULL && !cli->json)
        (void)printf("%s removed from this machine\n", name);
    return cli_finish(code);
}

static int share(struct cli *cli, const char *name, const char *node)
{
    char target[CLI_IMAGE_TARGET_MAX];
    json_auto_t *answer = NULL;
    if (node == NULL)
        return cli_usage(cli, "share needs an image and a machine");
    if (!ppn_name_valid(node))
        return cli_usage(cli, "\"%s\" is not the name of a machine", node);
    if (!cli_target(target, sizeof(target), "images", name, "/share"))
        return cli_usage(cli, "the name is too long");

    int code = cli_simple(cli, API_POST, target, json_pack("{ss}", "node", node), &answer);
    if (answer != NULL && !cli->json)
        (void)printf("%s can now download %s\n", node, name);
    return cli_finish(code);
}

static struct cli_image_request request;
static bool uefi, bios;

static int take_disk(const struct cli_arg *arg)
{
    if (request.disk != NULL)
        return cli_usage(arg->cli,
                         "--disk: an image is one disk; add each with a --name of its own");
    request.disk = arg->value;
    return CLI_OK;
}

/* An installer holds none of the owner's data. */
static void warn_of_plaintext(struct cli *cli, const char *source)
{
    json_auto_t *state = disk_name_ends(source, ".iso") ? NULL : cli_fetch(cli, "/v1/encryption");
    if (cli_flag(state, "default"))
        (void)fputs(
            "This pool encrypts new VMs, but images are not encrypted. To store a server's disk\n"
            "encrypted, use ppn import instead.\n",
            stderr);
}

static int cmd_image(struct cli *cli)
{
    const char *verb = cli->args[0], *argument = cli->args[1];
    if (strcmp(verb, "add") != 0 && (uefi || bios || request.unchecked || request.disk != NULL))
        return cli_usage(cli, "--disk, --uefi, --bios and --no-boot-check apply only to add");
    static char sum[SHA256_DIGITS + 1]; /* the request points to it */
    bool adds = strcmp(verb, "add") == 0 || (strcmp(verb, "pull") == 0 && argument != NULL);
    int code = adds ? check_options(cli, &request, sum) : CLI_OK;
    if (code != CLI_OK)
        return code;
    if (!adds && (request.name != NULL || request.sha256 != NULL)) /* scripts may pass them */
        (void)fputs("ppn image: --name and --sha256 apply only to add and pull NAME, and are "
                    "ignored here\n",
                    stderr);
    const char *node = argument != NULL ? cli->args[2] : NULL;
    if (strcmp(verb, "share") == 0)
        return share(cli, argument, node);
    if (node != NULL)
        return cli_usage(cli, "unexpected argument \"%s\"", node);
    if (strcmp(verb, "ls") == 0 || strcmp(verb, "list") == 0)
        return argument == NULL ? list(cli) : cli_usage(cli, "ls does not accept arguments");
    bool known = strcmp(verb, "add") == 0 || strcmp(verb, "rm") == 0 ||
                 strcmp(verb, "fetch") == 0 || strcmp(verb, "pull") == 0;
    if (!known)
        return cli_usage(cli, "\"%s\" is not one of add, ls, rm, fetch, pull, share", verb);
    if (strcmp(verb, "pull") == 0)
        return cli_image_pull(cli, argument, request.name, request.sha256);
    if (argument == NULL)
        return cli_usage(cli, "%s needs an argument", verb);
    if (strcmp(verb, "add") != 0)
        return with_image(cli, verb, argument);
    if (uefi && bios)
        return cli_usage(cli, "give --uefi or --bios, not both");
    request.firmware = uefi ? "uefi" : bios ? "bios" : NULL;
    if (!cli->json) /* the web UI has asked, and would show this as the cause of a failure */
        warn_of_plaintext(cli, argument);
    return cli_image_add(cli, argument, request);
}

static const struct cli_option options[] = {
    {"ls", .help = "list all images and the machines that store them"},
    {"add FILE|URL",
     "add a qcow2, raw, VMDK, VHD, VHDX, VDI, OVA or ISO file, or the disk in a VM's folder; files "
     "can be packed with xz, gzip, zstd, bzip2, zip or tar",
     .complete = ":files"},
    {"pull [NAME]",
     "download and verify a Debian, Ubuntu, AlmaLinux, Fedora or Alpine image; omit NAME to list "
     "the available images",
     .complete = "+"},
    {"fetch NAME", "copy an image from another machine to this one", .complete = "/v1/images"},
    {"share NAME NODE", "allow a rented machine to download an image", .complete = "/v1/images"},
    {"rm NAME", "remove an image from this machine", .complete = "/v1/images"},
    {"--name NAME", "with add: name of the image (default: the file name without extensions)",
     .text = &request.name},
    {"--sha256 HEX", "with add: expected checksum of the file, before unpacking",
     .text = &request.sha256},
    {"--disk NAME", "with add: the disk to use if the archive contains several", .take = take_disk},
    {"--uefi", "with add: boot the image with UEFI, even if it supports BIOS", .flag = &uefi},
    {"--bios", "with add: boot the image with BIOS, regardless of what PPN detects", .flag = &bios},
    {"--no-boot-check", "with add: accept a disk that does not appear to be bootable",
     .flag = &request.unchecked},
    {0}};

CLI_COMMAND(cli_image, "image",
            "ls | add FILE|URL [OPTION]... | pull [NAME] | fetch NAME | share NAME NODE | rm NAME",
            "Lists, adds, downloads or removes VM images", .run = cmd_image, .options = options,
            .arguments = {1, 3, "ls add pull fetch share rm"},
            .examples = "ppn image pull debian-13\n"
                        "ppn image add shop.ova\n"
                        "ppn image add https://example.org/disk.raw.xz --name base\n");
