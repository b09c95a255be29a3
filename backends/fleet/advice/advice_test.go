package advice

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

var web = fleet.Target{Kind: fleet.KindService, Name: "web"}

func host(name string) fleet.Target { return fleet.Target{Kind: fleet.KindHost, Name: name} }

func TestCommandLines(t *testing.T) {
	for want, a := range map[string]*Advice{
		"ringside services settle web":          Action("service.settle", web),
		"ringside deploy web --image IMAGE":     Action("service.deploy", web).Needing("image"),
		"ringside power on 'sw[1-2]'":           Action("power.on", host("sw1"), host("sw2")),
		"ringside hosts run sw1 --command true": Action("hosts.run", host("sw1")).With("command", "true"),
		"ringside hosts inventory --accept":     Command("hosts inventory").WithFlag("accept"),
		"ringside hold add --for 1h -- --all":   Command("hold add", "--all").With("for", "1h"),
	} {
		if got := a.String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAShellReadsTheSameWords(t *testing.T) {
	a := Command("hold add", "a b", "it's", "$(echo x)", "*", "", "~", "a;b", "#", "two\nlines")
	out, err := exec.Command("sh", "-c", a.Line(`printf '%s|'`)).Output()
	if want := strings.Join(a.Argv(), "|") + "|"; err != nil || string(out) != want {
		t.Errorf("got %q, %v; want %q", out, err, want)
	}
}

func TestWrappedErrorsKeepTheirAdvice(t *testing.T) {
	resume, check := Command("runs resume", "r1"), Command("check")
	inner := Errorf("%w; see %s", io.EOF, check)
	err := errors.Join(io.ErrClosedPipe, fmt.Errorf("step 1: %w", Errorf("run %s: %w", resume, inner)))

	if got, want := Of(err), []*Advice{resume, check}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if !errors.Is(err, io.EOF) || inner.Error() != "EOF; see ringside check" {
		t.Errorf("the error lost its cause or its text: %v", err)
	}
}

func TestAdviceSurvivesJSON(t *testing.T) {
	want := Action("service.deploy", web).With("image", "web:2").WithFlag("swap")
	text, err := json.Marshal(want)
	if err != nil || !strings.Contains(string(text), `"argv":["deploy","web","--image","web:2","--swap"]`) {
		t.Fatalf("got %s, %v; want it to have argv", text, err)
	}

	var got *Advice
	if err := json.Unmarshal(text, &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
