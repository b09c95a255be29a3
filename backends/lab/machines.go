package lab

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"

	"ringside/backends/base/network"
	"ringside/backends/fleet"
	"ringside/backends/lab/cloud"
)

// MachineService is a service of machines, in a simulated cloud of its own and behind a Proxy. Its guests serve real
// HTTP, each at a loopback address of its own, which only Linux has.
type MachineService struct {
	Cloud *cloud.Cloud
	Proxy *Proxy
	Spec  fleet.Service

	lab    *Lab
	server *http.Server
	mu     sync.Mutex
	guests int
	status func(guest cloud.Server, path string) int
}

// AddMachineService adds the service and its cloud to a fleet. It has no machine yet.
func (l *Lab) AddMachineService(f *fleet.Fleet, name string, o cloud.Options) (_ *MachineService, err error) {
	s := &MachineService{lab: l}
	s.server = &http.Server{Handler: s, ErrorLog: nobody}
	port, err := l.ports.Free()
	if err != nil {
		return nil, err
	}

	host := name + ".example"
	blue, green := "be_"+name+"_blue", "be_"+name+"_green"
	if s.Proxy, err = newProxy(l, name, nil, map[string]string{host: blue}); err != nil {
		return nil, err
	}
	p := s.Proxy
	p.mu.Lock()
	p.slots = map[string][]slot{blue: nil, green: nil}
	p.loadSlots()
	p.mu.Unlock()
	l.machines = append(l.machines, s)

	h := &fleet.HAProxy{Socket: p.socket, Map: p.mapFile, File: p.mapFile, Key: host, Blue: blue, Green: green, State: p.stateFile()}
	config := fmt.Sprintf("global\n  server-state-file %s\ndefaults\n  load-server-state-from-file global\n", h.State)
	for _, backend := range []string{blue, green} {
		config += fmt.Sprintf("backend %s\n  server-template vm %d unset.invalid:80 check disabled init-addr last,127.0.0.2\n", backend, slotsPerBackend)
	}
	if err := errors.Join(os.WriteFile(p.ConfigFile(), []byte(config), 0o600), os.WriteFile(h.State, []byte("1\n"), 0o600)); err != nil {
		return nil, err
	}

	o.Dir = l.opts.Dir
	o.Address = func(string) string { return s.NewAddress() }
	if s.Cloud, err = cloud.Start(o); err != nil {
		return nil, err
	}

	machines := map[string]fleet.Machines{
		cloud.OpenStack: {Image: "debian-13", Size: "m1.small"},
		cloud.EC2:       {Image: "ami-1", Size: "t3.small"},
		cloud.KVM:       {Image: "default/debian-13.qcow2", Size: "1c-2g"},
	}[o.Kind]
	machines.Cloud, machines.Count, machines.Port, machines.Boot = o.Name, 2, port, time.Minute
	s.Spec = fleet.Service{
		Name:        name,
		Environment: o.Environment,
		Machines:    &machines,
		Gate:        new(labService).gate(),
		Verify:      10 * time.Second,
		Drain:       10 * time.Second,
		Hold:        30 * time.Minute,
		Traffic:     []fleet.Traffic{{Name: "haproxy", URL: p.URL(), Host: host, Preview: previewHeader, HAProxy: h}},
	}
	f.Services = append(f.Services, s.Spec)
	fleet.Clouds.Set(f, append(slices.Clone(fleet.Clouds.Of(f)), s.Cloud.Spec())...)
	return s, nil
}

// AddDemoMachines adds the demo's service of machines, with its hypervisor and its build. The result names the
// image that the hypervisor has already. It is nil on a system that lacks the addresses for guests.
func (l *Lab) AddDemoMachines(f *fleet.Fleet) (*fleet.Service, error) {
	if runtime.GOOS != "linux" {
		return nil, nil
	}

	const name = "wiki"
	s, err := l.AddMachineService(f, name, cloud.Options{Name: "kvm-tyo", Kind: cloud.KVM, Site: "tokyo", Environment: "production"})
	if err != nil {
		return nil, err
	}
	fleet.Prices.Set(f, append(slices.Clone(fleet.Prices.Of(f)), fleet.Price{Size: "*", Cloud: "kvm-tyo", PerHour: "0.03 USD"})...)

	b := fleet.Build{Name: name, Environment: "production", Packer: filepath.Join(l.opts.Dir, "builds", name, name+".json")}
	fleet.Builds.Set(f, append(slices.Clone(fleet.Builds.Of(f)), b)...)
	built := *s.Spec.Machines
	built.Build, built.Image = name, ""
	f.Services[len(f.Services)-1].Machines = &built
	return &s.Spec, errors.Join(os.MkdirAll(filepath.Dir(b.Packer), 0o700), os.WriteFile(b.Packer, machineTemplate(name), 0o600))
}

func machineTemplate(name string) []byte {
	return template(`{"type": "qemu", "vm_name": "`+name+`.qcow2"}`, "apt-get -y install nginx", "make -C /src/"+name+" install")
}

// ConfigFile returns the file that a proxy of machines claims to have loaded.
func (p *Proxy) ConfigFile() string { return p.mapFile + ".cfg" }

// NewAddress returns one at which the guest that has it will answer.
func (s *MachineService) NewAddress() string {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.guests++
	host := fmt.Sprintf("127.64.%d.%d", s.guests/250, s.guests%250+1)
	if listener, err := network.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(s.Spec.Machines.Port))); err == nil { // otherwise it fails its gate
		s.lab.apps.Go("lab guest", func() { _ = s.server.Serve(listener) })
	}
	return host
}

// Answer sets the status with which guests answer. The default is 200.
func (s *MachineService) Answer(status func(guest cloud.Server, path string) int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status = status
}

// ServeHTTP answers with the name of the guest that has the address, if that runs.
func (s *MachineService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	host, _, _ := net.SplitHostPort(r.Context().Value(http.LocalAddrContextKey).(net.Addr).String())
	guests := s.Cloud.Servers()
	i := slices.IndexFunc(guests, func(g cloud.Server) bool { return g.Address == host && g.State == "running" })
	if i < 0 {
		http.Error(w, "no guest runs here", http.StatusServiceUnavailable)
		return
	}

	s.mu.Lock()
	status := s.status
	s.mu.Unlock()
	if status != nil {
		w.WriteHeader(status(guests[i], r.URL.Path))
	}
	fmt.Fprintln(w, guests[i].Name)
}

func (s *MachineService) close() {
	s.Proxy.Stop()
	s.server.Close()
	if s.Cloud != nil {
		s.Cloud.Close()
	}
}
