# A Docker engine and a registry, with three Compose projects behind the nginx of a fourth.
# Source it as root in an empty directory, inside "unshare -nmpf --mount-proc".
export HOME=$PWD XDG_STATE_HOME=$PWD/state RINGSIDE_SHARED=$PWD/shared RINGSIDE_CONFIG=$PWD/ringside.yaml
export DOCKER_HOST=unix:///run/engine.sock DOCKER_CONFIG=$PWD/.docker AWS_EC2_METADATA_DISABLED=true
registry=127.0.0.1:5000

start_server() {
	ip link set lo up
	echo nameserver 127.0.0.1 >resolv.conf
	mount --bind resolv.conf /etc/resolv.conf
	mount -t tmpfs run /run
	mkdir -m 1777 shared
	echo '{"data-root": "/run/data", "storage-driver": "vfs", "iptables": false, "ip-forward": false, "bridge": "none"}' >daemon.json
	echo "{version: 0.1, storage: {filesystem: {rootdirectory: /run/registry}}, http: {addr: '$registry'}}" >registry.yaml
	echo "{environment: production, engines: [{name: e, address: '$DOCKER_HOST'}]}" >ringside.yaml

	dockerd --config-file daemon.json -H "$DOCKER_HOST" --exec-opt native.cgroupdriver=cgroupfs >engine.log 2>&1 &
	docker-registry serve registry.yaml >registry.log 2>&1 &
	timeout 90 sh -c 'until docker ps >/dev/null 2>&1; do sleep 0.3; done'
}

# install_into IMAGE PROGRAM…
install_into() {
	local root=root/$1 program
	shift
	mkdir -p "$root"/{bin,etc,run,www,var/lib/nginx,var/log/nginx}
	for program in busybox "$@"; do
		cp -L "$(command -v "$program")" "$root/bin/"
		ldd "$root/bin/$program" 2>/dev/null | grep -o '/[^ ]*' | xargs -r cp -L --parents -t "$root"
	done
	for program in sh sleep cat httpd; do ln -s busybox "$root/bin/$program"; done
	echo root:x:0:0::/:/bin/sh >"$root/etc/passwd"
	echo root:x:0: >"$root/etc/group"
}

# publish IMAGE RELEASE [SCRIPT] leaves the image only in the registry.
publish() {
	echo "$1 $2" >"root/$1/www/release"
	printf 'trap exit TERM\n%s\nsleep 9999 & wait\n' "${3:-httpd -h /www}" >"root/$1/main"
	tar c -C "root/$1" . | docker import -c 'CMD ["/bin/sh", "/main"]' - "localhost:5000/$1"
	docker push -q "localhost:5000/$1"
	docker rmi "localhost:5000/$1"
}

# migrating SECONDS prints the script of an application that migrates at its start, and refuses newer data.
migrating() {
	cat <<-END
		read name own </www/release; data=\$(cat /data/version || echo \$own)
		[ \$data -gt \$own ] && { echo "FATAL: the data is of release \$data"; exit 1; }
		echo \$own >/data/version
		[ \$data -lt \$own ] && { sleep $1 & wait; }
		httpd -h /www
	END
}

compose() { "$RINGSIDE_TEST_COMPOSE" -p "$1" -f "$1.yaml" "${@:2}"; }
last_run() { ringside runs list --output json | grep -oE '"id": ?"[0-9a-z]{13}"' | head -1 | cut -d'"' -f4; }
redis() { docker exec shop-db-1 redis-cli "$@"; }
page() { curl -s -m 2 --noproxy '*' "10.9.0.80/$1/${2:-release}" ${2:+-o /dev/null -w '%{http_code}'}; }

# free_an_address N frees a lower one each time, so that the next container to start moves.
free_an_address() { docker rm -f "filler$((8 - $1))"; }

start_projects() {
	local name outer='networks: {front: {external: true}}'
	for name in shop blog wiki filler; do install_into $name; done
	install_into db redis-server redis-cli
	install_into edge nginx
	{
		echo 'user root; events {} http { server {'
		for name in shop blog wiki; do echo "location /$name/ { proxy_pass http://$name-web-1/; }"; done
		echo '} server { server_name shop.test; location / { proxy_pass http://shop-web-1/release; } } }'
	} >root/edge/nginx.conf
	for name in shop blog wiki filler db edge; do publish $name 0; done

	docker network create --subnet 10.9.0.0/24 front
	for name in filler{1..7}; do docker run -d --name $name --network front $registry/filler; done

	cat >shop.yaml <<-END
		services:
		  web: {image: $registry/shop, networks: [front, default], depends_on: [db], restart: always}
		  db: {image: $registry/db, command: redis-server --dir /data --save 3600 1, volumes: ["data:/data"], restart: always}
		volumes: {data: {}}
		$outer
	END
	echo "{services: {web: {image: $registry/blog, networks: [front], volumes: [/data]}}, $outer}" >blog.yaml
	cat >wiki.yaml <<-END
		services:
		  web: {image: $registry/wiki, networks: [front], volumes: [/data], configs: [{source: rules, target: /etc/httpd.conf}]}
		configs: {rules: {content: "/secret:admin:word"}}
		$outer
	END
	cat >edge.yaml <<-END
		services:
		  web: {image: $registry/edge, command: "nginx -c /nginx.conf -g 'daemon off;'", ports: ["80:80"], dns_opt: ["timeout:1", "attempts:1"], networks: {front: {ipv4_address: 10.9.0.80}}}
		$outer
	END
	for name in shop blog wiki edge; do compose $name up -d; done
}

start_haproxy() {
	install_into balancer haproxy
	printf 'global\n maxconn 50\nlisten wiki\n bind :80\n server one wiki-web-1:80\n' >root/balancer/haproxy.cfg
	publish balancer 0
	docker run -d --name balancer --network front --ip 10.9.0.81 $registry/balancer haproxy -W -db -f /haproxy.cfg
}
