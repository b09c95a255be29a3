# Prints what a host carries, in sections that each begin with "carries:NAME". It only reads. A
# section is missing if the host lacks its program, and ends with "carries:unread" if that fails.
# It continues facts.sh, readiness.sh and strain.sh.
# $containers and $processes ask for the two sections that take longest.
PATH=$PATH:/usr/sbin:/sbin

services() {
	echo carries:services
	all=$(briefly systemctl show -p Id,Type,ActiveState,SubState,Result,UnitFileState,WantedBy,RequiredBy,TriggeredBy,Transient,BusName,Job,MainPID,NRestarts,CanReload,ActiveEnterTimestampMonotonic,StateChangeTimestampMonotonic,InactiveExitTimestampMonotonic,FreezerState '*.service' multi-user.target) ||
		{ echo carries:unread; return; }
	printf '%s\n' "$all"
	echo carries:frozen
	grep -ls '^State:.T' /dev/null $(printf '%s\n' "$all" | sed -n 's|^MainPID=\([1-9][0-9]*\)$|proc/\1/status|p')
	inactive
	case $all in *NRestarts=[1-9]*) exits ;; esac
	[ -z "$containers" ] || { echo carries:sockets; briefly systemctl show -p Id,UnitFileState,WantedBy '*.socket'; }
}

# Most inactive units are not enabled, and need not be sent.
inactive() {
	echo carries:inactive
	properties=Id,Type,ActiveState,Result,UnitFileState,WantedBy,ConflictedBy,TriggeredBy,BusName,Job,RemainAfterExit,ConditionResult
	for f in Condition InactiveExit ActiveEnter ActiveExit ExecMainExit; do properties=$properties,${f}TimestampMonotonic; done
	down=$(briefly systemctl show --all --state=inactive,failed -p $properties '*.service' '*.timer' '*.socket') || { echo carries:unread; return; }
	printf '%s\n\n' "$down" | sed -n -e '/./{H;d;}' -e x -e '/UnitFileState=[eg]/p'
}

# A restart erases how a unit had ended. These two messages say that it failed, and that it is restarted.
exits() {
	set -- $(systemctl --version)
	[ "${2%%[!0-9]*}" -ge 240 ] || return # an older one has no ID for the first
	echo carries:exits
	briefly journalctl -q -b -n 500 -o short-monotonic _PID=1 MESSAGE_ID=d9b373ed55a64feb8242e02dbe79a49c MESSAGE_ID=5eb03494b6584870a536b337290809b3
}

# A recent ss names a socket's unit to any user. Otherwise it has to search all processes, and
# finds other users' only as root.
ports() {
	echo carries:ports
	[ ! -d run/systemd/system ] || shown=$(ss -lntue)
	case $shown in
	*cgroup:/*.service*) printf '%s\n' "$shown" ;;
	*)
		shown=$(ss -lntup) || echo carries:unread
		printf '%s\n' "$shown" carries:owners
		[ ! -d run/systemd/system ] || grep -sE '^0::|name=systemd' /dev/null $(printf '%s\n' "$shown" | sed -n 's|.*pid=\([0-9]*\),.*|proc/\1/cgroup|p')
		;;
	esac
}

# A container may be removed between the two calls, so the second may fail.
containers() {
	echo carries:containers
	docker='briefly docker -H unix:///run/docker.sock'
	ids=$($docker ps -q && $docker ps -qn 100) || { echo carries:unread; return; }
	[ -n "$ids" ] || return
	$docker container inspect -f '{"ID":{{json .Id}},"Name":{{json .Name}},"State":{{json .State.Status}},"Health":"{{with index .State "Health"}}{{.Status}}{{end}}","Started":{{json .State.StartedAt}},"ExitCode":{{.State.ExitCode}},"OOM":{{.State.OOMKilled}},"Restarts":{{.RestartCount}},"Policy":{{json .HostConfig.RestartPolicy.Name}},"Fleeting":{{.HostConfig.AutoRemove}},"Labels":{{json .Config.Labels}}}' $(printf '%s\n' "$ids" | sort -u)
	[ $? -le 1 ] || echo carries:unread
}

# These programs would not report on another root.
if [ -z "${RINGSIDE_ROOT-}" ]; then
	shown=
	[ ! -d run/systemd/system ] || services
	! has ss || ports
	oom_kills
	[ ! -d etc/haproxy ] || haproxy_servers
	echo carries:clock
	date +%s
	! has ip || { echo carries:addresses; ip -o address; }
	if [ -S run/docker.sock ] && [ -e run/docker.pid ]; then # without the daemon, a request would start it
		echo carries:engine
		[ -z "$containers" ] || [ ! -w run/docker.sock ] || ! has docker || containers
	fi
	[ -z "$processes" ] || ! has top || { echo carries:processes; HOME=/nonexistent COLUMNS=120 top -bn 1 | head -n 14; }
fi 2>/dev/null
[ -z "$containers" ] || { echo carries:readiness; readiness; }
echo end:
