# Prints what a configuration would say of a host, one "key:value" per line. It only reads.
# With the argument "thorough", it also tries sudo and asks the BMC for its address.
echo ringside:1
export LC_ALL=C
PATH=$PATH:/usr/sbin:/sbin
cd "${RINGSIDE_ROOT-}/" || exit
exec 2>/dev/null
uid=$(id -u) sudo= briefly=
! command -v timeout >/dev/null || briefly='timeout 5'

[ "$uid" != 0 ] || echo root:yes
if [ "${1-}" = thorough ] && sudo -n -H sh -c :; then
	sudo='sudo -n'
	echo sudo:yes
fi

# No socket is opened, since that would start a daemon that waits for its first request.
usual=var/run/docker.sock
[ -S $usual ] || usual=run/docker.sock
for f in $usual "run/user/$uid/docker.sock"; do
	[ -S "$f" ] || continue
	access=denied
	[ ! -w "$f" ] || access=open
	echo "socket:/$f $access $(stat -L -c %d-%i "$f")"
done
for f in usr/bin usr/sbin usr/local/bin; do [ ! -x $f/dockerd ] || echo dockerd:yes; done

[ ! -d etc/swift ] || { [ -r etc/swift ] && [ -x etc/swift ]; } || echo denied:rings
for f in etc/swift/*.ring.gz; do
	if [ -r "$f" ]; then
		echo "ring:$(md5sum <"$f" | cut -c -32) $PWD/$f"
	elif [ -e "$f" ]; then
		echo denied:rings
	fi
done
[ ! -r etc/swift/object.builder ] || echo builders:yes
# These files hold passwords too, which stay on the host.
for f in etc/swift/proxy-server.conf etc/swift/proxy-server.conf.d/*.conf; do
	[ ! -e "$f" ] || $sudo sed -nE 's/^(bind_ip|bind_port|cert_file)[[:space:]]*[=:]/\1:/p' "$f"
done

if [ -e dev/ipmi0 ] || [ -e dev/ipmi/0 ] || [ -e dev/ipmidev/0 ] || [ -e sys/firmware/dmi/entries/38-0 ]; then
	echo bmc:yes
	# Makers put the network on different channels, and an unused one has the address 0.0.0.0.
	[ "${1-}" != thorough ] || for channel in 1 2 3 8; do
		address=$($sudo $briefly ipmitool lan print $channel | sed -n 's/^IP Address  *: *//p')
		case $address in '' | 0.0.0.0 | 169.254.*) continue ;; esac
		echo "bmc_address:$address"
		break
	done
fi
exit 0
