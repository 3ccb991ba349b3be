// SPDX-License-Identifier: ISC
/* Runs ppn-sums as a confined child, and validates its answer. */

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "lib/os/os_file.h"
#include "vm/increment/vm_sums_protocol.h"
#include "vm/job/vm_helper.h"
#include "vm/qemu/vm_output.h"

_Static_assert(VM_CHECKSUMS_FD_FIRST_LAYER - VM_CHECKSUMS_FD_TABLE + VM_IMG_LAYERS_MAX <=
                   OS_CHILD_FDS_MAX,
               "all fit");

struct vm_checksums {
    struct vm_helper *helper;
    vm_checksums_done_fn *done;
    void *context;
};

static bool reads_list(const struct vm_checksums_config *config)
{
    return config->committed || config->extract;
}

/* The list is a new file, since the child of an earlier run may still write into the old one. */
static enum ppn_error add_files(struct os_child_config *child,
                                const struct vm_checksums_config *config,
                                struct ppn_failure *failure)
{
    enum ppn_error error = PPN_OK;
    for (uint32_t i = 0; !error && i < config->layer_count; i++)
        error = vm_img_add_file(child, config->layers[i].path, O_RDONLY,
                                VM_CHECKSUMS_FD_FIRST_LAYER + (int)i, failure);
    if (!error && config->table)
        error = vm_img_add_file(child, config->table, O_RDONLY, VM_CHECKSUMS_FD_TABLE, failure);
    if (!error && reads_list(config))
        error = vm_img_add_file(child, config->list, O_RDONLY, VM_CHECKSUMS_FD_LIST, failure);
    if (!error && config->list && !reads_list(config))
        error = os_file_remove(config->list, failure);
    if (!error && config->list && !reads_list(config))
        error = vm_img_add_file(child, config->list, O_WRONLY | O_CREAT | O_EXCL,
                                VM_CHECKSUMS_FD_LIST, failure);
    if (!error && config->known)
        error = vm_img_add_file(child, config->known, O_RDONLY, VM_CHECKSUMS_FD_KNOWN, failure);
    if (!error && config->increment)
        error = os_file_remove(config->increment, failure);
    if (!error && config->increment)
        error = vm_img_add_file(child, config->increment, O_RDWR | O_CREAT | O_EXCL,
                                VM_CHECKSUMS_FD_INCREMENT, failure);
    return error;
}

static enum ppn_error read_answer(const void *bytes, const char *words,
                                  struct vm_checksums_result *result, struct ppn_failure *failure)
{
    struct vm_checksums_answer answer;
    memcpy(&answer, bytes, sizeof(answer));
    if (answer.error != PPN_OK || answer.disk_bytes > IMAGE_VIRTUAL_MAX)
        return vm_output_fail(failure,
                              answer.error == PPN_ERROR_INVALID ? PPN_ERROR_INVALID : PPN_ERROR_IO,
                              "ppn-sums", words);
    *result = (struct vm_checksums_result){.disk_bytes = answer.disk_bytes,
                                           .next_block = answer.next_block,
                                           .listed = answer.listed,
                                           .first_block = answer.first_block,
                                           .unreadable = answer.unreadable,
                                           .top_bytes = answer.top_bytes,
                                           .base_differs = answer.base_differs != 0};
    return PPN_OK;
}

static void on_end(void *context, const void *answer, const struct ppn_failure *failed,
                   const char *words)
{
    struct vm_checksums checksums = *(struct vm_checksums *)context;
    struct ppn_failure failure = {0};
    struct vm_checksums_result result = {0};
    free(context);
    if (failed || read_answer(answer, words, &result, &failure))
        checksums.done(checksums.context, NULL, failed ? failed : &failure);
    else
        checksums.done(checksums.context, &result, NULL);
}

static void fill_request(const struct vm_checksums_config *config,
                         struct vm_checksums_request *request)
{
    memset(request, 0, sizeof(*request));
    request->protocol = VM_CHECKSUMS_PROTOCOL;
    request->block_bits = config->block_bits;
    request->layer_count = config->layer_count;
    for (uint32_t i = 0; i < config->layer_count; i++)
        request->formats[i] = config->layers[i].format;
    request->has_table = config->table != NULL;
    request->has_list = config->list != NULL && !reads_list(config);
    request->has_known = config->known != NULL;
    request->extract = config->extract;
    request->committed = config->committed;
    request->has_data = config->data_fd > 0;
    request->top_only = config->top_only;
    request->incomplete = config->incomplete;
    request->background = config->background;
    request->first_block = config->first_block;
    request->slice = config->slice;
    request->increment_bytes = config->increment ? config->increment_bytes : 0;
    request->increment_use = config->increment_use;
    if (config->snapshot)
        (void)ppn_text_copy(request->snapshot, sizeof(request->snapshot), config->snapshot);
    if (config->origin)
        (void)ppn_text_copy(request->origin, sizeof(request->origin), config->origin);
    request->base_hash = config->base_hash;
    request->direct = config->direct;
    if (config->source &&
        (config->block_bits == SCRUB_BLOCK_BITS || config->block_bits == SCRUB_PIECE_BITS))
        request->source = *config->source;
}

enum ppn_error vm_checksums_run(const struct vm_checksums_config *config, struct vm_checksums **out,
                                struct ppn_failure *failure)
{
    PPN_ASSERT(config->layer_count >= 1 && config->layer_count <= VM_IMG_LAYERS_MAX);
    PPN_ASSERT(config->block_bits >= VM_CHECKSUMS_BITS_MIN &&
               config->block_bits <= VM_CHECKSUMS_BITS_MAX);
    PPN_ASSERT(!config->known || !config->increment);
    struct vm_checksums_request request = {0};
    struct os_child_config child = {.input = ppn_slice(&request, sizeof(request)),
                                    .stall = ppn_seconds(OS_STALL_WINDOW_S)};
    struct vm_checksums *checksums = calloc(1, sizeof(*checksums));
    if (!checksums)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *checksums = (struct vm_checksums){.done = config->done, .context = config->context};
    fill_request(config, &request);
    enum ppn_error error = add_files(&child, config, failure);
    uint32_t own = child.fd_count;
    if (config->data_fd > 0)
        child.fds[child.fd_count++] = (struct os_child_fd){config->data_fd, VM_CHECKSUMS_FD_DATA};
    else if (request.source.present)
        child.fds[child.fd_count++] =
            (struct os_child_fd){config->source_fd, VM_CHECKSUMS_FD_SOURCE};
    struct vm_helper_config helper = {.loop = config->loop,
                                      .name = "ppn-sums",
                                      .answer_size = sizeof(struct vm_checksums_answer),
                                      .done = on_end,
                                      .context = checksums};
    if (!error)
        error = vm_helper_run(&helper, &child, &checksums->helper, failure);
    for (uint32_t i = 0; i < own; i++)
        close(child.fds[i].fd);
    if (error)
        free(checksums);
    else
        *out = checksums;
    return error;
}

void vm_checksums_cancel(struct vm_checksums *checksums)
{
    if (!checksums)
        return;
    vm_helper_cancel(checksums->helper);
    free(checksums);
}
