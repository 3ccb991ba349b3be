// SPDX-License-Identifier: ISC
/* A library of which only the soname matters. */
const int sample = 1;
