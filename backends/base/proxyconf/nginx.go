// Package proxyconf parses the languages of proxies: nginx's files, and the rules of Traefik's routers.
package proxyconf

import (
	"strings"

	"ringside/backends/base/lazyregexp"
)

// Directive is a statement or a block of nginx's configuration.
type Directive struct {
	Name string
	Args []string // without their quotes

	IsBlock    bool
	Children   []*Directive
	Begin, End int // the body of a block, as offsets in the text; End is 0 if it is not closed
}

var nginxToken = lazyregexp.New(`#.*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[;{}]|(?:\$\{\w+\}|\\.|[^\s;{}])+`)

// ParseNginx reads text such as "upstream app { server 10.0.0.1:80 down; }". It takes what it can from a broken file.
func ParseNginx(text string) []*Directive {
	root := &Directive{}
	open := []*Directive{root}
	next := &Directive{}

	for _, at := range nginxToken.FindAllStringIndex(text, -1) {
		block := open[len(open)-1]
		switch token := text[at[0]:at[1]]; {
		case token[0] == '#':
		case token == ";":
			block.Children = append(block.Children, next)
			next = &Directive{}
		case token == "{":
			next.IsBlock = true
			next.Begin = at[1]
			block.Children = append(block.Children, next)
			open = append(open, next)
			next = &Directive{}
		case token == "}":
			block.End = at[0]
			open = open[:max(1, len(open)-1)]
			next = &Directive{}
		case next.Name == "":
			next.Name = strings.Trim(token, `"'`)
		default:
			next.Args = append(next.Args, strings.Trim(token, `"'`))
		}
	}
	return root.Children
}

// Find returns the directives with a name, at any depth.
func Find(directives []*Directive, name string) (found []*Directive) {
	for _, d := range directives {
		if d.Name == name {
			found = append(found, d)
		}
		found = append(found, Find(d.Children, name)...)
	}
	return found
}

// FindBlock returns the first block with a name and a last argument, or nil.
func FindBlock(directives []*Directive, name, lastArg string) *Directive {
	for _, d := range Find(directives, name) {
		if d.IsBlock && len(d.Args) > 0 && d.Args[len(d.Args)-1] == lastArg {
			return d
		}
	}
	return nil
}

// Body returns the text between a block's braces, or "" if it is not closed.
func (d *Directive) Body(text string) string { return text[d.Begin:max(d.Begin, d.End)] }

// Servers returns the addresses in an upstream block.
func (d *Directive) Servers() (addresses []string) {
	for _, server := range Find(d.Children, "server") {
		if len(server.Args) > 0 {
			addresses = append(addresses, server.Args[0])
		}
	}
	return addresses
}

// ServerNames returns those of all servers among the directives.
func ServerNames(directives []*Directive) (names []string) {
	for _, d := range Find(directives, "server_name") {
		names = append(names, d.Args...)
	}
	return names
}
