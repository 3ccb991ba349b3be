// SPDX-License-Identifier: ISC
/* ppn-node links no HTTP client, and runs this for a feed. It is no command for people. */

#include <stdlib.h>
#include <unistd.h>

#include "cli/image/download.h"

static int run(struct cli *cli)
{
    char *text = NULL;
    if (cli->arg_count < 4) {
        int code = cli_http_text(cli, cli->args[0], &text);
        if (code == CLI_OK)
            (void)fputs(text, stdout);
        free(text);
        return cli_finish(code);
    }
    char *url = cli_url_follow(cli->args[0], cli->args[1]);
    int code = url == NULL
                   ? cli_http_fail(cli, "the file's address is malformed; tell its publisher")
                   : cli_download_known(cli, url, cli->args[2], strtoull(cli->args[3], NULL, 10),
                                        STDOUT_FILENO);
    curl_free(url);
    return code;
}

CLI_COMMAND(cli_download_command, "download", "URL [LINK SHA256 BYTES]",
            "Prints a small file, or resumes a linked download on standard output", .run = run,
            .arguments = {1, 4}, .examples = "ppn download https://example.org/feed.txt\n");
