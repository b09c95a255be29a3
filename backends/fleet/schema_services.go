package fleet

import "ringside/backends/base/human"

var (
	serviceSyntax = written(`^[a-z0-9][a-z0-9_.-]*$`, "a name made of lowercase letters, digits and . _ -")
	imageSyntax   = written(`^([A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]+)?/)?[a-z0-9][a-z0-9._-]*(/[a-z0-9][a-z0-9._-]*)*$`, "a repository without a tag or digest, such as registry.example:5000/team/web")
	timeSyntax    = written(human.SpanPattern, human.SpanExample)
	headerSyntax  = written(`^[A-Za-z0-9-]+$`, "a header name")
	anyPathSyntax = written(`^.+$`, "the path of a file")
	wordSyntax    = written(`^[!$-&(-:<-z|~]+$`, "a single word without quotes, braces or semicolons")
)

func span(doc string) *shape { return &shape{kind: kindText, syntax: timeSyntax, max: 32, doc: doc} }

func word(doc string) *shape { return &shape{kind: kindText, syntax: wordSyntax, max: 1024, doc: doc} }

func words(doc string) *shape {
	return &shape{kind: kindTexts, syntax: wordSyntax, min: 1, max: 1024, doc: doc}
}

func dataNames(doc string) *shape { return &shape{kind: kindTexts, max: 4096, doc: doc} }

var serviceName = &shape{kind: kindText, syntax: serviceSyntax, max: 40,
	doc: "Name of the service; its containers are named NAME-COLOUR-RUN."}

var image = &shape{kind: kindText, syntax: imageSyntax, max: 255,
	doc: "Image repository, without a tag. Each deploy specifies the tag."}

var service = &shape{kind: kindObject, doc: "A service with two colours, one of them live.", fields: []field{
	{name: "name", required: true, shape: serviceName},
	{name: "environment", shape: environmentShape},
	{name: "machines", shape: machines},
	{name: "engines", required: true, shape: forContainers(&shape{kind: kindTexts, min: 1, max: maxName,
		doc: "Engines the service runs on."})},
	{name: "colours", shape: &shape{kind: kindObject, doc: "Engines of each colour. Default: both colours run on all engines.", fields: []field{
		{name: "blue", required: true, shape: &shape{kind: kindTexts, min: 1, max: maxName, doc: "Engines that run blue."}},
		{name: "green", required: true, shape: &shape{kind: kindTexts, min: 1, max: maxName, doc: "Engines that run green."}},
	}}},
	{name: "image", required: true, shape: forContainers(image)},
	{name: "images", shape: &shape{kind: kindDict, names: nameSyntax, of: image, empty: true,
		doc: "Image repository by site or engine, where it differs."}},
	{name: "compose", required: true, shape: forContainers(&shape{kind: kindObject, doc: "Container definition.", fields: []field{
		{name: "file", required: true, shape: oneOrMore(fileAt("Compose file, a list of files to merge, or a directory to merge its override file too."))},
		{name: "service", shape: &shape{kind: kindText, max: 255, doc: "Service name in the Compose file. Default: the name of this service."}},
		{name: "project", shape: word("Compose project. Services with the same project share its database and volumes. Default: the one in the service's record.")},
		{name: "env_files", shape: &shape{kind: kindDict, names: anyPathSyntax, of: fileAt("The file to read instead."), empty: true,
			doc: "Variable files for this environment, used both for interpolation and for env_file: {.env: .env.staging}."}},
		{name: "directory", shape: word("Directory on the server for relative paths. Default: /srv/ringside/PROJECT, or the directory of an adopted project.")},
		{name: "data", shape: &shape{kind: kindTexts, min: 1, max: 4096, doc: "Directories that hold data, relative to this file. Their contents on this machine are never sent to the server."}},
		{name: "disposable", shape: words("In place: volumes that each release empties, so that they get the files of its image.")},
	}})},
	{name: "shares", shape: words("Volumes and paths on the host that another service writes to as well.")},
	{name: "release", shape: &shape{kind: kindText, enum: []string{"compose"}, doc: "Lets you deploy without giving an image. The deploy then builds or pulls the image in the Compose file."}},
	{name: "strategy", shape: &shape{kind: kindText, enum: []string{BlueGreen, InPlace}, doc: "Whether a release starts beside the live one, or replaces it with a short downtime. Default: blue-green."}},
	{name: "own_proxy", shape: ownProxy},
	{name: "routes", shape: furtherRoutes},
	{name: "names", shape: furtherNames},
	{name: "redirects", shape: redirectingNames},
	{name: "middlewares", shape: middlewareNames("Traefik middlewares for the site and its routes, in order. For the Traefik that Ringside sets up.")},
	{name: "restore_data", shape: &shape{kind: kindText, enum: []string{string(RestoreAuto), string(RestoreAlways), string(RestoreNever)},
		doc: "For a service deployed in place: whether its data is restored if a release fails before users reach it. Default: auto, which restores only data that no other program can have written to."}},
	{name: "stop_old", shape: &shape{kind: kindBool, doc: "Whether the old colour stops after the watch and the drain. A rollback then starts it first. A release that has failed is stopped either way. Default: true."}},
	{name: "roles", shape: roles},
	{name: "hooks", shape: hooksShape()},
	{name: "ports", shape: ports},
	{name: "gate", shape: gate},
	{name: "canary", shape: canary},
	{name: "verify", shape: span("How long to watch a swap. Ringside rolls back automatically if the new colour fails. Default: 30s.")},
	{name: "drain", shape: span("Time for the old colour to finish its requests after a swap. Default: 30s.")},
	{name: "auto_retire", shape: &shape{kind: kindBool, doc: "Whether ringside serve retires the old colour once \"hold\" is over."}},
	{name: "hold", shape: span("How long the old colour is reserved for a rollback after a swap. In that time, retire warns, but a deploy may still replace it. Afterwards it stays until you retire it or deploy again, unless auto_retire is set. Default: 30m.")},
	{name: "assets", shape: &shape{kind: kindText, max: 4096, doc: "Directory of hashed assets in the image. Ringside copies them between the colours, so that pages of both releases can load theirs."}},
	{name: "keep_images", shape: &shape{kind: kindNumber, min: 2, max: 50, doc: "A deploy keeps the images of this many releases, and of as many that passed their watch, and removes the rest. The images of the last four releases are always kept, because they still have containers. Default: keep all."}},
	{name: "log_limit_mb", shape: &shape{kind: kindNumber, min: 2, max: 1e6, doc: "Megabytes of log for each new container that has no logging: in the Compose file. It gets the driver json-file."}},
	{name: "max_error_percent", shape: &shape{kind: kindNumber, min: 1, max: 100, doc: "Share of users' requests from which lasting server errors are critical. 100 turns that problem off. Deploys ignore it. Without it, 10 % are a warning, unless a page or a part fails too, or a release is new."}},
	{name: "backups", shape: backupsShape},
	{name: "traffic", shape: traffic},
}}

var publish = []field{
	{name: "ip", shape: &shape{kind: kindText, max: 45, doc: "Host address for the published ports. Default: 127.0.0.1."}},
	{name: "blue", required: true, shape: port},
	{name: "green", required: true, shape: port},
}

var ports = &shape{kind: kindObject, doc: "Fixed host port of each colour, matching the proxy's configuration.",
	fields: append([]field{
		{name: "container", shape: &shape{kind: kindNumber, min: 1, max: 65535, doc: "Port inside the container. Default, for blue-green: the port in the Compose file."}},
		{name: "count", shape: &shape{kind: kindNumber, min: 1, max: 64, doc: "Web containers per colour and engine. Each takes the next host port. Default: 1."}},
		{name: "engines", shape: &shape{kind: kindDict, names: nameSyntax, empty: true,
			of:  &shape{kind: kindObject, doc: "Ports on one engine.", fields: publish},
			doc: "Port overrides, by engine name."}},
	}, publish...)}

var traffic = &shape{kind: kindMany, min: 1, doc: "The proxy in front of the service, or a list of proxies to switch in order.",
	of: &shape{kind: kindObject, doc: "One proxy.", one: []string{"haproxy", "caddy", "nginx", "traefik"}, fields: []field{
		{name: "name", shape: &shape{kind: kindText, syntax: serviceSyntax, max: 40, doc: "Name of the proxy. Default: its kind."}},
		{name: "ssh", shape: &shape{kind: kindText, max: 255, doc: "Name of the host that the proxy runs on, if not this machine. Its sockets, files and commands are reached over SSH."}},
		{name: "url", shape: &shape{kind: kindText, max: 1024, doc: "URL of the service through the proxy, for test requests: http://host:port."}},
		{name: "host", shape: word("Host header of test requests. Default: the host in url; with haproxy, the map key.")},
		{name: "preview", shape: &shape{kind: kindText, syntax: headerSyntax, max: 128,
			doc: "Header that routes a test request to blue or green. Default: X-Ops-Preview."}},
		{name: "ca", shape: fileAt("CA file for an https URL. Default: the system's CAs.")},
		{name: "haproxy", shape: haproxy},
		{name: "caddy", shape: caddy},
		{name: "nginx", shape: nginx},
		{name: "traefik", shape: traefik},
	}}}

var haproxy = &shape{kind: kindObject, doc: "HAProxy, switched by changing one map entry.", fields: []field{
	{name: "socket", required: true, shape: &shape{kind: kindText, max: 1024, doc: "Admin-level runtime socket: a path, or host:port."}},
	{name: "map", required: true, shape: word("The map, exactly as named in HAProxy's configuration.")},
	{name: "file", shape: fileAt("Path of the map file on this machine. Default: the value of map, if that is an absolute path. Without the file, a reload undoes a switch.")},
	{name: "key", required: true, shape: word("Key of the service in the map.")},
	{name: "canary", shape: word("The map of canaries, exactly as named in HAProxy's configuration. Default: canary.map next to the map.")},
	{name: "state", shape: fileAt("With machines: HAProxy's server-state-file, in which Ringside saves their addresses.")},
	{name: "config", shape: &shape{kind: kindTexts, min: 1, doc: "With machines: the files and directories of HAProxy's configuration, in order. Ringside only reads them. Default: the files that HAProxy has loaded."}},
	{name: "blue", required: true, shape: word("Backend for blue.")},
	{name: "green", required: true, shape: word("Backend for green.")},
}}

var caddy = &shape{kind: kindObject, doc: "Caddy, switched by changing a handler's upstreams through the admin API.", fields: []field{
	{name: "admin", required: true, shape: &shape{kind: kindText, max: 1024, doc: "URL of the admin API, or the path of its socket."}},
	{name: "id", required: true, shape: &shape{kind: kindText, syntax: written(`^[A-Za-z0-9_.-]+$`, "an @id"), max: 255, doc: "@id of the reverse_proxy handler, or of its only upstream."}},
	{name: "file", shape: fileAt("JSON file that Caddy loads at a start or reload. A swap rewrites its upstreams. Without it, a reload undoes a switch.")},
	{name: "log", shape: fileAt("Access log in JSON, in which the watch counts users' errors.")},
	{name: "canary", shape: &shape{kind: kindText, syntax: written(`^[A-Za-z0-9_.-]+$`, "an @id"), max: 255, doc: "@id of the map handler that splits users for a canary."}},
	{name: "blue", required: true, shape: words("Dial addresses for blue.")},
	{name: "green", required: true, shape: words("Dial addresses for green.")},
}}

var nginx = &shape{kind: kindObject, doc: "nginx, switched by rewriting an include file and reloading.", fields: []field{
	{name: "include", required: true, shape: fileAt("File containing only the upstream block, included by nginx.conf. A swap rewrites it.")},
	{name: "upstream", required: true, shape: word("Name of the upstream.")},
	{name: "config", shape: fileAt("Main configuration file, for nginx -t. Default: nginx's built-in path.")},
	{name: "pid", shape: fileAt("PID file of the master process, for reloads. Default: /run/nginx.pid.")},
	{name: "reload", shape: &shape{kind: kindTexts, use: useCommand, min: 1, doc: "Custom reload command: a list of arguments, or a string for sh -c."}},
	{name: "tells", shape: &shape{kind: kindText, syntax: headerSyntax, max: 128, doc: "Response header with the upstream's address, which shows the live colour."}},
	{name: "log", shape: fileAt("Access log of this service with the format '$status $upstream_addr \"$http_user_agent\"', in which the watch counts users' errors.")},
	{name: "canary", shape: &shape{kind: kindText, syntax: wordSyntax, max: 1024, use: useCommand, doc: "Variable of the split_clients block in the include file, which a canary rewrites."}},
	{name: "blue", required: true, shape: words("Server addresses for blue.")},
	{name: "green", required: true, shape: words("Server addresses for green.")},
}}

var traefik = &shape{kind: kindObject, doc: "Traefik, switched through its file provider.", one: []string{"service", "router"}, fields: []field{
	{name: "file", required: true, shape: fileAt("File in the directory that Traefik's file provider watches.")},
	{name: "api", shape: &shape{kind: kindText, max: 1024, doc: "URL of Traefik's API, used to confirm a switch."}},
	{name: "metrics", shape: &shape{kind: kindText, max: 1024, doc: "URL of Traefik's Prometheus metrics, in which the watch counts users' errors. Default: /metrics next to the API."}},
	{name: "service", shape: word("Traefik service whose servers a swap replaces.")},
	{name: "router", shape: word("Router whose service a swap replaces.")},
	{name: "create", shape: &shape{kind: kindBool, doc: "Whether the first deploy writes the file, with a router for the service's host name."}},
	{name: "compose", shape: fileAt("Compose file with a service named traefik. A deploy with --start-missing starts it on the engine that is named like the proxy's host, or else on the first.")},
	{name: "dynamic", shape: fileAt("YAML file on this machine with middlewares and certificates, in Traefik's dynamic configuration. A deploy uploads it, with the files that it refers to.")},
	{name: "canary", shape: weighted},
	{name: "blue", shape: words("Server URLs for blue, or the router's service for blue. Default: from engines and ports.")},
	{name: "green", shape: words("Server URLs for green, or the router's service for green. Default: from engines and ports.")},
}}
