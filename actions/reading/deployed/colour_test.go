package deployed_test

import (
	"testing"

	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestADigestIsNoVersion(t *testing.T) {
	for image, want := range map[string]string{
		"web:1.9":             "1.9",
		"web:1.9@sha256:ab12": "1.9",
		"web@sha256:ab12":     "",
		"sha256:ab12":         "",
		"registry:5000/web":   "",
	} {
		c := &docker.Container{Labels: map[string]string{fleet.LabelImage: image}}
		if got := deployed.ReleaseOf(c).Version; got != want {
			t.Errorf("%s: got version %q, want %q", image, got, want)
		}
	}
}
