package swap

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringside/actions/services/gate"
	"ringside/backends/base/retry"
	"ringside/backends/traffic"
)

const (
	frontPagePace  = 100 * time.Millisecond
	frontPageLimit = 10 * time.Second
)

// NoteFrontPage records what "/" gives before the swap. A health page says little about the others, and a
// quiet site has too few users for the watch to judge by.
func (p *Params) NoteFrontPage(front gate.FrontPage) {
	p.FrontPageAt = front.WorksAt()
	if front.Status/100 != 4 || !front.Proxy.CountsProbes() {
		return
	}

	name := front.Proxy.Spec().Name
	if before, isCompared := p.Asked[name]; isCompared {
		before.Refused++ // it was no user's
		p.Asked[name] = before
	}
}

// judgeFrontPage fails if that page is lost, and users have not shown that the release works.
func (v *verifying) judgeFrontPage(ctx context.Context) error {
	at := slices.IndexFunc(v.proxies, func(x *traffic.Proxy) bool { return x.Spec().Name == v.p.FrontPageAt })
	if at < 0 || v.p.Back || v.s.Gate.Path == "/" || v.requests(v.p.FrontPageAt).Good >= enough {
		return nil
	}

	var loss string
	for tries, began := 0, time.Now(); tries < enough && time.Since(began) < frontPageLimit; tries++ {
		if loss = describeLoss(v.proxies[at].Visit(ctx, "", "/")); loss == "" {
			return nil
		}
		if err := retry.Sleep(ctx, frontPagePace); err != nil {
			return err
		}
	}
	return fmt.Errorf("GET / through %s %s, but returned a page before; if that is intended, deploy once with \"no_probes: true\" in ringside.yaml", v.p.FrontPageAt, loss)
}

// describeLoss leaves silence to the watch's own requests. A release may well ask for a login.
func describeLoss(a traffic.Answer, err error) string {
	switch {
	case errors.Is(err, traffic.ErrLoop):
		return traffic.ErrLoop.Error()
	case err == nil && (a.Status == http.StatusNotFound || a.Status >= http.StatusInternalServerError):
		return fmt.Sprint("returns ", a.Status)
	}
	return ""
}
