package fleet

import (
	"strings"
	"testing"
)

func TestSelectReadsAnsiblesPatterns(t *testing.T) {
	f := &Fleet{Hosts: []Host{
		{Name: "w1", Tags: []string{"web", "east"}}, {Name: "w2", Tags: []string{"web"}, Rack: "a:1"},
		{Name: "db", Tags: []string{"east"}}, {Name: "replica", Tags: []string{"db"}},
	}}
	for text, want := range map[string]string{
		"all": "w1 w2 db replica", "web": "w1 w2", "we*": "w1 w2", "w?": "w1 w2", "~r.p": "replica",
		"web:east": "w1 w2 db", "web,db": "w1 w2 db", "web:&east": "w1", "!w1:web": "w2", "!web": "db replica",
		"db": "db", "tag:db": "replica", "w[1,2]:!east": "w2", "rack:a:1": "w2", "web:!rack:a:1": "w1",
		"w1|db": "w1 db", "all:!w1|db": "w2 replica", "tag=we*": "w1 w2", "tag:db|east": "w1 db replica", "tag:web:!w1": "w2", "~w1|db": "w1 db replica",
		"tag:web tag:east": "w1", "web !w1": "w2", "web, east": "w1 w2 db", "web + !w1": "w2", "!w1 + !db": "w2 replica", "web + tag!=east": "w2", "web:!w1 + w1": "w1 w2",
		"": "", "!": "", "~": "", "web:": "", "~(": "", "nobody": "",
	} {
		selection, _ := f.Select(strings.Split(text, " + ")...)
		var got []string
		for _, h := range f.Hosts {
			if selection.Has(h) {
				got = append(got, h.Name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q selects %v, want %s", text, got, want)
		}
	}
}
