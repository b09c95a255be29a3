package propose

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"

	"ringside/backends/docker/compose"
)

const httpsPort = 443

// entranceImage matches the proxies that only ever take users, and that compose.IsProxyImage leaves out.
var entranceImage = regexp.MustCompile(`(^|/)(nginx-proxy-manager|https-portal|envoy)([:@]|$)`)

func isProxy(p compose.Part) bool {
	return compose.IsProxyImage(p.Base) || entranceImage.MatchString(p.Base)
}

func publishes(p compose.Part, port int) bool {
	return slices.ContainsFunc(p.Published, func(h compose.HostPort) bool { return h.Number == port })
}

// findOwnProxy returns the proxy that takes HTTPS or discovers the others, or a zero part. Port 80 alone says
// nothing, and an application may publish 443 with its HTTPS off.
func findOwnProxy(parts []compose.Part, given Answers) compose.Part {
	for _, p := range parts {
		takesHTTPS := isProxy(p) && (publishes(p, httpsPort) || p.HostNetwork)
		discovers := edgeImage.MatchString(p.Base) && publishes(p, 80)
		if p.Name == given.OwnProxy || (given.OwnProxy == "" && (takesHTTPS || discovers)) {
			return p
		}
	}
	return compose.Part{}
}

// leaveHTTPSToProxy returns the parts without the web part's port 443, which the server's proxy has.
func (app *App) leaveHTTPSToProxy(parts []compose.Part, given Answers) ([]compose.Part, error) {
	web, err := chooseWeb(parts, given, acceptProposal)
	if err != nil || findOwnProxy(parts, given).Name != "" || !publishes(web, httpsPort) {
		return parts, err
	}

	isSecure := func(h compose.HostPort) bool { return h.Number == httpsPort }
	target := web.Published[slices.IndexFunc(web.Published, isSecure)].Target
	web.Published = slices.DeleteFunc(slices.Clone(web.Published), isSecure)

	if others := slices.DeleteFunc(slices.Clone(web.Ports), func(port int) bool { return port == target }); len(others) > 0 {
		web.Ports = others
	} else if given.Port == 0 && target%1000 == httpsPort {
		return nil, fmt.Errorf("%s publishes only port 443. If it has its own certificate, add --own-proxy %[1]s; otherwise name its HTTP port with --port NUMBER", web.Name)
	}

	app.LosesHTTPS = true
	parts = slices.Clone(parts)
	parts[slices.Index(namesOf(parts), web.Name)] = web
	return parts, nil
}

func acceptProposal(q Question) (string, error) { return q.Proposal, nil }

// findApplication returns the part that a proxy is in front of: one that it passes requests to, or else the one
// whose image most parts share. It returns a zero part if there is none.
func findApplication(parts []compose.Part, proxy compose.Part) compose.Part {
	candidates := slices.DeleteFunc(slices.Clone(parts), func(p compose.Part) bool {
		return p.Name == proxy.Name || p.Scale == 0 || isProxy(p) || isBacking(p) || isOneOff(p)
	})
	if len(candidates) == 0 {
		return compose.Part{}
	}

	rate := func(p compose.Part) (score int) {
		for _, sign := range []bool{
			proxy.Upstreams[p.Name] != 0,
			slices.Contains(proxy.Needs, p.Name) || slices.Contains(proxy.Calls, p.Name),
			p.Built,
			p.Twins != nil,
			p.Needs != nil,
			webWords.MatchString(p.Name),
		} {
			score *= 2
			if sign {
				score++
			}
		}
		return score
	}
	return slices.MaxFunc(candidates, func(a, b compose.Part) int { return cmp.Compare(rate(a), rate(b)) })
}
