package redact

import (
	"path"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/secrets"
)

// flags lists the single-letter password flags of well-known programs; "login" covers
// docker, podman, skopeo and helm. attached means that the secret can be in the same word
// as the flag; next means that it can be the following word (mysql -p on its own prompts
// for the password).
var flags = []struct {
	programs string
	flag     string
	attached bool
	next     bool
}{
	{"mysql mysqldump mysqladmin mysqlimport mysqlcheck mysqlshow mariadb mariadb-dump mariadb-admin mariadb-check mariadb-backup xtrabackup 7z 7za", "-p", true, false},
	{"mongo mongosh mongodump mongorestore mongoexport mongoimport mongostat sshpass login rabbitmqadmin", "-p", true, true},
	{"redis-cli redis-benchmark valkey-cli keydb-cli", "-a", true, true},
	{"ldapsearch ldapmodify ldapadd ldapdelete ldapwhoami ldappasswd", "-w", true, true},
	{"sqlcmd bcp mosquitto_pub mosquitto_sub ipmitool zip unzip", "-P", true, true},
	{"influx k3s rke2", "-t", true, true},
	{"swift swift-bench", "-K", true, true},
	{"gitlab-runner", "-r", true, true},
	{"snmpget snmpgetnext snmpwalk snmpbulkget snmpbulkwalk snmpset", "-c", true, true},
}

// logins lists flags that take user:secret or user%secret.
var logins = []struct{ programs, flag string }{
	{"curl", "-u"}, {"curl", "-U"}, {"curl", "--user"}, {"curl", "--proxy-user"}, {"http https", "-a"}, {"smbclient", "-U"}, {"elasticsearch-users", "-u"},
}

// places lists positional secrets: the nth word after a given word.
var places = []struct {
	program, after string
	nth            int
}{
	{"rabbitmqctl", "add_user", 2}, {"rabbitmqctl", "change_password", 2}, {"rabbitmqctl", "authenticate_user", 2},
	{"mc", "set", 4}, {"mc", "add", 4}, // "mc alias set" and "mc config host add"
	{"htpasswd", "-b", 3}, {"htpasswd", "-bc", 3}, {"htpasswd", "-bB", 3}, {"htpasswd", "-Bb", 3},
	{"htpasswd", "-nb", 2}, {"htpasswd", "-bn", 2}, {"htpasswd", "-nbB", 2}, {"htpasswd", "-bnB", 2}, {"htpasswd", "-nBb", 2}, {"htpasswd", "-Bbn", 2},
}

// piped matches text that a shell pipes into a program that reads a secret from stdin.
var piped = lazyregexp.New(`\b(?:echo|printf)\s+([^|;&\n]*[^|;&\s])\s*\|[^|;&\n]*(?:-stdin|\bchpasswd|\bsudo\s+-S)\b`)

// ids matches user:group, as in docker run -u 1000:1000.
var ids = lazyregexp.New(`^\d+:\d+$|:(?:nogroup|nobody|daemon|www-data|users|staff|wheel)$`)

// guessed matches flags that usually take a password, port or path. For an unknown program,
// a value that looks like a password is masked.
var guessed = lazyregexp.New(`^-[paPw]`)

// strong reports whether word mixes lowercase, uppercase and digits, as good passwords do
// but names, ports and paths rarely do.
func strong(word string) bool {
	return len(word) >= 8 && !strings.ContainsAny(word, "./:=") && strings.ContainsAny(word, "0123456789") &&
		strings.ToLower(word) != word && strings.ToUpper(word) != word
}

// isKey reports whether word looks like a random alphanumeric key, as in consul -encrypt.
func isKey(word string) bool {
	return looksRandom(word) && !strings.ContainsAny(word, "-_") && strong(strings.Map(func(r rune) rune {
		if r == '/' || r == '=' {
			return -1
		}
		return r
	}, word))
}

// Args masks the secrets in a command's arguments.
func Args(args []string) []string {
	out := make([]string, len(args))
	for i, word := range args {
		if strings.ContainsAny(word, " \t\n") {
			out[i] = Command(word) // sh -c "…"
		} else {
			out[i] = Text(word)
		}
	}
	return byFlags(out)
}

// byFlags masks arguments that are identified as secrets by the words before them.
func byFlags(args []string) []string {
	out := slices.Clone(args)
	program, follows, login := "", false, false
	for i, word := range args {
		bare := strings.Trim(word, `"'`)
		runs := func(programs string) bool { return program != "" && slices.Contains(strings.Fields(programs), program) }
		switch {
		case follows && !strings.HasPrefix(word, "--") && !harmlessValue(word):
			out[i] = secrets.Masked
		case login:
			out[i] = maskLogin(word)
		}
		for _, p := range places {
			if runs(p.program) && i >= p.nth && args[i-p.nth] == p.after {
				out[i] = secrets.Masked
			}
		}
		follows, login = false, false
		if !strings.HasPrefix(bare, "-") {
			if known := path.Base(bare); knownPrograms[known] {
				program = known
			}
			continue
		}
		flag, value, attached := strings.Cut(bare, "=")
		if !attached && i+1 < len(args) {
			value = strings.Trim(args[i+1], `"'`)
		}
		login = program == "" && (flag == "-u" || flag == "--user") && !ids.MatchString(value)
		if login && attached {
			login, out[i] = false, flag+"="+maskLogin(value)
		}
		follows = strings.HasPrefix(bare, "--") && !strings.HasSuffix(bare, "-stdin") && !strings.Contains(bare, "=") && secretName(bare) && !strings.HasPrefix(bare, "--no-") ||
			!attached && isKey(value) && !describes(flag, digestWords)
		if program == "" && guessed.MatchString(bare) {
			follows = bare[2:] == "" && i+1 < len(args) && strong(args[i+1])
			if strong(bare[2:]) {
				out[i] = bare[:2] + secrets.Masked
			}
		}
		for _, f := range flags {
			if runs(f.programs) && strings.HasPrefix(bare, f.flag) && !strings.HasPrefix(bare, "--") {
				follows = follows || bare == f.flag && f.next
				if f.attached && len(bare) > len(f.flag) {
					out[i] = f.flag + secrets.Masked
				}
			}
		}
		for _, l := range logins {
			if !runs(l.programs) || !strings.HasPrefix(bare, l.flag) {
				continue
			}
			login = login || bare == l.flag
			if rest := bare[len(l.flag):]; rest != "" && (len(l.flag) == 2 || rest[0] == '=') {
				out[i] = l.flag + maskLogin(rest)
			}
		}
	}
	return out
}

var knownPrograms = func() map[string]bool {
	all := map[string]bool{}
	add := func(programs string) {
		for _, p := range strings.Fields(programs) {
			all[p] = true
		}
	}
	for _, f := range flags {
		add(f.programs)
	}
	for _, l := range logins {
		add(l.programs)
	}
	for _, p := range places {
		add(p.program)
	}
	return all
}()

func maskLogin(word string) string {
	if i := strings.IndexAny(word, ":%;"); i >= 0 && i+1 < len(word) {
		return word[:i+1] + secrets.Masked
	}
	return word
}

// shellWords splits a command string into words, keeping quotes.
var shellWords = lazyregexp.New(`(?:[^\s"']|"[^"]*"|'[^']*')+`)

// quoted matches a quoted string of several words, such as the command after sh -c.
var quoted = lazyregexp.New(`"[^"]*\s[^"]*"|'[^']*\s[^']*'`)

// Command masks the secrets in a command string.
func Command(text string) string {
	text = quoted.ReplaceAllStringFunc(Text(text), func(q string) string {
		return q[:1] + Command(q[1:len(q)-1]) + q[len(q)-1:]
	})
	at := shellWords.FindAllStringIndex(text, -1)
	if len(at) < 2 {
		return text
	}
	words := make([]string, len(at))
	for i, p := range at {
		words[i] = strings.TrimSuffix(text[p[0]:p[1]], ";") // it ends the command
		p[1] = p[0] + len(words[i])
	}
	var b strings.Builder
	end := 0
	for i, w := range byFlags(words) {
		b.WriteString(text[end:at[i][0]] + w)
		end = at[i][1]
	}
	return b.String() + text[end:]
}
