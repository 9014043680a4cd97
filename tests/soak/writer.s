# A boot sector for migrations.py. Round N reads N - 1 from sector 1, and writes N to the sectors 1 and N + 1.
# It then sends "." to QEMU's debug port. After a failed request or a stale read it sends "!", and stops.
        .code16
        .globl _start
        .set BUFFER, 0x8000
        .set PACKET, 0x9000             # apart from the code, which QEMU would translate again after each change
        .set ROUND, 0x9010

        .macro transfer function, sector
        movl $0x10010, PACKET           # 16 bytes, one sector
        movl $BUFFER, PACKET + 4
        movl \sector, PACKET + 8
        movl $0, PACKET + 12
        mov $PACKET, %si
        mov $\function << 8, %ax
        mov $0x80, %dl
        int $0x13
        jc failed
        .endm

_start: xor %eax, %eax
        mov %ax, %ds
        mov %ax, %es
        mov %eax, ROUND
        cld
round:  movl $-1, BUFFER
        transfer 0x42, $1
        mov ROUND, %eax
        cmp BUFFER, %eax
        jne failed
        inc %eax
        mov %eax, ROUND
        mov $BUFFER, %di
        mov $128, %cx
        rep stosl
        inc %eax
        transfer 0x43, %eax
        transfer 0x43, $1
        mov $'.', %al
        out %al, $0xe9
        jmp round
failed: mov $'!', %al
        out %al, $0xe9
        cli
        hlt

        .org 510
        .word 0xaa55
