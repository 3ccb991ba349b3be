# SPDX-License-Identifier: ISC
# A guest of one sector that changes its disk. "<N>" on its console fills MiB number N with pseudo-random data, and is
# answered with "=", or with "!" after an error. "<N." fills only the last 4 KiB of that MiB, and "<N+" fills the MiB
# in writes of 4 KiB. The guest switches off at the power button, unless "<!" has made it hang.
        .code16
        .set SERIAL, 0x3f8
        .set ACPI, 0x600
        .set BUFFER, 0x8000
        .set SECTORS, 64

        ljmp $0, $start
start:  xor %ax, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $0x7000, %sp
        cld
        mov $ACPI + 2, %dx              # report the power button
        mov $0x100, %ax
        out %ax, %dx

next:   call get
        cmp $'<', %al
        jne next
        xor %ebx, %ebx
digit:  call get
        cmp $'>', %al
        je write
        cmp $'.', %al
        je block
        cmp $'+', %al
        je append
        cmp $'!', %al
        je hang
        sub $'0', %al
        cmp $9, %al
        ja next
        movzbl %al, %eax
        imul $10, %ebx
        add %eax, %ebx
        jmp digit

hang:   mov $'=', %al
        mov $SERIAL, %dx
        out %al, %dx
1:      hlt
        jmp 1b

append: shl $11, %ebx
        mov $8, %ebp
        jmp 3f
block:  shl $11, %ebx
        add $2048 - 8, %ebx
        mov $8, %ebp
        jmp 3f
write:  shl $11, %ebx
        mov $SECTORS, %ebp
3:      mov %ebx, packet + 8
        mov %bp, packet + 2
1:      rdtsc
        mov $BUFFER, %di
        mov $SECTORS * 128, %cx
2:      imul $1664525, %eax
        add $1013904223, %eax
        stosl
        loop 2b
        mov $0x4300, %ax
        mov $packet, %si
        mov $0x80, %dl
        int $0x13
        mov $'!', %al
        jc answer
        add %ebp, packet + 8
        testw $2047, packet + 8
        jnz 1b
        mov $'=', %al
answer: mov $SERIAL, %dx
        out %al, %dx
        jmp next

idle:   sti
        hlt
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

off:    mov $ACPI + 4, %dx
        mov $0x2000, %ax
        out %ax, %dx
        jmp idle

packet: .word 16, SECTORS, BUFFER, 0
        .quad 0
        .org 510
        .word 0xaa55
