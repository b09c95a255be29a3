package accounts

import (
	"context"
	"crypto/sha256"
	"fmt"
)

// Notes are short texts about things, which all accounts on a machine see and which outlast
// runs. The newest note about a thing stands, whoever wrote it.
type Notes struct{ board *board }

// NewNotes returns the notes of the accounts that post in the directory place.
func NewNotes(place string) *Notes { return &Notes{newBoard(place)} }

// Write replaces this account's note about the thing with the given IDs.
func (n *Notes) Write(ctx context.Context, ids []string, text []byte) error {
	return n.board.writeNote(ctx, noteNames(ids), text)
}

// Read returns the newest note about any of the IDs, or nil. Any account may have written it.
func (n *Notes) Read(ctx context.Context, ids []string) ([]byte, error) {
	return n.board.readNote(ctx, noteNames(ids))
}

// NotePath returns where the note about an ID is, within an account's directory.
func NotePath(id string) string { return notesDir + "/" + noteNames([]string{id})[0] }

const notesDir = "notes" // inside an account's directory, where readers of posts skip it

func noteNames(ids []string) (out []string) {
	for _, id := range ids {
		out = append(out, fmt.Sprintf("%.16x", sha256.Sum256([]byte(id))))
	}
	return out
}
