// SPDX-License-Identifier: ISC
#include "lib/host/boot.h"

#include <string.h>

#include "lib/host/host_read.h"
#include "lib/host/os_release.h"

static enum ppn_sealable obstacle_named(const char *name)
{
    static const char *const names[] = {[PPN_SEALABLE_NO_UEFI] = "uefi",
                                        [PPN_SEALABLE_NO_TPM] = "tpm",
                                        [PPN_SEALABLE_NO_IOMMU] = "iommu",
                                        [PPN_SEALABLE_NO_UKI] = "uki",
                                        [PPN_SEALABLE_SMT] = "smt"};
    enum ppn_sealable found = PPN_SEALABLE_NO_UEFI;
    while (found < PPN_SEALABLE_OTHER && strcmp(names[found], name) != 0)
        found++;
    return found;
}

static struct ppn_hash *digest_named(struct attest_boot *boot, const char *key)
{
    if (strcmp(key, "event") == 0)
        return boot->event_count < ATTEST_EVENTS_MAX ? &boot->events[boot->event_count++] : NULL;
    return strcmp(key, "pcr0") == 0    ? &boot->firmware
           : strcmp(key, "pcr2") == 0  ? &boot->option_roms
           : strcmp(key, "pcr12") == 0 ? &boot->command_line
           : strcmp(key, "pcr13") == 0 ? &boot->extensions
           : strcmp(key, "pcr15") == 0 ? &boot->state
                                       : NULL;
}

static bool read_line(const char *key, const char *value, struct host_boot *boot)
{
    if (strcmp(key, "obstacle") == 0) {
        boot->sealable = obstacle_named(value);
        return true;
    }
    if (strcmp(key, "tcti") == 0)
        return ppn_text_copy(boot->tcti, sizeof(boot->tcti), value);
    if (strcmp(key, "context") == 0)
        return ppn_text_copy(boot->context, sizeof(boot->context), value);
    if (strcmp(key, "key") == 0)
        return ppn_unhex(value, boot->measured.key.bytes, sizeof(boot->measured.key)) == PPN_OK;
    struct ppn_hash *digest = digest_named(&boot->measured, key);
    return digest != NULL && ppn_unhex(value, digest->bytes, PPN_HASH_SIZE) == PPN_OK;
}

void host_boot_parse(struct ppn_slice text, struct host_boot *boot)
{
    char lines[HOST_TEXT_MAX] = "", *rest = lines, *line;
    bool valid = text.size > 0 && text.size < sizeof(lines);
    *boot = (struct host_boot){.sealable = PPN_SEALABLE_YES};
    if (valid)
        memcpy(lines, text.data, text.size);
    while (valid && (line = strsep(&rest, "\n")) != NULL) {
        const char *key = strsep(&line, "=");
        valid = line == NULL ? key[0] == '\0' : read_line(key, line, boot);
    }
    bool complete = valid && boot->tcti[0] != '\0' && boot->context[0] != '\0' &&
                    boot->measured.event_count > 0 &&
                    !ppn_all_zero(boot->measured.key.bytes, sizeof(boot->measured.key));
    if (boot->sealable != PPN_SEALABLE_YES)
        *boot = (struct host_boot){.sealable = boot->sealable};
    else if (!complete)
        *boot = (struct host_boot){.sealable = PPN_SEALABLE_NO_TPM};
}

void host_boot_read(const char *folder, struct host_boot *boot)
{
    char text[HOST_TEXT_MAX];
    struct host_os_release release;
    if (host_os_release(folder, &release))
        host_boot_parse(ppn_slice(text, host_read(folder, "/boot", text) ? strlen(text) : 0), boot);
    else
        *boot = (struct host_boot){.sealable = PPN_SEALABLE_NO_OS};
}

/* tpm2_quote writes the signature first. */
void host_quote_command(const struct host_boot *boot, const struct ppn_hash *nonce,
                        struct host_quote_command *command)
{
    *command = (struct host_quote_command){
        .argv = {"tpm2_quote", "--quiet", "--tcti", boot->tcti, "--key-context", boot->context,
                 "--pcr-list", ATTEST_PCRS, "--qualification", command->nonce, "--signature",
                 "/dev/stdout", "--message", "/dev/stdout"}};
    ppn_hex(nonce->bytes, PPN_HASH_SIZE, command->nonce);
}
