package fleet

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml/ast"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
)

// value is a validated value from the file. Missing and invalid values are nil, and all
// methods accept a nil receiver.
type value struct {
	at    Position
	text  string
	num   int
	upTo  int // the end of a range that starts at num
	yes   bool
	keys  []key    // object, dict
	items []*value // the value of each key, or the entries of a list (including kindTexts)
}

type key struct {
	name string
	at   Position
}

func (v *value) get(name string) *value {
	if v == nil {
		return nil
	}
	for i := range v.keys {
		if v.keys[i].name == name {
			return v.items[i]
		}
	}
	return nil
}

func (v *value) list() []*value {
	if v == nil {
		return nil
	}
	return v.items
}

func (v *value) listKeys() []key {
	if v == nil {
		return nil
	}
	return v.keys
}

func (v *value) str(name string) string {
	if w := v.get(name); w != nil {
		return w.text
	}
	return ""
}

func (v *value) texts() []string {
	var out []string
	for _, w := range v.list() {
		if w != nil {
			out = append(out, w.text)
		}
	}
	return out
}

func (v *value) number(name string) int {
	if w := v.get(name); w != nil {
		return w.num
	}
	return 0
}

func (v *value) true(name string) bool {
	w := v.get(name)
	return w != nil && w.yes
}

// checker validates the file against the tree of shapes.
type checker struct {
	*problems
	included string // the file's path, or "" for the main file
	src      string
	targets  map[*ast.AliasNode]ast.Node
	inAlias  bool
}

// check returns the value of n, or reports a problem and returns nil if n does not match s.
// name is used in messages, and at is the position to report for a missing value.
func (c *checker) check(n ast.Node, s *shape, name string, at Position) *value {
	if c.spent() {
		return nil
	}
	switch a := n.(type) {
	case *ast.AnchorNode:
		return c.check(a.Value, s, name, at)
	case *ast.AliasNode:
		var v *value
		c.follow(a, func(to ast.Node) { v = c.check(to, s, name, at) })
		return v
	}
	if _, null := n.(*ast.NullNode); null || n == nil {
		if !s.empty {
			c.add(at, "", "%s has no value; it must be %v", name, s.kind)
		}
		return nil
	}
	v := &value{at: c.start(n)}
	ok := false
	switch s.kind {
	case kindObject, kindDict:
		ok = c.checkKeys(n, s, name, v)
	case kindList:
		ok = c.checkList(n, s, s.of, name, v)
	case kindTexts:
		if _, list := n.(*ast.SequenceNode); list {
			ok = c.checkList(n, s, &shape{kind: kindText, syntax: s.syntax, max: s.max, lines: s.lines, hidden: s.hidden, use: s.use}, name, v)
			break
		}
		one := *v
		if ok = c.checkText(n, s, name, &one); ok {
			v.text, v.items = one.text, []*value{&one}
		}
	case kindMany:
		if _, list := n.(*ast.SequenceNode); list {
			ok = c.checkList(n, s, s.of, name, v)
			break
		}
		one := c.check(n, s.of, name, at)
		v.items, ok = []*value{one}, one != nil
	case kindText:
		ok = c.checkText(n, s, name, v)
	case kindNumber:
		ok = c.checkNumber(n, s, name, v)
	case kindBool:
		text, _ := scalar(n)
		if v.yes, ok = truths[strings.ToLower(text)]; !ok {
			c.wrong(n, s, name, v.at)
		}
	}
	if !ok {
		return nil
	}
	return v
}

// mappingExamples has the mappings in whose place people write a string.
var mappingExamples = map[string]string{
	"ssh":    "ssh: {address: server, user: ops}",
	"bmc":    "bmc: {address: 192.0.2.1, credential: NAME}",
	"host":   "hosts: [{name: a}, {name: b}]",
	"engine": `engines: [{name: a, address: "ssh://ops@a"}]`,
}

// wrong reports a value of the wrong kind.
func (c *checker) wrong(n ast.Node, s *shape, name string, at Position) {
	if text, ok := scalar(n); ok && !s.hidden && c.misleading(n, &shape{}, name, &value{at: at, text: text}) {
		return
	}
	hint := ""
	if _, text := n.(*ast.StringNode); text && !bare(n) && s.kind == kindNumber {
		hint = "remove the quotes"
	}
	if example := mappingExamples[name]; example != "" && s.kind == kindObject {
		hint = "write " + example
	}
	kind := s.kind.String()
	if s.short != "" {
		kind = s.field(s.short).kind.String() + ", or " + kind
	}
	c.add(at, hint, "%s must be %s, not %s", name, kind, what(n))
}

func (c *checker) checkKeys(n ast.Node, s *shape, name string, v *value) bool {
	pairs, mapping := c.pairs(n)
	if !mapping {
		if _, text := scalar(n); text && s.short != "" {
			one := c.check(n, s.field(s.short), name, v.at)
			v.keys, v.items = []key{{s.short, v.at}}, []*value{one}
			return one != nil
		}
		if s.inline == "" {
			c.wrong(n, s, name, v.at)
			return false
		}
		c.add(v.at, "", "%s", s.inline)
		return false
	}
	v.keys = make([]key, 0, len(pairs))
	v.items = make([]*value, 0, len(pairs))
	var seen map[string]Position // for dicts only; objects are small enough for a linear search
	if s.kind == kindDict {
		seen = make(map[string]Position, len(pairs))
	}
	for _, p := range pairs {
		k := key{keyText(p.Key), c.start(p.Key)}
		first, twice := seen[k.name]
		if s.kind == kindObject {
			i := slices.IndexFunc(v.keys, func(o key) bool { return o.name == k.name })
			if twice = i >= 0; twice {
				first = v.keys[i].at
			}
		} else if !twice {
			seen[k.name] = k.at
		}
		of := s.of
		if s.kind == kindObject {
			of = s.field(k.name)
		}
		switch {
		case twice:
			c.add(k.at, "", "%q is set twice; first on %s", k.name, c.line(first))
			continue
		case of == nil && s == root && c.shared(k.name, p.Value):
			continue
		case of == nil && s == root && (k.name == "defaults" || c.anchored(p.Value)) && plainKey.MatchString(k.name) && nearest(k.name, slices.Values(s.fieldNames())) == "":
			c.add(k.at, "put shared values under x-NAME: &NAME, and use them with <<: *NAME", "unknown key %q", k.name)
			continue
		case of == nil:
			c.unknown(k, s)
			continue
		case s.names != nil && !s.names.re.MatchString(k.name):
			c.add(k.at, "", "a name in %s must be %s", name, s.names.says)
			continue
		}
		v.keys = append(v.keys, k)
		called := k.name
		if s.kind == kindDict && s.hidden {
			called = "this entry of " + name
		}
		c.through(p.via, func() { v.items = append(v.items, c.check(p.Value, of, called, k.at)) })
	}
	for _, f := range s.fields {
		isGiven := func(k key) bool { return k.name == f.name || (k.name == f.shape.neededUnless && k.name != "") }
		if f.required && !slices.ContainsFunc(v.keys, isGiven) {
			c.add(v.at, "", "%s needs a value for %q", name, f.name)
		}
	}
	c.checkOne(s, name, v)
	return true
}

// unknown reports an unknown key. If the key could be a secret, the message includes it
// only if it looks like a typo of a known key.
func (c *checker) unknown(k key, s *shape) {
	near := nearest(k.name, slices.Values(s.fieldNames()))
	hint := "allowed here: " + strings.Join(s.fieldNames(), ", ")
	if advice := adviseOnKey(k.name, s); advice != "" {
		c.add(k.at, advice, "unknown key %q", k.name)
		return
	}

	switch {
	case near != "":
		c.add(k.at, "", "unknown key %q (did you mean %q?)", k.name, near)
	case s.hidden || !plainKey.MatchString(k.name):
		c.add(k.at, hint, "unknown key")
	default:
		c.add(k.at, hint, "unknown key %q", k.name)
	}
}

// plainKey matches ordinary keys. A password usually contains more than just letters.
var plainKey = lazyregexp.New(`^[A-Za-z][A-Za-z_-]*$`)

// checkOne checks that exactly one of s.one is set.
func (c *checker) checkOne(s *shape, name string, v *value) {
	var set []key
	for _, k := range v.keys {
		if slices.Contains(s.one, k.name) {
			set = append(set, k)
		}
	}
	switch {
	case s.one == nil || len(set) == 1:
	case len(set) == 0:
		c.add(v.at, "", "%s needs one of: %s", name, strings.Join(s.one, ", "))
	default:
		c.add(set[1].at, "", "%s has both %q and %q; use only one", name, set[0].name, set[1].name)
	}
}

func (c *checker) checkList(n ast.Node, s, of *shape, name string, v *value) bool {
	seq, ok := n.(*ast.SequenceNode)
	if !ok {
		if !c.single(n, s, name, v.at) {
			return false
		}
		seq = &ast.SequenceNode{Values: []ast.Node{n}}
	}
	if len(seq.Values) < s.min {
		c.add(v.at, "", "%s must not be empty", name)
		return false
	}
	v.items = make([]*value, 0, len(seq.Values))
	one := strings.TrimSuffix(name, "s")
	for _, item := range seq.Values {
		at := v.at
		if item != nil {
			at = c.start(item)
		}
		v.items = append(v.items, c.check(item, of, one, at))
	}
	return true
}

// single reports whether n can stand for a list of one, and otherwise why not.
func (c *checker) single(n ast.Node, s *shape, name string, at Position) bool {
	text, isText := scalar(n)
	pairs, _ := c.pairs(n)
	switch {
	case s.of.kind == kindObject && slices.ContainsFunc(pairs, func(p pair) bool { return s.of.field(keyText(p.Key)) != nil }):
		return true
	case s.of.kind == kindObject || !isText:
		c.wrong(n, s, name, at)
	case bare(n) && s.of.use == useValue && strings.ContainsAny(text, ", "):
		c.add(at, "write [a, b] for several values, or put one value in quotes", "%s must be a list, or a single value", name)
	default:
		return true
	}
	return false
}

func (c *checker) checkText(n ast.Node, s *shape, name string, v *value) bool {
	var single bool
	if v.text, single = scalar(n); !single {
		c.wrong(n, s, name, v.at)
		return false
	}
	printable := v.text
	if s.lines {
		printable = strings.NewReplacer("\n", "", "\t", "").Replace(printable)
	}
	ok := false
	switch {
	case v.text == "":
		c.add(v.at, "", "%s must not be empty", name)
	case len(v.text) > s.longest() && utf8.RuneCountInString(v.text) > s.longest():
		c.add(v.at, "", "%s is longer than %d characters", name, s.longest())
	case !sanitize.Harmless(printable):
		c.add(v.at, "", "%s contains control characters", name)
	case c.misleading(n, s, name, v):
	case s.syntax == timeSyntax && !s.syntax.re.MatchString(v.text) && strings.Trim(v.text, "0123456789.") == "":
		c.add(v.at, "add a unit: s, m, h or d", "%s must be %s", name, s.syntax.says)
	case s.syntax == timeSyntax && !s.syntax.re.MatchString(v.text) && s.syntax.re.MatchString(strings.ToLower(v.text)):
		c.add(v.at, "write the unit in lower case; m is minutes", "%s must be %s", name, s.syntax.says)
	case s.enum != nil && !slices.Contains(s.enum, v.text):
		c.add(v.at, "", "%s must be one of %s%s", name, strings.Join(s.enum, ", "), DidYouMean(v.text, slices.Values(s.enum)))
	case s.syntax != nil && !s.syntax.re.MatchString(v.text):
		c.add(v.at, "", "%s must be %s", name, s.syntax.says)
	default:
		ok = true
	}
	if ok && s.syntax == timeSyntax {
		if _, err := human.ParseSpan(v.text); err != nil {
			c.add(v.at, "", "%s %v", name, err)
			return false
		}
	}
	return ok
}

func (c *checker) checkNumber(n ast.Node, s *shape, name string, v *value) bool {
	if text, ok := n.(*ast.StringNode); ok && s.ranges && strings.Contains(text.Value, "-") {
		if m := rangeSyntax.re.FindStringSubmatch(text.Value); m != nil {
			v.num, _ = strconv.Atoi(m[1])
			v.upTo, _ = strconv.Atoi(m[2])
		}
		if ok = s.min <= v.num && v.num <= v.upTo && v.upTo <= s.max; !ok {
			c.add(v.at, "", "%s must be a number or a range LOW-HIGH, between %d and %d", name, s.min, s.max)
		}
		return ok
	}
	var ok bool
	text, _ := scalar(n)
	if x, err := strconv.Atoi(text); err == nil && bare(n) { // 022 is 22 and 08 is 8, as in YAML 1.2, and not octal
		v.num, ok = x, x >= s.min && x <= s.max
	} else if i, whole := n.(*ast.IntegerNode); !whole {
		c.wrong(n, s, name, v.at)
		return false
	} else if x, err := strconv.Atoi(fmt.Sprint(i.Value)); err == nil {
		v.num, ok = x, x >= s.min && x <= s.max
	}
	switch {
	case s.only != nil && !slices.Contains(s.only, v.num):
		c.add(v.at, "", "%s must be one of %s", name, numbers(s.only))
		return false
	case s.only == nil && !ok:
		c.add(v.at, "", "%s must be between %d and %d", name, s.min, s.max)
		return false
	}
	return true
}

// numbers formats a list of integers: "3, 17".
func numbers(of []int) string {
	words := make([]string, len(of))
	for i, n := range of {
		words[i] = strconv.Itoa(n)
	}
	return strings.Join(words, ", ")
}

func keyText(k ast.MapKeyNode) string {
	if s, ok := k.(*ast.StringNode); ok {
		return s.Value
	}
	return k.GetToken().Value
}

// start returns the position of n. For a mapping, this is the position of its first key
// rather than its colon.
func (c *checker) start(n ast.Node) Position {
	switch m := n.(type) {
	case *ast.MappingNode:
		if !m.IsFlowStyle && len(m.Values) > 0 {
			return c.start(m.Values[0].Key)
		}
	case *ast.MappingValueNode:
		return c.start(m.Key)
	}
	return c.place(n.GetToken())
}
