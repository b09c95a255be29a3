package fleet

import (
	"net"
	"strconv"
)

// DefaultListen is where "ringside serve" listens, unless the file or --listen has another address.
const DefaultListen = "127.0.0.1:9793"

var serveShape = &shape{kind: kindObject, doc: "Settings of ringside serve.", fields: []field{
	{name: "listen", shape: &shape{kind: kindText, max: 255,
		doc: "ADDRESS:PORT for /metrics, /healthz and /graphs, which ask for no login. --listen overrides it. Default: " + DefaultListen + "."}},
}}

func (d *decoder) serve(v *value) {
	listen := v.get("listen")
	if listen == nil {
		return
	}

	_, port, _ := net.SplitHostPort(listen.text) // then the port is empty
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
		d.add(listen.at, "for every address of the machine, write 0.0.0.0:9793", "listen must be an address and a port, such as 10.0.0.5:9793")
	}
	d.fleet.Listen = listen.text
}

func (w *writer) serve(f *Fleet) {
	if f.Listen != "" {
		w.line("serve: " + flow(kv{"listen", f.Listen}))
	}
}
