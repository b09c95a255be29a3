package sandboxes

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	plans "ringside/actions/sandboxes"
	"ringside/backends/base/human"
	"ringside/backends/sandbox"
)

func at(r *plans.Row, t time.Time) string {
	return t.In(r.Now.Location()).Format("Jan 2 15:04") + " (" + human.Relative(t, r.Now) + ")"
}

// LastUsed describes when the sandbox last started or logged anything.
func LastUsed(r *plans.Row) string {
	switch {
	case r.Use.Last.IsZero():
		return "?"
	case r.Now.Sub(r.Use.Last) < time.Minute:
		return "now"
	}
	return human.Relative(r.Use.Last, r.Now)
}

// Amount formats a measurement in bytes.
func Amount(n *int64) string {
	switch {
	case n == nil:
		return "?"
	case *n == 0:
		return "-"
	}
	return human.Size(*n)
}

// Reach describes an address: "web:80 at 10.0.0.5:32768".
func Reach(a sandbox.Address) string {
	if a.Port == 0 {
		return a.Host
	}
	return fmt.Sprintf("%s:%d%s at %s", a.Service, a.Inside, strings.TrimSuffix("/"+a.Protocol, "/tcp"), net.JoinHostPort(a.Host, strconv.Itoa(a.Port)))
}

// Facts describes a sandbox as name-value pairs, for the page and for "sandbox show".
func Facts(r *plans.Row) (out [][2]string) {
	say := func(name string, parts ...string) {
		if text := strings.Join(parts, ", "); text != "" {
			out = append(out, [2]string{name, text})
		}
	}
	owner := []string{r.Owner}
	if r.Job != "" {
		owner = append(owner, "for job "+r.Job)
	}
	if !r.Warned.IsZero() {
		owner = append(owner, "warned "+human.Relative(r.Warned, r.Now))
	}
	switch deletion := r.Deletion(r.Now); {
	case r.Lost != "":
		say("ends", "unknown: "+r.Lost)
	case r.Shared:
		say("deleted", "a day after the rest is no longer in use")
	case !deletion.After(r.Now):
		say("deleted", "by the next reap, with everything below")
	case r.Ends.After(r.Now) && !r.Deleting:
		say("ends", at(r, r.Ends), "deleted "+human.Relative(deletion, r.Now))
	default:
		say("ended", at(r, r.Ends))
		say("deleted", at(r, deletion), "with everything below")
	}
	say("owner", owner...)
	say("template", strings.TrimSpace(r.Template+" "+r.Set))
	var addresses []string
	for _, a := range r.Addresses() {
		addresses = append(addresses, Reach(a))
	}
	say("reach", addresses...)
	for _, a := range r.Addresses() {
		if a.Tunnel != "" {
			say("tunnel", a.Tunnel)
		}
	}
	for _, kind := range sandbox.PartKinds {
		names := r.Names(kind, r.Use)
		say(human.Count(len(names), kind), names...)
	}
	say("missing", r.Missing()...)
	used := r.InUse()
	for _, share := range r.Shares {
		used = append(used, share.String())
	}
	for _, name := range r.OuterNetworks {
		used = append(used, "network "+name)
	}
	if used != nil {
		say("shared", strings.Join(used, "; "))
	} else {
		say("shared", "nothing")
	}
	return out
}
