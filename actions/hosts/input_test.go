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
		"sed s/a/b/ >f":                 "sed",
		"tr a b | tee f":                "tr",
		"timeout -s KILL 5 tee f":       "tee",
		"nice -n 5 gzip >f":             "gzip",
		"grep -v '^#' >f":               "grep",
		"jq . >f":                       "jq",
		"su - postgres -c psql":         "su",
		"docker exec -i -u pg db psql":  "docker",
		"docker load":                   "docker",
		"tee $(hostname)":               "tee",
		"sed -i s/a/b/ f":               "",
		"sed s/a/$(hostname)/ f":        "",
		"grep -r word":                  "",
		"grep -eword f":                 "",
		"grep x <(ps)":                  "",
		"ps |& grep x":                  "",
		"ps | \n grep x":                "",
		"ps > >(grep x)":                "",
		"awk 'BEGIN {print 1}'":         "",
		"jq -n 1":                       "",
		"tr -d x </dev/urandom":         "",
		"tail -5 f":                     "",
		"docker exec -i db psql -c x":   "",
		"docker load -i f":              "",
	} {
		if got := FindReader(command); got != want {
			t.Errorf("%q: got %q, want %q", command, got, want)
		}
	}
}
