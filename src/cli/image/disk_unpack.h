// SPDX-License-Identifier: ISC
#pragma once

#include "cli/image/disk_work.h"

/* Unpacks one layer of work->file into temporary files, and sets work->file to the disk in them. */
bool disk_unpack(struct disk_work *work, enum disk_kind packing);
