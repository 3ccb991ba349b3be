# SPDX-License-Identifier: ISC
# shellcheck shell=bash
# For tests that make backups.
command -v restic >/dev/null || { echo "skipped: needs restic"; exit 77; }
