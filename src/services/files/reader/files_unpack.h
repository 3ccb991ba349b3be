// SPDX-License-Identifier: ISC
#pragma once

/* Unpacks standard input into the working folder, and returns an exit code. */
int files_unpack(void);
