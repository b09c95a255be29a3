package registry

import (
	"net/http"
	"sync/atomic"
	"testing"

	lab "ringside/backends/lab/registry"
)

// A busy registry may name an offset while it is still storing the broken request, and then
// refuse to resume there.
func TestResumeAtAnOutdatedOffset(t *testing.T) {
	t.Parallel()
	const size, cut = 600 * kib, 550 * kib
	for name, c := range map[string]struct {
		outdatedAnswers int32
		startsOver      bool
	}{
		"asks again":                    {1, false},
		"starts over if the same again": {maxAttempts, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, lab.Options{}, lab.Options{})
			r.a.Push("web", "1", r.lib.Build(lab.Image{Name: "web:1", Platforms: twoPlatforms[:1], Layers: func(string) []lab.Layer {
				return []lab.Layer{{Name: "web", Size: size}}
			}}))

			link := newProxy(t, r.b.Address())
			var answers atomic.Int32
			link.set(func(p *proxy) {
				p.cuts[upward] = cut
				p.pass.ModifyResponse = func(resp *http.Response) error {
					if kindOf(resp.Request) == "upload GET" && answers.Add(1) <= c.outdatedAnswers {
						resp.Header.Set("Range", "0-500000")
					}
					return nil
				}
			})
			r.to = plain("shanghai", link.address())

			res := r.copy(r.copier(Options{}), "web", "1")
			wants(t, "started over", res.Wasted > size/2, c.startsOver)
		})
	}
}
