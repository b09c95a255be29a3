package docker

import "testing"

func TestABareNameMeansLatest(t *testing.T) {
	for ref, want := range map[string]string{
		"nginx": "latest", "db": "latest", "registry.example:5000/app": "latest", "nginx:1": "1",
		"nginx@sha256:0123": "", "db12ab34cd56": "",
	} {
		if _, got := nameImage(ref, "sha256:db12ab34cd56ef"); got != want {
			t.Errorf("%s: got the tag %q, want %q", ref, got, want)
		}
	}
}
