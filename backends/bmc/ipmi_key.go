package bmc

import (
	"encoding/hex"
	"reflect"
	"strings"
	"unsafe"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/crypto"

	"ringside/backends/bmc/bmcstate"
)

// keyOf parses a K_G key (IPMI v2.0 section 13.31): text, or 0x and hex digits.
func keyOf(text string) ([]byte, error) {
	key := []byte(text)
	if digits, binary := strings.CutPrefix(text, "0x"); binary {
		var err error
		if key, err = hex.DecodeString(digits); err != nil {
			return nil, &reason{Trouble: bmcstate.NoSecret, Why: "the second key (K_G) starts with 0x but is not valid hex"}
		}
	}
	if len(key) > maxPassword {
		return nil, &reason{Trouble: bmcstate.NoSecret, Why: "the second key (K_G) is longer than 20 bytes"}
	}
	return crypto.PadPassword20(key), nil
}

// setKey sets the client's K_G key. The library has a field for it but no setter.
func setKey(c *client.Client, key []byte) {
	v := reflect.ValueOf(c)
	for _, field := range []string{"session", "v20", "bmcKey"} {
		v = reflect.Indirect(v).FieldByName(field)
	}
	*(*[]byte)(unsafe.Pointer(v.UnsafeAddr())) = key
}
