// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "vm/disk/vm_snapshots.h"
#include "vm/guest/vm_agent.h"

#define ID "01000000-0000-0000-0000-000000000000"

static struct vm_snapshots list, again;

static enum ppn_error parse(const char *text)
{
    return vm_snapshots_parse(ppn_slice(text, strlen(text)), &again, NULL);
}

Test(snapshots, the_largest_list_fits_and_comes_back)
{
    list = (struct vm_snapshots){
        .reverting = {{1}}, .reverted = {{2}}, .unchecked = true, .held_bytes = 5};
    for (; list.count < VM_SNAPSHOTS_MAX; list.count++) {
        struct vm_snapshot *snapshot = &list.all[list.count];
        snapshot->id.bytes[0] = (uint8_t)list.count;
        memset(snapshot->name, 'a' + (int)(list.count % 26), PPN_NAME_MAX);
        snapshot->name[0] = (char)('0' + list.count / 26);
        memset(snapshot->vm_name, 'v', PPN_NAME_MAX);
        snapshot->state = list.count % 3;
        snapshot->guest = list.count / 3 % 3;
        snapshot->created_unix_ms = INT64_MAX;
        snapshot->memory_bytes = snapshot->disk_bytes = INT64_MAX;
        snapshot->vcpus = UINT32_MAX;
    }
    char *text = vm_snapshots_text(&list);
    cr_assert_eq(parse(text), PPN_OK);
    cr_expect_arr_eq(list.all, again.all, sizeof(list.all));
    cr_expect(again.unchecked && again.held_bytes == 5 && again.reverting.bytes[0] == 1 &&
              again.reverted.bytes[0] == 2);
    text[strlen(text) / 2] = 0;
    cr_expect_eq(parse(text), PPN_ERROR_INVALID);
    cr_expect_eq(again.count, 0);
    cr_expect_eq(parse("{\"version\":2}"), PPN_ERROR_VERSION);
    free(text);
}

Test(snapshots, only_ours_are_recovered_and_a_temporary_one_goes)
{
    json_t *found = json_pack("[{s:s}, {s:s, s:i}, {s:s}, {s:s}, i]", "name", "by-hand", "name",
                              "ppn-" ID, "date-sec", 9, "name", "ppn-" ID "x", "name",
                              "ppn-temporary-02000000-0000-0000-0000-000000000000", 3);
    list = (struct vm_snapshots){.count = 1, .all = {{.id = {{3}}, .name = "gone"}}};
    vm_snapshots_reconcile(&list, found, NULL);
    cr_assert_eq(list.count, 2);
    cr_expect_str_eq(list.all[0].name, "recovered-1");
    cr_expect_eq(list.all[0].created_unix_ms, 9000);
    cr_expect_eq(list.all[1].state, VM_SNAPSHOT_REMOVING);
    json_decref(found);
}

Test(snapshots, a_new_name_is_above_all_others)
{
    char name[PPN_NAME_MAX + 1];
    list = (struct vm_snapshots){
        .count = 3, .all = {{.name = "old-7"}, {.name = "old--9"}, {.name = "older-20"}}};
    vm_snapshots_free_name(&list, "old", name);
    cr_expect_str_eq(name, "old-8");
}

Test(snapshots, the_files_that_go_along)
{
    cr_expect(vm_snapshots_own_file("snapshots.json"));
    cr_expect(vm_snapshots_own_file("snapshot-" ID ".uefi"));
    cr_expect_not(vm_snapshots_own_file("snapshot-" ID ".uefi/../lock"));
    cr_expect_not(vm_snapshots_own_file("snapshot-"));
}

static enum vm_agent_answer hear(const char *text, int64_t *number)
{
    static struct vm_agent_reader reader;
    enum vm_agent_answer answer = VM_AGENT_NOTHING;
    for (; *text; text++)
        answer = vm_agent_read(&reader, (uint8_t)*text, number);
    return answer;
}

Test(agent, answers_after_rubbish_and_long_lines)
{
    int64_t number = 0;
    cr_expect_eq(hear("{\"ret\xff{\"return\": 12}\n", &number), VM_AGENT_NUMBER);
    cr_expect_eq(number, 12);
    cr_expect_eq(hear("{\"error\": {}}\n", &number), VM_AGENT_ERROR);
    cr_expect_eq(hear("{\"return\": \"frozen\"}\n", &number), VM_AGENT_NOTHING);
    for (int i = 0; i < VM_AGENT_LINE_MAX; i++)
        (void)hear(" ", &number);
    cr_expect_eq(hear("{\"return\": 1}\n", &number), VM_AGENT_NOTHING);
    cr_expect_eq(hear("{\"return\": 2}\n", &number), VM_AGENT_NUMBER);
}
