package fleet

import (
	"strings"
	"testing"
)

func parseBackups(backups, traffic string) (Service, error) {
	f, err := Parse("/etc/ringside/ringside.yaml", []byte(`
credentials: {restic: {password: {env: A}}}
engines: [{name: e, address: "ssh://e"}]
services:
  - name: shop
    engines: e
    image: shop
    compose: {file: compose.yaml}
    ports: {blue: 1, green: 2}
    traffic: {`+traffic+`nginx: {include: a.conf, upstream: a, blue: "e:1", green: "e:2"}}
    backups: `+backups))
	if err != nil {
		return Service{}, err
	}
	return f.Services[0], nil
}

func TestKeepIsANumberOrPeriods(t *testing.T) {
	for text, want := range map[string]Keep{"14": {Last: 14}, "{last: 2, days: 7, weeks: 4, months: 12}": {2, 7, 4, 12}} {
		if s, err := parseBackups("{keep: "+text+"}", ""); err != nil || s.Backups.Keep != want {
			t.Errorf("keep: %s: got %+v, %v; want %+v", text, s.Backups.Keep, err, want)
		}
	}
}

func TestBadBackupSettings(t *testing.T) {
	const offsite = "{offsite: {password_from: restic, name: a, "
	for text, want := range map[string]string{
		"{keep: 0}":           "between 1 and",
		"{keep: 7d}":          "must be a whole number",
		"{keep: {daily: 7}}":  "unknown key",
		"{schedule: nightly}": "five crontab fields",
		"{verify: true}":      "only to scheduled backups",
		"{offsite: {repository: r, password_from: restic}}":                 "has no URL",
		offsite + "repository: 'rest:https://a:hunter2@r.example/'}}":       "has a password",
		offsite + "repository: r, env: {AWS_SECRET_ACCESS_KEY: hunter2}}}":  "secrets do not belong",
		offsite + "repository: r, env_from: {AWS_SECRET_ACCESS_KEY: key}}}": "credential",
	} {
		if _, err := parseBackups(text, ""); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q and no secret", text, err, want)
		}
	}
}

func TestOnlyADirectoryIsRelativeToTheFile(t *testing.T) {
	for text, want := range map[string]string{"copies": "/etc/ringside/copies", "local:copies": "/etc/ringside/copies", "sftp:u@h:copies": "sftp:u@h:copies"} {
		s, err := parseBackups("{offsite: {password_from: restic, repository: '"+text+"'}}", "url: 'https://shop.example', ")
		if err != nil || s.Backups.Offsite.Repository != want {
			t.Errorf("%s: got %+v, %v; want %s", text, s.Backups.Offsite, err, want)
		}
	}
}

func TestASiteIsKnownByWhatUsersRequest(t *testing.T) {
	for _, c := range []struct{ url, host, want string }{
		{"https://Shop.example:443/", "", "shop.example"},
		{"https://shop.example/de/", "", "shop.example/de"},
		{"http://10.0.0.5", "shop.example", "shop.example"},
		{"http://10.0.0.5:81", "shop.example", "shop.example:81"},
		{"https://shop.example", "web", "shop.example"},
		{"", "shop.example", ""},
	} {
		s := Service{Traffic: []Traffic{{URL: c.url, Host: c.host}}}
		if got := SiteKey(s.SiteURL()); got != c.want {
			t.Errorf("url %q with host %q: got %q, want %q", c.url, c.host, got, c.want)
		}
	}
}
