# SPDX-License-Identifier: ISC
"""Detects mass changes, and rolls folders back. docs/internals/rollback.md explains the design."""
