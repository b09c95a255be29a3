package hosts

import "testing"

func TestFindReader(t *testing.T) {
	for command, want := range map[string]string{
		"sudo tee /etc/motd >/dev/null": "tee",
		"cd /srv && cat >app.conf":      "cat",
		"bash -es -- one":               "bash",
		"sh -c 'tee f'":                 "sh",
		"test -e f || dd of=f":          "dd",
		"sudo -u postgres psql shop":    "psql",
		"tar -C /srv -xzf -":            "tar",
		"crontab -":                     "crontab",
		"install /dev/stdin /etc/f":     "install",
		"echo x | sudo tee f":           "",
		"curl -s x | (cd /srv; tar xz)": "",
		"tee f <g":                      "",
		"cat >f <<END\ntee\nEND":        "",
		"bash deploy.sh -s":             "",
		"psql -Atc 'select 1'":          "",
		"tar xfz a.tgz":                 "",
		"crontab -l":                    "",
		"bash --version":                "",
		"cat /etc/hosts":                "",
	} {
		if got := FindReader(command); got != want {
			t.Errorf("%q: got %q, want %q", command, got, want)
		}
	}
}
