// SPDX-License-Identifier: ISC
/* ppn-usb: see usb.h. */

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/input/text.h"
#include "services/backup/usb/usb.h"

static enum ppn_error dispatch(struct usb_job *job)
{
    const char *verb = ppn_json_text(job->request, "verb");
    if (strcmp(verb, "mount") == 0 || strcmp(verb, "sync") == 0)
        return usb_mount(job, strcmp(verb, "sync") == 0);
    if (strcmp(verb, "format") == 0)
        return usb_format(job);
    if (strcmp(verb, "device-list") == 0 || strcmp(verb, "device-open") == 0 ||
        strcmp(verb, "device-release") == 0)
        return usb_device_verb(job, verb);
    if (strcmp(verb, "list") != 0)
        return ppn_fail(&job->failure, PPN_ERROR_VERSION,
                        "ppn-usb does not understand ppn-node: restart ppn-node after an upgrade");
    (void)json_object_set_new(job->answer, "disks", usb_list(job));
    return job->failure.code;
}

int main(int argc, char **argv)
{
    if (argc != 2 || argv[1][0] != '/') {
        (void)fputs("ppn-usb is run by systemd; see ppn usb --help\n", stderr);
        return 2;
    }
    json_t *request = json_loadf(stdin, JSON_DISABLE_EOF_CHECK, NULL);
    struct usb_job job = {.media = argv[1], .request = request, .answer = json_object()};
    enum ppn_error error = dispatch(&job);
    if (error != PPN_OK) {
        const char *text = job.failure.text;
        (void)json_object_set_new(job.answer, "error", json_string(ppn_error_name(error)));
        (void)json_object_set_new(job.answer, "text",
                                  json_stringn(text, input_utf8_size(input_string(text))));
    }
    (void)json_dumpf(job.answer, stdout, JSON_COMPACT);
    json_decref(job.answer);
    json_decref(request);
    return 0;
}
