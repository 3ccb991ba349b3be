# SPDX-License-Identifier: ISC
"""The time that a laptop's hard disk with a cache would need for the requests that slow_disk.py has logged.

slow_disk.py charges every write the same. That overstates a write close to the previous one, and a stream of writes.
This disk has a position and an angle, reads ahead, and writes its cache out in the quickest order that it sees."""

import math
from collections import deque
from collections.abc import Iterable

from slow_disk import BYTES_PER_S, FLUSH, READ, WRITE

TURN_S = 60 / 5400
TRACK_BYTES = BYTES_PER_S * TURN_S
SEEK_MIN_S, SEEK_MAX_S = 0.0015, 0.0215  # 12 ms between two random tracks
REPLY_S = 0.0003  # from the end of a flush to the next request; the platter turns meanwhile
WRITE_CACHE_BYTES = 16 << 20
SEGMENTS, SEGMENT_BYTES = 4, 4 << 20  # of the read cache


class CachedDisk:
    def __init__(self, size_bytes: int) -> None:
        self.size_bytes = size_bytes
        self.now_s = 0.0
        self.head = 0
        self.dirty: list[range] = []
        self.segments: deque[range] = deque(maxlen=SEGMENTS)

    def access_s(self, offset: int) -> float:
        """The sectors form one spiral, so a sector passes at offset / BYTES_PER_S, and after every further turn."""
        distance = abs(offset - self.head)
        seek_s = 0.0
        if distance >= TRACK_BYTES:
            seek_s = SEEK_MIN_S + (SEEK_MAX_S - SEEK_MIN_S) * math.sqrt(distance / self.size_bytes)

        rounding_s = 1e-8  # must not cost the next sector a whole turn
        return seek_s + (offset / BYTES_PER_S - self.now_s - seek_s + rounding_s) % TURN_S - rounding_s

    def transfer(self, extent: range) -> None:
        self.now_s += self.access_s(extent.start) + len(extent) / BYTES_PER_S
        self.head = extent.stop

    def write_back(self) -> None:
        extents: list[range] = []
        for extent in sorted(self.dirty, key=lambda each: each.start):
            if extents and extent.start <= extents[-1].stop:
                extents[-1] = range(extents[-1].start, max(extent.stop, extents[-1].stop))
            else:
                extents.append(extent)
        self.dirty.clear()

        while extents:
            nearest = min(extents, key=lambda each: self.access_s(each.start))
            extents.remove(nearest)
            self.transfer(nearest)

    def write(self, extent: range) -> None:
        self.dirty.append(extent)
        if sum(map(len, self.dirty)) >= WRITE_CACHE_BYTES:
            self.write_back()

    def read(self, extent: range) -> None:
        if any(extent.start in segment and extent.stop <= segment.stop for segment in self.segments):
            return

        # Reading ahead covers a gap, so requests that arrive out of order cost nothing extra.
        start = extent.start
        for segment in sorted(self.segments, key=lambda each: -each.stop):
            if segment.start <= extent.start < segment.stop + TRACK_BYTES and extent.stop > segment.stop:
                self.segments.remove(segment)
                start, extent = segment.start, range(segment.stop, extent.stop)
                break

        self.transfer(extent)
        self.segments.append(range(max(start, extent.stop - SEGMENT_BYTES), extent.stop))


def busy_s(requests: Iterable[tuple[int, int, int]], size_bytes: int) -> float:
    """Each request consists of its command, offset and size."""
    disk = CachedDisk(size_bytes)
    for command, offset, size in requests:
        if command == READ:
            disk.read(range(offset, offset + size))
        elif command == WRITE:
            disk.write(range(offset, offset + size))
        elif command == FLUSH and disk.dirty:
            disk.write_back()
            disk.now_s += REPLY_S

    disk.write_back()
    return disk.now_s
