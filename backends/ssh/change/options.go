package change

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/goccy/go-yaml"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/base/secrets"
)

// Options are Ansible's -e, --tags and --skip-tags, as given for one run. Runs store them, so the exported
// fields have no secret.
type Options struct {
	Vars         []string          `json:"vars,omitempty"`   // each -e as it was typed; nil with HasSecrets
	Values       map[string]string `json:"values,omitempty"` // masked, by name; a file is "@NAME", with a short digest
	HasSecrets   bool              `json:"has_secrets,omitempty"`
	NamesSecrets bool              `json:"names_secrets,omitempty"` // in a file of -e @FILE
	Tags         string            `json:"tags,omitempty"`          // sorted, with commas
	SkipTags     string            `json:"skip_tags,omitempty"`

	typed   []string // like Vars, with HasSecrets
	secrets []string
	private string // identifies the secrets and the files' contents, but only within this process
}

// ErrSecretsLost is the error for Options that were read back from a run.
var ErrSecretsLost = errors.New("the secret in -e was not recorded, so Ansible cannot start; apply the change again, or pass the secret as -e @FILE")

// maxVarsFile limits the size of a file in -e @FILE.
const maxVarsFile = 4 << 20

// processKey keeps anyone from finding a password by its digest in a stored preview.
var processKey = sync.OnceValue(rand.Text)

// ParseOptions checks the options for the store's change, and registers their secrets for masking. A relative
// @FILE is in the change's directory. Its errors never quote a value.
func (b *Store) ParseOptions(vars []string, tags, skipTags string) (Options, error) {
	o := Options{Vars: vars, Tags: sortTags(tags), SkipTags: sortTags(skipTags)}
	if b.Change.Playbook+b.Change.Ansible == "" && (vars != nil || o.Selection() != "") {
		return Options{}, fmt.Errorf("-e, --tags and --skip-tags are for Ansible, and %s is not a playbook", b.Change.Name)
	}
	if vars == nil {
		return o, nil
	}

	o.Values = map[string]string{}
	var files []string
	for _, text := range vars {
		var err error
		switch {
		case strings.HasPrefix(text, "@"):
			var content string
			content, err = b.readVarsFile(text[1:])
			o.addFile(text[1:], content)
			files = append(files, content)
		case strings.HasPrefix(text, "{"):
			err = o.addMapping(text)
		default:
			err = o.addPairs(text)
		}
		if err != nil {
			return Options{}, err
		}
	}

	for _, secret := range o.secrets {
		secrets.Add(secret)
	}
	if o.HasSecrets && b.Change.Playbook == "" {
		return Options{}, errors.New("-e has a secret, which would be stored on each host; use a vault, or playbook: in place of ansible: in the change")
	}
	if o.HasSecrets {
		o.typed, o.Vars = vars, nil
	}
	if o.HasSecrets || files != nil {
		digest := hmac.New(sha256.New, []byte(processKey()))
		fmt.Fprintf(digest, "%q %q", vars, files)
		o.private = fmt.Sprintf("%x", digest.Sum(nil))
	}
	return o, nil
}

func sortTags(list string) string {
	var tags []string
	for tag := range strings.SplitSeq(list, ",") {
		if tag = strings.TrimSpace(tag); tag != "" {
			tags = append(tags, tag)
		}
	}
	slices.Sort(tags)
	return strings.Join(slices.Compact(tags), ",")
}

func (b *Store) readVarsFile(name string) (string, error) {
	if b.Change.Playbook == "" && !filepath.IsLocal(name) {
		return "", fmt.Errorf("-e @%s: with ansible:, the hosts get only the files in the change's directory", name)
	}
	if !filepath.IsAbs(name) {
		name = filepath.Join(b.Dir, name)
	}

	content, err := bound.File(name, maxVarsFile)
	if err != nil {
		return "", fmt.Errorf("cannot read the file of -e: %w", err)
	}
	return string(content), nil
}

func (o *Options) addFile(name, content string) {
	o.Values["@"+filepath.Base(name)] = Short(fmt.Sprintf("%x", sha256.Sum256([]byte(content))))

	inFile := Options{Values: map[string]string{}}
	_ = inFile.addMapping(content) // Ansible reports a file that it cannot read
	found := slices.Concat(inFile.secrets, redact.InSettings(placeholder.ReplaceAllString(content, "")))
	o.secrets = append(o.secrets, found...)
	o.NamesSecrets = o.NamesSecrets || len(found) > 0 || strings.Contains(content, "$ANSIBLE_VAULT")
}

// pairWord matches a word of: release=2 note="two words" port={{ base + 1 }}
var pairWord = lazyregexp.New(`(?s)(?:\{\{.*?\}\}|"(?:[^"\\]|\\.)*"|'[^']*'|\S)+`)

func (o *Options) addPairs(text string) error {
	words := pairWord.FindAllString(text, -1)
	if words == nil {
		return errors.New("-e is empty; if you used a shell variable, check that it is set")
	}

	for _, word := range words {
		name, value, isPair := strings.Cut(word, "=")
		if !isPair { // Ansible would drop it in silence, and it may be the rest of a password
			return errors.New(`-e takes NAME=VALUE, JSON, YAML in braces or @FILE; quote a value that has spaces, as in -e 'note="two words"'`)
		}
		if last := len(value) - 1; last > 0 && value[0] == value[last] && strings.ContainsAny(value[:1], `"'`) {
			value = value[1:last]
		}
		o.addValue(name, value)
	}
	return nil
}

func (o *Options) addMapping(text string) error {
	mapping, ok := decodeMapping(text)
	if !ok {
		return errors.New("a value of -e begins with {, but is neither JSON nor YAML")
	}
	for name, value := range mapping {
		o.addTree(name, value)
	}
	return nil
}

func decodeMapping(text string) (mapping map[string]any, ok bool) {
	defer func() { _ = recover() }() // the decoder panics on some malformed input
	err := yaml.Unmarshal([]byte(text), &mapping)
	return mapping, err == nil
}

// addTree names the parts of a value like "db.password" and "ports.0".
func (o *Options) addTree(name string, value any) {
	switch parts := value.(type) {
	case map[string]any:
		for key, part := range parts {
			o.addTree(name+"."+key, part)
		}
	case []any:
		for i, part := range parts {
			o.addTree(fmt.Sprint(name, ".", i), part)
		}
	default:
		o.addValue(name, fmt.Sprint(value))
	}
}

// keyShape matches what may be a random key, and is no commit or name of a release such as shop-2024-05-r12.
var keyShape = lazyregexp.New(`^[a-z0-9+/]*[A-Z][A-Za-z0-9+/=]*$`)

func (o *Options) addValue(name, value string) {
	literal := placeholder.ReplaceAllString(value, "")
	shown := redact.Value(name, literal, keyShape.MatchString(literal))
	if shown == literal {
		o.Values[clip(name)] = clip(value)
		return
	}

	o.HasSecrets = true
	o.Values[clip(name)] = clip(shown)
	o.secrets = append(o.secrets, redact.Parts(literal, shown)...)
}

// CarriesSecrets reports whether a secret is in -e, or in its file.
func (o Options) CarriesSecrets() bool { return o.HasSecrets || o.NamesSecrets }

// AreSecretsLost reports whether the options were read back from a run, and so cannot start Ansible.
func (o Options) AreSecretsLost() bool { return o.HasSecrets && o.typed == nil }

// args returns the options for ansible-playbook.
func (o Options) args() (args []string) {
	for _, text := range slices.Concat(o.Vars, o.typed) {
		args = append(args, "--extra-vars="+text)
	}
	if o.Tags != "" {
		args = append(args, "--tags="+o.Tags)
	}
	if o.SkipTags != "" {
		args = append(args, "--skip-tags="+o.SkipTags)
	}
	return args
}

// key returns what the options add to Facts.Key.
func (o Options) key() string {
	if o.args() == nil {
		return ""
	}
	return fmt.Sprintf(" %q %q %s", o.Vars, o.Selection(), o.private)
}

// Selection says which tasks run, as in "--tags web --skip-tags slow". It is "" for the whole change.
func (o Options) Selection() string {
	var words []string
	if o.Tags != "" {
		words = append(words, "--tags", o.Tags)
	}
	if o.SkipTags != "" {
		words = append(words, "--skip-tags", o.SkipTags)
	}
	return clip(strings.Join(words, " "))
}

// String returns the options without their secrets, as in "release=2 --tags web".
func (o Options) String() string {
	return strings.TrimSpace(describeValues(o.Values) + " " + o.Selection())
}

func describeValues(values map[string]string) string {
	var words []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if strings.HasPrefix(name, "@") {
			words = append(words, name)
		} else {
			words = append(words, name+"="+values[name])
		}
	}
	return clip(strings.Join(words, " "))
}

// compareValues names each value that may differ from the tested one: "release is 3, tested with 2".
func compareValues(given, tested map[string]string) (differences []string) {
	both := map[string]string{}
	maps.Copy(both, given)
	maps.Copy(both, tested)

	for _, name := range slices.Sorted(maps.Keys(both)) {
		now, isGiven := given[name]
		was, wasGiven := tested[name]
		switch {
		case !isGiven:
			differences = append(differences, name+" is not given, but was in the test")
		case !wasGiven:
			differences = append(differences, name+" was not given in the test")
		case now == was && strings.Contains(now, secrets.Masked):
			differences = append(differences, name+" is secret, and was not compared")
		case now != was && strings.HasPrefix(name, "@"):
			differences = append(differences, name+" has other contents")
		case now != was:
			differences = append(differences, fmt.Sprintf("%s is %s, tested with %s", name, cmp.Or(now, `""`), cmp.Or(was, `""`)))
		}
	}
	return differences
}
