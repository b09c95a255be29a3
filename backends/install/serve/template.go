package serve

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"

	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// render fills in a template. Only {{word}} and {{secret NAME}} are placeholders, so iPXE's
// ${mac} and Jinja's {{ spaced }} are left unchanged. {{literal TEXT}} becomes {{TEXT}}. secret
// is nil where secrets are not allowed.
func (s *Server) render(path string, q request, secret func(fleet.Credential) (string, error)) (string, error) {
	template, err := ownfile.Read(path)
	if err != nil {
		return "", err
	}
	h, server := q.host, "http://"+s.Profile.Serve
	values := map[string]string{"host": h.Name, "id": q.id, "site": h.Site, "rack": h.Rack, "role": h.Role, "environment": h.Environment,
		"address": "", "marker": string(fleet.Marker("").For(h)), "server": s.Profile.Serve,
		"files": server + "/files/" + q.id, "answers": server + install.ServedAnswers + q.id, "report": server + install.ServedReport + "?id=" + q.id,
		"failed": server + install.ServedFailed + "?id=" + q.id}
	if h.SSH != nil {
		values["address"] = h.SSH.Address
	}
	if s.Image.File != "" {
		if built := s.Image.Environment; built != "" && fleet.Misplaced(built, h.Environment) {
			return "", refusal("the image was built for " + built + ", but this is production")
		}
		values["image"], values["checksum"] = values["files"]+"/"+imagePath, s.Image.SHA256
	}
	out := regexp.MustCompile(`\{\{(literal [^{}]+|[a-z]+( [^{} ]+)?)\}\}`).ReplaceAllStringFunc(string(template), func(placeholder string) string {
		word := strings.Trim(placeholder, "{}")
		if text, ok := strings.CutPrefix(word, "literal "); ok {
			return "{{" + text + "}}"
		}
		value, known := values[word]
		var failed error
		switch name, isSecret := strings.CutPrefix(word, "secret "); {
		case known:
		case !isSecret:
			failed = errors.New("no such placeholder; to keep it as it is, write {{literal " + word + "}}")
		case secret == nil:
			failed = errors.New("only the answer file may hold secrets")
		case s.Fleet.Credentials[name].Name == "":
			failed = errors.New("no such credential")
		default:
			value, failed = secret(s.Fleet.Credentials[name])
		}
		if failed != nil {
			err = cmp.Or(err, fmt.Errorf("%s: %s: %w", path, placeholder, failed))
		}
		return value
	})
	return out, err
}

// check finds mistakes in the profile before they affect a machine.
func (s *Server) check() error {
	_, files := os.Stat(s.Profile.Files)
	_, script := s.render(s.Profile.BootScript, request{}, nil)
	_, answers := s.render(s.Profile.AnswerFile, request{}, func(fleet.Credential) (string, error) { return "", nil })
	for _, path := range []string{s.Profile.BootScript, s.Profile.AnswerFile} {
		template, _ := ownfile.Read(path) // reported by render
		for _, m := range spaced().FindAllStringSubmatch(string(template), 10) {
			if plain := "{{" + strings.Join(strings.Fields(m[1]), " ") + "}}"; plain != m[0] {
				s.Say("warning: %s: %s is not filled in: write %s", path, sanitize.Line(m[0]), sanitize.Line(plain))
			}
		}
	}
	return cmp.Or(files, script, answers)
}

// spaced matches Ringside's placeholders, also with spaces inside the braces.
var spaced = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\{\{ *(host|id|site|rack|role|environment|address|marker|server|files|answers|report|failed|image|checksum|secret +[^{} ]+) *\}\}`)
})
