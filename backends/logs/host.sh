# shellcheck shell=sh
# Answers a search's requests, each of which is one line of calls to these functions. It only reads.
# Arguments: the mark that ends each answer; the texts to look for, one on each line; "-i" or "".
mark=$1 needles=$2 fold=$3 deadline='' stops_at_nul=''
export LC_ALL=C
exec 3<&0 5>&1 2>/dev/null

end() { printf '\n%s end\n' "$mark"; }
failed() { printf '\n%s failed %s\n' "$mark" "$*" >&5; }

# The input ends when the search is cancelled, and so does the program. GNU's timeout has a process group, and
# does not pass on a signal that comes just after it has started the program.
guarded() {
	{ $deadline "$@" <&4 & } 4<&0
	job=$!
	{ while read -r _; do :; done <&3; kill -TERM "-$job" "$job"; } >/dev/null 5>&- &
	guard=$!
	wait "$job"
	code=$?
	kill -9 "$guard"
	wait "$guard"
	return "$code"
}

clock() { date '+%s %z'; }
zone() { cat /etc/localtime; }

# list PATTERN... prints "SIZE MODIFIED DEVICE:INODE PATH" for each file and its rotations, or "denied PATH".
list() (
	IFS=
	for pattern; do
		shift
		for dir in ${pattern%/*}/; do
			[ ! -d "$dir" ] || { [ -r "$dir" ] && [ -x "$dir" ]; } || printf 'denied %s\n' "$dir"
		done
		# shellcheck disable=SC2231 # its wildcards are wanted, and IFS is empty
		for file in $pattern $pattern.[0-9]* $pattern-[0-9]* $pattern.gz; do
			[ -f "$file" ] || continue
			case $file in *'
'*) printf 'denied %s\n' "${file%%
*}"; continue ;; esac
			[ -r "$file" ] || printf 'denied %s\n' "$file"
			set -- "$@" "$file"
		done
	done
	[ $# = 0 ] || stat -Lc '%s %Y %d:%i %n' -- "$@" || failed "stat cannot read every file"
)

has_web_server() { [ -d /etc/nginx ] || [ -d /etc/apache2 ] || [ -d /etc/httpd ] || [ -d /etc/caddy ] && echo yes; }

# In its debug mode, logrotate changes nothing and runs no script.
rotation_rules() {
	PATH=$PATH:/usr/sbin logrotate -d -s /dev/null /etc/logrotate.conf 2>&1 </dev/null |
		grep -e '^considering log ' -e '^olddir is ' -e ')$'
}

# probe FILE BLOCK COUNT prints blocks of 4 KB.
probe() { dd if="$1" bs=4096 skip="$2" count="$3"; }

# probe_packed FILE PROGRAM COUNT prints the first blocks.
probe_packed() { "$2" -dc <"$1" | head -c $(($3 * 4096)); }

find_needles() {
	# shellcheck disable=SC2086 # each is some options, or none
	guarded grep -aF $fold $context -e "$needles"
	[ $? -le 1 ] || failed "grep has failed, or has taken too long"
}

# filter BEFORE AFTER BYTES prints the last matches of its input, with lines of context.
filter() {
	[ "$1" = 0 ] && context= || context="-B $1 -A $2"
	if [ "$stops_at_nul" ]; then tr -d '\000' | find_needles; else find_needles; fi | tail -c "$3"
}

# scan FILE FROM BLOCKS FILTER... reads blocks of 64 KB from a byte on, or all with 0. grep is fastest on the file itself.
scan() {
	file=$1 from=$2 blocks=$3
	shift 3
	{
		[ "$from" = 0 ] || dd bs=1 skip="$from" count=0
		if [ "$blocks" = 0 ]; then filter "$@"; else dd bs=65536 count="$blocks" | filter "$@"; fi
	} <"$file" || failed "it cannot be read"
}

# scan_packed FILE PROGRAM FILTER...
scan_packed() {
	file=$1 program=$2
	shift 2
	{ "$program" -dc <"$file" || failed "$program cannot unpack it"; } | filter "$@"
}

# journal_start prints the first entry's cursor and time. Without --system, a user who may read only their own
# journal would get no warning.
journal_start() {
	command -v journalctl >/dev/null || return
	[ ! -d /var/log/journal ] || echo persistent
	journalctl --system --no-pager -o export 2>&1 | head -n 8
}

unit_state() { systemctl show -p LoadState -- "$1"; }

journal() { journalctl --no-pager -q -a -o short-unix "$@" || failed "journalctl has failed"; }

# scan_journal BEFORE AFTER BYTES OPTION...
scan_journal() {
	before=$1 after=$2 bytes=$3
	shift 3
	journal "$@" | filter "$before" "$after" "$bytes"
}

# read_journal is scan_journal for every line.
read_journal() (
	needles=
	scan_journal "$@"
)

# prepare lowers the priority. BusyBox's grep misses what follows the NULs that a crash leaves.
prepare() {
	printf '\0x\n' | grep -aqF x || stops_at_nul=yes
	renice -n 10 -p $$
	ionice -c2 -n7 -p $$
	! command -v timeout || deadline="timeout 600"
} >/dev/null

end
while IFS= read -r request; do eval "$request"; done
