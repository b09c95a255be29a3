package fleet

import (
	"strings"

	"github.com/goccy/go-yaml/ast"
)

// maxAliased limits the number of values read through aliases. Without it, ten lines of
// nested aliases could expand to a billion values.
const maxAliased = 100_000

// link finds the target of each alias under n, in file order. It reports whether n has an anchor.
func (c *checker) link(n ast.Node, anchors map[string]ast.Node) (anchored bool) {
	switch n := n.(type) {
	case *ast.AnchorNode:
		c.link(n.Value, anchors)
		anchors[n.Name.GetToken().Value] = n.Value // last, so that an anchor cannot contain itself
		return true
	case *ast.AliasNode:
		if to, ok := anchors[n.Value.GetToken().Value]; ok {
			c.targets[n] = to
		}
	case *ast.MappingValueNode:
		return c.link(n.Value, anchors)
	case *ast.MappingNode:
		for _, p := range n.Values {
			anchored = c.link(p, anchors) || anchored
		}
	case *ast.SequenceNode:
		for _, item := range n.Values {
			anchored = c.link(item, anchors) || anchored
		}
	}
	return anchored
}

// follow calls read with the target of an alias. What read visits counts towards maxAliased.
func (c *checker) follow(a *ast.AliasNode, read func(ast.Node)) {
	n, ok := c.targets[a]
	if !ok {
		c.add(c.start(a), "", "this alias refers to an anchor that is not defined above")
		return
	}
	c.through(a, func() { read(n) })
}

// through runs read, which visits values that a brought here. a is nil if there is no alias.
func (c *checker) through(a *ast.AliasNode, read func()) {
	outer := c.inAlias
	c.inAlias = outer || a != nil
	read()
	c.inAlias = outer
	if a != nil && !outer && c.aliased > maxAliased && !c.tooLarge {
		c.add(c.start(a), "", "aliases expand to more than %d values", maxAliased)
		c.tooLarge = true
	}
}

// spent counts a value, and reports whether aliases have brought too many.
func (c *checker) spent() bool {
	if c.inAlias {
		c.aliased++
	}
	return c.inAlias && c.aliased > maxAliased
}

// pair is a key with its value, and the alias that merged it in, if any.
type pair struct {
	*ast.MappingValueNode
	via *ast.AliasNode
}

// pairs returns the keys of a mapping with those of its merge keys (<<). As YAML defines, the
// mapping's own keys win, then the earlier merge, and nested mappings are not merged.
func (c *checker) pairs(n ast.Node) (out []pair, mapping bool) {
	var own []*ast.MappingValueNode
	switch m := n.(type) {
	case *ast.MappingNode:
		own = m.Values
	case *ast.MappingValueNode:
		own = []*ast.MappingValueNode{m}
	default:
		return nil, false
	}
	var merged []pair
	merges := 0
	for _, p := range own {
		if p.Key.IsMergeKey() {
			if merges++; merges == 2 { // other tools disagree on which of them wins
				c.add(c.start(p.Key), "write <<: [*first, *second]; the first wins", "<< is set twice")
			}
			merged = append(merged, c.merged(p.Value, c.start(p.Key))...)
		} else {
			out = append(out, pair{p, nil})
		}
	}
	if merged == nil {
		return out, true
	}
	set := map[string]bool{}
	for _, p := range out {
		set[keyText(p.Key)] = true
	}
	for _, p := range merged {
		if name := keyText(p.Key); !set[name] {
			set[name], out = true, append(out, p)
		}
	}
	return out, true
}

// merged returns the pairs that the value of a merge key stands for.
func (c *checker) merged(n ast.Node, at Position) (out []pair) {
	if c.spent() {
		return nil
	}
	switch n := n.(type) {
	case *ast.AnchorNode:
		return c.merged(n.Value, at)
	case *ast.AliasNode:
		c.follow(n, func(to ast.Node) {
			out = c.merged(to, at)
			c.aliased += len(out) / 8 // copying keys costs less than checking them
		})
		for i := range out {
			out[i].via = n
		}
	case *ast.SequenceNode:
		for _, item := range n.Values {
			out = append(out, c.merged(item, at)...)
		}
	default:
		var ok bool
		if out, ok = c.pairs(n); !ok {
			c.add(at, "", "<< needs a mapping, or the alias of one, not %s", what(n))
		}
	}
	return out
}

// sharedKeys matches the top-level keys that only hold anchors, in the JSON Schema.
const sharedKeys = `^(x-.*|defaults)$`

// shared reports whether a top-level key only holds values for aliases. "defaults" without an
// anchor does not count: it would look as if it had an effect.
func (c *checker) shared(name string, n ast.Node) bool {
	return strings.HasPrefix(name, "x-") || name == "defaults" && c.anchored(n)
}

func (c *checker) anchored(n ast.Node) bool {
	scratch := checker{targets: map[*ast.AliasNode]ast.Node{}}
	return scratch.link(n, map[string]ast.Node{})
}
