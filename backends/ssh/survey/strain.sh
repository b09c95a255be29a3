# shellcheck shell=sh
# Sections of carried.sh that show a host under strain. They only read.

# The kernel's log names the victims, but an ordinary user may only get the count. A container gets
# the count of the whole machine.
oom_kills() {
	count=$(grep -s '^oom_kill ' proc/vmstat)
	echo carries:kills
	[ -e run/systemd/container ] || [ -e .dockerenv ] || echo "$count"
	[ "$count" != 'oom_kill 0' ] || return
	{ dmesg || quickly journalctl -q -k -o short-monotonic --since -1h; } | grep -E 'oom-kill:|Killed process' | tail -n 40
}

# Of the states of servers, only those that are not ready are printed. A socket that takes commands comes first.
haproxy_servers() {
	sockets=$(cat etc/haproxy/*.cfg etc/haproxy/conf.d/*.cfg | sed -n 's/^[[:space:]]*stats[[:space:]][[:space:]]*socket[[:space:]]//p' | tr -d '"')
	[ -n "$sockets" ] || return
	{ echo "$sockets" | grep -w admin; echo "$sockets"; } |
		while read -r socket _; do
			table=$(ask_haproxy "$socket" 'show info; show stat -1 6 -1; show servers state' |
				grep -E '^(Uptime_sec|Version):|,|^[0-9]+( [^ ]+){5} [1-9]' | head -n 4000 | cut -d, -f1,2,14,18,21,24,31,37,74)
			[ -n "$table" ] || continue
			printf '%s\n' carries:haproxy "Socket: $socket" "$table"
			has socat || ! has perl || echo 'Client: perl'
			break
		done
}
