// SPDX-License-Identifier: ISC
#pragma once

/* The last step of a backup task, if its destination is or may be damaged (suspicion.h). The backup
 * succeeds only if it does not depend on damaged data. `work` is the struct node_backup. */
void node_backup_check(void *work);
