// SPDX-License-Identifier: ISC
#pragma once

/* ppn-usb lists, mounts and formats USB disks and spare internal ones for ppn-node, whose service
 * is not allowed to do that. systemd starts it for each connection to ppn-usb.socket. It reads one
 * JSON request, writes one answer, with "error" and "text" after a failure, and keeps no state.
 *
 *   verb     further fields     what it does
 *   list                        answers "disks"
 *   mount    places             mounts the file systems of these destinations, if plugged in
 *   sync     places             the same, and unmounts all others; "mounted": it has mounted one
 *   format   disk, places       makes one partition with ext4, and answers the new "disk"
 *   device-list     [places]          answers the USB "devices"; with places also their "refusal"
 *   device-open     number, places    passes the opened device, unless the machine uses it
 *   device-release  number            gives it back to the kernel's drivers
 *
 * The keys of "places" are the paths of backup destinations. A file system's destination is
 * MEDIA/ID/ppn, where ID is the first eight digits of its UUID. So it has the same path at every
 * port and on every machine.
 *
 * Invariants:
 * 1. Devices and paths are never taken from a request. Requests only choose among the listed disks.
 * 2. A disk's id is a hash of everything that the list says about its contents. So a disk is
 *    formatted only if it has not changed since it was shown to the owner.
 * 3. A disk that is in use, or that has one of the destinations, is never formatted.
 * 4. An internal disk that the machine uses for anything but backups is not even listed.
 *
 *   what fails                      then
 *   the disk is pulled              the next sync unmounts it; ext4 replays its journal later
 *   power or cable, in a format     the disk is listed with what it has now, and is formatted again
 *   a file system does not mount    the others are mounted, and the answer has mount's error */

#include <jansson.h>

#include "lib/base/error.h"
#include "lib/base/json.h"

enum { USB_DISKS_MAX = 16, USB_VOLUMES_MAX = 16, USB_ID_DIGITS = 8 };

struct usb_job {
    const char *media; /* the folder of the mount points */
    const json_t *request;
    json_t *answer;
    struct ppn_failure failure;
};

/* Each of these returns the code of job->failure. */
enum ppn_error usb_mount(struct usb_job *job, bool unmount_others) PPN_CHECK;
enum ppn_error usb_format(struct usb_job *job) PPN_CHECK;
enum ppn_error usb_device_verb(struct usb_job *job, const char *verb) PPN_CHECK;

/* Returns the disks as in openapi.yaml, without "node". The caller releases them. On failure it
 * returns NULL and sets job->failure. */
json_t *usb_list(struct usb_job *job);

/* Runs a program to its end. `input` may be NULL. If `output` is not NULL, it gets the JSON that
 * the program has printed, or NULL. The failure has the program's error message. */
enum ppn_error usb_run(struct usb_job *job, const char *const *argv, const char *input,
                       json_t **output) PPN_CHECK;

static inline bool usb_is_destination(const struct usb_job *job, const json_t *volume)
{
    return json_object_get(json_object_get(job->request, "places"),
                           ppn_json_text(volume, "path")) != NULL;
}
