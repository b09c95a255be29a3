package proxyconf

import (
	"strings"
	"testing"
)

func TestUpstreamsOfNginx(t *testing.T) {
	for text, want := range map[string]string{
		"upstream app { server a:1 down; server b; }":                      "a:1 b",
		"http{upstream 'app'{server \"a\";# server b;\n}}":                 "a",
		"# upstream app { server a; }\nupstream app2 { server b; }":        "none",
		"log_format x '}{;#'; map ${a}b $c { } upstream app { server a; }": "a",
		"} } upstream app { server a; server; ":                            "a",
	} {
		got := "none"
		if block := FindBlock(ParseNginx(text), "upstream", "app"); block != nil {
			got = strings.Join(block.Servers(), " ")
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
