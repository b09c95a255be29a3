package ownfile

import (
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Text returns a file's text without its byte order mark. That mark may say UTF-16; all else is taken as UTF-8.
func Text(raw []byte) string {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), raw) // a broken character becomes U+FFFD
	return string(text)
}
