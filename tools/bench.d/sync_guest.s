# SPDX-License-Identifier: ISC
# A guest of one sector that times its disk. An emulated Linux needs milliseconds for a request, and the BIOS polls, so
# this one drives legacy virtio itself. For each "w" on its console it writes and flushes 25 blocks of 4 KiB. It answers
# with "=" and six hexadecimal digits for each, in ticks of the ACPI timer, and then a newline.
        .code16
        .set COUNT, 25
        .set SERIAL, 0x3f8
        .set TIMER, 0x608
        .set DESCRIPTORS, 0x8000
        .set AVAILABLE, 0x9000
        .set USED, 0xa000
        .set WRITE, 0xb000
        .set STATUS, 0xb010
        .set TIMES, 0xb020

.macro put port, value, register=%al
        lea \port, %dx
        mov $\value, \register
        out \register, %dx
.endm

        ljmp $0, $start
start:  cli
        cld
        xor %ax, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $0x7000, %sp
        mov $DESCRIPTORS, %di
        mov $chains, %si
        mov $5 * 16, %cx
        rep movsb
        mov $TIMES - DESCRIPTORS, %cx
        rep stosb
        incb WRITE
        put 0xcf8, 0x80000810, %eax     # %bp gets the ports of the disk in slot 1
        mov $0xcfc, %dx
        in %dx, %ax
        and $0xfffc, %ax
        mov %ax, %bp
        put 18(%bp), 0                  # reset
        put 18(%bp), 3
        put 4(%bp), 0x200, %eax         # accept a write cache
        put 8(%bp), DESCRIPTORS/4096, %eax
        put 18(%bp), 7
        movl $done, 0x72 * 4            # the disk has the interrupt 10 or 11
        movl $done, 0x73 * 4
        put 0xa1, 0xf3
        put 0x21, 0xea
        put SERIAL+1, 1

idle:   sti
        hlt
        cli
        mov $SERIAL + 5, %dx
        in %dx, %al
        test $1, %al
        jz idle
        mov $SERIAL, %dx
        in %dx, %al
        cmp $'w', %al
        jne idle
        movw $4096, WRITE + 8
        mov $TIMES, %di
1:      mov $TIMER, %dx
        in %dx, %eax
        mov %eax, %esi
        xor %ax, %ax
        call submit
        mov $3, %ax
        call submit
        mov $TIMER, %dx
        in %dx, %eax
        sub %esi, %eax
        stosl
        addw $8, WRITE + 8
        cmp $TIMES + 4 * COUNT, %di
        jb 1b

2:      sub $4, %di
        mov $'=', %al
        call print
        mov $20, %cl
3:      mov (%di), %ebx
        shr %cl, %ebx
        and $15, %bx
        mov digits(%bx), %al
        call print
        sub $4, %cl
        jns 3b
        cmp $TIMES, %di
        ja 2b
end:    mov $10, %al
        call print
        jmp idle

# Runs the request that begins with the descriptor %ax. An error leaves the answer empty.
submit: movzbw AVAILABLE + 2, %bx
        add %bx, %bx
        mov %ax, AVAILABLE + 4(%bx)
        incw AVAILABLE + 2
        put 16(%bp), 0, %ax
1:      sti
        hlt
        cli
        mov USED + 2, %ax
        cmp AVAILABLE + 2, %ax
        jne 1b
        cmpb $0, STATUS
        jne end
        ret

done:   lea 19(%bp), %dx
        in %dx, %al
        put 0xa0, 0x20
        out %al, $0x20
        iret

print:  mov %al, %ah
        mov $SERIAL + 5, %dx
1:      in %dx, %al
        test $0x20, %al
        jz 1b
        mov %ah, %al
        mov $SERIAL, %dx
        out %al, %dx
        ret

digits: .ascii "0123456789abcdef"
flush:  .long 4, 0, 0, 0
# Each has an address of 64 bits, a length, and then the next descriptor and the flags.
chains: .long WRITE, 0, 16, 0x10001
        .long 0x7000, 0, 4096, 0x20001
        .long STATUS, 0, 1, 2
        .long flush, 0, 16, 0x40001
        .long STATUS, 0, 1, 2
        .org 510
        .word 0xaa55
