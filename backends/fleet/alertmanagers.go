package fleet

import (
	"net/url"

	"ringside/backends/base/lazyregexp"
)

// Alertmanager is where "ringside serve" sends alerts.
type Alertmanager struct {
	Name       string   `key:"name" doc:"The label \"fleet\" of the alerts. Fleets that share an Alertmanager need different names."`
	URLs       []string `key:"url" need:"yes" doc:"Its address, or those of all members of its cluster."`
	Credential string   `key:"credential" doc:"For basic authentication; a credential without a username is a bearer token."`
	HostLabel  string   `key:"host_label" doc:"A label such as \"instance\", with which a host's silence also covers alerts from other senders."`
}

// Alertmanagers is the section of the configuration file.
var Alertmanagers = NewSection[Alertmanager]("alertmanagers", "Where ringside serve sends alerts and silences.", `alertmanagers:
  - {name: prod, url: "http://alertmanager.example:9093", host_label: instance}`)

var labelName = lazyregexp.New(`^[a-zA-Z_][a-zA-Z0-9_]*$`)

func (a Alertmanager) check(d *decoder, v *value) {
	d.credentialOf(v, "credential")
	for _, text := range a.URLs {
		d.checkBaseURL(v, "url", text, "http://alertmanager.example:9093")
	}
	d.checkHostLabel(v, a.HostLabel)
}

func (d *decoder) checkBaseURL(v *value, key, text, example string) {
	if u, err := url.Parse(text); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery+u.Fragment != "" {
		d.add(v.get(key).at, "", "%s must be an address such as %s", key, example)
	} else if u.User != nil {
		d.add(v.get(key).at, `use "credential:"`, "secrets do not belong in this file, and the URL has a login")
	}
}

func (d *decoder) checkHostLabel(v *value, label string) {
	if label != "" && !labelName.MatchString(label) {
		d.add(v.get("host_label").at, "", "host_label must be the name of a label, such as instance")
	}
}
