# SPDX-License-Identifier: ISC
"""Files that come from outside: from a NAS or a USB disk (begin with jobs.py), and from a backup (restore.py)."""
