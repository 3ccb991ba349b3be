// SPDX-License-Identifier: ISC
/* GET /v1/vms/VM/screen: upgrades the connection, and joins it to the VNC server of QEMU. */

#include <stdlib.h>
#include <string.h>

#include "node/api/action.h"
#include "node/pool/pool.h"
#include "node/vms/own_vms.h"
#include "services/vms/serve_socket.h"
#include "vm/host/running/vm_screen.h"

struct viewer {
    struct os_loop *loop;
    struct api_request *request;
    struct vm_screen_opening *opening;
    char name[PPN_NAME_MAX + 1];
};

static void on_screen(void *context, int fd, const struct ppn_failure *failure)
{
    struct viewer viewer = *(struct viewer *)context;
    free(context);
    api_request_watch(viewer.request, &(struct api_watch){.context = NULL});
    if (failure != NULL)
        api_reply_with(viewer.request, failure->code, failure->advice, "VM %s %s", viewer.name,
                       failure->text);
    else
        node_serve_socket(viewer.loop, viewer.request, fd);
}

static void on_gone(void *context, struct api_request *)
{
    struct viewer *viewer = context;
    vm_screen_cancel(viewer->opening);
    free(viewer);
}

static void run(const struct node_call *call)
{
    struct ppn_failure failure;
    struct viewer *viewer = node_call_allocate(call, sizeof(*viewer));
    if (viewer == NULL)
        return;
    *viewer = (struct viewer){.loop = call->flows->pool->loop, .request = call->request};
    memcpy(viewer->name, call->vm.info.config.name, sizeof(viewer->name));
    if (vm_screen_open(node_own_vms_host(call->flows->own_vms), &call->vm.info.id, on_screen,
                       viewer, &viewer->opening, &failure) == PPN_OK)
        api_request_watch(call->request, &(struct api_watch){.context = viewer, .gone = on_gone});
    else
        on_screen(viewer, -1, &failure);
}

const struct node_action node_action_screen = {.while_held = true, .run = run};
