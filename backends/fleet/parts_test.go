package fleet

import (
	"strings"
	"testing"
)

func TestContainersAreNamedByPartAndColour(t *testing.T) {
	f := &Fleet{Engines: []Engine{{Name: "a1"}, {Name: "a2"}}, Services: []Service{{Name: "shop"}, {Name: "shop-admin"}}}
	f.Services[0].Compose.Service = "shop"
	f.Services[1].Compose.Service = "app"
	withID := strings.NewReplacer("ID", "1mbgkcq0v67gm").Replace

	for text, want := range map[string]string{
		"shop-green-ID exited.":                    "shop web (green) exited.",
		"stop a1/shop-mail-worker.2-blue-ID.":      "stop shop mail-worker 2 (blue) on a1.",
		"shop.2-blue-ID,a[1-2]/shop-admin-blue-ID": "shop web 2 (blue),shop-admin app (blue) on a[1-2]",
		"blog-worker-green-ID":                     "blog-worker (green)",
		"shop-blue-ID: run ringside containers logs a1/shop-blue-ID; shop-blue-ID is down": "shop web (blue): run ringside containers logs a1/shop-blue-ID; shop web (blue) is down",

		"docker rm -f shop-blue-ID":         "",
		"add --only a1/shop-blue-ID":        "",
		"/var/log/shop-blue-ID":             "",
		"shop-blue-ID.log":                  "",
		"shop-blue-ID-unready":              "",
		"wiki-blue-ID-[1-2]":                "",
		"shop-db and my-blue-configuration": "",
	} {
		if want == "" {
			want = text
		}
		if got := f.NameParts(withID(text)); got != withID(want) {
			t.Errorf("got %q, want %q", got, withID(want))
		}
	}

	f.Engines = f.Engines[:1]
	if got, want := f.NameParts(withID("a1/shop-blue-ID")), "shop web (blue)"; got != want {
		t.Errorf("with one engine: got %q, want %q", got, want)
	}
}
