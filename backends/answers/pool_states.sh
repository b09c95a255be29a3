# Prints what HAProxy thinks of its servers. It only reads. Its arguments are HAProxy's stats sockets.
# The first line says where the rest is from: "socket" or "journal".
limit=; ! command -v timeout >/dev/null || limit='timeout 3'

# ask SOCKET uses whichever client the host has.
ask() {
	query='show stat -1 4 -1'
	case $1 in /*) kind=UNIX-CONNECT ;; *) kind=TCP ;; esac
	$limit perl -MIO::Socket -e '($to, $query) = @ARGV;
		$s = ($to =~ m{^/} ? IO::Socket::UNIX->new($to) : IO::Socket::INET->new($to)) or exit 1;
		print $s "$query\n"; print while <$s>' -- "$1" "$query" </dev/null ||
		echo "$query" | $limit socat -t 2 - "$kind:$1" ||
		$limit python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); s.sendall(sys.argv[2].encode() + b"\n"); print(s.makefile().read())' "$1" "$query" </dev/null
} 2>/dev/null

for socket; do
	socket=${socket#*@}
	case $socket in :* | \*:*) socket=127.0.0.1:${socket#*:} ;; esac
	table=$(ask "$socket" | cut -d, -f1,2,18,19)
	case $table in '# pxname'*) printf 'socket\n%s\n' "$table"; exit ;; esac
done

$limit journalctl -q -b -o cat -t haproxy -n 5000 2>/dev/null |
	awk 'NR == 1 { print "journal" } !/ HTTP\// && match($0, /New worker|Server [^ ]+ (is|was|enters) [^,(]*/) { print substr($0, RSTART, RLENGTH) }'
