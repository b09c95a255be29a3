package ring

import (
	"bytes"
	"compress/gzip"
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
)

// File size limits. The largest known rings are under 10 MB.
const (
	maxFile   = 256 << 20 // size on disk
	maxHeader = 32 << 20  // decompressed JSON; about 16 MB for 65,536 devices
)

// FormatError describes a malformed ring or builder file.
type FormatError struct {
	File   string
	Within string // what Offset is relative to, such as "the file" or "section swift/ring/devices"
	Offset int64  // -1 if not applicable
	Err    error
}

func (e *FormatError) Error() string {
	if e.Offset < 0 {
		return fmt.Sprintf("%s: %v", e.File, e.Err)
	}
	return fmt.Sprintf("%s: at byte %d of %s: %v", e.File, e.Offset, e.Within, e.Err)
}

func (e *FormatError) Unwrap() error { return e.Err }

// Load reads a .ring.gz file.
func Load(path string) (*Ring, error) {
	data, err := readFile(path)
	if err != nil {
		return nil, err
	}
	return Parse(path, data)
}

// readFile reads a ring or builder file, up to maxFile bytes. It calls Stat first, because
// opening a named pipe would block.
func readFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, &FormatError{path, "", -1, errors.New("not a regular file")}
	case info.Size() > maxFile:
		return nil, &FormatError{path, "", -1, fmt.Errorf("%d bytes exceed the limit of %d for a ring or builder", info.Size(), maxFile)}
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data := make([]byte, 0, info.Size()+1)
	b := bytes.NewBuffer(data)
	if n, err := io.Copy(b, io.LimitReader(f, maxFile+1)); err != nil || n > maxFile {
		return nil, errors.Join(err, fmt.Errorf("%s: stopped reading after %d bytes", path, n))
	}
	return b.Bytes(), nil
}

// Parse parses a .ring.gz file in format 1 or 2. The name is used in errors. Parse does not
// retain data.
func Parse(name string, data []byte) (*Ring, error) {
	spec, format, err := parse(data)
	var at *FormatError
	if errors.As(err, &at) {
		at.File = name
		return nil, at
	}
	if err != nil {
		return nil, &FormatError{name, "", -1, err}
	}
	r, err := New(spec)
	if err != nil {
		return nil, &FormatError{name, "", -1, err}
	}
	sum := md5.Sum(data)
	r.file = File{Name: name, MD5: hex.EncodeToString(sum[:]), Size: len(data), Format: format}
	return r, nil
}

const magic = "R1NG"

func parse(data []byte) (spec Spec, format int, err error) {
	packed := bytes.NewReader(data)
	z, err := gzip.NewReader(packed)
	if err != nil {
		return spec, 0, &FormatError{"", "the file", 0, fmt.Errorf("not a gzip file: %w", err)}
	}
	z.Multistream(false)
	s := &source{r: z, place: "the decompressed data"}
	head, err := s.take(len(magic)+2, "the R1NG magic and format number")
	if err != nil {
		return spec, 0, err
	}
	if string(head[:len(magic)]) != magic {
		return spec, 0, s.fail(0, "bad magic %q, want %q (rings from Swift 1.7 and older are not supported)", head[:len(magic)], magic)
	}
	switch format = int(binary.BigEndian.Uint16(head[len(magic):])); format {
	case 1:
		spec, err = parseV1(s)
		if err == nil && packed.Len() > 0 {
			err = &FormatError{"", "the file", int64(len(data) - packed.Len()), fmt.Errorf("%d bytes follow the ring", packed.Len())}
		}
	case 2:
		spec, err = parseV2(data)
	default:
		err = s.fail(int64(len(magic)), "ring format %d is not supported; expected 1 or 2", format)
	}
	return spec, format, err
}
