# Defines readiness, which prints whether a server is fit for containers, one "key:value" per line.
# It only reads, from the root directory. What it cannot find out, it leaves out.
has() { command -v "$1" >/dev/null; }
# briefly is for the daemons that hang when a host is in trouble.
briefly() { if has timeout; then timeout 10 "$@"; else "$@"; fi; }

# wanted succeeds if the unit $2 is enabled for the user whose home is $1.
wanted() {
	for f in "$1"/.config/systemd/user/*.wants/"$2" etc/systemd/user/*.wants/"$2"; do [ ! -h "$f" ] || return 0; done
	return 1
}

readiness() (
	exec 2>/dev/null
	PATH=$PATH:/usr/sbin:/sbin
	uid=${SUDO_UID:-$(id -u)} user=${SUDO_USER:-$(id -un)} unit= own=
	if [ -e run/docker.pid ] || [ -e run/snap.docker ]; then
		echo engine:Docker
		unit=docker
		[ -e run/docker.pid ] || unit=snap.docker.dockerd
	elif [ -e "run/user/$uid/docker.pid" ]; then
		echo engine:rootless Docker
		own=docker
	elif [ -e run/podman/podman.sock ] || [ -d run/libpod ]; then
		echo engine:Podman
		unit=podman-restart remote=
		[ "$(id -u)" = 0 ] || remote='--url unix:///run/podman/podman.sock'
	elif [ -d "run/user/$uid/libpod" ]; then
		echo engine:rootless Podman
		own=podman-restart remote=${SUDO_UID:+--url unix:///run/user/$uid/podman/podman.sock}
	fi

	case $unit$own in
	podman*)
		ids=$(briefly podman $remote ps -q) && [ -n "$ids" ] &&
			briefly podman $remote container inspect -f 'policy:{{.HostConfig.RestartPolicy.Name}}{{index .Config.Labels "PODMAN_SYSTEMD_UNIT"}}' $ids
		;;
	?*) ! grep -qs ^containerd-shim proc/[0-9]*/comm || echo busy:yes ;;
	esac

	if [ -d run/systemd/system ] && [ -n "$unit" ]; then
		echo "enable:sudo systemctl enable $unit"
		briefly systemctl show -p ActiveState,UnitFileState,WantedBy,RequiredBy "$unit.service" | sed 's/^/unit:/'
	elif [ -d run/systemd/system ] && [ -n "$own" ]; then
		echo "enable:systemctl --user enable $own; sudo loginctl enable-linger $user"
		home=$HOME
		[ -z "${SUDO_UID-}" ] || home=$(getent passwd "$uid" | cut -d: -f6)
		if [ -e "var/lib/systemd/linger/$user" ] && wanted "$home" "$own.service"; then echo boot:yes; else echo boot:no; fi
	elif [ -d run/openrc ] && [ "$unit" = docker ]; then
		echo enable:rc-update add docker
		if ls etc/runlevels/*/docker >/dev/null; then echo boot:yes; else echo boot:no; fi
	fi

	if [ -e sys/fs/selinux/enforce ]; then
		echo "selinux:$(cat sys/fs/selinux/enforce)"
		echo "proxies:$(cat sys/fs/selinux/booleans/httpd_can_network_connect)"
	fi
	! grep -qs ^ENABLED=yes etc/ufw/ufw.conf || echo firewall:ufw
	[ ! -d run/firewalld ] || echo firewall:firewalld
)
