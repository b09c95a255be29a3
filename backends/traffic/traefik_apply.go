package traffic

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/traffic/dynamic"
)

// tryScript puts a private file in place, and keeps the old one as $2; an empty one stands for none. One bad
// file stops Traefik from loading any, also at its next start. So the server itself brings the old file
// back after $4 seconds, unless $2 is gone by then.
const tryScript = `umask 077
cat >"$1.new" && [ "$(wc -c <"$1.new")" -eq "$3" ] || { rm -f "$1.new"; echo "cannot write $1" >&2; exit 1; }
for earlier in "$1".before-*; do [ ! -e "$earlier" ] || mv -f "$earlier" "$2"; done
[ -e "$2" ] || { cat "$1" 2>/dev/null || [ ! -e "$1" ]; } >"$2" || { rm -f "$1.new" "$2"; echo "cannot read $1" >&2; exit 1; }
(trap '' HUP; n=0; while [ -e "$2" ] && [ "$n" -lt "$4" ]; do sleep 1; n=$((n + 1)); done
` + undoScript + `) </dev/null >/dev/null 2>&1 &
mv -f "$1.new" "$1"`

const undoScript = `if [ -s "$2" ]; then mv -f "$2" "$1"; elif [ -e "$2" ]; then rm -f "$1" "$2"; fi`

// undoEarlierScript ends the trial of a killed run. While its file is bad, Traefik loads no other.
const undoEarlierScript = `for earlier in "$1".before-*; do set -- "$1" "$earlier"; ` + undoScript + `; done`

const keepScript = `rm "$2" 2>/dev/null || { echo "the server has undone the change of $1, since no confirmation came in time" >&2; exit 1; }`

// putUsersScript also removes the files of users that no file names. A new one may be about to be named.
const putUsersScript = `umask 077
cat >"$1.new" && [ "$(wc -c <"$1.new")" -eq "$2" ] && mv -f "$1.new" "$1" || { rm -f "$1.new"; echo "cannot write $1" >&2; exit 1; }
find "${1%/*}" -maxdepth 1 -name '` + dynamic.UsersPrefix + `????????????????' -mmin +60 | while read -r f; do
	grep -rqF "${f##*/}" "${1%/*}/" 2>/dev/null
	[ $? -ne 1 ] || rm -f "$f"
done`

// undoAfter is how long a file on trial stays if its run has died.
const undoAfter = 3 * applyLimit

// fileOnTrial is a file whose change the server undoes unless it is kept.
type fileOnTrial struct {
	on           machine
	path, backup string
}

func (t *traefik) putOnTrial(ctx context.Context, name, text string) (fileOnTrial, error) {
	f := fileOnTrial{t.file.on, name, name + ".before-" + rand.Text()}
	_, err := runPrivately(ctx, f.on, tryScript, []byte(text), f.path, f.backup, strconv.Itoa(len(text)), fmt.Sprint(undoAfter.Seconds()))
	return f, err
}

func (f fileOnTrial) end(ctx context.Context, script string) error {
	_, err := runPrivately(context.WithoutCancel(ctx), f.on, script, []byte{}, f.path, f.backup)
	return err
}

// MakeDirectory creates that of the proxy's file. Otherwise the engine would, as root.
func (p *Proxy) MakeDirectory(ctx context.Context) error {
	dir := path.Dir(p.spec.Traefik.File)
	return p.fail("create "+dir, p.changeFiles(ctx, `mkdir -p "$1"`, dir))
}

// Answers returns nil once the API of a proxy which OwnsFile is up.
func (p *Proxy) Answers(ctx context.Context) error {
	_, err := p.drv.(*traefik).listRouters(ctx)
	return p.fail("read", err)
}

// Ship gives a proxy which OwnsFile the user's middlewares and certificates. If Traefik refuses them, or a name
// loses its certificate, it keeps the old ones. It returns the names whose certificates could not be checked.
func (p *Proxy) Ship(ctx context.Context, shipment dynamic.Shipment) (unchecked []string, _ error) {
	t := p.drv.(*traefik)
	if shipment.Text == "" {
		return nil, p.fail("remove "+t.site.ShippedFile(), t.putFile(ctx, t.site.ShippedFile(), ""))
	}

	op := "ship " + filepath.Base(t.Dynamic)
	if _, err := runPrivately(ctx, t.file.on, undoEarlierScript, []byte{}, t.site.ShippedFile()); err != nil {
		return nil, p.fail(op, err)
	}
	t.awaitUndo(ctx, shipment)

	certificates := certificateWatch{proxy: p, shipment: shipment}
	if err := certificates.checkBefore(ctx); err != nil {
		return nil, p.fail(op, err)
	}
	for name, text := range shipment.UsersFiles {
		if _, err := runPrivately(ctx, t.file.on, putUsersScript, []byte(text), name, strconv.Itoa(len(text))); err != nil {
			return nil, p.fail(op, err)
		}
	}
	if err := t.tryMiddlewares(ctx, shipment); err != nil {
		return nil, p.fail(op, err)
	}
	err := t.replaceShipped(ctx, shipment, certificates.checkAfter)
	return certificates.unchecked, p.fail(op, err)
}

// awaitUndo gives Traefik the time to load the old file again. An edited file may keep the mark, so this never fails.
func (t *traefik) awaitUndo(ctx context.Context, shipment dynamic.Shipment) {
	const limit = 3 * time.Second // above Traefik's usual delay
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_ = awaitLoading(ctx, func(ctx context.Context) bool { return !t.hasMiddleware(ctx, shipment.Mark) })
}

func (t *traefik) tryMiddlewares(ctx context.Context, shipment dynamic.Shipment) error {
	text, middlewareOf := t.site.Trial(shipment)
	if text == "" {
		return nil
	}
	trial, err := t.putOnTrial(ctx, t.site.TrialFile(), text)
	if err != nil {
		return err
	}

	var loaded []loadedRouter
	err = awaitLoading(ctx, func(ctx context.Context) bool {
		loaded, _ = t.listRouters(ctx)
		return slices.ContainsFunc(loaded, func(r loadedRouter) bool {
			return slices.ContainsFunc(slices.Collect(maps.Keys(middlewareOf)), r.isCalled)
		})
	})
	for router, middleware := range middlewareOf {
		if i := slices.IndexFunc(loaded, func(r loadedRouter) bool { return r.isCalled(router) && r.isDisabled() }); i >= 0 {
			why := strings.ReplaceAll(loaded[i].describeError(), router, middleware)
			err = &reason{why: fmt.Sprintf("Traefik refuses the middleware %s: %s", middleware, why), hint: "correct it, and deploy again; the site is unchanged"}
		}
	}
	return errors.Join(err, trial.end(ctx, `rm -f "$1" "$2"`))
}

func (t *traefik) replaceShipped(ctx context.Context, shipment dynamic.Shipment, checkCertificates func(context.Context) error) error {
	before, err := t.listRouters(ctx)
	if err != nil {
		return err
	}
	trial, err := t.putOnTrial(ctx, t.site.ShippedFile(), shipment.Text)
	if err != nil {
		return err
	}

	err = awaitLoading(ctx, func(ctx context.Context) bool { return t.hasMiddleware(ctx, shipment.Mark) })
	if err == nil {
		err = t.requireNoneDisabled(ctx, before)
	}
	if err == nil {
		err = checkCertificates(ctx)
	}
	if err != nil {
		err = errors.Join(err, trial.end(ctx, undoScript))
		t.awaitUndo(ctx, shipment)
		return err
	}
	return trial.end(ctx, keepScript)
}

func (t *traefik) hasMiddleware(ctx context.Context, name string) bool {
	return t.get(ctx, "/api/http/middlewares/"+url.PathEscape(qualified(name)), new(struct{})) == nil
}

// HasShipped reports whether Traefik has loaded a shipment, and the server is not about to undo that.
func (p *Proxy) HasShipped(ctx context.Context, dir dynamic.Directory, shipment dynamic.Shipment) bool {
	t := p.drv.(*traefik)
	if dir[t.site.ShippedFile()] != shipment.Text {
		return false
	}
	if shipment.Text == "" {
		return true
	}
	for name, text := range shipment.UsersFiles {
		if dir[name] != text {
			return false
		}
	}

	const failsIfOnTrial = `for f in "$1".before-*; do [ ! -e "$f" ] || exit; done`
	_, err := runPrivately(ctx, t.file.on, failsIfOnTrial, nil, t.site.ShippedFile())
	return err == nil && t.hasMiddleware(ctx, shipment.Mark)
}

// awaitLoading waits for a sign of a file that was just written. Traefik reports a bad file only in its log.
func awaitLoading(ctx context.Context, isLoaded func(context.Context) bool) error {
	limited, cancel := context.WithTimeout(ctx, applyLimit)
	defer cancel()

	for pause := (retry.Backoff{Min: applyPace, Max: 500 * time.Millisecond}); pause.Wait(limited); {
		if isLoaded(limited) {
			return nil
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return &reason{why: fmt.Sprintf("Traefik did not load the file within %s, so Ringside removed it again", human.Span(applyLimit)), hint: "Traefik's log has the cause, such as a misspelt key in this file or another"}
}

// loadedRouter is a router in Traefik's API.
type loadedRouter struct {
	Name, Rule, Status string
	Service            string
	Middlewares        []string
	Error              []string
}

func (t *traefik) listRouters(ctx context.Context) (loaded []loadedRouter, _ error) {
	err := t.get(ctx, "/api/http/routers?per_page=100000", &loaded)
	return loaded, err
}

// isCalled allows for the entry point that Traefik puts before the name of a router that has several.
func (r loadedRouter) isCalled(name string) bool {
	return r.Name == qualified(name) || strings.HasSuffix(r.Name, "-"+qualified(name))
}

func (r loadedRouter) isDisabled() bool { return r.Status == "disabled" }

func (r loadedRouter) describeError() string { return sanitize.Line(strings.Join(r.Error, "; ")) }

// requireNoneDisabled fails for a router that is off now, and was not before.
func (t *traefik) requireNoneDisabled(ctx context.Context, before []loadedRouter) error {
	now, err := t.listRouters(ctx)
	for _, r := range now {
		wasDisabled := slices.ContainsFunc(before, func(old loadedRouter) bool { return old.Name == r.Name && old.isDisabled() })
		awaitsSite := len(r.Error) == 1 && strings.Contains(r.Error[0], strconv.Quote(qualified(t.site.Service))+" does not exist") // on a new server
		isRefused := r.isDisabled() && !wasDisabled && !awaitsSite
		if isRefused && strings.HasSuffix(r.Name, "@file") {
			why := fmt.Sprintf("Traefik refuses the router %s, so Ringside undid the change: %s", sanitize.Line(r.Name), r.describeError())
			return &reason{why: why, hint: "correct it, and deploy again"}
		}
	}
	return err
}

// RequireOwnRouters fails if Traefik refuses a router that leads to the site. On a new server, it says so
// only once the site's file is there.
func (p *Proxy) RequireOwnRouters(ctx context.Context) error {
	t := p.drv.(*traefik)
	loaded, err := t.listRouters(ctx)
	for _, r := range loaded {
		if r.isDisabled() && qualified(r.Service) == qualified(t.site.Service) {
			why := fmt.Sprintf("Traefik refuses the router %s: %s", sanitize.Line(r.Name), r.describeError())
			err = &reason{why: why, hint: "correct it, and deploy again"}
		}
	}
	return p.fail("check the routers", err)
}

// SetRouters makes a change to the directory that was read, and undoes it if Traefik refuses it.
func (p *Proxy) SetRouters(ctx context.Context, dir dynamic.Directory, change dynamic.Change) error {
	t := p.drv.(*traefik)
	p.mu.Lock()
	defer p.mu.Unlock()

	const op = "set names and middlewares"
	before, err := t.listRouters(ctx)
	if err != nil {
		return p.fail(op, err)
	}

	err = t.writeFiles(ctx, dir, change.Files)
	if err == nil {
		err = awaitLoading(ctx, func(ctx context.Context) bool { return t.hasLoaded(ctx, change) })
	}
	if err == nil {
		err = t.requireNoneDisabled(ctx, before)
	}
	if err == nil {
		return nil
	}

	old := dynamic.Directory{}
	for name := range change.Files {
		old[name] = dir[name]
	}
	return p.fail(op, errors.Join(err, t.writeFiles(context.WithoutCancel(ctx), change.Files, old)))
}

func (t *traefik) hasLoaded(ctx context.Context, change dynamic.Change) bool {
	loaded, err := t.listRouters(ctx)
	isPending := func(c dynamic.RouterChange) bool {
		isAsWanted := func(r loadedRouter) bool {
			lacks := func(name string) bool {
				return !slices.Contains(r.Middlewares, name) && !slices.Contains(r.Middlewares, qualified(name))
			}
			return r.isCalled(c.Name) && r.Rule == c.Will.Rule && !slices.ContainsFunc(c.Will.Middlewares, lacks)
		}
		return c.Will.Rule != "" && !slices.ContainsFunc(loaded, isAsWanted)
	}
	return err == nil && !slices.ContainsFunc(change.Routers, isPending)
}
