// SPDX-License-Identifier: ISC
#include "vm/scrub/vm_scrub_helper.h"

#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "vm/disk/vm_layer.h"
#include "vm/job/vm_helper.h"
#include "vm/qemu/vm_output.h"

/* A worn disk can retry each sector for a long time, but a guest may be waiting for the others. */
enum { READ_TIMEOUT_S = 3600, QUICK_TIMEOUT_S = 60 };

bool vm_scrub_helper_open(struct vm_scrub_helper *helper)
{
    void *memory = MAP_FAILED;
    int fd = memfd_create("scrub", MFD_CLOEXEC | MFD_ALLOW_SEALING);

    /* The size is sealed, so that a compromised helper cannot crash the daemon by truncating the
     * file. */
    if (fd >= 0 && ftruncate(fd, sizeof(struct scrub_shared)) == 0 &&
        fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW) == 0)
        memory = mmap(NULL, sizeof(struct scrub_shared), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (memory == MAP_FAILED) {
        os_close(&fd);
        return false;
    }

    *helper = (struct vm_scrub_helper){.shared = memory, .shared_fd = fd};
    return true;
}

void vm_scrub_helper_cancel(struct vm_scrub_helper *helper)
{
    vm_helper_cancel(helper->running);
    helper->running = NULL;
}

void vm_scrub_helper_close(struct vm_scrub_helper *helper)
{
    if (helper->running)
        vm_script_cancel(helper->script);
    (void)munmap(helper->shared, sizeof(*helper->shared));
    os_close(&helper->shared_fd);
}

static void on_end(void *context, const void *bytes, const struct ppn_failure *failure,
                   const char *words)
{
    struct vm_scrub_helper *helper = context;
    const struct scrub_answer *answer = &helper->answer;
    struct ppn_failure cause;

    helper->running = NULL;
    if (!failure)
        memcpy(&helper->answer, bytes, sizeof(helper->answer));

    bool advances = answer->next_block > helper->first_block && answer->next_block < INT32_MAX;
    if (!failure && (answer->failed || answer->count > helper->count_max ||
                     (answer->next_block != 0 && !advances))) {
        (void)vm_output_fail(&cause, PPN_ERROR_IO, "ppn-scrub", words);
        failure = &cause;
    }
    vm_script_resume(helper->script, failure);
}

static void add_fd(struct os_child_config *child, int fd, int child_fd)
{
    if (fd >= 0)
        child->fds[child->fd_count++] = (struct os_child_fd){fd, child_fd};
}

static enum ppn_error open_layers(const char *directory, const struct vm_image *base,
                                  struct scrub_order *order, int fds[static 2],
                                  struct ppn_failure *failure)
{
    order->layer_count = base ? 2 : 1;
    order->formats[0] = IMAGE_QCOW2;

    if (base) {
        order->formats[1] = base->format;
        fds[1] = open(base->path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
        if (fds[1] < 0)
            return os_fail(failure, "%s", base->path);
    }
    return os_file_open_beneath(directory, vm_layer(0).file,
                                order->operation == SCRUB_OP_WRITE ? O_RDWR : O_RDONLY, 0, &fds[0],
                                failure);
}

void vm_scrub_helper_run(struct vm_scrub_helper *helper, struct vm_script *script,
                         struct scrub_order *order, struct vm_scrub_files files,
                         vm_script_step *stop)
{
    bool quick = order->operation == SCRUB_OP_FILTER || order->operation == SCRUB_OP_OUTDATE;
    struct os_child_config child = {.input = ppn_slice(order, sizeof(*order)),
                                    .stall = ppn_seconds(quick ? QUICK_TIMEOUT_S : READ_TIMEOUT_S)};
    struct vm_helper_config config = {.loop = script->loop,
                                      .name = "ppn-scrub",
                                      .answer_size = sizeof(struct scrub_answer),
                                      .done = on_end,
                                      .context = helper};
    struct ppn_failure failure;
    int layers[] = {-1, -1};

    order->protocol = SCRUB_PROTOCOL;
    helper->script = script;
    helper->first_block = order->first_block;
    helper->count_max = order->operation == SCRUB_OP_LIST ? SCRUB_LISTED_MAX : SCRUB_FOUND_MAX;

    enum ppn_error error = open_layers(script->directory, files.base, order, layers, &failure);
    add_fd(&child, helper->shared_fd, SCRUB_FD_SHARED);
    add_fd(&child, files.table, SCRUB_FD_TABLE);
    add_fd(&child, files.other, SCRUB_FD_OTHER);
    add_fd(&child, layers[0], SCRUB_FD_DISK);
    add_fd(&child, layers[1], SCRUB_FD_BASE);

    if (error || vm_helper_run(&config, &child, &helper->running, &failure))
        vm_script_fail_with(script, &failure);
    else
        vm_script_suspend(script, stop);
    os_close(&layers[0]);
    os_close(&layers[1]);
}
