package health

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/answers"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// askServices adds the sites of the services whose containers are compared. A database that runs says
// nothing about the pages that need it. A swap has its own watch, and maintenance its own waits.
func (c Comparer) askServices(ctx context.Context, f *fleet.Fleet, p *actions.Plan, watches []*placeWatch, snapshots []snapshot) {
	if c.Proxies == nil || f.NoProbes || p.TakesTurns() {
		return
	}

	safe.Each("ask a service", watches, safe.AllAtOnce, func(i int, w *placeWatch) {
		s := &snapshots[i]
		isFresh := s.At.Sub(w.services.at) < answers.Pause
		hasPassed := !w.services.at.IsZero() && !slices.ContainsFunc(w.services.pages, func(t thing) bool { return t.State == missing })
		if isDue := !isFresh && (!hasPassed || w.hasSettled(s.At)); isDue {
			w.services = servicePages{at: s.At}
			for _, service := range f.Services {
				if w.comparesPartOf(service, s) {
					w.services.pages = append(w.services.pages, c.askService(ctx, w, service)...)
				}
			}
		}

		for _, t := range w.services.pages {
			s.add(t)
			s.markRead(kindPage)
		}
	})
}

// servicePages is a watch's latest round of requests to services.
type servicePages struct {
	at    time.Time
	pages []thing
}

func (w *placeWatch) comparesPartOf(service fleet.Service, now *snapshot) bool {
	switch {
	case w.server != nil, w.midway, now.login().State != works:
		return false
	case w.place.Kind == fleet.KindService:
		return w.startsWhole(service.Name)
	}

	isItsOwn := func(t thing) bool { return (t.Kind == kindContainer || t.Kind == kindPage) && t.Alias == service.Name }
	return now.sorted(isItsOwn) != nil || w.before.sorted(isItsOwn) != nil
}

// startsWhole reports whether the steps start all of a service again, as a restore does.
func (w *placeWatch) startsWhole(service string) bool {
	startsIt := func(e actions.Effect) bool { return e.BringsUp() && e.Manner == actions.WithService }
	return w.place.Kind == fleet.KindService && w.place.Name == service && slices.ContainsFunc(w.effects, startsIt)
}

// askService requests the front page and the gate's path through each proxy.
func (c Comparer) askService(ctx context.Context, w *placeWatch, service fleet.Service) (pages []thing) {
	var copies []string
	for _, engine := range service.Engines {
		copies = append(copies, kindService+" "+service.Name+" on "+engine)
	}

	for _, proxy := range c.Proxies.Proxies(service.Name) {
		if !proxy.Asks() {
			continue
		}
		for _, path := range slices.Compact([]string{cmp.Or(service.Gate.Path, "/"), "/"}) {
			shown, _, _ := strings.Cut(path, "?")
			t := thing{Kind: kindPage, Name: shown + " of " + service.Name, Alias: service.Name, Needs: copies}
			if len(service.Traffic) > 1 {
				t.Name += " at " + proxy.Spec().Name
			}

			if was := w.before.Things[t.key()]; was.Answer.IsDenial() {
				t = was
			} else {
				t.takeResponse(proxy.Visit(ctx, "", path))
			}
			pages = append(pages, t)
		}
	}
	return pages
}

func (t *thing) takeResponse(a traffic.Answer, err error) {
	t.Answer = answers.Answer{Status: a.Status}
	switch {
	case errors.Is(err, traffic.ErrLoop):
		t.fail(err.Error())
	case err != nil:
		t.fail("does not answer: " + fleet.Reason(err))
	case t.Answer.IsBroken():
		t.fail(t.Answer.String())
	case t.Answer.ProvesNothing():
		t.State, t.Says = unread, "limits its requests"
	default:
		t.Full = a.Status < http.StatusBadRequest
		t.Says = t.Answer.String()
	}
}

// describeBrokenPages names the pages that fail, and are no loss only because they did before.
func (w *placeWatch) describeBrokenPages() (texts []string) {
	for _, t := range w.services.pages {
		if t.State == missing && w.before.Things[t.key()].State == missing {
			texts = append(texts, t.key()+", which failed before the run and still "+t.Says)
		}
	}
	return texts
}
