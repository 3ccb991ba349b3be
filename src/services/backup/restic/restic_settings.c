// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "services/backup/restic/restic_child.h"

enum { PART_BYTES = 960 * 1024, PARTS_MAX = 32, PART_NAME = 32 };

static void name_part(size_t number, char name[static PART_NAME])
{
    (void)snprintf(name, PART_NAME, "settings.%zu", number);
}

static bool write_part(size_t number, const char *text, size_t size)
{
    char name[PART_NAME];
    name_part(number, name);

    FILE *file = fopen(name, "we");
    if (file == NULL)
        return false;

    bool written = fwrite(text, 1, size, file) == size;
    return fclose(file) == 0 && written;
}

bool restic_settings_split(json_t *manifest)
{
    /* This indentation is at least as wide as the record's inside a manifest. */
    const json_t *record = json_object_get(manifest, "settings");
    (void)json_object_del(manifest, "settings_parts");
    if (json_dumpb(record, NULL, 0, JSON_INDENT(4)) <= PART_BYTES)
        return true;

    char *text = json_dumps(record, JSON_COMPACT);
    bool written = text != NULL;
    size_t size = written ? strlen(text) : 0, count = 0;
    for (size_t done = 0; written && done < size; done += PART_BYTES)
        written = write_part(count++, text + done, ppn_min(PART_BYTES, size - done));
    free(text);

    (void)json_object_del(manifest, "settings");
    return written && ppn_json_put(manifest, "settings_parts", json_integer((json_int_t)count));
}

/* Uses a copy of the job, so that a failure here does not fail the job: the VM can be restored
 * without the pool's settings. */
static bool read_part(struct restic_job job, size_t number, struct ppn_writer *text)
{
    char path[1 + PART_NAME] = "/";
    const char *const arguments[] = {"dump", "--no-lock", restic_job_text(&job, "snapshot"), path,
                                     NULL};
    struct os_child_result result;

    name_part(number, path + 1);
    if (restic_child_run(&job, &(struct restic_call){.arguments = arguments}, &result) != PPN_OK)
        return false;

    ppn_write(text, ppn_slice(result.out.data, ppn_min(result.out.size, PART_BYTES)));
    os_child_result_free(&result);
    return true;
}

enum ppn_error restic_job_describe_all(struct restic_job *job)
{
    if (restic_job_describe(job) != PPN_OK)
        return job->failure.code;

    json_t *manifest = json_object_get(job->answer, "manifest");
    size_t count = ppn_min(ppn_json_count(manifest, "settings_parts"), PARTS_MAX), done = 0;
    uint8_t *bytes = count > 0 ? malloc(count * PART_BYTES) : NULL;
    if (bytes == NULL)
        return PPN_OK;

    struct ppn_writer text = ppn_writer(bytes, count * PART_BYTES);
    while (done < count && read_part(*job, done, &text))
        done++;

    (void)ppn_json_put(manifest, "settings", json_loadb((const char *)bytes, text.size, 0, NULL));
    free(bytes);
    return PPN_OK;
}
