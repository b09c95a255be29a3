package webserver

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// listNginxAges prints the hundredths of a second for which each process of a host's own nginx has run. It leaves
// out the workers that only finish their requests, and the helpers of the cache.
const listNginxAges = `depth() { grep -s ^NSpid "$1/status" | wc -w; }
own=$(depth /proc/$$)
read -r up _ </proc/uptime
for f in $(grep -lsxE 'nginx|openresty' /proc/[0-9]*/comm); do
	p=${f%/*}
	[ "$(depth "$p")" = "$own" ] && read -r stat <"$p/stat" || continue
	set -- $stat
	case $(tr '\0' ' ' <"$p/cmdline") in
	*"shutting down"*) ;;
	*"master process"*) echo "master $((${up%.*}${up#*.} - ${22}))" ;;
	*"worker process"*) echo "worker $((${up%.*}${up#*.} - ${22}))" ;;
	esac
done 2>/dev/null
exit 0
`

// Load is when a web server last read its configuration.
type Load struct {
	Ago      time.Duration
	IsReload bool // and not its start
}

// FindNginxLoad tells by the age of the workers, which a reload replaces; by default, nginx does not log one. It
// returns nil if the host runs no nginx.
func FindNginxLoad(ctx context.Context, h Shell) (*Load, error) {
	out, err := runScript(ctx, h, "nginx-ages", listNginxAges)
	return parseNginxAges(out), err
}

func parseNginxAges(out string) *Load {
	const startingTime = 2 * time.Second

	oldest := map[string]time.Duration{}
	for line := range strings.Lines(out) {
		var role string
		var hundredths time.Duration
		if _, err := fmt.Sscan(line, &role, &hundredths); err == nil {
			oldest[role] = max(oldest[role], hundredths*10*time.Millisecond)
		}
	}
	age, hasWorkers := oldest["worker"]
	if !hasWorkers {
		return nil
	}
	return &Load{Ago: age, IsReload: oldest["master"]-age > startingTime}
}
