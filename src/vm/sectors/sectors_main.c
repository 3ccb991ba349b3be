// SPDX-License-Identifier: ISC
#include <sodium.h>

#include "lib/unpack/confine.h"
#include "vm/job/vm_helper_child.h"
#include "vm/sectors/sectors_protocol.h"

int main(int argc, char **)
{
    struct sectors_request request;
    struct sectors_answer answer = {0};
    struct ppn_failure failure = {0};

    vm_helper_begin(argc, &request, sizeof(request), SECTORS_PROTOCOL);
    if (sodium_init() < 0)
        return 1;
    unpack_confine();

    if (request.compares)
        answer.error = sectors_compare(&request, &failure);
    else if (request.verifies)
        answer.error = sectors_verify(&request, &answer, &failure);
    else
        answer.error = sectors_scan(&request, &answer, &failure);
    vm_helper_finish(&answer, sizeof(answer), failure.text);
}
