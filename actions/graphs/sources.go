package graphs

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"ringside/actions/store/accounts"
	"ringside/actions/store/series"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Sources chooses where a fleet's graphs come from: its Prometheus, or else serve, or else this account's store.
type Sources struct {
	Own *series.Store // nil without a state directory

	prometheus   []*prometheusSource
	serve        *serveFinder
	fingerprints func() []string
}

// NewSources contacts nothing. sharedDir is "" for a simulated fleet, which has no serve.
func NewSources(f *fleet.Fleet, stateDir, sharedDir string, pool *ssh.Pool) *Sources {
	s := &Sources{prometheus: newPrometheusSources(f), fingerprints: sync.OnceValue(func() []string { return listFingerprints(f) })}
	s.serve = &serveFinder{fleet: f, pool: pool, fingerprints: s.fingerprints, turn: make(chan struct{}, 1)}
	if sharedDir != "" {
		s.serve.notes = accounts.NewNotes(sharedDir)
	}
	if stateDir != "" {
		s.Own = series.NewStore(filepath.Join(stateDir, "graphs", fileNameOf(f)))
	}
	return s
}

// fileNameOf gives each configuration its own file, since two fleets may use the same names.
func fileNameOf(f *fleet.Fleet) string {
	identity, err := filepath.Abs(f.File)
	if err != nil || f.File == "" {
		identity = fmt.Sprint(listFingerprints(f))
	}
	return fmt.Sprintf("%.8x.db", sha256.Sum256([]byte(identity)))
}

// UsesPrometheus reports whether the configuration names one.
func (s *Sources) UsesPrometheus() bool { return s.prometheus != nil }

func usesPrometheus(f *fleet.Fleet) bool {
	return slices.ContainsFunc(fleet.GraphSources.Of(f), func(s fleet.GraphSource) bool { return s.Prometheus != "" })
}

func (s *Sources) hasServe(ctx context.Context) bool {
	return s.serve.find(ctx).client != nil
}

// Read implements series.Source.
func (s *Sources) Read(ctx context.Context, q series.Query) (series.Answer, error) {
	if s.UsesPrometheus() {
		return readAll(ctx, s.prometheus, q)
	}

	found := s.serve.find(ctx)
	if found.client != nil {
		a, err := found.client.Read(ctx, q)
		if err == nil {
			s.addOwnRecord(ctx, &a, q)
			return a, nil
		}
		if errors.Is(err, series.ErrTooLarge) || ctx.Err() != nil {
			return a, err
		}
		s.serve.forget()
		found = serveSearch{failures: []string{describeFailure(found.client.name, err)}}
	}

	if s.Own == nil {
		return series.Answer{}, errors.New("there is no home directory to keep graphs in; set XDG_STATE_HOME")
	}
	a, err := s.Own.Read(ctx, q)
	a.From = "this account's record"
	a.Notes = slices.Concat(found.failures, a.Notes)
	a.IsPartial = found.failures != nil
	if len(a.Series) == 0 {
		a.Notes = append(a.Notes, found.misses...)
	}
	return a, err
}

// addOwnRecord fills the times without serve with what this account's consoles have recorded.
func (s *Sources) addOwnRecord(ctx context.Context, a *series.Answer, q series.Query) {
	if s.Own == nil || s.Own.IsWrittenByServe(ctx) { // serve has answered from this very file
		return
	}

	a.IsFromOtherAccount = true
	own, err := s.Own.Read(ctx, q)
	if err != nil {
		a.Notes = append(a.Notes, err.Error())
	}
	a.FillGaps(own)
}
