// SPDX-License-Identifier: ISC
#include "lib/os/os_supervisor.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/assert.h"

static void on_timer(void *context)
{
    struct os_supervisor *supervisor = context;
    supervisor->config.start(supervisor->config.context);
}

void os_supervisor_init(struct os_supervisor *supervisor, struct os_loop *loop,
                        const struct os_supervisor_config *config)
{
    *supervisor = (struct os_supervisor){.loop = loop, .config = *config};
    os_timer_init(&supervisor->timer, loop, on_timer, supervisor);
}

void os_supervisor_stop(struct os_supervisor *supervisor)
{
    os_timer_stop(&supervisor->timer);
    os_stream_close(supervisor->stream);
    supervisor->stream = NULL;
    os_child_kill(supervisor->child);
    supervisor->child = NULL;
}

void os_supervisor_restart(struct os_supervisor *supervisor, const char *cause)
{
    const struct os_supervisor_config *config = &supervisor->config;
    struct ppn_duration ran = ppn_between(supervisor->since, os_now(supervisor->loop));
    struct ppn_duration wait =
        ppn_restart_after(&supervisor->restarts, ran, config->first, config->most);
    os_supervisor_stop(supervisor);
    os_timer_after(&supervisor->timer, wait);
    config->ended(config->context, cause, wait);
}

static void on_exit_child(void *context, const struct os_child_result *result)
{
    struct os_supervisor *supervisor = context;
    char text[PPN_FAILURE_TEXT_MAX];
    const char *said = result->err.size > 0 ? (const char *)result->err.data : result->text;
    (void)snprintf(text, sizeof(text), "%s", said[0] != '\0' ? said : "exit 0");
    text[strcspn(text, "\r\n")] = '\0';
    supervisor->child = NULL;
    os_supervisor_restart(supervisor, text);
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    const struct os_supervisor_config *config = &((struct os_supervisor *)context)->config;
    return config->read != NULL ? config->read(config->context, bytes) : bytes.size;
}

static void on_drain(void *context)
{
    const struct os_supervisor_config *config = &((struct os_supervisor *)context)->config;
    if (config->drain != NULL)
        config->drain(config->context);
}

/* Nothing is reported here. The child will exit, and its exit gives the cause. */
static void on_close(void *context, enum ppn_error reason, const char *text)
{
    struct os_supervisor *supervisor = context;
    (void)reason;
    (void)text;
    supervisor->stream = NULL;
}

bool os_supervisor_run(struct os_supervisor *supervisor, const struct os_child_config *child)
{
    static const struct os_stream_handler handler = {
        .on_read = on_read, .on_drain = on_drain, .on_close = on_close};
    const struct os_stream_config stream = {
        .handler = &handler, .context = supervisor, .write_max = supervisor->config.write_max};
    struct os_child_config config = *child;
    struct ppn_failure failure = {0};
    enum ppn_error error = PPN_OK;
    int fds[2] = {-1, -1};
    PPN_ASSERT(supervisor->child == NULL && supervisor->stream == NULL);
    supervisor->since = os_now(supervisor->loop);
    if (supervisor->config.control_fd != 0) {
        PPN_ASSERT(config.fd_count < OS_CHILD_FDS_MAX);
        error = os_stream_pair(fds, &failure);
        config.fds[config.fd_count++] = (struct os_child_fd){fds[1], supervisor->config.control_fd};
        if (error == PPN_OK)
            error =
                os_stream_adopt(supervisor->loop, fds[0], &stream, &supervisor->stream, &failure);
    }
    if (error == PPN_OK)
        error = os_child_spawn(supervisor->loop, &config, on_exit_child, supervisor,
                               &supervisor->child, &failure);
    if (fds[1] >= 0)
        (void)close(fds[1]);
    if (error != PPN_OK)
        os_supervisor_restart(supervisor, failure.text);
    return error == PPN_OK;
}

bool os_supervisor_active(const struct os_supervisor *supervisor)
{
    return supervisor->child != NULL || os_timer_armed(&supervisor->timer);
}
