// SPDX-License-Identifier: ISC
// A laptop's adapter and battery for QEMU, which has neither. Linux's own ACPI drivers read them.
// Their state is in four bytes of QEMU's pc-testdev, which tests/lib/laptop.sh sets. Zeros mean a new and full battery on mains.
DefinitionBlock ("", "SSDT", 2, "PPN", "BATTERY", 1)
{
    Scope (\_SB)
    {
        OperationRegion (TEST, SystemIO, 0xE0, 4)
        Field (TEST, ByteAcc, NoLock, Preserve)
        {
            CUT_, 8, // mains has failed
            USED, 8, // percent of the charge
            LEFT, 8, // minutes
            WORN, 8  // percent of the capacity that it was designed for
        }

        Device (ADP1)
        {
            Name (_HID, "ACPI0003")
            Name (_PCL, Package () { \_SB })
            Method (_PSR) { Return (!CUT_ & 1) }
        }

        Device (BAT0)
        {
            Name (_HID, EisaId ("PNP0C0A"))
            Name (_PCL, Package () { \_SB })
            Name (TOLD, 0) // the wear that Linux knows
            Name (INFO, Package () { 0, 50000, 50000, 1, 11100, 0, 0, 1, 1, "Lab battery", "BATTERY-SERIAL", "LION", "PPN" })
            Name (STAT, Package () { 0, 0, 0, 11100 })
            Method (_STA) { Return (0x1F) }
            Method (FULL) { Return (500 * (100 - WORN)) } // in mWh

            Method (_BIF)
            {
                TOLD = WORN
                INFO[2] = FULL ()
                Return (INFO)
            }

            Method (_BST)
            {
                If (TOLD != WORN) { Notify (BAT0, 0x81) }
                Local0 = FULL () * (100 - USED) / 100
                STAT[0] = 0
                STAT[1] = 0
                STAT[2] = Local0
                If (CUT_)
                {
                    Local1 = LEFT
                    If (!Local1) { Local1 = 240 }
                    STAT[0] = 1 // it discharges
                    STAT[1] = Local0 * 60 / Local1
                }
                Return (STAT)
            }
        }
    }
}
