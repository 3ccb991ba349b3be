# SPDX-License-Identifier: ISC
# A guest of one sector, for a BIOS. It prints "[", the first 8 bytes of its second disk or "!", and "]". SeaBIOS has a
# driver for USB disks, but looks for them only as it starts, so a character on the serial console resets the machine.
        .code16
        .set SERIAL, 0x3f8
        .set SECTOR, 0x8000

        ljmp $0, $start
start:  xor %ax, %ax
        mov %ax, %ds
        mov %ax, %ss
        mov $0x7c00, %sp
        cld
        mov $'[', %al
        call put
        mov $0x4200, %ax
        mov $packet, %si
        mov $0x81, %dl
        int $0x13
        mov $8, %cx
        mov $SECTOR, %si
        jnc 1f
        mov $1, %cx
        movb $'!', (%si)
1:      lodsb
        call put
        loop 1b
        mov $']', %al
        call put
        mov $'\n', %al
        call put

idle:   sti
        hlt                             # the timer ends it
        mov $SERIAL + 5, %dx
        in %dx, %al
        test $1, %al
        jz idle
        mov $0xcf9, %dx
        mov $6, %al
        out %al, %dx
        jmp idle

put:    mov %al, %ah
        mov $SERIAL + 5, %dx
1:      in %dx, %al
        test $0x20, %al
        jz 1b
        mov %ah, %al
        mov $SERIAL, %dx
        out %al, %dx
        ret

packet: .word 16, 1, SECTOR, 0
        .quad 0
        .org 510
        .word 0xaa55
