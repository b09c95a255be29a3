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

# start_applications adds three replicas and their worker behind a path, a broker without a host name, and
# an image that sets itself up once. The broker is this machine's RabbitMQ, which keeps its images small.
start_applications() {
	local name inner='networks: {default: {name: inner, external: true}}'
	for name in store mail mq; do install_into $name; done
	install_into door nginx
	echo 'user root; events {} http { server { location /store/ { proxy_pass http://web/; } } }' >root/door/nginx.conf
	mkdir -p root/mq/{etc/rabbitmq,tmp} root/store/www/cgi-bin
	echo '[rabbitmq_stomp].' >root/mq/etc/rabbitmq/enabled_plugins
	echo 'loopback_users = none' >root/mq/etc/rabbitmq/rabbitmq.conf
	publish_store 0 200
	publish_mail 0
	publish mq 0
	publish door 0

	docker network create --subnet 10.9.1.0/24 inner
	cat >store.yaml <<-END
		services:
		  web: {image: $registry/store, deploy: {replicas: 3}}
		  worker: {image: $registry/store, environment: {ROLE: worker}}
		$inner
	END
	cat >mq.yaml <<-END
		services:
		  broker:
		    image: $registry/mq
		    command: /usr/lib/rabbitmq/bin/rabbitmq-server
		    environment: {HOME: /var/lib/rabbitmq, LANG: C.UTF-8, ERL_FLAGS: +S 1 +sbwt none}
		    volumes: [/var/lib/rabbitmq, "/usr:/usr:ro"]
		    ports: ["61613:61613"]
		$inner
	END
	echo "{services: {server: {image: $registry/mail, volumes: [/data]}}, $inner}" >mail.yaml
	for name in mq store mail; do compose $name up -d; done
	docker run -d --name door --network inner --ip 10.9.1.80 $registry/door nginx -c /nginx.conf -g 'daemon off;'
}

# publish_store RELEASE STATUS [WORKER'S SCRIPT]
publish_store() {
	printf '#!/bin/sh\nprintf "Status: %s X\\r\\n\\r\\n"; cat /www/release\n' "$2" >root/store/www/cgi-bin/index.cgi
	chmod +x root/store/www/cgi-bin/index.cgi
	publish store "$1" "if [ \"\$ROLE\" ]; then ${3:-:}; else httpd -h /www; fi"
}

publish_mail() { publish mail "$1" '[ -e /SET_UP ] || { cat /www/release >/data/schema; : >/SET_UP; }'; }

# store_releases prints each release that answers, or that the worker has.
store_releases() {
	{
		for _ in {1..6}; do curl -sf -m 2 --noproxy '*' 10.9.1.80/store/ || echo failed; done
		docker exec store-worker-1 cat /www/release
	} | sort -u
}

send_message() {
	timeout 180 sh -c 'until docker exec mq-broker-1 busybox netstat -ltn | grep -q :61613; do sleep 1; done'
	exec 3<>/dev/tcp/127.0.0.1/61613
	printf 'CONNECT\nlogin:guest\npasscode:guest\n\n\0SEND\ndestination:/queue/orders\npersistent:true\nreceipt:1\n\norder\0' >&3
	timeout 60 grep -aq RECEIPT <&3
}

count_messages() { docker exec mq-broker-1 /usr/lib/rabbitmq/bin/rabbitmqctl -s list_queues messages; }

# stop_serve_in_rollback sends SIGTERM when the last replica has gone back, and the others have not.
stop_serve_in_rollback() {
	local window pid release
	window=$(date -d '-5 min' +%H:%M)-$(date -d '+1 hour' +%H:%M)
	sed "s/name: e,/& keep_replaced: 1s, update_window: '$window',/" ringside.yaml >serve.yaml
	publish_store bad 200 'exit 1'
	RINGSIDE_CONFIG=serve.yaml ringside serve &
	pid=$!

	for release in bad '[0-9]'; do
		timeout 300 sh -c "until docker exec store-web-3 cat /www/release 2>&1 | grep -q '^store $release'; do sleep 0.5; done" || { kill $pid; return 1; }
	done
	kill $pid
	wait $pid
}

# import_stand_in NAME RELEASE [PROGRAM…] makes an image on the engine, from the scripts in ./main and ./files.
import_stand_in() {
	rm -rf root/stand-in
	install_into stand-in "${@:3}"
	for program in mkdir tar sed grep ls touch tail uniq; do ln -s busybox "root/stand-in/bin/$program"; done
	cp main root/stand-in/
	(cd root/stand-in && R=$2 bash -ec "$(declare -f put put_tomcat); . ../../files")
	tar c -C root/stand-in . | docker import -c 'CMD ["/bin/sh", "/main"]' - "$1"
}

put() { mkdir -p "$(dirname "$1")" && echo "$2" >"$1"; }

# put_tomcat RELEASE writes a base for this machine's Tomcat. Its WAR has directories named for settings and for data,
# and a table that is named like a database.
put_tomcat() {
	mkdir -p tmp tomcat/webapps
	cp -RL --parents /etc/java-*-openjdk .
	put tomcat/conf/catalina.properties 'common.loader="${catalina.home}/lib/*.jar"'
	put tomcat/conf/server.xml '<Server port="-1"><Service name="Catalina"><Connector port="8080"/>
		<Engine name="Catalina" defaultHost="localhost"><Host name="localhost" appBase="webapps"/></Engine></Service></Server>'

	put war/index.html "release $1"
	put war/media/logo.txt logo
	put war/WEB-INF/classes/config/application.yml "release: $1"
	put war/WEB-INF/classes/ip2region.db "addresses of release $1"
	put war/WEB-INF/web.xml '<web-app metadata-complete="true">
		<servlet><servlet-name>files</servlet-name><servlet-class>org.apache.catalina.servlets.DefaultServlet</servlet-class></servlet>
		<servlet-mapping><servlet-name>files</servlet-name><url-pattern>/</url-pattern></servlet-mapping></web-app>'
	(cd war && python3 -m zipfile -c ../tomcat/webapps/ROOT.war ./*)
	rm -r war
}

pm() { CONTAINERS_CONF=$PWD/containers.conf podman --root /run/podman/root --runroot /run/podman/run --tmpdir /run/podman/tmp --storage-driver vfs "$@"; }

# start_podman adds the engine "p", with the image localhost/app.
start_podman() {
	mkdir -p .docker
	echo '{}' >.docker/config.json
	printf '[containers]\ndefault_ulimits = []\n[engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\nruntime = "runc"\n' >containers.conf
	install_into app
	tar c -C root/app . | pm import - localhost/app
	pm system service -t 0 unix:///run/podman.sock >podman.log 2>&1 &
	timeout 60 sh -c 'until [ -S /run/podman.sock ]; do sleep 0.3; done'
	sed -i 's|engines: \[|&{name: p, address: "unix:///run/podman.sock"}, |' ringside.yaml
}
