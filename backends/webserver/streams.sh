# shellcheck shell=sh
# Prints a line for each open session of some servers: its server, its mode, the state and the flags of its
# response, the bytes of that, and its age. Visitors' addresses stay on the host. The arguments are a stats
# socket and the servers. It continues haproxy_client.sh of package survey.
socket=$1
shift
ask_haproxy "$socket" 'show sess all' | awk -v servers=" $* " '
function value(key,  i) {
	for (i = 1; i <= NF; i++) if (index($i, key "=") == 1) return substr($i, length(key) + 2)
	return "-"
}
{ gsub(/[(),]/, " ") }
$1 ~ /^backend=/ { pool = value("backend"); mode = value("mode"); state = flags = age = "-" }
$1 ~ /^server=/ { server = pool "/" value("server") }
$1 ~ /^task=/ { age = value("age") }
$1 ~ /^txn=/ { state = value("rsp.st"); flags = value("rsp.f") }
$1 ~ /^res=/ && index(servers, " " server " ") && ++count <= 10000 { print server, mode, state, flags, value("total"), age }'
