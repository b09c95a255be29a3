package swift

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestALongTimeoutDelaysTheEvidenceOnlyWhileNodesAreAwaited(t *testing.T) {
	w := newWorld(t, small())
	unheard, heard := w.newInspector(w.put), w.newInspector(w.put)
	if err := w.Sweep(t.Context(), heard.put); err != nil {
		t.Fatal(err)
	}

	swept := time.Now()
	for in, want := range map[*inspector]time.Duration{heard: defaultLimit, unheard: inspectEvery} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(swept.Round(0)))
			began := time.Now()
			if in.awaitNodes(t.Context()); time.Since(began) != want {
				t.Errorf("waited %v in simulated time, want %v", time.Since(began), want)
			}
		})
	}
}
