# SPDX-License-Identifier: ISC
"""The time of the lab. Days pass for the machines, their commands and the history at one moment (lib/clock.sh)."""
import time

DAY_S = 86400
ahead_s = 0


def now():
    return time.time() + ahead_s


def pass_days(folder, days):
    global ahead_s
    ahead_s += days * DAY_S
    (folder / "clocks/new").write_text(f"{ahead_s}\n")
    (folder / "clocks/new").replace(folder / "clocks/passed")


def environment(folder, node):
    """For a command on this machine. Only runs with the feature "office" have such clocks."""
    library = folder / "clocks/clock.so"
    shifted = {"LD_PRELOAD": str(library), "PPN_CLOCKS": str(folder / "clocks/wall"), "PPN_LAB_NODE": node}
    return shifted if library.exists() else {}
