# SPDX-License-Identifier: ISC
"""The change log: who created, changed, renamed or deleted a file, and when."""
