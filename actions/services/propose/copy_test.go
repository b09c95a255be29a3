package propose

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

func TestACopyGetsNoneOfTheOriginalsSecrets(t *testing.T) {
	const original = `export POSTGRES_PASSWORD="hunter2"
DATABASE_URL=postgres://shop:${POSTGRES_PASSWORD}@db/shop
REPORTS_URL=postgres://reader@managed.example/reports
# STRIPE_SECRET_KEY=hunter2-old
STRIPE_SECRET_KEY = 'hunter2
and more'
COMPOSE_PROJECT_NAME=shop
TZ=Asia/Tokyo # of the shop
`
	for _, text := range []string{original, "\ufeff" + strings.ReplaceAll(original, "\n", "\r\n")} {
		dir := t.TempDir()
		write := func(name, text string) string {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			return filepath.Join(dir, name)
		}
		env := write(".env", text)
		file := write("compose.yaml", `services: {db: {image: a, env_file: .env, environment: {FILLED_IN: "${POSTGRES_PASSWORD}"}}}`)

		site := Site{Name: "stage", Environment: "staging"}
		outline, err := compose.ReadOutline(t.Context(), file, nil)
		if err := cmp.Or(err, site.SeparateVariables(dir, outline)); err != nil {
			t.Fatal(err)
		}
		own := site.EnvFiles[0]
		if strings.Contains(own.Text, "hunter2") || own.Path != ".env.staging" {
			t.Errorf("got %+v, want .env.staging without the secrets", own)
		}

		outline, err = compose.ReadOutlineOf(t.Context(), fleet.Compose{File: file, EnvFiles: map[string]string{env: write(own.Path, own.Text)}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		got := slices.Sorted(slices.Values(outline.Variables[0]))
		password := strings.TrimPrefix(got[1], "FILLED_IN=")
		want := []string{"DATABASE_URL=postgres://shop:" + password + "@db/shop", "FILLED_IN=" + password, "POSTGRES_PASSWORD=" + password,
			"REPORTS_URL=", "STRIPE_SECRET_KEY=", "TZ=Asia/Tokyo"}
		if !slices.Equal(got, want) || len(password) < 20 {
			t.Errorf("the copy has %q, want %q with a new password", got, want)
		}
	}
}

func TestACopyKeepsOnlyThePasswordsThatItsServersGet(t *testing.T) {
	v := variableSeparator{ownHosts: []string{"db"}, written: "POSTGRES_PASSWORD: spelled", passwords: map[string]string{}}
	const text = "REDIS_PASSWORD=null\nDATABASE_URL=postgres://shop:spelled@db/shop\nAWS_BUCKET=live\n"
	values := map[string]string{"REDIS_PASSWORD": "null", "DATABASE_URL": "postgres://shop:spelled@db/shop", "AWS_BUCKET": "live"}

	if got, _ := v.rewrite(text, values); got != text {
		t.Errorf("got %q, want it unchanged", got)
	}
	if got := v.findAddresses(values, nil); !slices.Equal(got, []string{"AWS_BUCKET"}) {
		t.Errorf("got the addresses %q, want the bucket", got)
	}

	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("hunter2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"db/password.txt": v.renew("hunter2"), "stripe_key.txt": "\n"} {
		if got := new(Site).separateSecret(v, secret, EnvFile{Replaces: name}); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestATakeoverFindsItsProject(t *testing.T) {
	for _, c := range []struct{ runs, adopts, proposal string }{
		{"shop=other", "shop", Adopt},
		{"notes-app=docker.io/maker/notes blog=ghost", "notes-app", ""},
		{"one=maker/notes two=maker/notes", "one, two have these images", ""},
		{"blog=ghost", "There is blog", "no question"},
		{"", "no Compose project to take over", "no question"},
	} {
		s := Site{App: App{Project: "shop", Web: compose.Part{Name: "web", Image: "maker/notes:2"}}, Servers: make([]Server, 1)}
		for pair := range strings.FieldsSeq(c.runs) {
			project, image, _ := strings.Cut(pair, "=")
			s.Servers[0].Containers = append(s.Servers[0].Containers, &docker.Container{Project: project, Image: image})
		}

		if q := cmp.Or(s.AskOfExisting(), &Question{Proposal: "no question"}); q.Proposal != c.proposal {
			t.Errorf("beside %s: got the proposal %q, want %q", c.runs, q.Proposal, c.proposal)
		}
		if err := s.findAdopted(); s.Project != c.adopts && !strings.Contains(strings.Replace(fmt.Sprint(err), " and ", ", ", 1), c.adopts) {
			t.Errorf("beside %s: got %s (%v), want %q", c.runs, s.Project, err, c.adopts)
		}
	}
}
