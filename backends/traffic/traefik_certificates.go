package traffic

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic/dynamic"
)

// automaticCertificateLimit is how long Traefik gets to order a certificate in place of one that was
// removed. It must end well before undoAfter.
const automaticCertificateLimit = 20 * time.Second

// handshakesAtOnce is below the number of channels that an SSH server allows.
const handshakesAtOnce = 4

// certificateWatch keeps a shipment from replacing a certificate that works by one that does not.
type certificateWatch struct {
	proxy     *Proxy
	shipment  dynamic.Shipment
	before    map[string]sitecheck.Handshake // of the names that have a certificate of their own
	unchecked []string
}

// listNames returns those of the site, and those in the shipped certificates.
func (w *certificateWatch) listNames() []string {
	service := w.proxy.drv.(*traefik).service
	names := slices.Concat([]string{w.proxy.Domain()}, service.FurtherHosts(), service.Routing.Names, w.shipment.Hosts)
	for _, chain := range w.shipment.NewChains {
		names = append(names, chain[0].DNSNames...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// sampleOf returns a name that a wildcard matches, or the name itself.
func sampleOf(name string) string { return strings.Replace(name, "*", "ringside-check", 1) }

// shakeHands leaves out the names that cannot be reached, and notes them.
func (w *certificateWatch) shakeHands(ctx context.Context, names []string) map[string]sitecheck.Handshake {
	results, errs := make([]sitecheck.Handshake, len(names)), make([]error, len(names))
	safe.Each("shake hands", names, handshakesAtOnce, func(i int, name string) {
		results[i], errs[i] = w.proxy.ShakeHands(ctx, sampleOf(name))
	})

	reached := map[string]sitecheck.Handshake{}
	for i, name := range names {
		if errs[i] == nil {
			reached[name] = results[i]
		} else if !slices.Contains(w.unchecked, name) {
			w.unchecked = append(w.unchecked, name)
		}
	}
	return reached
}

// checkBefore notes what works, and refuses a certificate that is bad on its own. A handshake could miss that:
// if a name has an automatic certificate too, Traefik chooses again at each reload. It also orders one as soon as
// a name has none.
func (w *certificateWatch) checkBefore(ctx context.Context) error {
	conf, err := w.proxy.tlsConfig()
	if conf == nil || w.shipment.DropsTLS { // the plan has warned of that
		return err
	}

	w.before = map[string]sitecheck.Handshake{}
	names := w.listNames()
	for name, was := range w.shakeHands(ctx, names) {
		if was.Named && was.Current {
			w.before[name] = was
		}
	}

	for _, name := range names {
		was, works := w.before[name]
		for _, chain := range w.listSuccessors(name) {
			if will := sitecheck.JudgeChain(chain, sampleOf(name), conf.RootCAs); works && will.IsWorseThan(was) {
				return w.refuse(name, will, "did not upload the file")
			}
		}
	}
	return nil
}

// listSuccessors returns the new certificates that are meant for a name. If none has it, although they replace
// one that did, that is all of them.
func (w *certificateWatch) listSuccessors(name string) (chains [][]*x509.Certificate) {
	covers := func(chain []*x509.Certificate) bool { return chain[0].VerifyHostname(sampleOf(name)) == nil }
	isReplaced := slices.ContainsFunc(w.shipment.RemovedChains, covers)
	if isReplaced && !slices.ContainsFunc(w.shipment.Chains, covers) {
		return w.shipment.NewChains
	}

	for _, chain := range w.shipment.NewChains {
		if slices.Contains(chain[0].DNSNames, name) || (isReplaced && covers(chain)) {
			chains = append(chains, chain)
		}
	}
	return chains
}

// checkAfter fails if a name's certificate has got worse.
func (w *certificateWatch) checkAfter(ctx context.Context) error {
	var patience time.Duration
	if w.shipment.NewChains == nil && w.shipment.RemovedChains != nil {
		patience = automaticCertificateLimit
	}

	names := slices.DeleteFunc(w.listNames(), func(name string) bool { return !w.before[name].Named })
	for began := time.Now(); ; {
		now := w.shakeHands(ctx, names)
		worse := slices.IndexFunc(names, func(name string) bool {
			got, isReached := now[name]
			return isReached && got.IsWorseThan(w.before[name])
		})
		if worse < 0 {
			return ctx.Err()
		}
		if time.Since(began) >= patience || retry.Sleep(ctx, time.Second) != nil {
			return w.refuse(names[worse], now[names[worse]], "restored the old file")
		}
	}
}

func (w *certificateWatch) refuse(name string, got sitecheck.Handshake, outcome string) error {
	why := fmt.Sprintf("users of %s would get a certificate error, so Ringside %s: %s", name, outcome, got.Describe())
	return &reason{why: sanitize.Line(why), hint: AdviseOnCertificate(got), err: got.Err}
}

// AdviseOnCertificate says what to do about a certificate of the user's own that does not verify.
func AdviseOnCertificate(got sitecheck.Handshake) string {
	const trust = "to trust a private authority, such as Cloudflare's for origins, name its root certificate with ca: under traffic:"
	if got.Named && got.Current {
		return "put the whole chain in certFile; " + trust
	}
	return "put a current certificate for that name in certFile, and deploy again; " + trust
}
