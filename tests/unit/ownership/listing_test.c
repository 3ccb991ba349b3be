// SPDX-License-Identifier: ISC
#include "pool/ownership/listing.h"

#include <criterion/criterion.h>

enum { WORDS_MAX = 3, NONE = -1, UNCLEAR = -2 };

#define WEB  .vm = {{1}}
#define SHOP .vm = {{2}}
#define ANT  .owner = {{3}}
#define BEE  .owner = {{4}}

/* What nodes say of VMs with the id or the name that a person gave, and which VM is meant. */
static const struct {
    const char *why;
    bool by_name;
    int meant;
    uint32_t count;
    struct ownership_listing words[WORDS_MAX];
} choices[] = {
    {"nobody has it", false, NONE, 0, {{.alive = false}}},
    {"one has it, be it off", false, 0, 1, {{WEB, ANT}}},
    {"the node of the record has it",
     false,
     1,
     2,
     {{WEB, ANT, .attempt = 9, .trusted = true, .here = true, .alive = true},
      {WEB, ANT, .attempt = 1, .trusted = true, .recorded = true}}},
    {"a copied folder is not the VM before its claim",
     true,
     1,
     2,
     {{WEB, ANT, .trusted = true, .here = true, .alive = true, .unclaimed = true},
      {WEB, ANT, .trusted = true}}},
    {"the later attempt has it, also against this node",
     false,
     1,
     2,
     {{WEB, ANT, .attempt = 1, .trusted = true, .here = true, .alive = true},
      {WEB, ANT, .attempt = 2, .trusted = true, .alive = true}}},
    {"the later attempt has it, also while its node is off",
     false,
     1,
     2,
     {{WEB, ANT, .attempt = 1, .trusted = true, .alive = true},
      {WEB, ANT, .attempt = 2, .trusted = true}}},
    {"the folder of a dead node was copied by somebody who may do all",
     false,
     1,
     2,
     {{WEB, ANT, .attempt = 2, .trusted = true},
      {WEB, BEE, .attempt = 9, .trusted = true, .alive = true}}},
    {"a member that may do little wins nothing by being alive",
     false,
     UNCLEAR,
     2,
     {{WEB, ANT}, {WEB, BEE, .alive = true}}},
    {"two that live",
     false,
     UNCLEAR,
     2,
     {{WEB, ANT, .trusted = true, .alive = true}, {WEB, BEE, .trusted = true, .alive = true}}},
    {"the VM of a member that may do little takes no id from another",
     false,
     1,
     2,
     {{WEB, BEE, .attempt = 9, .alive = true}, {WEB, ANT, .trusted = true}}},
    {"nor a name",
     true,
     0,
     2,
     {{WEB, ANT, .trusted = true}, {SHOP, BEE, .here = true, .alive = true}}},
    {"two VMs of one name",
     true,
     UNCLEAR,
     2,
     {{WEB, ANT, .trusted = true, .here = true, .alive = true}, {SHOP, ANT, .trusted = true}}},
    {"a rented machine holds no name against one's own",
     true,
     1,
     2,
     {{WEB, ANT, .trusted = true, .alive = true, .rented = true}, {SHOP, ANT, .trusted = true}}},
    {"it holds the id",
     false,
     0,
     2,
     {{WEB, ANT, .attempt = 2, .trusted = true, .rented = true},
      {WEB, ANT, .attempt = 1, .trusted = true}}},
    {"a third one counts more than two that are unclear",
     true,
     2,
     3,
     {{WEB, ANT, .alive = true}, {SHOP, BEE, .alive = true}, {WEB, ANT, .trusted = true}}},
    {"a better word for one of two VMs makes nothing clear",
     true,
     UNCLEAR,
     3,
     {{WEB, ANT, .attempt = 1, .trusted = true},
      {SHOP, ANT, .trusted = true},
      {WEB, ANT, .attempt = 2, .trusted = true}}},
    {"both copies in the trash are kept for people to choose from",
     false,
     UNCLEAR,
     2,
     {{WEB, ANT, .trusted = true, .here = true, .trashed = true},
      {WEB, ANT, .trusted = true, .trashed = true}}},
};

Test(listing, the_vm_that_a_person_means)
{
    for (size_t i = 0; i < sizeof(choices) / sizeof(choices[0]); i++) {
        struct ownership_choice choice = {.by_name = choices[i].by_name};
        int best = NONE;
        for (uint32_t k = 0; k < choices[i].count; k++) {
            if (ownership_choose(&choice, &choices[i].words[k]))
                best = (int)k;
        }
        cr_expect_eq(choice.count > 1 ? UNCLEAR : best, choices[i].meant, "%s", choices[i].why);
    }
}

Test(listing, a_command_means_the_folder_that_was_copied_here)
{
    static const struct ownership_listing copy = {WEB, ANT, .trusted = true, .here = true,
                                                  .unclaimed = true};
    static const struct ownership_listing vm = {WEB, ANT, .trusted = true, .recorded = true,
                                                .alive = true};
    struct ownership_choice choice = {.by_name = true, .for_person = true};
    cr_expect(ownership_choose(&choice, &copy));
    cr_expect_not(ownership_choose(&choice, &vm), "ppn rm would remove the VM, and not the copy");
    cr_expect_eq(choice.count, 1);
}

Test(listing, who_contradicts_whom)
{
    static const struct {
        const char *why;
        struct ownership_listing word, other;
        enum ownership_witness witness;
    } cases[] = {
        {"another VM", {WEB, ANT}, {SHOP, BEE, .alive = true}, OWNERSHIP_SILENT},
        {"another owner", {WEB, ANT}, {WEB, BEE, .alive = true}, OWNERSHIP_CONTRADICTS},
        {"this node, which is no member yet",
         {WEB, ANT},
         {WEB, BEE, .here = true},
         OWNERSHIP_CONTRADICTS},
        {"a later attempt of its owner",
         {WEB, ANT, .attempt = 1},
         {WEB, ANT, .attempt = 2, .alive = true},
         OWNERSHIP_AGREES},
        {"a node that is dead", {WEB, ANT}, {WEB, BEE}, OWNERSHIP_SILENT},
        {"one in the trash",
         {WEB, ANT},
         {WEB, BEE, .alive = true, .trashed = true},
         OWNERSHIP_SILENT},
        {"one that is in the trash itself",
         {WEB, ANT, .trashed = true},
         {WEB, BEE, .alive = true},
         OWNERSHIP_SILENT},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        cr_expect_eq(ownership_witness(&cases[i].word, &cases[i].other), cases[i].witness, "%s",
                     cases[i].why);
}
