package secrets

import "strings"

// Copied registers a secret that Ringside only passes on to an application. Such a value is often a
// name too, as in POSTGRES_PASSWORD=postgres, so Mask leaves it alone. It is not registered at all if
// it is in the application's names, since masking those would only give it away.
func Copied(secret, names string) {
	if secret = strings.TrimSpace(secret); len(secret) <= maxToken && !IsName(secret, names) {
		copied.add(secret)
	}
}

// IsName reports whether masking a secret would hide one of some names, or a part of one.
func IsName(secret, names string) bool { return strings.Contains(folded(names), folded(secret)) }

// MaskCopied masks the secrets of applications. It is only for text that no program reads back.
func MaskCopied(text string) string {
	mu.RLock()
	defer mu.RUnlock()
	return copiedIndex.mask(text)
}
