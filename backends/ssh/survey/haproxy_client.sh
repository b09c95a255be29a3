# shellcheck shell=sh
quickly() { if command -v timeout >/dev/null; then timeout 3 "$@"; else "$@"; fi; }

# ask_haproxy SOCKET QUERY uses whichever client the host has. SOCKET is as in "stats socket".
ask_haproxy() (
	to=${1#*@} kind=TCP
	case $to in
	/*) kind=UNIX-CONNECT ;;
	:* | \*:*) to=127.0.0.1:${to#*:} ;;
	esac
	# shellcheck disable=SC2016 # the variables are Perl's
	quickly perl -MIO::Socket -e '($to, $query) = @ARGV;
		$s = ($to =~ m{^/} ? IO::Socket::UNIX->new($to) : IO::Socket::INET->new($to)) or exit 1;
		print $s "$query\n"; print while <$s>' -- "$to" "$2" </dev/null ||
		case $? in
		124) false ;; # it hangs, whoever asks
		*) echo "$2" | quickly socat -t 2 - "$kind:$to" ||
			quickly python3 -c 'import socket, sys
s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); s.sendall(sys.argv[2].encode() + b"\n"); print(s.makefile().read())' "$to" "$2" </dev/null ;;
		esac
) 2>/dev/null
