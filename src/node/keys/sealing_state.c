// SPDX-License-Identifier: ISC

/* Whether a machine is sealed, and what the user is told if it is not. */

#include "lib/base/step.h"
#include "node/keys/keys_internal.h"
#include "node/keys/sealing.h"
#include "node/pool/pool.h"

#define SEAL_AGAIN "press p, then s, on its screen"
#define REPAIR     "repair it with a PPN OS stick. Only after that, " SEAL_AGAIN
#define IF_IT_WAS_YOU                                                                              \
    "if you know why, accept that in the web UI, or " SEAL_AGAIN ". If not, revoke the machine"

#define ADVISE(first, second)                                                                      \
    {.next.action = PPN_ACTION_##first, .other.action = PPN_ACTION_##second}

static const struct node_sealing_state verdicts[] = {
    [ATTEST_UNPINNED] = {false, false, "unsealed", "nobody has sealed it yet", SEAL_AGAIN,
                         ADVISE(SEAL_AT_SCREEN, NONE)},
    [ATTEST_NO_QUOTE] = {false, true, "no-quote", "its TPM has not reported what the machine runs",
                         "wait a minute. If that persists, " REPAIR, ADVISE(SEAL_AT_SCREEN, NONE)},
    [ATTEST_BAD_QUOTE] = {false, true, "bad-quote",
                          "its TPM does not confirm what it claims to run", REPAIR,
                          ADVISE(SEAL_AT_SCREEN, NONE)},
    [ATTEST_OLD_QUOTE] = {false, true, "old-quote", "its TPM's attestation is out of date",
                          "wait a minute. If that persists, " REPAIR, ADVISE(SEAL_AT_SCREEN, NONE)},
    [ATTEST_OTHER_TPM] = {false, true, "other-tpm",
                          "it has another TPM, not the one that it was sealed with",
                          "if you have put its disk into another machine, " SEAL_AGAIN
                          ". If not, revoke it",
                          ADVISE(SEAL_AT_SCREEN, REVOKE)},
    [ATTEST_COMMAND_LINE] = {false, true, "other-command-line",
                             "its kernel's command line was changed", REPAIR,
                             ADVISE(SEAL_AT_SCREEN, NONE)},
    [ATTEST_OTHER_SYSTEM] = {false, true, "other-system",
                             "its root, kernel or initrd was changed, or its release is withdrawn",
                             REPAIR, ADVISE(SEAL_AT_SCREEN, NONE)},
    [ATTEST_OTHER_STATE] =
        {false, true, "other-state", "its disk has been replaced by another one",
         "do not enter the recovery phrase there. Revoke it, and take over its VMs",
         ADVISE(REVOKE, TAKEOVER)},
    [ATTEST_OTHER_LOADER] = {false, true, "other-loader", "its boot loader was changed",
                             "if you have repaired it with a stick, " SEAL_AGAIN
                             ". If not, " REPAIR,
                             ADVISE(SEAL_AT_SCREEN, NONE)},
    [ATTEST_OTHER_FIRMWARE] = {false, true, "other-firmware", "its firmware has changed",
                               IF_IT_WAS_YOU, ADVISE(ACCEPT_FIRMWARE, REVOKE)},
    [ATTEST_OTHER_OPTION_ROMS] =
        {false, true, "other-option-roms",
         "a PCI device or a dock has changed, or a driver was put on its disk", IF_IT_WAS_YOU,
         ADVISE(ACCEPT_FIRMWARE, REVOKE)},
    [ATTEST_GOOD] = {true, true, "sealed", "", "", {0}}};

static const struct node_sealing_state obstacles[] = {
    [PPN_SEALABLE_NO_OS] = {false, false, "no-os", "it runs Debian, where root can log in",
                            "move its VMs away, and install PPN OS", ADVISE(DRAIN, NONE)},
    [PPN_SEALABLE_NO_UEFI] = {false,
                              false,
                              "no-uefi",
                              "it boots by BIOS, which measures nothing",
                              "switch its firmware to UEFI, if it supports that",
                              {0}},
    [PPN_SEALABLE_NO_TPM] = {false,
                             false,
                             "no-tpm",
                             "it has no working TPM 2.0",
                             "look in its firmware's settings for TPM, PTT or fTPM, and SHA-256",
                             {0}},
    [PPN_SEALABLE_NO_IOMMU] = {false,
                               false,
                               "no-iommu",
                               "it has no IOMMU, so a device could read its memory",
                               "switch on VT-d or AMD-Vi in its firmware's settings",
                               {0}},
    [PPN_SEALABLE_NO_UKI] = {false, false, "no-uki", "its TPM does not measure its initrd",
                             "restart it. With Secure Boot, first press b on its screen",
                             ADVISE(REBOOT, NONE)},
    [PPN_SEALABLE_SMT] = {false,
                          false,
                          "shared-cores",
                          "its processor leaks data between threads, which it cannot switch off",
                          "switch off Hyper-Threading or SMT in its firmware's settings",
                          {0}},
    [PPN_SEALABLE_OTHER] = {false,
                            false,
                            "unknown",
                            "this version of PPN is too old to know why",
                            "ask on another machine",
                            {0}}};

static const struct node_sealing_state rented = {
    false,
    false,
    "rented",
    "it is rented, so its provider has full access to it",
    "use one of your own",
    {0}};
static const struct node_sealing_state off = {
    false, true, "off", "it is not running", "switch it on", ADVISE(SWITCH_ON, NONE)};

struct node_sealing_state node_sealing_verdict(enum attest_verdict verdict)
{
    return verdicts[verdict];
}

static enum attest_verdict verdict_on(const struct node_keys *keys,
                                      const struct ppn_node_id *member,
                                      const struct attest_boot **boot)
{
    if (keys->sealing == NULL)
        return ATTEST_UNPINNED;
    return keys_verdict_on(keys->sealing->core,
                           member != NULL ? member : &keys->config.pool->identity.id, boot);
}

bool node_keys_sealed(const struct node_keys *keys, const struct ppn_node_id *member)
{
    return verdict_on(keys, member, NULL) == ATTEST_GOOD;
}

static struct node_sealing_state evaluate(const struct node_keys *keys,
                                          const struct ppn_node_id *member)
{
    static struct ppn_profile profile;
    const struct node_pool *pool = keys->config.pool;
    enum attest_verdict verdict = verdict_on(keys, member, NULL);
    bool self = ppn_node_id_equal(member, &pool->identity.id);
    struct node_member found;
    if (node_member_by_id(pool, member, &found) && (found.rights & PPN_RIGHT_RENTED) != 0)
        return rented;
    if (verdict == ATTEST_NO_QUOTE && !self && !node_member_alive(pool, member))
        return off;
    if (verdict > ATTEST_NO_QUOTE || (!self && !node_profile_by_id(pool, member, &profile)))
        return verdicts[verdict];
    enum ppn_sealable sealable = self ? pool->profile.sealable : profile.sealable;
    struct node_sealing_state state =
        sealable == PPN_SEALABLE_YES ? verdicts[verdict] : obstacles[sealable];
    state.pinned = verdicts[verdict].pinned;
    return state;
}

struct node_sealing_state node_sealing_about(const struct node_pool *pool,
                                             const struct ppn_node_id *member,
                                             struct node_sealing_state state)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(pool, member, scratch);
    state.advice.next = ppn_step(state.advice.next.action, name, NULL);
    state.advice.other = ppn_step(state.advice.other.action, name, NULL);
    return state;
}

struct node_sealing_state node_sealing_state(const struct node_keys *keys,
                                             const struct ppn_node_id *member)
{
    return node_sealing_about(keys->config.pool, member, evaluate(keys, member));
}

const struct attest_policy *node_sealing_policy(const struct node_keys *keys)
{
    static const struct attest_policy empty;
    return keys->sealing != NULL ? keys_policy(keys->sealing->core) : &empty;
}

bool node_sealing_confirmed(const struct node_keys *keys)
{
    return keys->sealing != NULL && keys_confirmed(keys->sealing->core);
}

const struct attest_boot *node_sealing_boot(const struct node_keys *keys,
                                            const struct ppn_node_id *member)
{
    const struct attest_boot *boot = NULL;
    (void)verdict_on(keys, member, &boot);
    return boot;
}
