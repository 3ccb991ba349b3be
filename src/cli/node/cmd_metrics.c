// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <sys/stat.h>

#include "cli/common/cli.h"
#include "lib/os/os_file.h"

/* A file of metrics outlives the daemon, so it must also show when the daemon did not answer. */
#define UP_HEAD                                                                                    \
    "# HELP ppn_up Whether ppn-node answered on the machine that wrote these metrics.\n"           \
    "# TYPE ppn_up gauge\n"

static int write_file(struct cli *cli, const char *path, const char *metrics)
{
    struct ppn_failure failure;
    char *text = NULL;
    int size = asprintf(&text, UP_HEAD "ppn_up %d\n%s", metrics != NULL, metrics ? metrics : "");
    enum ppn_error error =
        size < 0 ? ppn_fail(&failure, PPN_ERROR_NO_MEMORY, "out of memory")
                 : os_file_replace(path, ppn_slice(text, (size_t)size), 0644, &failure);
    if (size >= 0)
        free(text);
    return error == PPN_OK ? CLI_OK : cli_admin_failed(cli, error, &failure);
}

/* The file is replaced by a rename, which would also replace a device or a link. */
static bool is_replaceable(const char *path)
{
    struct stat about;
    return path[0] != '\0' && (lstat(path, &about) != 0 || S_ISREG(about.st_mode));
}

static const char *path;

static int run(struct cli *cli)
{
    struct api_client_call call = {.method = API_GET, .target = "/v1/metrics"};
    struct api_client_failure failure;
    char *text = NULL;
    if (cli->json)
        return cli_usage(cli, "the Prometheus format is not JSON; use ppn top --json");
    if (path != NULL && !is_replaceable(path))
        return cli_usage(cli, "--file needs the name of a plain file, such as "
                              "/var/lib/prometheus/node-exporter/ppn.prom");
    bool answered = api_client_do(cli_api(cli), &call, &text, &failure) == PPN_OK;
    int code = answered ? CLI_OK : cli_failed(cli, &failure);
    if (path != NULL) {
        int written = write_file(cli, path, answered ? text : NULL);
        code = answered ? written : code;
    } else if (answered) {
        (void)printf(UP_HEAD "ppn_up 1\n%s", text);
    }
    free(text);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--file FILE", "write the metrics to FILE, for the node exporter's textfile collector",
     .text = &path},
    {0}};

CLI_COMMAND(cli_metrics, "metrics", "[--file FILE]",
            "Prints Prometheus metrics for all machines and VMs", .run = run, .options = options,
            .examples = "ppn metrics\n"
                        "ppn metrics --file /var/lib/prometheus/node-exporter/ppn.prom\n");
