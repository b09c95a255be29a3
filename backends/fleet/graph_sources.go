package fleet

// GraphSource is where graphs come from, if not from this machine.
type GraphSource struct {
	Serve      string `key:"serve" doc:"The host on which ringside serve records, or its [user@]address[:port] for SSH. Default: this machine, and the servers of up to three engines."`
	Prometheus string `key:"prometheus" doc:"The URL of a Prometheus. Ringside then reads its graphs there, and records none."`
	Credential string `key:"credential" doc:"For basic authentication at Prometheus; a credential without a username is a bearer token."`
	CA         string `key:"ca" doc:"CA file for Prometheus. Default: the system's CAs."`
	Tenant     string `key:"tenant" doc:"The value of X-Scope-OrgID, for Mimir."`
	HostLabel  string `key:"host_label" doc:"The label that has a host's name or address, with or without a port. Default: instance."`
}

// GraphSources is the section of the configuration file.
var GraphSources = NewSection[GraphSource]("graphs", "Where graphs come from, if not from this machine.", `graphs:
  - {prometheus: "http://prometheus.example:9090"}`)

func (s GraphSource) check(d *decoder, v *value) {
	if (s.Serve == "") == (s.Prometheus == "") {
		d.add(v.at, "", `give either "prometheus" or "serve"`)
		return
	}
	if s.Serve != "" {
		if _, err := parseSSH(s.Serve); err != nil {
			d.add(v.get("serve").at, "", "serve must be a host's name, or [user@]address[:port]")
		}
		if s.Credential+s.CA+s.Tenant+s.HostLabel != "" {
			d.add(v.at, "", "credential, ca, tenant and host_label apply only to prometheus")
		}
		return
	}

	d.credentialOf(v, "credential")
	d.checkBaseURL(v, "prometheus", s.Prometheus, "http://prometheus.example:9090")
	d.checkHostLabel(v, s.HostLabel)
}
