package command

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/charmbracelet/x/ansi"

	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/lab/labtest"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/cli"
	imagescli "ringside/views/images/cli"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
)

func TestEveryWordOfARowFindsIt(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	for name, o := range map[string]lab.Options{"small": {Small: true}, "large": {}} {
		t.Run(name, func(t *testing.T) {
			b := startDemoFleet(t, o)
			if o.Small {
				b.expectLine(t, cli.ExitDone, "hold add shop --reason audit")
				b.expectLine(t, cli.ExitDone, "services backup shop --yes --reason test --override test")
			}

			patientFleet(b.patient).examine(t, func(a *cli.App, snap *screen.Snapshot) {
				snap.State = addImagesAndVolumes(t, a, snap.State)
				spare := rooms(a.Systems(), nil, func() {})
				words := 0
				for i, room := range rooms(a.Systems(), nil, func() {}) {
					words += searchRoom(t, room, spare[i], snap)
				}
				if words == 0 {
					t.Error("got no words")
				}
			})
		})
	}
}

// addImagesAndVolumes adds the readings that the console makes only for an open page.
func addImagesAndVolumes(t *testing.T, a *cli.App, state *watch.State) *watch.State {
	var sources []watch.Source
	for _, kind := range []string{fleet.KindImage, fleet.KindVolume} {
		more, err := imagescli.StockSources(a, kind, nil, true)
		if err != nil {
			t.Fatal(err)
		}
		sources = append(sources, more...)
	}

	store := watch.NewStore()
	for _, s := range []*watch.State{state, watch.Once(t.Context(), sources...)} {
		for e := range s.All() {
			store.Put(fleet.Reading{Source: e.Source, At: e.At, Facts: e.Facts, Err: e.Err})
		}
	}
	return store.State()
}

// searchRoom looks for each word of each row with the page's filter, and in the spare room that Go to searches.
func searchRoom(t *testing.T, room, spare *screen.Room, snap *screen.Snapshot) (words int) {
	look := screen.Look{Theme: kit.NewTheme(true, false), Previews: &screen.Previews{Hidden: true}}
	spare.Restyle(look)
	room.Restyle(look)
	room.Resize(200, 40)
	room.Refresh(*snap)
	defer room.Close()

	titles, _ := room.Pages()
	for page, title := range titles {
		room.Turn(page)
		if room.List() == nil {
			if slices.Contains(room.Scopes(), keymap.List) {
				t.Errorf("%s has a list, which its List does not return", title)
			}
			continue
		}

		indexed := map[string]string{}
		for rows, i := spare.LoadList(page, *snap), 0; i < rows.Count(); i++ {
			indexed[rows.Describe(i).Key] = rows.TextOf(i)
		}

		hasFilter := !slices.Contains([]string{"Builds", "Changes", "Installs"}, title)
		shown := readWords(t, room, look.Theme)
		for word, keys := range shown {
			var passed map[string]bool
			if hasFilter {
				passed = filterRows(room.List(), word)
			}
			for _, key := range keys {
				if hasFilter && !passed[key] {
					t.Errorf("%s: the filter %q does not find %s", title, word, key)
				}
				if !strings.Contains(indexed[key], strings.ToLower(word)) {
					t.Errorf("%s: Go to does not find %s by %q", title, key, word)
				}
			}
		}
		t.Logf("%s: %d rows, %d words", title, room.List().Count(), len(shown))
		words += len(shown)
	}
	return words
}

// readWords puts the cursor on each row, and returns the keys of the rows by the words that are drawn there.
func readWords(t *testing.T, room *screen.Room, theme *kit.Theme) map[string][]string {
	isText := func(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	hasCursor := func(line string) bool { return strings.HasPrefix(line, theme.Glyph.Cursor) }

	keys := map[string][]string{}
	rows := room.List()
	for i := range rows.Count() {
		key := rows.Describe(i).Key
		rows.GoTo(key)
		lines := strings.Split(ansi.Strip(room.View()), "\n")
		at := slices.IndexFunc(lines, hasCursor)
		if at < 0 {
			t.Fatalf("got no cursor on %s in\n%s", key, strings.Join(lines, "\n"))
		}

		row, _, _ := strings.Cut(strings.TrimPrefix(lines[at], theme.Glyph.Cursor), theme.Glyph.V) // a pane may be beside it
		for _, word := range strings.Fields(row) {
			if strings.ContainsFunc(word, isText) && !strings.Contains(word, theme.Glyph.Ellipsis) {
				keys[word] = append(keys[word], key)
			}
		}
	}
	return keys
}

// filterRows returns the keys of the rows that a list shows for a query. Each list has its own type of item.
func filterRows(rows screen.Rows, query string) map[string]bool {
	rows.(interface{ SetQuery(string) }).SetQuery(query)

	keys := map[string]bool{}
	for _, it := range reflect.ValueOf(rows).MethodByName("Shown").Call(nil)[0].Seq2() {
		keys[it.Interface().(lists.Keyed).Key()] = true
	}
	return keys
}
