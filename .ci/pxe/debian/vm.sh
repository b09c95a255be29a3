#!/bin/sh
# vm.sh DIR N: like ../vm.sh, but with a real disk, and enough memory for Debian's installer.
d=$1 n=$2 boot=order=c
[ "$(cat "$d/boot.$n" 2>/dev/null)" != pxe ] || boot=order=c,once=n
rm -f "$d/boot.$n"
echo $$ >"$d/vm.$n.pid"
exec qemu-system-x86_64 -accel "${ACCEL:-tcg}" -m 2048 -smp 1 -display none -machine graphics=off -boot $boot \
	-monitor "unix:$d/mon.$n,server=on,wait=off" \
	-chardev "socket,id=con,host=127.0.4.$n,port=9004,reconnect=1,logfile=$d/log/console.$n" -serial chardev:con \
	-serial "file:$d/log/syslog.$n" -device virtio-rng-pci,addr=8 \
	-drive "file=$d/drive.$n,format=raw,if=virtio,cache=unsafe" \
	-netdev "tap,id=n0,ifname=tap$n,script=no,downscript=no" -device "virtio-net-pci,netdev=n0,mac=52:54:00:77:00:0$n"
