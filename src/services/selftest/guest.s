# SPDX-License-Identifier: ISC
# A guest without an operating system. The self-test and the random tester (tests/system/owner/lib) control it through its
# serial console. It drives up to three disks with the write cache on and a NIC, all through legacy virtio. It
# answers pings, halts between requests, and switches off at the power button.
#
# A message in either direction is a number followed by a letter. The number is four bytes that have their top bit set,
# with seven bits in each. So a request that a move has cut in two is never carried out.
#
#   request  number                  answer
#   N        any                     n, with the same number
#   U                                u, with the number of writes since the boot
#   L        disk << 26 | sector     none; it selects the location for the requests below
#   S                                s, with the size of the disk in MiB, or 0 if there is no such disk
#   R                                r, with the stamp in the sector; e if the sector is not uniform, or unreadable
#   W        a stamp                 w, with the stamp, after the sector is written and flushed
#   F                                f, after 256 KiB of filler are written and flushed
#   H        offset << 16 | 2 bytes  none; it stores the bytes in the IPv4 packet to send, which begins as zeros
#   P                                none; it sends that packet. Each echo reply gives p, with its sequence number
#
# A stamped sector repeats the stamp in its first half, and has "Z" in its second half. At boot, the guest prints the
# stamp of BOOT_STAMP_SECTOR in hexadecimal, for a caller that can read the console but not write to it.
        .code16
        .set SERIAL, 0x3f8
        .set ACPI, 0x600
        .set DISKS, 3
        .set HEADER, 0x6800             # of a virtio request; its status byte follows
        .set STATUS, HEADER + 16
        .set SECTOR, 0x9000
        .set RINGS, 0x1000              # a segment. Each disk has 32 KiB, enough for a queue of 1,024
        .set FILLER, 0x4000             # a segment
        .set RECEIVE_RING, 0x2800       # segments, for queues of 256
        .set SEND_RING, 0x3000
        .set AVAILABLE, 0x1002          # where such a ring counts the buffers that were offered, and used
        .set USED, 0x2002
        .set NET_HEADER, 10             # precedes each frame
        .set FRAME_MAX, 1514
        .set INCOMING, 0xa000           # Ethernet frames
        .set OUTGOING, 0xb000
        .set IP, 14                     # offsets in a frame
        .set ICMP, IP + 20
        .set BOOT_STAMP_SECTOR, 2048
        .set READ, 0
        .set WRITE, 1
        .set FLUSH, 4

        .macro set_register offset, value, via
        lea \offset(%bp), %dx
        mov $\value, \via
        out \via, %dx
        .endm

        .macro on letter, label
        cmp $\letter, %al
        je \label
        .endm

        ljmp $0, $start
start:  xor %ax, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $0x6000, %sp
        cld
        mov $0x0203, %ax                # load the next three sectors
        mov $2, %cx
        xor %dh, %dh
        mov $0x7e00, %bx
        int $0x13
        cli

        mov $RINGS, %bx
1:      mov %bx, %es
        cmp $FILLER, %bx
        cmc
        sbb %eax, %eax
        and $0x78787878, %eax
        xor %di, %di
        mov $0x4000, %cx
        rep stosl
        add $0x1000, %bx
        cmp $FILLER + 0x4000, %bx
        jb 1b
        push %ds
        pop %es

        xor %ebx, %ebx
1:      call set_up_disk
        add $2, %bx
        cmp $2 * DISKS, %bx
        jb 1b
        call set_up_card

        movl $interrupt, 4 * 0x72       # PCI devices use the lines 10 and 11
        movl $interrupt, 4 * 0x73
        mov $0b11101010, %al            # the timer, the second controller and the serial port
        out %al, $0x21
        mov $0b11110011, %al
        out %al, $0xa1
        mov $ACPI + 2, %dx              # report the power button
        mov $0x100, %ax
        out %ax, %dx
        mov $SERIAL + 1, %dx            # a character that arrives ends hlt
        mov $1, %al
        out %al, %dx

        call print_stamp
        mov $prompt, %si                # ppn prove waits for this
1:      lodsb
        call put
        cmp $prompt_end, %si
        jb 1b
        jmp serve

# %bx is twice the number of the disk, here and below. Disks are the functions of PCI device 1.
set_up_disk:
        mov %ebx, %eax
        shl $7, %eax
        or $0x80000810, %eax
        mov $0xcf8, %dx
        out %eax, %dx
        mov $0xcfc, %dx
        in %dx, %ax
        cmp $0xffff, %ax
        je 1f
        and $~3, %ax
        mov %ax, ports(%bx)
        mov %ax, %bp
        set_register 18, 0, %al         # reset
        set_register 18, 3, %al
        set_register 4, 1<<9, %eax      # the driver flushes, so writes may be cached
        lea 8(%bp), %dx                 # the page of the ring
        lea RINGS >> 8(, %ebx, 4), %eax
        out %eax, %dx
        set_register 18, 7, %al
1:      ret

interrupt:
        pusha
        mov $ports, %si
1:      lodsw
        test %ax, %ax
        jz 2f
        add $19, %ax                    # reading this register lowers the line
        mov %ax, %dx
        in %dx, %al
2:      cmp $card + 2, %si
        jb 1b
        mov $0x20, %al
        out %al, $0xa0
        out %al, $0x20
        popa
        iret

prompt: .ascii "\nguest login: "
prompt_end:
ports:  .fill DISKS, 2, 0
card:   .word 0
number: .long 0
writes: .long 0
sector: .long 0
disk:   .word 0
        .org 510
        .word 0xaa55

serve:  call get
        test %al, %al
        jns 1f
        shll $7, number
        and $0x7f, %al
        or %al, number
        andl $0x0fffffff, number
        jmp serve
1:      mov number, %ecx
        mov disk, %bx
        mov ports(%bx), %bp
        on 'N', echo
        on 'U', count
        on 'L', locate
        on 'S', size
        on 'R', read
        on 'W', write
        on 'F', fill
        on 'H', store
        on 'P', send
        jmp serve

echo:   mov $'n', %bl
        jmp answer

count:  mov writes, %ecx
        mov $'u', %bl
        jmp answer

locate: mov %ecx, %eax
        and $(1 << 26) - 1, %eax
        mov %eax, sector
        shr $26, %ecx
        add %cx, %cx
        mov %cx, disk
        jmp serve

size:   xor %ecx, %ecx
        test %bp, %bp
        jz 1f
        lea 20(%bp), %dx
        in %dx, %eax
        shr $11, %eax
        mov %eax, %ecx
1:      mov $'s', %bl
        jmp answer

read:   mov $READ, %al
        call transfer_sector
        jne error
        mov $SECTOR, %di
        mov (%di), %eax
        mov $64, %cx
        repe scasl
        jne error
        mov %eax, %ecx
        mov $'r', %bl
        jmp answer

write:  incl writes
        mov %ecx, %eax
        mov $SECTOR, %di
        mov $64, %cx
        rep stosl
        mov $'Z', %al
        mov $256, %cx
        rep stosb
        mov $WRITE, %al
        call transfer_sector
        jne error
        call flush
        jne error
        mov number, %ecx
        mov $'w', %bl
        jmp answer

fill:   mov $WRITE, %al
        mov $FILLER << 4, %esi
        mov $256 << 10, %ecx
        call transfer
        jne error
        call flush
        jne error
        mov $'f', %bl
        jmp answer

store:  mov %ecx, %ebx
        shr $16, %ebx
        mov %cx, OUTGOING + IP(%bx)
        jmp serve

send:   mov $OUTGOING, %si
        call transmit
        jmp serve

error:  mov $'e', %bl
answer: call say
        jmp serve

# Sends %ecx and the letter %bl.
say:    shl $4, %ecx
        mov $4, %si
1:      rol $7, %ecx
        mov %cl, %al
        or $0x80, %al
        call put
        dec %si
        jnz 1b
        mov %bl, %al
        jmp put

print_stamp:
        xor %bx, %bx
        mov ports, %bp
        test %bp, %bp
        jz 3f
        movw $BOOT_STAMP_SECTOR, sector
        mov $READ, %al
        call transfer_sector
        movw $0, sector
        mov SECTOR, %ecx
        mov $8, %si
1:      rol $4, %ecx
        mov %cl, %al
        and $0xf, %al
        add $'0', %al
        cmp $'9', %al
        jbe 2f
        add $'A' - '9' - 1, %al
2:      call put
        dec %si
        jnz 1b
3:      ret

flush:  mov $FLUSH, %al
        xor %ecx, %ecx
        jmp transfer
transfer_sector:
        mov $SECTOR, %esi
        mov $512, %ecx
# Makes the request %al for %ecx bytes at the address %esi, and waits. The zero flag means success.
transfer:
        movzbl %al, %eax
        mov %eax, HEADER
        mov sector, %edx
        mov %edx, HEADER + 8
        movl $0, HEADER + 12
        movb $0xff, STATUS
        imul $0x400, %bx, %dx
        add $RINGS, %dx
        mov %dx, %fs

        movl $HEADER, %fs:0             # three descriptors: address, length, and flags with the next one's index
        movl $16, %fs:8
        movl $0x10001, %fs:12
        mov %esi, %fs:16
        mov %ecx, %fs:24
        movl $0x20001, %fs:28
        movl $STATUS, %fs:32
        movl $1, %fs:40
        movl $2, %fs:44
        cmp $READ, %al
        jne 1f
        orb $2, %fs:28
1:      cmp $FLUSH, %al
        jne 1f
        movw $2, %fs:14

1:      lea 12(%bp), %dx                # the length of the queue gives the address of its rings
        in %dx, %ax
        imul $16, %ax, %si
        incw %fs:2(%si)
        set_register 16, 0, %ax         # notify
1:      mov %fs:0x1002(%si), %ax
        cmp %fs:2(%si), %ax
        je 2f
        sti
        hlt
        cli
        jmp 1b
2:      cmpb $0, STATUS
        ret

# The NIC is PCI device 5. Each of its queues uses one buffer.
set_up_card:
        mov $0x80002800, %eax
        call read_pci
        cmp $0x10001af4, %eax           # virtio-net
        jne 1f
        mov $0x80002810, %eax
        call read_pci
        and $~3, %ax
        mov %ax, card
        mov %ax, %bp
        set_register 18, 0, %al         # reset
        set_register 18, 3, %al
        set_register 4, 0, %eax         # no features
        set_register 14, 0, %ax
        set_register 8, RECEIVE_RING>>8, %eax
        set_register 14, 1, %ax
        set_register 8, SEND_RING>>8, %eax
        set_register 18, 7, %al

        mov $OUTGOING - NET_HEADER, %di
        mov $NET_HEADER + FRAME_MAX, %cx
        xor %al, %al
        rep stosb
        movl $0x4e505002, OUTGOING      # to VM_TAP_MAC
        movw $0x0100, OUTGOING + 4
        lea 20(%bp), %dx                # from the NIC's own address
        in %dx, %eax
        mov %eax, OUTGOING + 6
        add $4, %dx
        in %dx, %ax
        mov %ax, OUTGOING + 10
        movw $0x0008, OUTGOING + 12     # IPv4

        push $RECEIVE_RING
        pop %fs
        movl $INCOMING - NET_HEADER, %fs:0
        movl $NET_HEADER + FRAME_MAX, %fs:8
        movw $2, %fs:12                 # the NIC writes it
        jmp listen
1:      ret

read_pci:
        mov $0xcf8, %dx
        out %eax, %dx
        mov $0xcfc, %dx
        in %dx, %eax
        ret

# Handles the frame that has arrived, if there is one.
receive:
        mov card, %bp
        test %bp, %bp
        jz 1f
        push $RECEIVE_RING
        pop %fs
        mov %fs:USED, %ax
        cmp %fs:AVAILABLE, %ax
        je 2f
1:      ret
2:      cmpw $0x0008, INCOMING + 12
        jne listen
        cmpb $1, INCOMING + IP + 9      # ICMP
        jne listen
        cmpb $8, INCOMING + ICMP
        je echo_request
        cmpb $0, INCOMING + ICMP
        jne listen
        movzwl INCOMING + ICMP + 6, %ecx
        xchg %cl, %ch
        mov $'p', %bl
        call say
        jmp listen

echo_request:
        mov $OUTGOING, %si
        mov $INCOMING, %di
        mov $12, %cx
        rep movsb
        mov INCOMING + IP + 12, %eax
        xchg %eax, INCOMING + IP + 16
        mov %eax, INCOMING + IP + 12
        movb $0, INCOMING + ICMP
        addw $8, INCOMING + ICMP + 2    # the checksum makes up for the new type
        adcw $0, INCOMING + ICMP + 2
        mov $INCOMING, %si
        call transmit
listen: push $RECEIVE_RING
        pop %fs
        incw %fs:AVAILABLE
        set_register 16, 0, %ax         # notify
        ret

# Sends the frame at %si, and waits until the NIC has sent it.
transmit:
        mov card, %bp
        test %bp, %bp
        jz 2f
        push $SEND_RING
        pop %fs
        mov IP + 2(%si), %ax
        xchg %al, %ah
        add $NET_HEADER + IP, %ax
        mov %ax, %fs:8
        sub $NET_HEADER, %si
        movw $0, (%si)                  # no offloads
        mov %si, %fs:0
        incw %fs:AVAILABLE
        set_register 16, 1, %ax
1:      mov %fs:USED, %ax
        cmp %fs:AVAILABLE, %ax
        je 2f
        sti
        hlt
        cli
        jmp 1b
2:      ret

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
        cli
get:    call receive
        mov $ACPI, %dx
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
        .org 4 * 512
