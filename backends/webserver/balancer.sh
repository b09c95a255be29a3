# shellcheck shell=sh
# Prints the first of HAProxy's sockets that takes commands, and its two tables of servers. It only reads.
# Its arguments are the stats sockets. It continues haproxy_client.sh of package survey.
for socket; do
	case $(ask_haproxy "$socket" 'show cli level') in
	admin*)
		printf 'socket %s\n' "$socket"
		ask_haproxy "$socket" 'show stat -1 4 -1' | cut -d, -f1,2,3,5,18,21,31
		ask_haproxy "$socket" 'show servers state' | cut -d' ' -f2,4,6,7,8,14
		exit
		;;
	?*) answered=yes ;;
	esac
done
echo "${answered:+read-only}"
