// SPDX-License-Identifier: ISC
/* Tests which shared setting stores an annotation. The settings and the list of VMs are fakes. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "services/change/annotations.h"

static struct node_shared_entry settings[NODE_SHARED_NAMES_MAX];
static uint32_t count, revision, refusals;
static int gone = -1, trashed = -1;

static int number_of(const struct ppn_request_id *id)
{
    return id->bytes[14] << 8 | id->bytes[15];
}

// NOLINTBEGIN(readability-identifier-naming): the linker chooses these names
bool __wrap_node_shared_next(const void *shared, const char *prefix, uint32_t *cursor,
                             struct node_shared_entry *entry);
enum ppn_error __wrap_node_shared_set(void *shared, const char *name, const json_t *value,
                                      enum node_shared_audience audience);
enum ppn_error __wrap_node_vm_by_id(const void *directory, const struct ppn_request_id *id);
enum ppn_error __wrap_node_vm_trashed(const void *directory, const struct api_vm_ref *ref);
void __wrap_api_request_watch(void);
void __wrap_api_reply_error(void);

bool __wrap_node_shared_next(const void *shared, const char *prefix, uint32_t *cursor,
                             struct node_shared_entry *entry)
{
    (void)shared;
    (void)prefix;
    *entry = settings[*cursor];
    return (*cursor)++ < count;
}

enum ppn_error __wrap_node_shared_set(void *shared, const char *name, const json_t *value,
                                      enum node_shared_audience audience)
{
    uint32_t at = 0;
    (void)shared;
    cr_assert_eq(audience, NODE_SHARED_PRIVATE);
    while (at < count && strcmp(settings[at].name, name) != 0)
        at++;
    if (at == count)
        settings[count++].name = strdup(name);
    json_decref((json_t *)settings[at].value);
    settings[at].value = json_deep_copy(value);
    settings[at].revision = ++revision;
    return PPN_OK;
}

enum ppn_error __wrap_node_vm_by_id(const void *directory, const struct ppn_request_id *id)
{
    (void)directory;
    return number_of(id) == gone || number_of(id) == trashed ? PPN_ERROR_NOT_FOUND : PPN_OK;
}

enum ppn_error __wrap_node_vm_trashed(const void *directory, const struct api_vm_ref *ref)
{
    (void)directory;
    return number_of(&ref->id) == trashed ? PPN_OK : PPN_ERROR_NOT_FOUND;
}

void __wrap_api_request_watch(void)
{
}

void __wrap_api_reply_error(void)
{
    refusals++;
}
// NOLINTEND(readability-identifier-naming)

static const struct node_flows flows;

static const char *id_of(int vm)
{
    static char id[PPN_UUID_TEXT];
    (void)snprintf(id, sizeof(id), "01900000-0000-7000-8000-%012x", (unsigned)vm);
    return id;
}

static void set(int vm, const char *key, const char *text)
{
    node_annotate(&(struct node_call){.flows = &flows}, id_of(vm), key, text);
}

static const char *notes_of(int vm)
{
    return node_annotation(&flows, id_of(vm), "notes");
}

Test(annotations, a_full_pool_reuses_only_what_nobody_needs)
{
    for (int vm = 0; vm < NODE_ANNOTATED_MAX; vm++)
        set(vm, "notes", "old");
    set(7, "keyboard", "de");
    cr_expect_str_eq(notes_of(7), "old");
    set(7, "notes", "");
    trashed = 3;
    set(1000, "notes", "new");
    cr_expect_eq(refusals, 1);
    gone = 5;
    set(1000, "notes", "new");
    cr_expect_str_eq(notes_of(1000), "new");
    cr_expect_str_eq(notes_of(5), "");
    set(7, "keyboard", "");
    set(1001, "notes", "newer");
    cr_expect_str_eq(notes_of(1001), "newer");
    cr_expect_str_eq(notes_of(3), "old");
    cr_expect_eq(refusals, 1);
    cr_expect_eq(count, NODE_ANNOTATED_MAX);
}
