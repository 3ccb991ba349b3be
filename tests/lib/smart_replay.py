"""smart_replay.py good|dying|sectors|asleep|virtual: the answers of an ATA disk, in the form that
`smartctl -` reads from its standard input in place of a device."""

import struct
import sys

state = sys.argv[1]


def answer(command, result="0", data=None):
    print(f"REPORT-IOCTL: Device=/dev/test Command={command}")
    print(f"REPORT-IOCTL: Device=/dev/test Command={command} returned {result}")
    if data is not None:
        data[511] = -sum(data) % 256
        print(f"===== [{command}] DATA START (BASE-16) =====")
        for at in range(0, 512, 16):
            print(f"{at:03}-{at + 15:03}: {data[at:at + 16].hex(' ')}")
        print(f"===== [{command}] DATA END (512 Bytes) =====")


def identity():
    data = bytearray(512)
    model = b"Old\r\nBcc: x@example.org".ljust(40)
    data[54:94:2], data[55:94:2] = model[1::2], model[0::2]
    smart = int(state != "virtual")
    for word, value in {49: 0x200, 61: 0x100, 80: 0x1f0, 82: smart, 83: 0x4000, 85: smart, 87: 0x4000}.items():
        struct.pack_into("<H", data, 2 * word, value)
    return data


def table(row):
    return bytearray((b"\x10\x00" + row).ljust(512, b"\0"))


answer("CHECK POWER MODE", "-1 errno=5" if state == "asleep" else "0")
answer("IDENTIFY DEVICE", data=identity())
if state != "virtual":
    pending = 8 if state == "sectors" else 0
    answer("SMART READ ATTRIBUTE VALUES", data=table(struct.pack("<BHBBI", 197, 0x32, 100, 100, pending)))
    answer("SMART READ ATTRIBUTE THRESHOLDS", data=table(bytes([197, 0])))
    answer("SMART STATUS CHECK", "1" if state == "dying" else "0")
