// SPDX-License-Identifier: ISC
#pragma once

#include "vm/job/vm_img.h"
