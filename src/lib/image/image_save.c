// SPDX-License-Identifier: ISC
/* Saves changes to the store's table in a worker thread, which deletes the files of removed images
 * and writes names.json. Changes that arrive during a save are combined into the next one. */

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/image/image_inside.h"
#include "lib/os/os_file.h"

struct removal {
    struct removal *next;
    struct image_paths paths;
};

struct waiter {
    struct waiter *next;
    image_saved_fn *done;
    void *context;
};

struct image_save {
    struct image_store *store;
    char path[IMAGE_PATH_MAX + 1];
    char *text;
    struct removal *removals;
    struct waiter *waiters;
    struct ppn_failure failure;
};

static void work(void *context)
{
    struct image_save *save = context;
    struct ppn_failure unremoved = {0};
    for (const struct removal *removal = save->removals; removal != NULL; removal = removal->next) {
        (void)!os_delete(removal->paths.folder, NULL);
        (void)!os_file_remove(removal->paths.image, &unremoved);
    }
    if (save->text == NULL)
        (void)ppn_fail(&save->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    else if (os_file_replace(save->path, ppn_slice(save->text, strlen(save->text)), 0640,
                             &save->failure) == PPN_OK)
        save->failure = unremoved;
}

static void end(struct image_save *save)
{
    const struct ppn_failure *failure = save->failure.code != PPN_OK ? &save->failure : NULL;
    if (failure != NULL)
        ppn_log(PPN_LOG_WARN, "image-names", "text=\"%s\"", failure->text);
    for (struct waiter *waiter = save->waiters, *next = NULL; waiter != NULL; waiter = next) {
        next = waiter->next;
        waiter->done(waiter->context, failure);
        free(waiter);
    }
    for (struct removal *removal = save->removals, *next = NULL; removal != NULL; removal = next) {
        next = removal->next;
        free(removal);
    }
    free(save->text);
    free(save);
}

static void on_saved(void *context, bool cancelled)
{
    struct image_save *save = context;
    struct image_store *store = save->store;
    if (cancelled)
        work(save); /* the daemon is stopping, so the loop may block */
    store->saving = NULL;
    end(save);
    image_save_start(store);
}

void image_save_start(void *context)
{
    struct image_store *store = context;
    while (store->saving == NULL && store->unsaved != NULL) {
        struct image_save *save = store->unsaved;
        store->unsaved = NULL;
        save->text = image_names_text(store, save->path);
        if (!store->closing && os_worker_submit(store->writer, work, on_saved, save) == PPN_OK) {
            store->saving = save;
            return;
        }
        work(save);
        end(save);
    }
}

enum ppn_error image_save(struct image_store *store, const struct image_paths *removed,
                          struct ppn_failure *failure)
{
    if (store->unsaved == NULL)
        store->unsaved = calloc(1, sizeof(*store->unsaved));
    struct image_save *save = store->unsaved;
    struct removal *removal = save != NULL && removed != NULL ? calloc(1, sizeof(*removal)) : NULL;
    if (save != NULL) {
        save->store = store;
        os_defer(store->loop, &store->save_soon);
    }
    if (save == NULL || (removed != NULL && removal == NULL))
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (removal != NULL) {
        removal->paths = *removed;
        removal->next = save->removals;
        save->removals = removal;
    }
    return PPN_OK;
}

void image_store_saved(struct image_store *store, image_saved_fn *done, void *context)
{
    static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY,
                                                 .text = "out of memory"};
    struct image_save *save = store->unsaved != NULL ? store->unsaved : store->saving;
    struct waiter *waiter = save != NULL ? malloc(sizeof(*waiter)) : NULL;
    if (waiter == NULL) {
        done(context, save != NULL ? &no_memory : NULL);
        return;
    }
    *waiter = (struct waiter){save->waiters, done, context};
    save->waiters = waiter;
}
