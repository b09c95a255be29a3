// Package serve is a boot service for sites that have none. It provides proxy DHCP and TFTP
// through dnsmasq, as well as HTTP. It answers only machines that are part of a running
// install, and the installers that it has started.
package serve

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"ringside/backends/base/ownfile"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// Server serves one profile.
type Server struct {
	Fleet   *fleet.Fleet
	Store   *install.Store
	Profile *install.Profile
	Alive   func(context.Context) (map[string]bool, error) // returns the IDs of the running installs
	Say     func(format string, args ...any)
	Image   Image // from the profile's build, if it has one

	machines install.Machines
	log      io.Writer // the log that Evidence reads

	mu         sync.Mutex
	alive      map[string]bool
	installers map[string]installer // by host
}

// Image is a machine image for the installer to write to the disk.
type Image struct{ File, SHA256, Environment string }

// imagePath is the image's path among the served files.
const imagePath = "built/image"

const maxLog = 32 << 20

// Run waits for an install, serves it, and returns when no run and no installer needs it.
func (s *Server) Run(ctx context.Context) (err error) {
	p := s.Profile
	if s.machines, err = p.ReadMachines(); err != nil {
		return err
	}
	if err := s.check(); err != nil {
		return err
	}
	d, err := newDnsmasq(p)
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp4", p.Serve)
	if err != nil {
		return err
	}
	defer listener.Close()
	if err := ownfile.Dir(p.Served); err != nil {
		return err
	}
	if info, err := os.Stat(p.ServedLog()); err == nil && info.Size() > maxLog {
		_ = os.Remove(p.ServedLog()) // on failure, the log just keeps growing
	}
	file, err := ownfile.Append(p.ServedLog())
	if err != nil {
		return err
	}
	defer file.Close()
	s.log, d.log = file, file
	web := &http.Server{Handler: s, ReadHeaderTimeout: 30 * time.Second, IdleTimeout: time.Minute, WriteTimeout: time.Hour, MaxHeaderBytes: 16 << 10, ErrorLog: log.New(io.Discard, "", 0)}
	defer web.Close()
	safe.Go("boot service", func() { _ = web.Serve(listener) }) // returns after Close
	defer d.stop()
	s.Say("listening on %s; waiting for ringside install run %s", p.Serve, p.Name)
	err = s.follow(ctx, d)

	ending, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_ = web.Shutdown(ending) // it lets the last report have its answer; Close ends the rest
	return err
}

// follow keeps dnsmasq configured for the machines in the running installs.
func (s *Server) follow(ctx context.Context, d *dnsmasq) error {
	macs := s.machines.MACs()
	var served []string
	hasServed := false
	for {
		hosts, installing, err := s.listHosts(ctx)
		switch {
		case err != nil:
			return err
		case hosts == nil && installing == nil && hasServed:
			s.Say("the install has ended")
			return nil
		case hosts == nil && served != nil:
			d.stop()
			served = nil
			s.Say("the run has ended; still serving files to the installer on %s, until it reports or is set aside", fleet.Fold(installing))
		case !slices.Equal(hosts, served):
			var all []string
			for _, host := range hosts {
				all = append(all, macs[host]...)
			}
			if err := d.start(all); err != nil {
				return err
			}
			served = hosts
			hasServed = true
			s.Say("serving %s", fleet.Fold(hosts))
		}
		if !retry.Rest(ctx, 500*time.Millisecond, d.ended) {
			return fmt.Errorf("the boot service has stopped: %w", ctx.Err())
		}
		select {
		case <-d.ended:
			return fmt.Errorf("dnsmasq has stopped: %s", d.lastWords())
		default:
		}
	}
}

// listHosts returns the profile's hosts that a run follows, and the others whose installer may be at work.
func (s *Server) listHosts(ctx context.Context) (hosts, installing []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	// A retry moves a host to a new run, so the runs are read after the records.
	facts, err := s.Store.Facts()
	if err != nil {
		return nil, nil, err
	}
	alive, err := s.Alive(ctx)
	if err != nil {
		return nil, nil, err
	}
	s.mu.Lock()
	s.alive = alive
	s.mu.Unlock()
	for host, r := range facts.Records {
		if r.Profile == s.Profile.Name && alive[r.Run] {
			hosts = append(hosts, host)
		} else if s.mayBeInstalling(r) {
			installing = append(installing, host)
		}
	}
	slices.Sort(hosts)
	return hosts, installing, nil
}
