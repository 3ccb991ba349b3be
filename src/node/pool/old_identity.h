// SPDX-License-Identifier: ISC
#pragma once

/* Followed by a number, this names a folder in the state directory. It has the keys and the store
 * that the machine had before it joined again. */
#define NODE_OLD_IDENTITY "old-identity-"
