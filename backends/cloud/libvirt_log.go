package cloud

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"

	"ringside/backends/base/bound"
	"ringside/backends/fleet"
)

// console is a serial port of a domain.
type console struct {
	Type   string `xml:"type,attr"`
	Source struct {
		Path string `xml:"path,attr"`
	} `xml:"source"`
	Log struct {
		File string `xml:"file,attr"`
	} `xml:"log"`
}

// logFile returns the file on the hypervisor that receives the domain's console output, or
// "".
func (d description) logFile() string {
	for _, c := range slices.Concat(d.Serials, d.Consoles) {
		if c.Log.File != "" {
			return c.Log.File
		} else if c.Type == "file" {
			return c.Source.Path
		}
	}
	return ""
}

// consoleLog reads the log file directly, since libvirt has no call for it.
func (l *libvirt) consoleLog(ctx context.Context, id string) (string, error) {
	c, d, err := l.find(ctx, id)
	if err != nil {
		return "", err
	}
	about, err := describe(ctx, c, d)
	if err != nil {
		return "", err
	}
	var text []byte
	switch file := about.logFile(); {
	case file == "":
		return "", &reason{Trouble: Unsupported, Why: "this domain does not log its console",
			Hint: "use virsh console on the hypervisor, or add <log file='PATH'/> to its serial port with virsh edit, then stop and start it"}
	case l.spec.Host != "":
		text, err = l.tail(ctx, l.spec.Host, file, mostLog)
	default:
		text, err = tail(file, mostLog)
	}
	if err != nil {
		return "", &reason{Trouble: Rejected, Why: fleet.Reason(err), Hint: "read " + about.logFile() + " as root on the hypervisor"}
	}
	return string(text), nil
}

// tail returns the end of a local file.
func tail(file string, most int64) ([]byte, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() { // opening a pipe would block
		return nil, errors.New(file + " is not a regular file")
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return bound.All(io.NewSectionReader(f, max(0, info.Size()-most), most), most)
}
