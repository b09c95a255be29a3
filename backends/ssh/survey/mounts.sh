# Prints what is meant to be mounted, which mounts do not answer, and how full the disks are. It only
# reads. It continues facts.sh and readiness.sh.

# A process that waits for a hung mount may outlive SIGKILL. These are the command lines of such ones.
stuck=$nl
for f in $(grep -lsxE 'df|readlink' /proc/[0-9]*/comm); do
	! grep -qs '^ShdPnd:.*[13579bdf]..$' "${f%/*}/status" || stuck=$stuck$(tr '\0' ' ' <"${f%/*}/cmdline")$nl
done 2>/dev/null

# bounded SECONDS COMMAND… prints the output, and then "answered" if the command ended in time. It
# does not wait for a command that is stuck, and does not start that one again.
bounded() (
	limit=$1
	shift
	case $stuck in *"$* $nl"*) exit ;; esac
	has timeout || { "$@" 2>&1; echo answered; exit; }
	exec 2>/dev/null
	({ timeout -s KILL "$limit" "$@"; [ $? -gt 1 ] || echo answered; } 2>&1 &) | timeout "$limit" cat
)

# expect SOURCE PLACE OPTIONS reports a mount that a boot makes. Its options may hold a password.
expect() {
	case $2 in /*) ;; *) return ;; esac
	case ,${3%[[:space:]]}, in
	*,noauto,* | *systemd.automount,*) return ;;
	*,ro,*) mode=ro ;;
	*) mode=rw ;;
	esac
	case $mounted in
	*" $2 "*) place=$2 ;;
	*)
		place=$(bounded 3 readlink -f "$(printf '%s\n' "$2" | sed 's/\\040/ /g')")
		case $place in /*) place=${place%%"$nl"*} ;; *answered) place=$2 ;; *) return ;; esac
		;;
	esac
	printf 'expected:%s %s %s\n' "$1" "$mode" "$place"
}

# sort_mounts prints "remote PLACE" for those that a server or a FUSE daemon answers for, and "local
# PLACE" once for each other device. A look at an automount would keep it mounted.
sort_mounts() {
	awk '
	function under(place, list, dir) { for (dir in list) if (index(place "/", dir "/") == 1) return 1 }
	$5 ~ "^/(proc|sys|dev)(/|$)" { next }
	{
		for (i = 7; i < NF && $i != "-"; i++) continue
		type = $(i + 1); place = $5
		gsub(/\\040/, " ", place)
		if (type == "autofs") lazy[place]
		else if (type ~ /^(fuse|nfs|cifs|smb3|ceph|lustre|beegfs|gpfs|glusterfs|afs)/ && type != "fuseblk") remote[place]
		else device[place] = $3
	}
	END {
		for (place in remote) {
			passing = under(place, lazy) || place ~ "^/run/|/kubelet/"
			print (passing || ++probes > 32 ? "skipped " : "remote ") place
		}
		for (place in device) {
			d = device[place]
			if (!under(place, remote) && (!(d in first) || length(place) < length(first[d]))) first[d] = place
		}
		for (d in first) print "local " first[d]
	}' proc/self/mountinfo 2>/dev/null | sort
}

probe() {
	case $(bounded 5 df -Pk "$1") in
	*'not connected'* | *'Stale '* | *'Host is down'*) ;;
	*answered) return ;;
	esac
	printf 'hung:%s\n' "$1"
}

echo mounts:
mounted=$(cat proc/mounts 2>/dev/null)
if [ -n "$mounted" ]; then
	[ ! -r etc/fstab ] || while read -r device place type options _ || [ -n "$device" ]; do
		case $device:$type in '#'* | *:swap | *:ignore) ;; *) expect /etc/fstab "$place" "$options" ;; esac
	done <etc/fstab
	for f in etc/systemd/system/*.target.*/*.mount; do
		[ -r "$f" ] && [ -d run/systemd/system ] || continue
		place= options= conditional=
		while IFS='= ' read -r key value || [ -n "$key" ]; do
			case $key in Where) place=${value%[[:space:]]} ;; Options) options=$value ;; Condition*) conditional=yes ;; esac
		done <"$f"
		[ -n "$conditional" ] || expect "${f##*/}" "$place" "$options"
	done
fi

# Without a list, df looks at every mount, so one that hangs would cost the facts of all.
set --
sorted=$(sort_mounts)
case $nl$sorted in *"${nl}remote "* | *"${nl}skipped "*)
	IFS=$nl
	set -f
	for line in $sorted; do
		case $line in
		local*) set -- "$@" "${line#* }" ;;
		remote*) (unset IFS; probe "${line#* }") & ;;
		esac
	done
	wait
	set +f
	unset IFS
	;;
esac

# -l leaves out the network's file systems of other types; busybox does not have it.
only=l
blocks=$(bounded 10 df -Pkl "$@")
case $blocks in *'Mounted on'*) ;; *answered) only= blocks=$(bounded 10 df -Pk "$@") ;; esac
case $blocks in
*answered)
	printf 'df:blocks\n%s\ndf:inodes\n' "$blocks"
	bounded 10 df -Pi$only "$@"
	;;
*) echo disks:unread ;;
esac
