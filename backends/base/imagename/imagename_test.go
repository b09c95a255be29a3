package imagename

import "testing"

func TestParse(t *testing.T) {
	for text, want := range map[string]Name{
		"":                                {},
		"web":                             {"web", "", ""},
		":1.9":                            {"", "1.9", ""},
		"team/web:1.9":                    {"team/web", "1.9", ""},
		"registry:5000/web":               {"registry:5000/web", "", ""},
		"[::1]:5000/web:1.9":              {"[::1]:5000/web", "1.9", ""},
		"web@sha256:ab":                   {"web", "", "sha256:ab"},
		"registry:5000/web:1.9@sha256:ab": {"registry:5000/web", "1.9", "sha256:ab"},
		"sha256:ab":                       {"sha256:ab", "", ""},
	} {
		if got := Parse(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestCutRegistry(t *testing.T) {
	for text, want := range map[string][2]string{
		"web:1.9":                {"", "web:1.9"},
		"team/web":               {"", "team/web"},
		"localhost/web":          {"localhost", "web"},
		"registry:5000/team/web": {"registry:5000", "team/web"},
	} {
		if registry, rest := CutRegistry(text); [2]string{registry, rest} != want {
			t.Errorf("%q: got %q and %q, want %q", text, registry, rest, want)
		}
	}
}
