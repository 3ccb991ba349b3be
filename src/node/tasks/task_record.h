// SPDX-License-Identifier: ISC
#pragma once

/* A task as it is stored: JSON, in the store's table "meta" under "task/" and the id. Pure. */

#include <jansson.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/base/slice.h"
#include "lib/base/task_id.h"

enum {
    TASK_RECORD_VERSION = 1,
    TASK_STEP_MAX = 31,
    TASK_TEXT_MAX = 255,
    TASK_NOTES_MAX = 16,
    TASK_DATA_MAX = 256 * 1024 /* the kind's state, or the result, as JSON */
};

/* The last three states are final. */
enum task_state { TASK_RUNNING, TASK_CANCELLING, TASK_DONE, TASK_FAILED, TASK_CANCELLED };

struct task_record {
    struct ppn_request_id id, vm;
    char kind[PPN_TASK_KIND_MAX + 1];
    uint32_t kind_version;
    char subject[PPN_NAME_MAX + 1];
    struct ppn_node_id asker;
    int64_t created_unix_ms, updated_unix_ms;
    int64_t sequence; /* rises with each write of this node, regardless of its clock */
    enum task_state state;
    char step[TASK_STEP_MAX + 1];
    char text[TASK_TEXT_MAX + 1];
    bool no_return;
    struct ppn_failure failure; /* set for FAILED and CANCELLED */
    json_t *notes;              /* a list of strings */
    /* one object per note, up to the last note with advice; may be NULL */
    json_t *notes_advice;
    json_t *data; /* the kind's state; after the end, the result. May be NULL */
};

const char *task_state_name(enum task_state state);
bool task_state_is_end(enum task_state state);

/* Copies text that may be truncated or come from a file name, so that it is valid in JSON: a byte
 * that is not part of valid UTF-8 becomes '?'. */
void task_text_copy(char *to, size_t capacity, const char *from);

/* Returns the fields that the API shows too. Returns NULL if memory runs out. */
json_t *task_record_json(const struct task_record *record);
/* The caller frees the result. Returns NULL if memory runs out. */
char *task_record_encode(const struct task_record *record);
/* Fails with VERSION or CORRUPT. After success, the caller must call task_record_free. */
enum ppn_error task_record_decode(struct ppn_slice bytes, struct task_record *record) PPN_CHECK;
void task_record_free(struct task_record *record);
