package swift

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gophercloud/gophercloud/v2"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// CheckExpirer lets a test object expire, and waits until it has left its container's listing.
// Reading it would prove nothing: object servers hide an expired object, but only the expirer
// removes it.
func (c *Cluster) CheckExpirer(ctx context.Context, policy string, within time.Duration) error {
	o := NewTestObject(policy)
	limited, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	await := func(want bool, otherwise string) (err error) {
		for pause := (retry.Backoff{Max: 10 * time.Second}); ; {
			listed, failed := c.listsTest(limited, o)
			if failed == nil && listed == want {
				return nil
			}
			if failed == nil || err == nil && limited.Err() != nil {
				err = fmt.Errorf("after %s, %s", human.Span(within), otherwise)
			} else if limited.Err() == nil {
				err = failed
			}
			if !pause.Wait(limited) {
				return errors.Join(ctx.Err(), err)
			}
		}
	}
	if _, err := c.WriteTest(limited, o); err != nil {
		return err
	}
	if err := await(true, "a new object is still not listed: check the container servers"); err != nil {
		return err
	}
	err := c.ask(limited, "let "+o.Path()+" expire", func(ctx context.Context, sc *gophercloud.ServiceClient) error {
		_, err := sc.Post(ctx, sc.ServiceURL(url.PathEscape(o.Container), o.Name), nil, nil, &gophercloud.RequestOpts{MoreHeaders: map[string]string{"X-Delete-After": "2"}})
		return err
	})
	if err != nil {
		return err
	}
	return await(false, "an expired object is still listed: check the object expirer and the container updaters")
}

func (c *Cluster) listsTest(ctx context.Context, o TestObject) (listed bool, err error) {
	err = c.ask(ctx, "list "+o.Container, func(ctx context.Context, sc *gophercloud.ServiceClient) error {
		res, err := sc.Get(ctx, sc.ServiceURL(url.PathEscape(o.Container))+"?prefix="+o.Name, nil, &gophercloud.RequestOpts{OkCodes: []int{200, 204}, KeepResponseBody: true})
		if err != nil {
			return err
		}
		defer res.Body.Close()
		text, err := bound.All(res.Body, testBytes)
		listed = strings.Contains(string(text), o.Name)
		return err
	})
	return listed, err
}

// auditorSilence is the maximum age of an auditor's report. By default, an auditor reports
// every hour and timestamps each report with the start of that hour.
const auditorSilence = 6 * time.Hour

// CheckAuditors reads all nodes, and returns an error unless their auditors are running
// without errors.
func (c *Cluster) CheckAuditors(ctx context.Context) error {
	var mu sync.Mutex
	read := map[string]Entry{}
	err := c.Sweep(ctx, func(r fleet.Reading) {
		mu.Lock()
		defer mu.Unlock()
		read[r.Source] = Entry{Facts: r.Facts, At: r.At, Err: r.Err}
	})
	if err != nil {
		return err
	}
	return Join(JoinInput{Fleet: c.fleet, Cluster: c.spec, Now: time.Now(), Read: func(source string) (Entry, bool) {
		e, ok := read[source]
		return e, ok
	}}).auditors()
}

// auditors returns an error that lists each auditor problem once, with the affected nodes.
func (o *Overview) auditors() error {
	var troubles []string
	nodes := map[string][]string{}
	for _, n := range o.Nodes {
		for _, t := range auditorTroubles(n.Facts, o.Now) {
			if nodes[t] = append(nodes[t], n.Label()); len(nodes[t]) == 1 {
				troubles = append(troubles, t)
			}
		}
	}
	if troubles == nil {
		return nil
	}
	for i, t := range troubles {
		troubles[i] = fleet.Fold(nodes[t]) + ": " + t
	}
	return errors.New(strings.Join(troubles, "; "))
}

func auditorTroubles(n *Node, now time.Time) (out []string) {
	if n == nil {
		return []string{"no answer, so the auditors are unknown"}
	}
	for _, k := range Kinds {
		a, objects, trouble := n.Auditor.Of(k), n.Replication.Object, ""
		switch {
		case !slices.ContainsFunc(n.Servers, func(s Server) bool { return slices.Contains(s.Kinds, k) }):
		case k == Object && a.Null && IsKnown(objects) && objects.Value.Attempted == 0: // the auditor reports nothing until there is an object
		case a.Null:
			trouble = "has never reported"
		case !IsKnown(*a):
			trouble = "cannot be read"
		case !a.Value.Latest.IsZero() && now.Sub(a.Value.Latest) > auditorSilence:
			trouble = "has not reported for over " + human.Span(auditorSilence)
		case a.Value.Errors > 0:
			trouble = "reports errors"
		}
		if trouble != "" {
			out = append(out, "the "+string(k)+" auditor "+trouble)
		}
	}
	return out
}
