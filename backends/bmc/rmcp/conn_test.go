package rmcp

import (
	"errors"
	"net"
	"testing"
)

func TestTheLibraryKeepsAClosedSocket(t *testing.T) {
	t.Parallel()
	c, err := Dial(t.Context(), "127.0.0.1:9", Account{})
	if err != nil {
		t.Fatal(err)
	}
	given, _ := c.Dial("", "")
	closed := given.Close()
	if _, err := given.Write([]byte{0}); !errors.Is(closed, ErrKept) || !errors.Is(err, net.ErrClosed) {
		t.Errorf("close: %v; write: %v", closed, err)
	}
}
