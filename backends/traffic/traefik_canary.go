package traffic

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"regexp"
	"strconv"

	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// A canary in Traefik is a weighted service with three members: the service that a swap
// changes, and one for each colour. Their weights add up to 100.

// weightAt returns the bounds of a member's weight in YAML, TOML or JSON, or nil.
func weightAt(text, member string) []int {
	all := regexp.MustCompile(`\bname"?\s*[:=]\s*["']?`+regexp.QuoteMeta(member)+`(?:@file)?["']?[\s,]+"?weight"?\s*[:=]\s*(\d+)`).FindAllStringSubmatchIndex(uncommented(text), -1)
	if len(all) != 1 {
		return nil
	}
	return all[0][2:]
}

// weighed returns the share that the members' weights give to a colour.
func (t *traefik) weighed(weight func(member string) int) Share {
	c := fleet.Blue
	if weight(t.Canary.Green) > weight(t.Canary.Blue) {
		c = fleet.Green
	}
	all := max(1, weight(t.Service)+weight(t.Canary.Blue)+weight(t.Canary.Green))
	return shareOf(c, (100*weight(t.Canary.Member(c))+all-1)/all)
}

// share reads the canary. One that only the file has counts too, because Traefik is about to
// load it.
func (t *traefik) share(ctx context.Context, v *View) error {
	if t.Canary == nil {
		v.NoCanary = `"canary" is not set to a weighted service`
		return nil
	}
	if t.writesCanary && !t.hadCanary.Load() {
		return nil
	}

	var s struct {
		Weighted struct {
			Services []struct {
				Name   string
				Weight int
			}
		}
	}
	err := t.get(ctx, "/api/http/services/"+url.PathEscape(qualified(t.Canary.Service)), &s)
	if err != nil && !errors.As(err, new(*reason)) {
		return err
	}
	weights := map[string]int{}
	for _, m := range s.Weighted.Services {
		weights[qualified(m.Name)] = m.Weight
	}
	v.Canary = t.weighed(func(member string) int { return weights[qualified(member)] })
	if len(weights) != 3 && !t.writesCanary {
		v.NoCanary = "Traefik has no weighted service " + t.Canary.Service + " with three members"
		return nil
	}
	b, err := t.weights.read(ctx)
	if t.writesCanary && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		_, err = t.shared(string(b), Share{})
	}
	if err != nil {
		v.NoCanary, _ = explain(err)
		return nil
	}
	kept := t.weighed(func(member string) int {
		at := weightAt(string(b), member)
		return int(count(string(b[at[0]:at[1]])))
	})
	if v.unloaded = kept != v.Canary; v.Canary.Percent == 0 {
		v.Canary = kept
	}
	return nil
}

// shared returns the text of the weighted service's file with the given canary.
func (t *traefik) shared(text string, s Share) (string, error) {
	weights := map[string]int{t.Service: 100 - s.Percent, t.Canary.Member(s.To): s.Percent}
	for _, member := range []string{t.Service, t.Canary.Blue, t.Canary.Green} {
		at := weightAt(text, member)
		if at == nil {
			return "", &reason{why: fmt.Sprintf("%s must have the name %s once, directly followed by its weight", t.Canary.File, member)}
		}
		text = text[:at[0]] + strconv.Itoa(weights[member]) + text[at[1]:]
	}
	return text, nil
}

func (t *traefik) keepShare(ctx context.Context, s Share) error {
	if t.writesCanary {
		return t.writeCanary(ctx, s)
	}

	before, err := t.weights.read(ctx)
	if err != nil {
		return err
	}
	after, err := t.shared(string(before), s)
	if err != nil {
		return err
	}
	return t.weights.write(before, []byte(after))
}

func (t *traefik) split(ctx context.Context, _ fleet.Colour, to Share) error {
	if err := t.keepShare(ctx, to); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, applyLimit)
	defer cancel()
	for pause := (retry.Backoff{Min: applyPace, Max: 5 * applyPace}); pause.Wait(limited); {
		var now View
		if t.share(limited, &now) == nil && !now.unloaded && now.NoCanary == "" {
			if now.Canary != to {
				return &reason{why: "someone else changed " + t.Canary.File + " at the same time"}
			}
			return nil
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return &reason{why: fmt.Sprintf("%s was written, but Traefik did not pick it up within %s", t.Canary.File, human.Span(applyLimit)), hint: "check Traefik's log"}
}

// provideCanary gives the Traefik that Ringside has set up a canary that needs no setting.
func (t *traefik) provideCanary() {
	if !t.Create || t.Canary != nil || t.API == "" || t.service.InPlace {
		return
	}
	own := t.site.Weighted()
	t.Canary = &own
	t.weights = savedIn(t.file.on, own.File, "traefik")
	t.writesCanary = true
}

// findCanaryFile spares a site that has never had a canary the requests for its share.
func (t *traefik) findCanaryFile(ctx context.Context) bool {
	if !t.writesCanary {
		return false
	}
	if _, err := t.weights.read(ctx); errors.Is(err, fs.ErrNotExist) {
		return false
	}
	t.hadCanary.Store(true)
	return true
}

// writeCanary copies the site's routers and servers as they are now.
func (t *traefik) writeCanary(ctx context.Context, s Share) error {
	dir, err := t.readDirectory(ctx)
	if err != nil {
		return err
	}
	if _, exists := dir[t.Canary.File]; !exists && s.Percent == 0 {
		return nil
	}

	servers := map[fleet.Colour][]string{fleet.Blue: t.Blue, fleet.Green: t.Green}
	if kept, err := t.parseRoutes(dir[t.File]); err == nil {
		servers = map[fleet.Colour][]string{kept.colour: kept.live, kept.colour.Other(): kept.idle}
	}
	text, err := t.site.Canary(dir, servers, s.To, s.Percent)
	if err != nil {
		return err
	}
	t.hadCanary.Store(true)
	return t.putFile(ctx, t.Canary.File, text)
}
