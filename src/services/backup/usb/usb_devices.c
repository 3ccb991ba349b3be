// SPDX-License-Identifier: ISC
/* The verbs for the USB devices of VMs (src/services/usb). */

#include <linux/usbdevice_fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "services/backup/usb/usb.h"
#include "services/usb/sysfs/sysfs.h"

enum { INTERFACES_MAX = 32 };

/* A destination that is not mounted yet, or cannot be mounted, can be recognised only by its
 * UUID. */
static bool is_destination(void *context, const char *name)
{
    struct usb_job probe = *(struct usb_job *)context;
    if (json_object_size(json_object_get(probe.request, "places")) == 0)
        return false;
    json_auto_t *disks = usb_list(&probe);
    const json_t *volumes = json_object_get(ppn_json_item(disks, "device", name), "volumes");
    for (size_t i = 0; i < json_array_size(volumes); i++)
        if (usb_is_destination(&probe, json_array_get(volumes, i)))
            return true;
    return disks == NULL;
}

static void list_devices(struct usb_job *job, const struct usb_list *list)
{
    json_t *devices = json_array();
    for (uint32_t i = 0; i < list->count; i++) {
        const struct ppn_usb_device *device = &list->devices[i];
        struct usb_use use = {0};
        if (json_object_get(job->request, "places") != NULL)
            use = usb_sysfs_use(device->port, is_destination, job);
        (void)json_array_append_new(devices, json_pack("{s:s, s:s, s:s, s:s, s:I, s:s*}", "id",
                                                       device->id, "port", device->port, "serial",
                                                       device->serial, "name", device->name,
                                                       "number", (json_int_t)list->numbers[i],
                                                       "refusal", usb_refusal(&use)));
    }
    (void)json_object_set_new(job->answer, "devices", devices);
}

/* A descriptor must be sent with at least one byte. A space is used, because JSON may begin with
 * one. */
static enum ppn_error pass(struct usb_job *job, int fd)
{
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(fd))] = {0};
    struct msghdr message = {.msg_iov = &(struct iovec){(char[]){' '}, 1},
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof(control)};
    struct cmsghdr *rights = CMSG_FIRSTHDR(&message);
    *rights = (struct cmsghdr){
        .cmsg_len = CMSG_LEN(sizeof(fd)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(rights), &fd, sizeof(fd));
    return sendmsg(STDOUT_FILENO, &message, MSG_NOSIGNAL) == 1
               ? PPN_OK
               : os_fail(&job->failure, "it cannot be passed to the VM");
}

static enum ppn_error pass_if_unused(struct usb_job *job, const char *port, int fd)
{
    struct usb_use use = usb_sysfs_use(port, is_destination, job);
    const char *refusal = usb_refusal(&use);
    if (refusal == NULL)
        return pass(job, fd);
    return ppn_fail(&job->failure, usb_settles(&use) ? PPN_ERROR_BUSY : PPN_ERROR_REFUSED, "%s",
                    refusal);
}

/* The kernel ignores an interface that already has a driver, or that a process has claimed. */
static void connect_drivers(int fd)
{
    for (int i = 0; i < INTERFACES_MAX; i++)
        (void)ioctl(fd, USBDEVFS_IOCTL,
                    &(struct usbdevfs_ioctl){.ifno = i, .ioctl_code = (int)USBDEVFS_CONNECT});
}

enum ppn_error usb_device_verb(struct usb_job *job, const char *verb)
{
    static struct usb_list list;
    uint32_t at = 0;
    usb_sysfs_list(&list);
    if (strcmp(verb, "device-list") == 0) {
        list_devices(job, &list);
        return PPN_OK;
    }
    while (at < list.count && list.numbers[at] != ppn_json_count(job->request, "number"))
        at++;
    if (at == list.count)
        return ppn_fail(&job->failure, PPN_ERROR_BUSY, "it was just unplugged");
    int fd = usb_sysfs_open(list.numbers[at]);
    if (fd < 0)
        return os_fail(&job->failure, "it cannot be opened");
    enum ppn_error error = PPN_OK;
    if (strcmp(verb, "device-open") == 0)
        error = pass_if_unused(job, list.devices[at].port, fd);
    else
        connect_drivers(fd);
    close(fd);
    return error;
}
