# Prints whom a host talks to. It only reads. Its arguments are addresses of the fleet, and it names no
# other machine that has connected to the host.
#   from ADDRESS PORT      that machine uses a port here
#   to ADDRESS PORT        this host uses a port there
#   held UNIT PEER PORT    a unit has an open connection, from that port
PATH=$PATH:/usr/sbin:/sbin
command -v ss >/dev/null || exit 0
{
	printf 'known %s\n' "$@"
	grep ^nameserver /etc/resolv.conf
	listening=$(ss -lnte)
	printf '%s\n' "$listening"
	case $listening in
	*cgroup:*) ss -ante ;;
	*) ss -antp ;;
	esac | head -n 100000
	head -n 20000 /proc/net/nf_conntrack # the connections of containers show only here
} 2>/dev/null | awk '
function port(socket) { sub(/.*:/, "", socket); return socket }
function address(socket) { sub(/:[^:]*$/, "", socket); gsub(/\[|\]|::ffff:/, "", socket); return socket }
function after(label) { return match($0, label "[^ ,]+") ? substr($0, RSTART + length(label), RLENGTH - length(label)) : "" }
function say(line) { if (!said[line]++ && lines++ < 4000) print line }
function unit(group, file, line) {
	group = after("cgroup:")
	if (group == "" && after("pid=") != "") {
		file = "/proc/" after("pid=") "/cgroup"
		while ((getline line <file) > 0) if (line ~ /\.service/) group = line
		close(file)
	}
	return match(group, "[^/]+\\.service") ? substr(group, RSTART, RLENGTH - 8) : ""
}
$1 == "known" { known[$2] = 1; next }
$1 == "nameserver" { if ($2 in known) say("to " $2 " 53"); next }
$1 == "LISTEN" { listens[port($4)] = 1; next }
$1 == "ipv4" { if (after("dst=") in known) say("to " after("dst=") " " after("dport=")); next }
port($4) in listens { if (address($5) in known) say("from " address($5) " " port($4)); next }
address($5) in known { say("to " address($5) " " port($5)) }
$1 == "ESTAB" && (name = unit()) != "" && perPeer[name, $5]++ < 4 && perUnit[name]++ < 16 { say("held " name " " $5 " " port($4)) }
'
