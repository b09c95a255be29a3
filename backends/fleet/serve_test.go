package fleet

import (
	"strings"
	"testing"
)

func TestServeListensWhereTheFileSays(t *testing.T) {
	for _, address := range []string{"10.0.0.5:9793", ":9000", "[::1]:9793", "bastion.example:9793"} {
		f, err := Parse("f", []byte(withHook+`serve: {listen: "`+address+`"}`))
		if err == nil {
			f, err = Parse("f", Starter(f))
		}
		if err != nil {
			t.Fatal(err)
		}
		equal(t, "address", f.Listen, address)
	}

	for _, bad := range []string{"9793", "10.0.0.5", "10.0.0.5:0", "10.0.0.5:70000", "http://10.0.0.5:9793"} {
		_, err := Parse("f", []byte(withHook+`serve: {listen: "`+bad+`"}`))
		if err == nil || !strings.Contains(err.Error(), "an address and a port") {
			t.Errorf("%s: got %v, want a refusal", bad, err)
		}
	}
}
