// SPDX-License-Identifier: ISC
#include "services/problem/core/evaluate_storage.h"

void problem_evaluate_storage(struct problem_list *list, const struct problem_subject *self,
                              const struct host_storage *storage)
{
    if (storage->timeshift == HOST_TIMESHIFT_RSYNC)
        PROBLEM_ADD(list, TIMESHIFT_RSYNC, self, storage->folder);
    if (storage->timeshift == HOST_TIMESHIFT_BTRFS)
        PROBLEM_ADD(list, TIMESHIFT_BTRFS, self, storage->folder);
    if (storage->snapper[0] != '\0')
        PROBLEM_ADD(list, SNAPPER, self, storage->folder, storage->snapper);

    if (storage->cow_disks > 0)
        PROBLEM_ADD_ROW(list, storage->redundant ? PROBLEM_BTRFS_REDUNDANT : PROBLEM_BTRFS_COW,
                        self, PROBLEM_NUMBER(storage->cow_disks));
}
