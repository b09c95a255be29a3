# shellcheck shell=sh
# Prints those of the units in its arguments that are seen to have no listening socket. It only reads.

# Prints the inodes of all listening sockets in a process's network namespace, as its descriptors name them.
listening() (
	cd "$1/net" || exit
	# shellcheck disable=SC2016 # the fields are awk's
	{
		cat tcp udp tcp6 udp6 | awk '$4 == "0A" || $4 == "07" { print "socket:[" $10 "]" }'
		awk '$4 == "00010000" { print "socket:[" $7 "]" }' unix
	}
)

has_no_listener() {
	# A socket unit listens for it, or its restart takes other units along.
	properties=$(systemctl show -p Id -p TriggeredBy -p RequiredBy -p BoundBy -p ConsistsOf -p PropagatesReloadTo -- "$1") || return
	! echo "$properties" | grep -v '^Id=' | grep -qE '\.(socket|service)' || return

	groups=$(grep -lF "/$(echo "$properties" | sed -n 's/^Id=//p')" /proc/[0-9]*/cgroup)
	[ -n "$groups" ] || return
	for group in $groups; do
		process=${group%/*}
		! grep -qE '^(docker|podman|nerdctl|conmon)' "$process/comm" || return # its containers' sockets are elsewhere
		descriptors=$(ls -l "$process/fd") && sockets=$(listening "$process") || return
		[ -z "$sockets" ] || ! echo "$descriptors" | grep -qF "$sockets" || return
	done
}

for unit; do
	! has_no_listener "$unit" 2>/dev/null || echo "no listener: $unit"
done
