// SPDX-License-Identifier: ISC
#pragma once

enum { NOTES_MAX = 8192 }; /* the limit for each VM or machine, in bytes of UTF-8 */
