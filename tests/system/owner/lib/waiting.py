# SPDX-License-Identifier: ISC
"""How a check waits for the pool, and how it fails."""
import time


class Failure(Exception):
    pass


class NotYet(Exception):
    pass


class Timeout:
    seconds = 600  # Only a run that fails waits this long.


def until(attempt):
    """Repeats the attempt while it raises NotYet, and returns its result."""
    end, pause_s = time.monotonic() + Timeout.seconds, 0.1
    while True:
        try:
            return attempt()
        except NotYet as reason:
            if time.monotonic() > end:
                raise Failure(f"after {Timeout.seconds} s: {reason}") from None
        time.sleep(pause_s)
        pause_s = min(pause_s * 1.4, 1)


def need(condition, reason):
    if not condition:
        raise NotYet(reason)
