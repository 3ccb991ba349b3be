# SPDX-License-Identifier: ISC
# What QEMU runs while a container plays its guest: one sector, for a BIOS. It writes each line from its serial console
# to the virtio port org.ppn.ready.0. It prints "+" when it listens and "~" at the power button, and switches off at a "~".
        .code16
        .set SERIAL, 0x3f8
        .set ACPI, 0x600
        .set PCI, 0x80002000            # virtio-serial in PCI slot 4; %bp has the ports of its legacy interface
        .set CONTROL, 0x8000            # queue 3, of 32 descriptors
        .set OUTPUT, 0xa000             # queue 5, of 128 descriptors, belongs to port 1
        .set LINE, 0xc000

        .macro set register, value, size
        lea \register(%bp), %dx
        mov $\value, \size
        out \size, %dx
        .endm

# Offers descriptor 0, and waits until the device has used it.
        .macro send queue, ring, descriptors
        incw \ring + 16 * \descriptors + 2
        set 16, \queue, %ax
        mov \ring + 16 * \descriptors + 2, %ax
1:      cmp \ring + 0x1002, %ax
        jne 1b
        .endm

        ljmp $0, $start
start:  xor %ax, %ax
        mov %ax, %ds
        mov %ax, %es
        mov %ax, %ss
        mov $0x7c00, %sp
        cld
        mov $0x42, %ah                  # empty sectors clear the queues, and the node sees a boot loader at work
        mov $packet, %si
        int $0x13
        mov $0x4300, %ax                # without a write, the node takes a container that starts slowly for a hang
        int $0x13
        mov $0xcf8, %bp
        set 0, PCI + 4, %eax
        set 4, 7, %ax                   # command: it may access the memory
        set 0, PCI + 16, %eax           # its first base address
        lea 4(%bp), %dx
        in %dx, %ax
        and $0xfffc, %ax
        mov %ax, %bp
        set 18, 3, %al                  # status: it has a driver
        set 4, 2, %eax                  # features: several ports
        set 14, 3, %ax
        set 8, CONTROL >> 12, %eax
        set 14, 5, %ax
        set 8, OUTPUT >> 12, %eax
        set 18, 7, %al                  # status: the driver is ready
        movw $opened, CONTROL
        movw $8, CONTROL + 8
        movw $LINE, OUTPUT
        mov $ACPI + 2, %dx              # report the power button
        mov $0x100, %ax
        out %ax, %dx
        mov $SERIAL + 1, %dx            # a character that arrives ends hlt
        mov $1, %al
        out %al, %dx
        in $0x21, %al
        and $0xef, %al
        out %al, $0x21
        mov $LINE, %di
        mov $'+', %al

put:    mov $SERIAL, %dx
        out %al, %dx
idle:   sti
        hlt
next:   mov $ACPI, %dx
        in %dx, %ax
        out %ax, %dx                    # clears what it has read
        test $0x100, %ax
        mov $'~', %al
        jnz put
        mov $SERIAL + 5, %dx
        in %dx, %al
        test $1, %al
        jz idle
        mov $SERIAL, %dx
        in %dx, %al
        cmp $'~', %al
        je off
        stosb
        cmp $'\n', %al
        jne next
        sub $LINE, %di
        mov %di, OUTPUT + 8
        send 5, OUTPUT, 128
        send 3, CONTROL, 32             # the node reads the port after this event
        mov $LINE, %di
        jmp next

off:    mov $ACPI + 4, %dx
        mov $0x2000, %ax
        out %ax, %dx
        jmp idle

opened: .long 1                         # port 1, VIRTIO_CONSOLE_PORT_OPEN
        .word 6, 1
packet: .word 16, 64, CONTROL, 0
        .quad 1
        .org 510
        .word 0xaa55
