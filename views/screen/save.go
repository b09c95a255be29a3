package screen

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"ringside/backends/base/secrets"
)

// SaveFile creates a file in the working directory that only its owner can read. If the name is taken, it picks
// another rather than overwrite the file.
func SaveFile(name, text string) (path string, err error) {
	const maxTries = 100

	name = strings.Map(func(r rune) rune {
		if strings.ContainsRune("-._0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz", r) {
			return r
		}
		return '_'
	}, name)
	base, ext := strings.TrimSuffix(name, filepath.Ext(name)), filepath.Ext(name)

	for n := 1; ; n++ {
		if n > 1 {
			name = fmt.Sprintf("%s-%d%s", base, n, ext)
		}
		if path, err = filepath.Abs(name); err != nil {
			return "", err
		}
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if errors.Is(err, os.ErrExist) && n < maxTries {
			continue
		} else if err != nil {
			return "", err
		}
		_, err = f.WriteString(secrets.Mask(text))
		return path, errors.Join(err, f.Close())
	}
}
