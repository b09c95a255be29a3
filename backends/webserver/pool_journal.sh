# shellcheck shell=sh
# Prints the line "journal", and what HAProxy has logged of its servers. It continues balancer.sh.
quickly journalctl -q -b -o cat -t haproxy -n 5000 2>/dev/null |
	awk 'NR == 1 { print "journal" } !/ HTTP\// && match($0, /New worker|Server [^ ]+ (is|was|enters) [^,(]*/) { print substr($0, RSTART, RLENGTH) }'
