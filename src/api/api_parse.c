// SPDX-License-Identifier: ISC
#include <string.h>

#include "api/api_backend.h"
#include "lib/base/step.h"
#include "lib/input/name.h"
#include "lib/input/text.h"

enum ppn_error api_vm_ref_parse(const char *text, struct api_vm_ref *vm,
                                struct ppn_failure *failure)
{
    vm->is_id = ppn_request_id_parse(text, &vm->id) == PPN_OK;
    if (vm->is_id ? !ppn_text_copy(vm->text, sizeof(vm->text), text)
                  : !input_known_name(text, vm->text))
        return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_NEXT(LIST_VMS),
                             "this is not the name or id of a VM; see {next}");
    return PPN_OK;
}

static bool fingerprint_valid(const char *text)
{
    if (strlen(text) != PPN_FINGERPRINT_TEXT - 1)
        return false;
    for (size_t i = 0; text[i] != '\0'; i++) {
        bool hex = (text[i] >= '0' && text[i] <= '9') || (text[i] >= 'a' && text[i] <= 'f');
        if (i % 5 == 4 ? text[i] != '-' : !hex)
            return false;
    }
    return true;
}

/* Capitals mean the same as small letters. */
enum ppn_error api_who_parse(const char *text, struct api_who *who, struct ppn_failure *failure)
{
    bool fits = ppn_text_copy(who->text, sizeof(who->text), text);
    for (char *c = who->text; *c != '\0'; c++)
        *c = input_lower((uint8_t)*c);
    if (fits && ppn_unhex(who->text, who->id.bytes, sizeof(who->id.bytes)) == PPN_OK)
        who->kind = API_WHO_ID;
    else if (input_known_name(text, who->text))
        who->kind = fingerprint_valid(who->text) ? API_WHO_FINGERPRINT : API_WHO_NAME;
    else
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "this is not a node name, a fingerprint (xxxx-xxxx-xxxx-xxxx) or an id");
    return PPN_OK;
}
