package kit

import (
	"cmp"

	tea "charm.land/bubbletea/v2"
)

// Prompt reads one line at the bottom of a view, such as a search, filter or time. The zero
// Prompt is closed.
type Prompt struct {
	input *Input // nil if closed
	o     PromptOptions
	err   error // why the line was rejected; the prompt stays open
}

// PromptOptions configures a prompt's text and callbacks.
type PromptOptions struct {
	Title, Hint, Value string
	History            string                             // see Input; default: Title
	Exact              bool                               // the line will be executed: refuse it if it is not as given
	Live               func(line string)                  // called on every change; may be nil
	Enter              func(line string) (tea.Cmd, error) // accepts or rejects the line
	Esc                func()                             // called on cancel; may be nil
}

// Open shows the prompt.
func (p *Prompt) Open(t *Theme, o PromptOptions) {
	p.input, p.o, p.err = NewInput(o.Title+" ", o.Hint), o, nil
	p.input.History = cmp.Or(o.History, o.Title)
	p.input.Restyle(t)
	p.input.SetValue(o.Value)
	p.input.Focus()
}

// Typing reports whether the prompt is open.
func (p *Prompt) Typing() bool { return p.input != nil }

// Restyle sets the theme.
func (p *Prompt) Restyle(t *Theme) {
	if p.input != nil {
		p.input.Restyle(t)
	}
}

// Key handles a key press or paste while the prompt is open.
func (p *Prompt) Key(msg tea.Msg) tea.Cmd {
	before := p.input.Value()
	if k, ok := msg.(tea.KeyPressMsg); ok && !p.input.Browse(k.String()) {
		switch k.String() {
		case "enter":
			if p.err = p.refusal(); p.err != nil {
				return nil
			}
			p.input.Remember()
			cmd, err := p.o.Enter(p.input.Value())
			if p.err = err; err == nil {
				p.input = nil
			}
			return cmd
		case "esc":
			p.input = nil
			if p.o.Esc != nil {
				p.o.Esc()
			}
			return nil
		}
	}
	cmd := p.input.Update(msg)
	p.err = p.refusal()
	if v := p.input.Value(); v != before && p.o.Live != nil {
		p.o.Live(v)
	}
	return cmd
}

func (p *Prompt) refusal() error {
	if !p.o.Exact {
		return nil
	}
	return p.input.Altered()
}

// Line draws the prompt in w columns. If the prompt is closed, Line returns the fallback
// text passed as otherwise.
func (p *Prompt) Line(t *Theme, w int, otherwise string) string {
	if p.input == nil {
		return otherwise
	}
	wrong := ""
	if p.err != nil {
		wrong = Cut("  "+t.Glyph.Bad+" "+p.err.Error()+" ", max(w/2, w-20), t.Glyph.Ellipsis)
	}
	return Fit(" "+p.input.View(max(1, w-1-Width(wrong)))+t.Bad.Paint(wrong), w, false, "")
}

// Cursor returns the text cursor for a prompt on line y, or nil if it is closed.
func (p *Prompt) Cursor(y int) *tea.Cursor {
	if p.input == nil {
		return nil
	}
	c := p.input.Cursor()
	if c != nil {
		c.X, c.Y = c.X+1, y
	}
	return c
}
