# Prints the facts of a host, one "key:value" per line. It only reads. mounts.sh and carried.sh follow it.
# Arguments, for each unit: name, pid file, systemd unit, workers (yes or no), and its
# files, one per line.
echo ringside:1
export LC_ALL=C TZ=UTC0
cd "${RINGSIDE_ROOT-}/" || exit
grep -s ^ /dev/null proc/sys/kernel/osrelease proc/sys/kernel/random/boot_id proc/uptime etc/ringside/marker sys/class/dmi/id/product_uuid \
	sys/class/net/*/bonding/slaves sys/class/net/*/bonding/mode sys/class/net/*/bonding/active_slave \
	sys/class/net/*/bonding_slave/mii_status sys/class/net/*/bonding_slave/link_failure_count proc/mounts \
	proc/loadavg proc/meminfo sys/devices/system/cpu/online proc/sys/net/ipv4/ip_local_port_range
# counters.go has the same patterns for disks and links.
grep -sE '^cpu | ((sd|vd|xvd|hd)[a-z]+|nvme[0-9]+n[0-9]+|mmcblk[0-9]+) |^ *((eth|en|em|ib|wl|p[0-9])[a-zA-Z0-9]*):' /dev/null proc/stat proc/diskstats proc/net/dev
[ ! -e proc/spl/kstat/zfs/arcstats ] || grep -sE '^(size|c_min) ' /dev/null proc/spl/kstat/zfs/arcstats
[ -e sys/devices/system/cpu/online ] || echo "sys/devices/system/cpu/online:1-$(grep -sc ^processor proc/cpuinfo)"
[ -e proc/uptime ] || echo "proc/sys/kernel/osrelease:$(uname -r)"
if [ -e etc/ringside/marker ] && [ ! -r etc/ringside/marker ] || { [ -d etc/ringside ] && [ ! -x etc/ringside ]; }; then
	echo marker:unreadable
fi
for f in boot/vmlinu[xz]-[0-9]*; do [ ! -e "$f" ] || echo "installed:${f#*-}"; done
[ ! -e run/reboot-required ] || echo "reboot:$(sort -u run/reboot-required.pkgs 2>/dev/null | tr '\n' ' ')"
# Only Debian and its descendants write that file.
[ -e etc/debian_version ] || [ ! -e etc/os-release ] || echo silent-packages:yes
# Only physical ports have a device. A bond gives its own address to its legs, and types 1
# and 3 are addresses that are random or were set by hand.
for f in sys/class/net/*/device; do
	f=${f%/*} type=
	read -r type <"$f/addr_assign_type"
	read -r line <"$f/bonding_slave/perm_hwaddr" || { [ "$type" != 1 ] && [ "$type" != 3 ] && read -r line <"$f/address"; } && echo "mac:$line"
done 2>/dev/null

nl='
'
properties=Id,LoadState,ActiveState,SubState,Result,MainPID,NRestarts,NeedDaemonReload,FragmentPath,DropInPaths,CanReload,ReloadResult,ExecReload
for f in ActiveEnter StateChange ExecMainExit; do properties=$properties,${f}Timestamp,${f}TimestampMonotonic; done

# denied names the directories that would hide a match of the patterns in $1.
denied() (
	IFS=$nl
	set -f
	set -- $1
	set +f
	for p; do
		while name=${p##*/} p=${p%/*}; [ -n "$p" ]; do
			for f in $p; do
				[ -d "$f" ] || continue
				[ -x "$f" ] && case $name in *\** | *\?* | *\[*) [ -r "$f" ] ;; esac || printf 'denied:%s\n' "$f"
			done
		done
	done
)

# links reports every link on the way to the files, since a new link to an old file is a
# change too: nginx's sites-enabled, or "current" in a directory of releases.
links() (
	IFS=$nl found=$nl
	set -- $1
	while [ $# -gt 0 ]; do
		p=$1
		shift
		[ -e "$p" ] || continue
		while [ -n "$p" ]; do
			case $p in /proc/*) break ;; esac
			if [ -h "$p" ]; then
				case $found in *"$nl$p$nl"*) break ;; esac
				found=$found$p$nl f=$(readlink "$p")
				case $f in /*) set -- "$@" "$f" ;; *) set -- "$@" "${p%/*}/$f" ;; esac
			fi
			p=${p%/*}
		done
	done
	set -f
	[ "$found" = "$nl" ] || stat -c 'link:%z %n' $found 2>/dev/null
)

# directories reports those that may have lost a file.
directories() (
	IFS=$nl
	for f in $1; do
		case $f in
		*/./) ;;
		*\** | *\?* | *\[*) continue ;;
		*) [ ! -e "$f" ] && f=${f%/*}/./ || continue ;;
		esac
		[ ! -d "$f" ] || stat -c 'entry:%z %n' "$f"
	done 2>/dev/null
)

unit() {
	echo "unit:$1"
	pid= active= definition= name=
	if [ -n "$3" ]; then
		shown=$(systemctl show -p $properties -- "$3" 2>/dev/null) || { echo "unknown:systemctl does not answer"; return; }
		IFS=$nl
		set -f
		for line in $shown; do
			printf 'systemd:%s\n' "$line"
			case $line in
			Id=*) name=${line#*=} ;;
			MainPID=*) pid=${line#*=} ;;
			ActiveState=active | ActiveState=re*) active=yes ;;
			FragmentPath=* | DropInPaths=*) definition="$definition ${line#*=}" ;;
			esac
		done
		unset IFS
		for f in $definition; do
			case $f in /etc/systemd/system/*) stat -L -c 'definition:%z %n' "$f" 2>/dev/null ;; esac
		done
		set +f
		# systemd overlooks drop-ins in a directory that is new to it.
		for f in "${RINGSIDE_ROOT-}/etc/systemd/system/$name.d"/*.conf; do
			case "$definition " in *" $f "*) ;; *) [ ! -f "$f" ] || printf 'systemd:Unread=%s\n' "$f" ;; esac
		done
	elif [ -r "$2" ]; then
		read -r pid _ <"$2"
	elif [ -e "$2" ] || { [ -d "${2%/*}/" ] && [ ! -x "${2%/*}/" ]; }; then
		echo "unknown:its pid file is not readable"
		return
	fi
	case $pid in '' | 0 | *[!0-9]*) pid= ;; esac
	if [ -n "$pid" ] && read -r line 2>/dev/null <"/proc/$pid/stat"; then
		printf 'process:%s\n' "$line"
	elif [ -z "$active" ]; then
		[ -z "$pid" ] || [ -d /proc/1 ] || echo "unknown:its process is hidden from this user"
		return
	fi
	if [ "$4" = yes ] && [ -n "$pid" ]; then
		for child in $(cat "/proc/$pid/task/$pid/children" 2>/dev/null); do
			# After a reload, nginx keeps an old worker until its last request has ended.
			read -r line 2>/dev/null <"/proc/$child/cmdline"
			case $line in *'is shutting down'*) continue ;; esac
			read -r line 2>/dev/null <"/proc/$child/stat" && printf 'worker:%s\n' "$line"
		done
	fi
	if [ -n "$5" ]; then
		denied "$5"
		links "$5"
		directories "$5"
	fi
	# A new process's entry in /proc is stamped with the current time, in fractions of a
	# second even where date has none.
	read -r line </proc/uptime
	echo "clock:$line"
	(
		IFS=$nl
		exec stat -L -c 'changed:%z %n' /proc/self/stat ${2:+"$2"} $5 2>&1
	)
}
while [ $# -ge 5 ]; do
	unit "$@"
	shift 5
done
