// SPDX-License-Identifier: ISC
#pragma once

/* From here on the process can compute, start threads, and use the descriptors that it has. It can
 * open no file and no socket, start no program, and signal no other process. If the kernel cannot
 * enforce that, the process prints an error and exits.
 *
 * This is a seccomp filter, because that needs no privilege and also works in containers, which
 * often have neither Landlock nor user namespaces. */
void unpack_confine(void);
/* The same, but it may also accept connections on its listeners, and receive descriptors. */
void unpack_confine_server(void);
