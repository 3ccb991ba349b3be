# SPDX-License-Identifier: ISC
# A guest of one sector, for a BIOS. It reads and writes its own disk when its serial console asks, and switches off
# with a "~" at the power button. The BIOS does not accept a write cache from QEMU, so an answered write is on the disk.
#
# request  "<", a digit or "-", 8 characters, ">"    the digit names the slot that gets the 8 characters
# answer   "[", those 8 characters, the last 8 bytes of each slot, "]"; "!" stands for an error of the disk
#
# With the symbol DATA_DISK, the odd slots are on the second disk, and reading them gives "!" until there is one.
# With the symbol BUSY it also writes so many times behind its slots, at each tick of the timer.
# A request whose 8 characters begin with "." suspends that until the next request.
        .code16
        .set SLOTS, 6
        .set STRIDE, 24 * 1024 + 129    # in sectors: each slot has a cluster and a piece of a backup to itself
        .set SERIAL, 0x3f8
        .set ACPI, 0x600
        .set REQUEST, 0x7e00
        .set SECTOR, 0x8000

        ljmp $0, $start
start:  xor %ax, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $0x7c00, %sp
        cld
        mov $ACPI + 2, %dx              # report the power button
        mov $0x100, %ax
        out %ax, %dx
        mov $SERIAL + 1, %dx            # a character that arrives ends hlt
        mov $1, %al
        out %al, %dx
        in $0x21, %al
        and $0xef, %al
        out %al, $0x21

begin:  mov $REQUEST, %di
next:   call get
        cmp $'<', %al
        je begin
        cmp $'>', %al
        je serve
        stosb
        cmp $REQUEST + 9, %di
        jbe next
        jmp begin

serve:  cmp $REQUEST + 9, %di
        jne begin
        movzbw REQUEST, %bp
        sub $'0', %bp
        js answer
        mov $SECTOR, %di                # the whole sector repeats the marker
        mov $64, %bx
1:      mov $REQUEST + 1, %si
        mov $8, %cx
        rep movsb
        dec %bx
        jnz 1b
        mov $0x4300, %ax
        call disk
answer: mov $'[', %al
        call put
        mov $REQUEST + 1, %si
        call put8
        xor %bp, %bp
1:      mov $0x4200, %ax
        call disk
        mov $SECTOR + 504, %si
        call put8
        inc %bp
        cmp $SLOTS, %bp
        jb 1b
        mov $']', %al
        call put
        jmp begin

# Reads or writes, as %ax says, the slot %bp.
disk:   lea 1(%bp), %bx
        movzwl %bx, %ebx
        imul $STRIDE, %ebx
        mov %ebx, packet + 8
        movw $1, packet + 2
        mov $packet, %si
        .ifdef DATA_DISK
        mov %bp, %dx
        and $1, %dl
        or $0x80, %dl
        .else
        mov $0x80, %dl
        .endif
        int $0x13
        mov $'!', %al
        jc put
        ret

put8:   mov $8, %cx
1:      lodsb
        call put
        loop 1b
        ret

put:    mov %al, %ah
        mov $SERIAL + 5, %dx
1:      in %dx, %al
        test $0x20, %al
        jz 1b
        mov %ah, %al
        mov $SERIAL, %dx
        out %al, %dx
        ret

idle:   sti
        hlt
        .ifdef BUSY
        cmpb $'.', REQUEST + 1
        je get
        mov $BUSY, %cx
        mov $SLOTS, %bp
1:      mov $0x4300, %ax
        call disk
        loop 1b
        .endif
get:    mov $ACPI, %dx
        in %dx, %ax
        test $0x100, %ax
        jnz off
        mov $SERIAL + 5, %dx
        in %dx, %al
        test $1, %al
        jz idle
        mov $SERIAL, %dx
        in %dx, %al
        ret

off:    mov $'~', %al
        call put
        mov $ACPI + 4, %dx
        mov $0x2000, %ax
        out %ax, %dx
        jmp idle

packet: .word 16, 1, SECTOR, 0
        .quad 0
        .org 510
        .word 0xaa55
