package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
	"ringside/backends/traffic/dynamic"
)

// furtherCertificateLimit is how long a deploy waits for the certificates of new names. It then goes on.
const furtherCertificateLimit = time.Minute

func (x proxySetup) ships() bool { return x.Routing != nil && x.Routing.Ships }

func (x proxySetup) listMiddlewares() []string {
	if x.Routing == nil {
		return nil
	}
	return x.Routing.Settings.Middlewares
}

func (x proxySetup) makeDirectory(s fleet.Service) actions.Step {
	step := services.Repeatable(s, services.StepProxyDirectory, "create Traefik's directory on "+x.client.Spec().SSH, func(ctx context.Context, _ actions.Progress) error {
		return x.client.MakeDirectory(ctx)
	})
	step.Target = x.client.Target(s.Environment)
	step.Timeout = proxyLimit
	return step
}

func (x proxySetup) readShipment(ctx context.Context) (dynamic.Directory, dynamic.Shipment, error) {
	local, err := readLocalFile(x.client)
	if err != nil {
		return nil, dynamic.Shipment{}, err
	}
	dir, err := x.client.ReadDirectory(ctx)
	if err != nil {
		return nil, dynamic.Shipment{}, err
	}
	shipment, err := x.client.Site().Ship(dir, local)
	return dir, shipment, err
}

func (x proxySetup) shipFile(s fleet.Service) actions.Step {
	name := "remove the shipped file from " + x.Proxy
	if file := x.client.Spec().Traefik.Dynamic; file != "" {
		name = fmt.Sprintf("ship %s to %s", filepath.Base(file), x.Proxy)
	}

	return services.Stays(actions.Step{
		Target:  x.client.Target(s.Environment),
		Key:     services.StepShip,
		Name:    name,
		Timeout: 4 * proxyLimit,
		Done: func(ctx context.Context) (bool, error) {
			dir, shipment, err := x.readShipment(ctx)
			return err == nil && x.client.HasShipped(ctx, dir, shipment), err
		},
		Do: func(ctx context.Context, pr actions.Progress) error { return actions.NothingDone(x.ship(ctx, pr)) },
	})
}

var errEditedSincePlan = errors.New("someone has edited Traefik's files since the plan; deploy again to see how")

func (x proxySetup) ship(ctx context.Context, pr actions.Progress) error {
	if err := tryFor(ctx, proxyLimit, func() error { return x.client.Answers(ctx) }); err != nil {
		return err
	}
	dir, shipment, err := x.readShipment(ctx)
	if err != nil {
		return err
	}

	if without(shipment.Edited, x.Routing.Replaces) != nil || x.client.Site().FindClashes(dir, shipment) != nil {
		return errEditedSincePlan
	}

	unchecked, err := x.client.Ship(ctx, shipment)
	if unchecked != nil {
		verdict := fmt.Sprintf("Not checked: the certificate of %s, which cannot be reached from here.", strings.Join(unchecked, ", "))
		pr.Note(actions.Notes{actions.NoteVerdict: {verdict}})
	}
	return err
}

func (x proxySetup) readChange(ctx context.Context) (dynamic.Directory, dynamic.Change, error) {
	dir, err := x.client.ReadDirectory(ctx)
	if err != nil {
		return nil, dynamic.Change{}, err
	}
	change, err := x.client.Site().ApplySettings(dir, x.Routing.Settings)
	return dir, change, err
}

func (x proxySetup) setRouters(s fleet.Service) actions.Step {
	return services.Stays(actions.Step{
		Target:  x.client.Target(s.Environment),
		Key:     services.StepRouters,
		Name:    "set the names and middlewares in " + x.Proxy,
		Timeout: 2 * proxyLimit,
		Done: func(ctx context.Context) (bool, error) {
			_, change, err := x.readChange(ctx)
			return err == nil && len(change.Files)+len(change.Conflicts) == 0, err
		},
		Do: func(ctx context.Context, _ actions.Progress) error {
			dir, change, err := x.readChange(ctx)
			if err == nil && change.Conflicts != nil {
				err = errEditedSincePlan
			}
			if err == nil {
				err = x.client.SetRouters(ctx, dir, change)
			}
			return actions.NothingDone(err)
		},
	})
}

// awaitFurtherCertificates never fails: the site works without these names.
func (x proxySetup) awaitFurtherCertificates(s fleet.Service) actions.Step {
	hosts := x.Routing.NewHosts
	step := actions.Step{
		Target:  x.client.Target(s.Environment),
		Key:     services.StepNameCertificates,
		Name:    "wait for the certificates of " + human.Few(hosts, 3),
		Timeout: 2 * furtherCertificateLimit,
	}

	return services.Check(step, func(ctx context.Context, pr actions.Progress) error {
		verdicts := make([]string, len(hosts))
		safe.Each("await a certificate", hosts, safe.AllAtOnce, func(i int, host string) { verdicts[i] = x.awaitCertificateOf(ctx, host) })

		if verdicts = without(verdicts, []string{""}); verdicts != nil {
			pr.Note(actions.Notes{actions.NoteVerdict: verdicts})
		}
		return ctx.Err()
	})
}

// awaitCertificateOf returns what is wrong with a name's certificate, or "".
func (x proxySetup) awaitCertificateOf(ctx context.Context, host string) string {
	var got sitecheck.Handshake
	var unreached error
	_ = tryFor(ctx, furtherCertificateLimit, func() error { // got has the outcome
		got, unreached = x.client.ShakeHands(ctx, host)
		if got.Named { // Traefik orders no other
			return nil
		}
		return cmp.Or(unreached, got.Err)
	})

	switch {
	case unreached != nil:
		return fmt.Sprintf("Not checked: the certificate of %s, which cannot be reached from here: %v.", host, sitecheck.Explain(unreached))
	case got.Err == nil:
		return ""
	case got.Named:
		return fmt.Sprintf("No valid certificate for %s: %s; %s", host, got.Describe(), traffic.AdviseOnCertificate(got))
	}
	return fmt.Sprintf("No valid certificate yet for %s: %s. Traefik's log has the cause.", host, got.Describe())
}
