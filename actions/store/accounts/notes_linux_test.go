package accounts

import (
	"os"
	"testing"
)

func TestNotes(t *testing.T) {
	place := t.TempDir()
	if err := os.Chmod(place, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"old", "new"} {
		if err := NewNotes(place).Write(t.Context(), []string{"a", "../b"}, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	for id, want := range map[string]string{"a": "new", "../b": "new", "c": ""} {
		if got, err := NewNotes(place).Read(t.Context(), []string{"other", id}); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v", id, got, err)
		}
	}
	if posts, err := newBoard(place).all(t.Context()); err != nil || posts != nil {
		t.Errorf("a note counts as a post: %v, %v", posts, err)
	}
}

func TestAMissingPlaceHoldsNoNotes(t *testing.T) {
	if got, err := NewNotes(t.TempDir()+"/none").Read(t.Context(), []string{"a"}); got != nil || err != nil {
		t.Errorf("%q, %v", got, err)
	}
}
