package console

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	tea "charm.land/bubbletea/v2"
)

// wordModel shows the last string it was sent.
type wordModel struct {
	word   string
	frames *frames // if nil, no frames are requested
}

func (m wordModel) Init() tea.Cmd { return nil }

func (m wordModel) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	if word, ok := msg.(string); ok {
		m.word = word
	}
	return m, nil
}

func (m wordModel) View() tea.View {
	if m.frames != nil {
		m.frames.want(true)
	}
	return tea.View{Content: m.word, AltScreen: true}
}

// tape records what a program writes.
type tape struct {
	mu   sync.Mutex
	text strings.Builder
}

func (t *tape) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.Write(b)
}

// has reports whether word has been written once all goroutines are blocked.
func (t *tape) has(word string) bool {
	synctest.Wait()
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Contains(t.text.String(), word)
}

// clockless runs m in the current synctest bubble, with the renderer's clock replaced.
func clockless(t *testing.T, m wordModel) (*tea.Program, *tape, chan<- time.Time) {
	out := &tape{}
	p := tea.NewProgram(m, tea.WithInput(nil), tea.WithOutput(out), tea.WithWindowSize(80, 24), tea.WithoutSignalHandler(), tea.WithEnvironment([]string{"TERM=xterm"}))
	tick := takeClock(p)
	if tick == nil {
		t.Fatal("this version of Bubble Tea keeps its clock elsewhere")
	}
	var wg sync.WaitGroup
	wg.Go(func() { _, _ = p.Run() })
	t.Cleanup(func() {
		p.Quit()
		wg.Wait()
		time.Sleep(time.Second) // wait out the gap after the last frame
	})
	return p, out, tick
}

func TestRendererHasNoClockOfItsOwn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, out, tick := clockless(t, wordModel{word: "first"})
		if time.Sleep(time.Minute); out.has("first") {
			t.Error("the renderer drew without a tick")
		}
		if tick <- time.Now(); !out.has("first") {
			t.Error("the renderer ignored a tick")
		}
	})
}

func TestFramesAreDrawnOnDemand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFrames()
		p, out, tick := clockless(t, wordModel{frames: f})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go f.run(ctx, p.Send, tick)
		time.Sleep(time.Minute)
		if p.Send("aaaa"); !out.has("aaaa") {
			t.Error("a change to a still screen had to wait")
		}
		p.Send("bbbb")
		p.Send("cccc")
		if time.Sleep(frameGap); !out.has("cccc") || out.has("bbbb") {
			t.Error("a burst of changes was not drawn as one frame")
		}
	})
}
