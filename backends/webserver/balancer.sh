# shellcheck shell=sh
# Prints a socket of HAProxy with its level, and its two tables of servers. It only reads, and prefers a
# socket that takes commands. Its arguments are the stats sockets. It continues haproxy_client.sh of package survey.
for socket; do
	answer=$(ask_haproxy "$socket" 'show cli level; show stat -1 4 -1; show servers state')
	case $answer in
	admin*) chosen="admin $socket" tables=$answer && break ;;
	*'# pxname'*) chosen="read-only $socket" tables=$answer ;;
	esac
done
if [ -n "${chosen-}" ]; then
	printf '%s\n' "$chosen"
	printf '%s\n' "$tables" | grep , | cut -d, -f1,2,3,5,8,14,15,18,21,31,41,42,43,44
	printf '%s\n' "$tables" | grep -v , | cut -s -d' ' -f2,4,5,6,7,8,14,18,19
	command -v socat >/dev/null || ! command -v perl >/dev/null || echo 'Client: perl'
	exit
fi
