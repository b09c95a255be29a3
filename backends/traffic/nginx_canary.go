package traffic

import (
	"context"
	"fmt"
	"regexp"
	"strconv"

	"ringside/backends/base/proxyconf"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// A canary in nginx is the body of a split_clients block in the include file:
//
//	5% green-5; * live-green-5;
//
// Both values name the share, so any response with canaryHeader shows what the workers have
// loaded. Without a canary, the body is "* live;".
const canaryHeader = "X-Ringside-Canary"

var canaryValue = regexp.MustCompile(`\b(live-)?(blue|green)-(\d+)\b`)

// shareIn returns the share that a text names. chosen is set if that is the canary's own value.
func shareIn(text string) (s Share, chosen bool) {
	m := canaryValue.FindStringSubmatch(text)
	if m == nil {
		return s, false
	}
	percent, _ := strconv.Atoi(m[3])
	return shareOf(fleet.Colour(m[2]), percent), m[1] == ""
}

// splitBlock returns the bounds of the body of the canary's split_clients block.
func (n *nginx) splitBlock(text string) (begin, end int, ok bool) {
	if n.Canary == "" {
		return 0, 0, false
	}
	block := proxyconf.FindBlock(proxyconf.ParseNginx(text), "split_clients", "$"+n.Canary)
	if block == nil || block.End == 0 {
		return 0, 0, false
	}
	return block.Begin, block.End, true
}

// keptShare reads the canary from the include file.
func (n *nginx) keptShare(text string, v *View) {
	switch begin, end, ok := n.splitBlock(text); {
	case n.Canary == "":
		v.NoCanary = `"canary" is not set to the variable of a split_clients block`
	case !ok:
		v.NoCanary = fmt.Sprintf("%s has no split_clients block for $%s", n.Include, n.Canary)
	default:
		v.Canary, _ = shareIn(uncommented(text)[begin:end])
	}
}

// loadedShare corrects the file's canary by a response, which may be empty. A canary that only
// the file has still counts, because the next reload starts it. If the response came from the
// canary, loadedShare returns the live colour, which that response does not show.
func (n *nginx) loadedShare(a sitecheck.Response, v *View) (live fleet.Colour) {
	value := a.Header.Get(canaryHeader)
	if value == "" {
		if v.NoCanary == "" {
			v.NoCanary = `no response shows the canary's percentage: it needs "url", "tells" and the header ` + canaryHeader
		}
		return ""
	}
	loaded, chosen := shareIn(value)
	if v.unloaded = loaded != v.Canary; loaded.Percent > 0 {
		v.Canary = loaded
	}
	if chosen {
		return loaded.To.Other()
	}
	return ""
}

// shared returns the text of the include file with the given canary.
func (n *nginx) shared(text string, s Share) string {
	begin, end, ok := n.splitBlock(text)
	if have, _ := shareIn(uncommented(text)[begin:end]); !ok || have == s {
		return text
	}
	body := " * live; "
	if s.Percent > 0 {
		body = fmt.Sprintf(" %d%% %s-%[1]d; * live-%[2]s-%[1]d; ", s.Percent, s.To)
	}
	return text[:begin] + body + text[end:]
}

func (n *nginx) split(ctx context.Context, live fleet.Colour, to Share) error {
	return n.apply(ctx, live, to)
}
