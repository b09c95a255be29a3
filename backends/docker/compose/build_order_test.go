package compose

import (
	"os"
	"path/filepath"
	"testing"
)

func TestWhatASandboxBuilds(t *testing.T) {
	const php = `php: {build: {dockerfile_inline: FROM x}`
	for services, want := range map[string]string{
		php + `}, web: {build: {dockerfile_inline: FROM shop-php}}`:                                                  "after php",
		php + `, image: "team/php"}, web: {build: {dockerfile_inline: "FROM docker.io/team/php:latest"}}`:            "after php",
		php + `}, web: {build: {dockerfile_inline: FROM other-php}}`:                                                 "",
		php + `, profiles: [x]}, web: {build: {dockerfile_inline: FROM shop-php}}`:                                   "",
		php + `, profiles: [x]}, web: {build: {dockerfile_inline: FROM b, additional_contexts: {b: "service:php"}}}`: "after php",
		`web: {image: redis, build: {dockerfile_inline: FROM redis}}`:                                                "",
		`web: {image: team/web, build: "https://git.example/web.git"}`:                                               "team/web",
		`web: {image: team/web, build: "https://git.example/web.git", pull_policy: build}`:                           "",
		`php: {build: {dockerfile_inline: FROM shop-web}}, web: {build: {dockerfile_inline: FROM shop-php}}`:         "refused",
	} {
		file := filepath.Join(t.TempDir(), "compose.yaml")
		if err := os.WriteFile(file, []byte("name: shop\nservices: {"+services+"}"), 0o600); err != nil {
			t.Fatal(err)
		}

		got := "refused"
		p, err := ReadProject(t.Context(), file, "trial", nil)
		if err == nil {
			web := p.Members[len(p.Members)-1].Supply
			got = web.Image
			for _, s := range web.Build.Siblings {
				got += "after " + s.Service
			}
		}
		if got != want {
			t.Errorf("%s: got %q and %v, want %q", services, got, err, want)
		}
	}
}

func TestAPartRunsTheImageThatItsSandboxBuilds(t *testing.T) {
	const php = `php: {build: {dockerfile_inline: FROM x}`
	for services, want := range map[string]string{
		php + `}, worker: {image: shop-php}`:                  "php",
		php + `}, worker: {image: other-php}`:                 "worker",
		php + `, image: app}, worker: {image: "app:latest"}`:  "php",
		php + `, image: app, scale: 0}, worker: {image: app}`: "php",
	} {
		file := filepath.Join(t.TempDir(), "compose.yaml")
		if err := os.WriteFile(file, []byte("name: shop\nservices: {"+services+"}"), 0o600); err != nil {
			t.Fatal(err)
		}

		p, err := ReadProject(t.Context(), file, "trial", nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Members[len(p.Members)-1].Supply.Service; got != want {
			t.Errorf("%s: got the image of %s, want that of %s", services, got, want)
		}
	}
}
