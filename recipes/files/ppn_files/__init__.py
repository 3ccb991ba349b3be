# SPDX-License-Identifier: ISC
"""The program `files`, which keeps the shared folders in their VM. See docs/internals/folders.md."""
