package kit

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	tea "charm.land/bubbletea/v2"
)

// Field is one line of a form: a text input or, if Flag is set, a checkbox whose value is
// "true" or "false".
type Field struct {
	Name  string // key in the result
	Title string
	Help  string
	Value string
	Flag  bool
	OneOf []string           // if set, the value is picked from these
	Exact bool               // the value goes into a plan: refuse it if it is not as given
	Check func(string) error // nil accepts any text

	History string // if set, the arrows recall the earlier values of that prompt
}

// Form prompts for several values. Its result is a map[string]string keyed by field name. We
// do not use huh, because its forms draw their own cursor, blink it with messages, and
// cannot report where the terminal cursor belongs.
type Form struct {
	title, note string
	fields      []*field
	at          int
	theme       *Theme
	cursor      *tea.Cursor
}

type field struct {
	Field
	input *Input
	on    bool
	fault string
}

// NewForm returns a form that shows note above the fields.
func NewForm(title, note string, fields []Field) *Form {
	f := &Form{title: title, note: note, theme: NewTheme(true, false)}
	for _, x := range fields {
		in := NewInput("", "")
		in.History = x.History
		in.SetValue(x.Value)
		on, _ := strconv.ParseBool(x.Value)
		f.fields = append(f.fields, &field{Field: x, input: in, on: on})
	}
	f.focus(0)
	return f
}

// Restyle sets the theme.
func (f *Form) Restyle(t *Theme) {
	f.theme = t
	for _, x := range f.fields {
		x.input.Restyle(t)
	}
}

// Cursor returns the position of the text cursor, or nil on a checkbox.
func (f *Form) Cursor() *tea.Cursor { return f.cursor }

// Typing reports whether a text input has focus.
func (f *Form) Typing() bool { return f.at < len(f.fields) && f.fields[f.at].isText() }

// Focus moves the cursor to the named field, if there is one.
func (f *Form) Focus(name string) {
	f.focus(max(0, slices.IndexFunc(f.fields, func(x *field) bool { return x.Name == name })))
}

func (x *field) isText() bool { return !x.Flag && x.OneOf == nil }

// pick moves through the choices, or to the next one that begins with a letter.
func (x *field) pick(key string) {
	n := len(x.OneOf)
	at := slices.Index(x.OneOf, x.input.Value())
	x.fault = ""
	if key == "left" {
		x.input.SetValue(x.OneOf[(max(0, at)+n-1)%n])
		return
	}

	for step := 1; step <= n; step++ {
		if next := x.OneOf[(at+step)%n]; key == "right" || key == "space" || strings.HasPrefix(next, key) {
			x.input.SetValue(next)
			return
		}
	}
}

// drawChoices shows all choices if they fit, and otherwise the chosen one.
func (x *field) drawChoices(t *Theme, w int) string {
	var all []string
	chosen := t.Strong.Paint("[" + x.input.Value() + "]")
	for _, choice := range x.OneOf {
		if choice == x.input.Value() {
			all = append(all, chosen)
		} else {
			all = append(all, t.Dim.Paint(choice))
		}
	}

	if line := strings.Join(all, " "); Width(line) <= w {
		chosen = line
	}
	return Fit(chosen, w, false, t.Glyph.Ellipsis)
}

// Question returns nil, since submitting a form only creates a plan.
func (f *Form) Question() *Question { return nil }

// Update handles keys. Tab and the arrows move between fields, and space toggles a checkbox.
// Enter submits the form, or goes to the first field that still needs a value.
func (f *Form) Update(msg tea.Msg) (cmd tea.Cmd, result any, done bool) {
	if len(f.fields) == 0 {
		return nil, nil, true
	}
	x := f.fields[f.at]
	if k, ok := msg.(tea.KeyPressMsg); ok {
		if x.History != "" && x.input.Browse(k.String()) {
			return nil, nil, false
		}

		switch k.String() {
		case "esc":
			return nil, nil, true
		case "tab", "down":
			f.leave(1)
			return nil, nil, false
		case "shift+tab", "up":
			f.leave(-1)
			return nil, nil, false
		case "enter":
			if x.check(); x.fault != "" {
				return nil, nil, false
			}
			if x.History != "" {
				x.input.Remember()
			}
			return f.submit()
		}
		if x.OneOf != nil {
			x.pick(k.String())
		}
		if x.Flag {
			switch k.String() {
			case "space", "left", "right":
				x.on = !x.on
			case "y":
				x.on = true
			case "n":
				x.on = false
			}
			return nil, nil, false
		}
	}
	if x.isText() {
		x.input.Update(msg)
		x.fault = ""
	}
	return nil, nil, false
}

// submit returns the values, or focuses the first invalid field.
func (f *Form) submit() (tea.Cmd, any, bool) {
	values := map[string]string{}
	for i, x := range f.fields {
		if x.check(); x.fault != "" {
			f.focus(i)
			return nil, nil, false
		}
		values[x.Name] = x.value()
	}
	return nil, values, true
}

func (f *Form) leave(by int) {
	f.fields[f.at].check()
	f.focus((f.at + by + len(f.fields)) % len(f.fields))
}

func (f *Form) focus(i int) {
	for n, x := range f.fields {
		x.input.Blur()
		if n == i && x.isText() {
			x.input.Focus()
		}
	}
	f.at = i
}

func (x *field) value() string {
	if x.Flag {
		return strconv.FormatBool(x.on)
	}
	return x.input.Value()
}

func (x *field) check() {
	x.fault = ""
	if err := x.input.Altered(); x.Exact && err != nil {
		x.fault = err.Error()
		return
	}
	if x.Check == nil {
		return
	}
	if err := x.Check(x.value()); err != nil {
		x.fault = err.Error()
	}
}

// View draws the form. If the form is taller than the screen, View shows the fields around
// the focused one, always including that field's help or error.
func (f *Form) View(w, h int) string {
	t := f.theme
	f.cursor = nil
	inner := max(1, min(w-4, 64))
	titles := 0
	for _, x := range f.fields {
		titles = max(titles, min(Width(x.Title), inner/2))
	}
	var note []string
	if f.note != "" {
		note = append(Wrap(f.note, inner), "")
	}
	about := []string{"", ""}
	if len(f.fields) > 0 {
		about = f.about(inner)
	}
	room := max(1, h-3-len(about))
	note = note[:max(0, min(len(note), room-len(f.fields)))]
	room = max(1, room-len(note))
	top := max(0, min(f.at-room/2, len(f.fields)-room))
	var rows []string
	for i := top; i < min(len(f.fields), top+room); i++ {
		rows = append(rows, f.line(i, titles, inner))
		if c := f.fields[i].input.Cursor(); i == f.at && c != nil {
			c.X, c.Y = c.X+2+5+titles, 1+len(note)+i-top
			f.cursor = c
		}
	}

	keys := []string{"enter", "done", "tab", "field", "esc", "cancel"}
	if len(f.fields) > 0 && !f.Typing() {
		keys = slices.Insert(keys, 2, "space", "change")
	}
	position := ""
	if len(f.fields) > room {
		position = fmt.Sprintf("%d of %d", f.at+1, len(f.fields))
	}
	return t.Dialog(f.title, position, slices.Concat(note, rows, about), w, h, keys...)
}

// about returns a blank line and up to two lines of help or error for the focused field.
func (f *Form) about(w int) []string {
	x, style := f.fields[f.at], f.theme.Dim
	text := x.Help
	if x.fault != "" {
		text, style = f.theme.Glyph.Bad+" "+x.fault, f.theme.Bad
	}
	out := []string{"", "", ""}
	for i, l := range Wrap(text, w) {
		if i < 2 {
			out[i+1] = style.Paint(l)
		}
	}
	return out
}

func (f *Form) line(i, titles, w int) string {
	t, x := f.theme, f.fields[i]
	cursor, style := " ", t.Dim
	if i == f.at {
		cursor, style = t.Focus.Paint(t.Glyph.Cursor), t.Strong
	}
	sign := " "
	if x.fault != "" {
		sign = t.Bad.Paint(t.Glyph.Bad)
	}
	value := ""
	switch room := w - titles - 5; {
	case x.OneOf != nil:
		value = x.drawChoices(t, room)
	case x.Flag && x.on:
		value = Fit("[x] yes", room, false, "")
	case x.Flag:
		value = Fit("[ ] no", room, false, "")
	default:
		value = x.input.View(max(1, room))
	}
	return cursor + " " + style.Paint(Fit(x.Title, titles, false, t.Glyph.Ellipsis)) + " " + sign + " " + value
}
