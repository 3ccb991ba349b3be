// SPDX-License-Identifier: ISC
#pragma once

/* Settings that a process applies to itself at its start, and everything that changes its user. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <sys/types.h>

#include "lib/base/error.h"

enum { OS_NOBODY = 65534 }; /* the user and the group */

/* No core dumps and no ptrace by the same user, since keys are in memory; umask 077. */
void os_process_harden(void);
/* The only place that changes the user; false with errno. Safe between fork and exec. */
bool os_process_set_user(uid_t uid, gid_t gid, const gid_t *groups, size_t group_count);
/* Asks for this signal when the parent dies. False: it has died already. Call it after a change of
 * user, which cancels the request. */
bool os_process_end_with(pid_t parent, int number);
/* Changes to this user and permanently drops all groups and capabilities. Open everything that
 * needs them first. PERMISSION: the change failed, and the process should end. */
enum ppn_error os_process_become(uid_t uid, struct ppn_failure *failure) PPN_CHECK;
/* Keeps a key out of swap; false when the limit (RLIMIT_MEMLOCK) forbids it, which is no error. */
bool os_process_lock_memory(void *bytes, size_t size);
/* Raises the soft limit of open files to the hard one, at most `wanted`; returns the new limit. */
uint64_t os_process_file_limit(uint64_t wanted);

/* PPN's files are found relative to the program, so that a build folder and any prefix work alike.
 * After a change of user the prefix may be out of reach, for example below a home with mode 0700.
 * A parent then passes the open prefix as OS_PREFIX_FD, and the paths below lead through that. */
enum { OS_PROGRAM_MAX = 512, OS_PREFIX_FD = 9 };
/* Whether OS_PREFIX_FD was passed. The own descriptors of a process all close on exec. */
bool os_process_has_prefix(void);
/* name: relative to the directory of this program. False: the path is unknown or too long. */
bool os_process_own_file(const char *name, char path[static OS_PROGRAM_MAX]);
/* The path of another PPN program in the directory of this one. If it is not there, the result is
 * only its name, for a search in PATH. name: at most 32 bytes. */
void os_process_program(const char *name, char path[static OS_PROGRAM_MAX]);
/* The same for a file that is installed in `folder`, which is relative to that directory. In a
 * build folder it lies beside the programs. "": this program's own path is unknown or too long. */
void os_process_helper(const char *name, const char *folder, char path[static OS_PROGRAM_MAX]);
bool os_process_is_root(void);

/* The bytes that a process has read from and written to storage, or 0 if they are unknown. This
 * leaves out what the page cache serves. Root may ask about any unprivileged process. */
uint64_t os_process_io_bytes(pid_t pid);
/* The same for all its reads and writes, including those of pipes and sockets. For a process that
 * hides its counters, this is an estimate from the number of times that it has had to wait. */
uint64_t os_process_moved_bytes(pid_t pid);
