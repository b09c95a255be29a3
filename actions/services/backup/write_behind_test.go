package backup

import (
	"io"
	"os"
	"testing"
)

func TestAFailedSyncInTheBackgroundEndsTheWriting(t *testing.T) {
	reader, unsyncable, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	defer unsyncable.Close()
	go io.Copy(io.Discard, reader)

	w, chunk := &writeBehind{file: unsyncable}, make([]byte, syncEvery)
	for i, wantError := range []bool{false, false, true} {
		if _, err := w.Write(chunk); (err != nil) != wantError {
			t.Fatalf("write %d: got %v, want an error: %v", i+1, err, wantError)
		}
	}
}
