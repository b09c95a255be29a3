package fleet

import (
	"cmp"
	"strings"
	"unicode"
)

// maxText is the maximum length, in characters, of a string in the configuration file.
const maxText = 4096

var (
	nameSyntax        = written(`^[\p{L}\p{N}][\p{L}\p{N}_.+-]*$`, "a name made of letters, digits and . _ + -")
	hostSyntax        = written(`^[\p{L}\p{N}\[][\p{L}\p{N}_.,\[\]-]*$`, "a host name or a range such as sw[001-240]")
	envSyntax         = written(`^[A-Za-z_][A-Za-z0-9_]*$`, "the name of an environment variable")
	fingerprintSyntax = written(`^[0-9A-Fa-f]{2}(:?[0-9A-Fa-f]{2}){31}$`, "a SHA-256 fingerprint of 64 hex digits")
	bindingSyntax     = written(`^[a-z][a-z0-9_.-]*$`, "a key binding ID, as listed in the help")
)

// maxName is the maximum length of an engine name, in characters.
const maxName = 64

// PlainName converts an arbitrary string to a name that is valid in a configuration file,
// replacing invalid characters with dashes.
func PlainName(s string) string {
	s = strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsNumber(r) || strings.ContainsRune("_.+-", r) {
			return r
		}
		return '-'
	}, s)
	s = strings.TrimLeft(s, "_.+-")
	if r := []rune(s); len(r) > maxName-4 { // leave room for a numeric suffix
		s = string(r[:maxName-4])
	}
	return cmp.Or(s, "engine")
}

var (
	environmentShape = &shape{kind: kindText, max: 64,
		doc: "Environment: production (prod, prd, live), staging, verification, qa, development (dev) or a custom name, in any letter case. In production, you confirm most actions by typing a name."}
	siteRef = &shape{kind: kindText, max: 64, doc: "Name of a site."}
	port    = &shape{kind: kindNumber, min: 1, max: 65535, doc: "Port number."}
	fileAt  = func(doc string) *shape { return &shape{kind: kindText, doc: doc} }
	yes     = func(doc string) *shape { return &shape{kind: kindBool, doc: doc} }
)

// root is the shape of the whole configuration file.
var root = &shape{kind: kindObject, doc: "What Ringside manages.", fields: []field{
	{name: "include", shape: includeShape},
	{name: "environment", shape: environmentShape},
	{name: "environments", shape: &shape{kind: kindDict, names: nameSyntax, empty: true,
		of:  &shape{kind: kindText, enum: []string{"production", "verification", "development"}, doc: "Its risk level."},
		doc: "Custom environments, by name, each with its risk level."}},
	{name: "sites", shape: &shape{kind: kindDict, names: nameSyntax, of: site, empty: true,
		doc: "Sites, by name."}},
	{name: "credentials", shape: &shape{kind: kindDict, names: nameSyntax, of: credential, empty: true, hidden: true,
		doc: "Credentials, by name."}},
	{name: "hosts", shape: &shape{kind: kindList, of: host, empty: true,
		doc: "Physical and virtual servers."}},
	{name: "hosts_from", shape: hostsFromShape},
	{name: "units", shape: &shape{kind: kindList, of: unitShape, empty: true, doc: unitsDoc}},
	{name: "read_only_commands", shape: &shape{kind: kindList, of: readOnlyCommand, empty: true, doc: readOnlyDoc}},
	{name: "engines", shape: &shape{kind: kindList, of: engine, empty: true,
		doc: "Docker Engines."}},
	{name: "services", shape: &shape{kind: kindList, of: service, empty: true,
		doc: "Blue-green services."}},
	{name: "clusters", shape: &shape{kind: kindList, of: cluster, empty: true,
		doc: "OpenStack Swift clusters."}},
	{name: "registries", shape: &shape{kind: kindDict, names: nameSyntax, of: registryShape, empty: true,
		doc: "Container registries, by name."}},
	{name: "syncs", shape: &shape{kind: kindList, of: syncShape, empty: true,
		doc: "Syncs between registries."}},
	{name: "team", shape: teamShape},
	{name: "notify", shape: &shape{kind: kindList, of: receiverShape, empty: true, doc: notifyDoc}},
	{name: "heartbeat", shape: heartbeatShape},
	{name: "serve", shape: serveShape},
	{name: "keys", shape: &shape{kind: kindDict, names: bindingSyntax, empty: true,
		of:  &shape{kind: kindTexts, doc: "A key or a list of keys; an empty list removes the binding."},
		doc: "Custom key bindings, by binding ID."}},
	{name: "strict_warnings", shape: yes(strictWarningsDoc)},
	{name: "no_probes", shape: yes("Do not connect to ports or request home pages to see whether a run has broken them.")},
	{name: "theme", shape: &shape{kind: kindText, enum: []string{"auto", "dark", "light"},
		doc: "Colour theme; auto follows the terminal's background."}},
	{name: "colours", shape: coloursShape()},
}}

var site = &shape{kind: kindObject, doc: "A location, such as a data centre.", empty: true, fields: []field{
	{name: "note", shape: &shape{kind: kindText, use: useFree, doc: "A note for whoever is on call."}},
}}

var credential = &shape{kind: kindObject, hidden: true, doc: "A user name and the source of its secret.", fields: []field{
	{name: "username", shape: &shape{kind: kindText, max: 255, doc: "User name."}},
	{name: "password", required: true, shape: secret},
}}

var secret = &shape{kind: kindObject, hidden: true, doc: "Source of the secret. It is read when needed and never stored.",
	one: []string{"env", "file", "command"}, inline: "secrets do not belong in this file; use {env|file|command}",
	fields: []field{
		{name: "env", shape: &shape{kind: kindText, syntax: envSyntax, max: 255, hidden: true,
			doc: "Environment variable that holds the secret."}},
		{name: "file", shape: &shape{kind: kindText, hidden: true,
			doc: "File that holds the secret. It must be readable only by its owner."}},
		{name: "command", shape: &shape{kind: kindTexts, min: 1, lines: true, use: useCommand, hidden: true,
			doc: "Command that prints the secret: a list of arguments, or a string for sh -c."}},
	}}

var host = &shape{kind: kindObject, doc: "One server, or a range of numbered servers.", fields: []field{
	{name: "name", required: true, shape: &shape{kind: kindText, syntax: hostSyntax, max: 255,
		doc: "Host name, or a range: sw[001-240], sw[1-3,7], r[1-4]n[01-20]."}},
	{name: "site", shape: siteRef},
	{name: "environment", shape: environmentShape},
	{name: "rack", shape: &shape{kind: kindText, max: 64, doc: "Rack name."}},
	{name: "role", shape: &shape{kind: kindText, syntax: nameSyntax, max: maxName, doc: "Role of the host, such as storage or proxy. Its marker should match."}},
	{name: "tags", shape: &shape{kind: kindList, of: &shape{kind: kindText, max: 64, doc: "Tag."}, empty: true,
		doc: "Tags to filter by."}},
	{name: "bmc", shape: bmc},
	{name: "ssh", shape: ssh},
	{name: "ip", shape: &shape{kind: kindTexts, min: 1,
		doc: "Addresses of the host in Swift rings, if different from its SSH address and name." + patternDoc}},
	{name: "drain", shape: yes("For a host that runs HAProxy: drain each of its servers before a run restarts it, and put it back when it works. The host is then monitored.")},
	{name: "drain_wait", shape: span("With drain: how long a drained server gets to finish its open requests, such as downloads. Default: 5m.")},
}}

const patternDoc = " {name} expands to the host's name, {n} to its number, and {nnn} to that number padded to three digits."

var bmc = &shape{kind: kindObject, doc: "The host's management controller.", fields: []field{
	{name: "address", required: true, shape: &shape{kind: kindText, max: 255,
		doc: "Host name or IP address." + patternDoc}},
	{name: "port", shape: &shape{kind: kindNumber, min: 1, max: 65535,
		doc: "Port. Default: 623 for IPMI, 443 for Redfish. With auto, 623 means IPMI only and 443 means Redfish only."}},
	{name: "credential", shape: &shape{kind: kindText, max: 64, doc: "Name of a credential."}},
	{name: "driver", shape: &shape{kind: kindText, enum: []string{"auto", "ipmi", "redfish"},
		doc: "Protocol. Default: auto (IPMI if it answers, otherwise Redfish)."}},
	{name: "timeout", shape: &shape{kind: kindText, syntax: timeSyntax, max: 32,
		doc: "Request timeout; raise it for slow controllers. Default: 1s for IPMI (three attempts), 10s for Redfish."}},
	{name: "cipher_suite", shape: &shape{kind: kindNumber, only: []int{3, 17},
		doc: "IPMI only: cipher suite. Default: 17, falling back to 3."}},
	{name: "privilege", shape: &shape{kind: kindText, enum: []string{"user", "operator", "administrator"},
		doc: "IPMI only: privilege level. operator can switch power, user is read-only. Default: administrator."}},
	{name: "kg", shape: &shape{kind: kindText, max: 64,
		doc: "IPMI only: credential whose password is the controller's K_G key, if it has one. Write a binary key as 0x and hex digits."}},
	{name: "tls", shape: bmcTLS},
	{name: "plain", shape: yes("Redfish only: use plain HTTP. Anyone on the network can read the password. The console shows a warning.")},
	{name: "system", shape: &shape{kind: kindText, max: 128,
		doc: "Redfish only: system ID, if the controller manages several systems."}},
}}

var bmcTLS = &shape{kind: kindObject, doc: "Redfish only: how to verify the controller's certificate.", empty: true, fields: []field{
	{name: "ca", shape: fileAt("CA file for the certificate. Default: the system's CAs.")},
	{name: "server_name", shape: &shape{kind: kindText, max: 255,
		doc: "Name in the certificate, if different from the address." + patternDoc}},
	{name: "fingerprint", shape: &shape{kind: kindTexts, min: 1, syntax: fingerprintSyntax,
		doc: "SHA-256 fingerprint of the certificate, or a list for a range of hosts. Only these are accepted, and nothing else is verified."}},
	{name: "skip_verify", shape: yes("Do not verify the certificate. The console shows a warning.")},
}}

var ssh = &shape{kind: kindObject, doc: "SSH settings for the host, on top of ~/.ssh/config.", fields: []field{
	{name: "address", required: true, shape: &shape{kind: kindText, max: 255,
		doc: "Host name or IP address." + patternDoc}},
	{name: "port", shape: port},
	{name: "user", shape: &shape{kind: kindText, max: 64, doc: "User name."}},
	{name: "config", shape: fileAt("ssh_config file to use instead of your own, as with ssh -F; set to none for no file.")},
	{name: "identity", shape: fileAt("Private key file; no other key is offered.")},
	{name: "known_hosts", shape: fileAt("known_hosts file to use instead of your own.")},
	{name: "watch", shape: yes("Log in once a minute and report the host's problems. Hosts that have a unit are always monitored.")},
	{name: "sudo", shape: yes("Read facts, control units, run commands and copy files as root, with sudo -n. Fetches and engines use it when access is denied.")},
}}

var engine = &shape{kind: kindObject, doc: "One Docker Engine: a Docker context, or an address. With hosts, one on each of them.",
	one: []string{"context", "address", "hosts"},
	fields: []field{
		{name: "name", shape: &shape{kind: kindText, syntax: nameSyntax, max: maxName,
			doc: "Name of the engine in Ringside. Required, except with hosts."}},
		{name: "hosts", shape: &shape{kind: kindText, syntax: hostSyntax, max: 255,
			doc: "Hosts that each run an engine, such as web[1-3],db1, also from an inventory. Each engine gets its host's name and SSH login."}},
		{name: "site", shape: siteRef},
		{name: "environment", shape: environmentShape},
		{name: "host", shape: &shape{kind: kindText, max: 255,
			doc: "Host the engine runs on. Site and environment default to the host's."}},
		{name: "context", shape: &shape{kind: kindText, max: 255, doc: "Name of a Docker context."}},
		{name: "address", shape: &shape{kind: kindText, max: 1024,
			doc: "unix:///path, ssh://user@host, tcp://host:port or npipe:////./pipe/name."}},
		{name: "socket", shape: fileAt("ssh only: path of the engine's socket on the remote host.")},
		{name: "sudo", shape: yes("ssh only: use sudo -n if the SSH user cannot open the socket, even if the host has no sudo: true.")},
		{name: "tls", shape: tls},
		{name: "plain", shape: yes("tcp only: disable TLS. Anyone on the network can control the host.")},
		{name: "check_images", shape: span("How often the container list asks registries for newer images. Default: only on demand.")},
		{name: "update_window", shape: &shape{kind: kindText, max: 32, doc: "When serve may start its daily update of the containers, in local time, such as 02:00-05:00. Default: never."}},
		{name: "update_accept", shape: warningKeys("Warnings that the daily update accepts. It skips a container that has any other warning. Default: none.")},
		{name: "update_carry", shape: containerPaths("Paths outside volumes that an update copies into each new container, like the label ringside.update.carry.")},
		{name: "update_leave", shape: containerPaths("Paths outside volumes that an update never copies, like the label ringside.update.leave.")},
		{name: "keep_replaced", shape: span("How long an update keeps the old container and image for a rollback. Default: 7d.")},
	}}

var tls = &shape{kind: kindObject, doc: "tcp only: mutual TLS.", empty: true, fields: []field{
	{name: "ca", shape: fileAt("CA file for the engine's certificate. Default: the system's CAs.")},
	{name: "cert", shape: fileAt("Client certificate file.")},
	{name: "key", shape: fileAt("Client key file.")},
	{name: "server_name", shape: &shape{kind: kindText, max: 255,
		doc: "Name in the engine's certificate, if different from the address."}},
	{name: "skip_verify", shape: yes("Do not verify the engine's certificate. The console shows a warning.")},
}}
