package health

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// askServices adds the sites of the services whose containers are compared. A database that runs says
// nothing about the pages that need it. A swap has its own watch, and maintenance its own waits.
func (c Comparer) askServices(ctx context.Context, f *fleet.Fleet, p *actions.Plan, watches []*placeWatch, snapshots []snapshot) {
	if c.Proxies == nil || f.NoProbes || p.TakesTurns() {
		return
	}

	safe.Each("ask a service", watches, safe.AllAtOnce, func(i int, w *placeWatch) {
		s := &snapshots[i]
		isFresh := s.At.Sub(w.services.at) < sitecheck.MinInterval
		hasPassed := !w.services.at.IsZero() && !slices.ContainsFunc(w.services.pages, func(part component) bool { return part.State == missing })
		isDue := !isFresh && (!hasPassed || w.history.hasSettled(w.want, s.At))
		if isDue {
			w.services = servicePages{at: s.At}
			for _, service := range f.Services {
				if w.want.comparesPartOf(service, s) {
					w.services.pages = append(w.services.pages, c.askService(ctx, w.want, service)...)
				}
			}
		}

		for _, part := range w.services.pages {
			s.add(part)
			s.markRead(kindPage)
		}
	})
}

// servicePages is a watch's latest round of requests to services.
type servicePages struct {
	at    time.Time
	pages []component
}

func (want *expectation) comparesPartOf(service fleet.Service, now *snapshot) bool {
	switch {
	case want.server != nil, want.isMidway, now.login().State != works:
		return false
	case want.place.Kind == fleet.KindService:
		return want.startsWhole(service.Name)
	}

	isItsOwn := func(part component) bool {
		return (part.Kind == kindContainer || part.Kind == kindPage) && part.Alias == service.Name
	}
	return now.hasAny(isItsOwn) || want.before.hasAny(isItsOwn)
}

// startsWhole reports whether the steps start all of a service again, as a restore does.
func (want *expectation) startsWhole(service string) bool {
	startsIt := func(e actions.Effect) bool { return e.BringsUp() && e.Manner == actions.WithService }
	return want.place.Kind == fleet.KindService && want.place.Name == service && slices.ContainsFunc(want.effects, startsIt)
}

// askService requests the front page and the gate's path through each proxy.
func (c Comparer) askService(ctx context.Context, want *expectation, service fleet.Service) (pages []component) {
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
			part := component{Kind: kindPage, Name: shown + " of " + service.Name, Alias: service.Name, Needs: copies}
			if len(service.Traffic) > 1 {
				part.Name += " at " + proxy.Spec().Name
			}

			if was := want.before.Components[part.key()]; was.Answer.IsDenial() {
				part = was
			} else {
				part.takeResponse(proxy.Visit(ctx, "", path))
			}
			pages = append(pages, part)
		}
	}
	return pages
}

// takeResponse judges a page of a service.
func (part *component) takeResponse(response sitecheck.Response, err error) {
	part.Answer = sitecheck.Response{Status: response.Status}
	switch {
	case sitecheck.Serving.Fails(response, err):
		part.fail(describeFailedVisit(response, err))
	case response.IsRateLimited():
		part.setState(unread, "limits its requests")
	default:
		part.WorksFully = response.IsSuccess()
		part.Symptom = response.String()
	}
}

func describeFailedVisit(response sitecheck.Response, err error) string {
	switch {
	case errors.Is(err, sitecheck.ErrLoop):
		return err.Error()
	case err != nil:
		return "does not answer: " + fleet.Reason(err)
	}
	return response.String()
}

// describeBrokenPages names the pages that fail, and are no loss only because they did before.
func (w *placeWatch) describeBrokenPages() (texts []string) {
	for _, part := range w.services.pages {
		if part.State == missing && w.want.before.Components[part.key()].State == missing {
			texts = append(texts, part.key()+", which failed before the run and still "+part.Symptom)
		}
	}
	return texts
}
