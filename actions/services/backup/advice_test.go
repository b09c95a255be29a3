package backup

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/docker/dump"
	"ringside/backends/fleet"
)

func TestOnlyLastingGapsMayBeExcepted(t *testing.T) {
	var s saver
	db := data.Source{Part: "db", Kind: "PostgreSQL"}
	s.addGap(db, "shop", noRoomError{errors.New("full")})
	s.addGap(db, "wiki", io.ErrUnexpectedEOF)
	s.addGap(db, "hidden", limitError{"no password", byExcept})

	want := []string{"To save it, free some space, and back up again.", "To save it, fix that, and back up again.", `To do without it, set under backups:  except: ["db/hidden"]`}
	if got := describeCures(fleet.Service{Backups: fleet.Backups{Keep: fleet.Keep{Last: 3}}}, s.gaps); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestARestoreNamesTheCommitToDeploy(t *testing.T) {
	for _, live := range []Release{{}, {Version: "2"}} {
		var tell services.Findings
		new(restoring).judgeFit(&tell, nil, fleet.Service{}, live, Manifest{Release: Release{Version: "1", Commit: "c0ffee"}})
		if got := tell[0].Text; !strings.Contains(got, "commit c0ffee") {
			t.Errorf("with %+v live: got %q, want the commit", live, got)
		}
	}
}

func TestAGapInWhatIsLoadedDoesNotStay(t *testing.T) {
	queue := Item{Source: data.Source{Part: "queue", Database: dump.Redis, Volume: "shop_queue"}, Files: []string{"shop_queue.tar"}}
	unread := Item{Source: data.Source{Volume: "shop_uploads"}}
	p := restoring{Loads: []load{{Item: 0}, {Item: 1}}}

	for gap, want := range map[string]bool{
		queue.String() + ": its writes since the database's last snapshot": true,
		"cache.db of " + queue.String() + ": it is too large":              false,
		unread.String() + ": no space left":                                false,
	} {
		if got := p.replacesDespite(gap, []Item{queue, unread}); got != want {
			t.Errorf("%s: got replaced %v, want %v", gap, got, want)
		}
	}
}

func TestInPlaceTheSameProxyIsNotTheSameRelease(t *testing.T) {
	then, live := Release{Version: "1", Digest: "sha256:nginx"}, Release{Version: "2", Digest: "sha256:nginx"}
	for inPlace, want := range map[bool]bool{true: false, false: true} {
		var p restoring
		if p.judgeFit(new(services.Findings), &fleet.Fleet{}, fleet.Service{InPlace: inPlace}, live, Manifest{Release: then}); p.Fits != want {
			t.Errorf("in place: %v: got a fit: %v, want %v", inPlace, p.Fits, want)
		}
	}
}
