# Every key there is.
environment: production
sites:
  tokyo: {note: "first floor, ring twice"}
  shanghai:
credentials:
  bmc: {username: oncall, password: {env: BMC_PASSWORD}}
  lab: {password: {file: /etc/ringside/lab}}
  pass: {username: ops, password: {command: [pass, show, "ops secret"]}}
  shell: {username: ops, password: {command: "pass show ops | head -1"}}
hosts:
  - name: sw[001-003]
    site: tokyo
    rack: "07"
    tags: [swift, "2024"]
    bmc: {address: "{name}.bmc.tyo.example", port: 623, credential: bmc, driver: auto}
    ssh: {address: "10.0.0.{n}", port: 22, user: ops}
  - name: web[8-11],db1
    environment: staging
    bmc: &lights {address: "bmc-{name}-{nnn}", credential: lab, driver: redfish}
  - {name: "r[1-2]n[01-02]", bmc: *lights}
  - {name: old1, bmc: {address: 10.1.0.1, credential: bmc, driver: ipmi, cipher_suite: 3, privilege: operator, timeout: 5s, kg: pass}}
  - name: new[1-2]
    bmc: {address: "10.1.1.{n}", driver: redfish, tls: {ca: /c/bmc.pem, server_name: "{name}.bmc.example", skip_verify: true, fingerprint: "abababababababababababababababababababababababababababababababab"}}
  - {name: blade1, bmc: {address: 10.1.2.1, driver: redfish, plain: true, port: 8000, system: Node1}}
  - {name: blade2, bmc: {address: 10.1.2.1, driver: redfish, plain: true, port: 8000, system: Node2}}
engines:
  - {name: tokyo-1, site: tokyo, host: sw001, context: tokyo-1}
  - {name: tokyo-2, site: tokyo, address: "ssh://ops@tokyo-2:2222", socket: /run/podman/podman.sock, environment: development}
  - name: shanghai-1
    site: shanghai
    address: tcp://sha-1.example:2376
    tls: {ca: /c/ca.pem, cert: /c/cert.pem, key: /c/key.pem, server_name: docker, skip_verify: true}
  - {name: shanghai-2, address: "tcp://[::1]:2376", tls: {}}
  - {name: lab, host: web9, address: "tcp://127.0.0.1:2375", plain: true}
  - {name: local, address: "unix:///var/run/docker.sock", plain: false}
  - {name: windows, address: "npipe:////./pipe/docker_engine"}
services:
  - name: web
    environment: production
    engines: [tokyo-1, shanghai-1]
    image: registry.tyo.example:5000/team/web
    images: {shanghai: "registry.sha.example:5000/team/web"}
    compose: {file: /srv/web/compose.yaml, service: app}
    ports:
      container: 8080
      blue: 19001
      green: 19002
      engines: {shanghai-1: {ip: 10.0.0.9, blue: 9001, green: 9002}}
    gate: {path: /healthz, status: 204-299, host: web.example, headers: {x-forwarded-proto: https, Authorization: {env: TOKEN}}, times: 10, within: 2m, latency: 500ms, errors: 0, command: "curl -f x | grep y"}
    verify: 1m30s
    drain: 0s
    hold: 1h
    traffic:
      - name: edge-1
        url: "http://10.0.0.1:80"
        preview: X-Colour
        haproxy: {socket: /run/haproxy/admin.sock, map: /etc/haproxy/colour.map, key: web.example, blue: be_web_blue, green: be_web_green}
      - name: edge-2
        haproxy: {socket: "10.0.0.2:9999", map: ./colour.map, file: /mnt/colour.map, key: web.example, blue: b, green: g}
      - url: "https://web.example"
        host: web.example
        ca: /c/ca.pem
        caddy: {admin: "http://127.0.0.1:2019", id: web_up, blue: "127.0.0.1:19001", green: ["127.0.0.1:19002"]}
  - name: api
    engines: tokyo-2
    image: team/api
    compose: {file: /srv/api/compose.yaml}
    ports: {blue: 1, green: 2}
    gate:
    traffic: {nginx: {include: /etc/nginx/up/api.conf, upstream: api, config: /etc/nginx/nginx.conf, tells: X-Upstream, blue: ["a:1", "b:1"], green: ["a:2", "b:2"]}}
  - name: shop
    engines: [tokyo-2]
    image: shop
    compose: {file: /srv/shop/compose.yaml}
    ports: {blue: 3, green: 4}
    traffic:
      - traefik: {file: /etc/traefik/dyn/shop.yml, api: "http://127.0.0.1:8080", router: shop, blue: shop-blue, green: shop-green}
      - nginx: {include: /etc/nginx/up/shop.conf, upstream: shop, reload: [sudo, nginx-reload], blue: "c:1", green: "c:2"}
keys:
  help: [f1, "?"]
  go.home: h
  go.runs: []
theme: dark
clusters:
  - name: objects
    site: tokyo
    rings: /etc/swift
    proxy: ["http://p1.example:8080/", "https://[::1]"]
    auth: {tempauth: bmc}
    tls: {ca: /c/ca.pem, skip_verify: true}
    recon: {port: 6200, timeout: 1500ms}
  - {name: archive, environment: staging, rings: {ssh: "ops@10.0.0.9:2222", path: /etc/swift}, swift_conf: /etc/swift/x.conf, ring_dir: /opt/rings, auth: {cloud: arch}, nodes_by: port}
  - {name: test, rings: {path: /r}, proxy: "http://127.0.0.1:8080", tls: {}, recon: {}}
registries:
  tokyo: {address: "registry.tyo.example:5000", names: [registry.tyo.example, "10.0.0.2:5000"], site: tokyo, credential: bmc, ca: /c/reg.pem, concurrency: 16, rate: 50, bandwidth: 20MB/s, streams: 4, chunk: 16MiB}
  shanghai: {address: "Registry.sha.example:5000", site: shanghai, environment: staging, plain_http: true}
  hub: {address: docker.io, skip_verify: true}
syncs:
  - name: tyo-sha
    from: tokyo
    to: shanghai
    repositories: [team/web, "team/**", "!team/secret"]
    tags: ["v*", ">=1.2 <2", "/r[0-9]+/"]
    rename: {"team/*": "mirror/*", base/x: y}
    platforms: [linux/amd64, linux/arm/v7]
    delete_extra: {max: 5}
    every: 15m
    bandwidth: 100Mbit/s
    referrers: false
  - {name: hub, from: hub, to: tokyo, repositories: library/redis, schedule: "15 1 * * mon-fri"}
