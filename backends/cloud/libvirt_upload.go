package cloud

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"html"
	"io"
	"os"
	"strings"

	"ringside/backends/fleet"
)

// uploadedSuffix ends the name of an empty volume that marks an image as whole. libvirt cannot rename a volume,
// so one that was cut short has its final name too.
const uploadedSuffix = ".uploaded"

// HasImage reports whether a cloud needs no Upload of an image.
func (c *Client) HasImage(ctx context.Context, image fleet.MachineImage) (has bool, err error) {
	l, isKVM := c.driver.(*libvirt)
	if !isKVM || image.File == "" {
		return true, nil
	}

	err = c.call(ctx, "look for "+image.Ref, func(ctx context.Context) error {
		conn, err := l.connect(ctx)
		if err != nil {
			return err
		}
		pool, name, _ := strings.Cut(image.Ref, "/")
		for _, name := range []string{name, name + uploadedSuffix} {
			if _, _, err := findVolume(ctx, conn, pool, name); is(err, noVolume) {
				return nil
			} else if err != nil {
				return err
			}
		}
		has = true
		return nil
	})
	return has, err
}

// Upload copies a built image to its pool, unless it is there. Only ctx limits its time. progress may be nil.
// Since a volume is named after its content, a repeated or simultaneous upload writes the same bytes.
func (c *Client) Upload(ctx context.Context, image fleet.MachineImage, progress func(done, total int64)) error {
	if has, err := c.HasImage(ctx, image); has || err != nil {
		return err
	}

	file, err := openImage(image)
	if err != nil {
		return err
	}
	defer file.Close()

	file.progress = progress
	return c.fail("upload "+image.Ref, c.driver.(*libvirt).uploadImage(ctx, image.Ref, file))
}

func (l *libvirt) uploadImage(ctx context.Context, ref string, file *imageFile) error {
	c, err := l.connect(ctx)
	if err != nil {
		return err
	}

	poolName, name, _ := strings.Cut(ref, "/")
	if err := removeVolumes(ctx, c, []volume{{Pool: poolName, Name: name + uploadedSuffix}}); err != nil { // of an image that was deleted
		return err
	}
	vol, err := provideVolume(ctx, c, poolName, name, "qcow2", file.capacity)
	if err != nil {
		return err
	}
	if _, err := c.upload(ctx, file, procVolUpload, vol, uint64(0), uint64(file.size), 0); err != nil {
		return err
	}
	_, err = provideVolume(ctx, c, poolName, name+uploadedSuffix, "raw", 1)
	return err
}

// provideVolume returns the handle of a volume, which it creates if necessary.
func provideVolume(ctx context.Context, c *rpc, poolName, name, format string, capacity uint64) ([]byte, error) {
	_, vol, err := findVolume(ctx, c, poolName, name)
	if !is(err, noVolume) {
		return vol, err
	}

	pool, err := c.call(ctx, procPoolLookup, poolName)
	if err != nil {
		return nil, err
	}
	made, err := c.call(ctx, procVolCreateXML, pool.rest, fmt.Sprintf(volumeXML, html.EscapeString(name), capacity, format, ""), 0)
	if err != nil {
		return nil, err
	}
	return made.rest, nil
}

// imageFile is a qcow2 image that reports how much of it has been read.
type imageFile struct {
	io.ReadCloser
	capacity   uint64 // of the disk in it
	size, done int64
	progress   func(done, total int64)
}

func (f *imageFile) Read(b []byte) (int, error) {
	n, err := f.ReadCloser.Read(b)
	f.done += int64(n)
	if f.progress != nil {
		f.progress(f.done, f.size)
	}
	return n, err
}

// openImage checks that the file is what was built, and that it can be the base of other disks.
func openImage(image fleet.MachineImage) (_ *imageFile, err error) {
	f, err := os.Open(image.File)
	if err != nil {
		return nil, fmt.Errorf("cannot read the image of %s: %w", image.Build, err)
	}
	defer func() {
		if err != nil {
			f.Close()
		}
	}()

	// A qcow2 header has the offset of a backing file's name at byte 8, and the capacity at 24.
	var header [32]byte
	if _, err := f.ReadAt(header[:], 0); err != nil || string(header[:4]) != "QFI\xfb" {
		return nil, fmt.Errorf("%s is not a qcow2 image; set format = \"qcow2\" in the template", image.File)
	}
	if binary.BigEndian.Uint64(header[8:]) != 0 {
		return nil, fmt.Errorf("%s needs a backing file; turn off use_backing_file in the template", image.File)
	}

	sum := sha256.New()
	size, err := io.Copy(sum, f)
	if err != nil {
		return nil, err
	}
	if hex.EncodeToString(sum.Sum(nil)) != image.SHA256 {
		return nil, fmt.Errorf("%s has changed since it was built; build it again", image.File)
	}
	_, err = f.Seek(0, io.SeekStart)
	return &imageFile{ReadCloser: f, capacity: binary.BigEndian.Uint64(header[24:]), size: size}, err
}
