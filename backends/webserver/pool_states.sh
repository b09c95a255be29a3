# Prints what HAProxy thinks of its servers. It only reads. Its arguments are HAProxy's stats sockets.
# The first line says where the rest is from: "socket" or "journal".
# It continues haproxy_client.sh of package survey.
for socket; do
	table=$(ask_haproxy "$socket" 'show stat -1 4 -1' | cut -d, -f1,2,18,19)
	case $table in '# pxname'*) printf 'socket\n%s\n' "$table"; exit ;; esac
done

quickly journalctl -q -b -o cat -t haproxy -n 5000 2>/dev/null |
	awk 'NR == 1 { print "journal" } !/ HTTP\// && match($0, /New worker|Server [^ ]+ (is|was|enters) [^,(]*/) { print substr($0, RSTART, RLENGTH) }'
