package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
)

// composeServer plays what a deploy in place needs of its server besides the engine: Compose, and the store of releases.
type composeServer struct {
	engine   *docker.Engine
	starting func(part, release string) // called before each start

	mu     sync.Mutex
	handed compose.Document
	jobs   map[string]*composeJob
	files  map[string][]byte
	data   shopData
	copies map[string]shopData

	isFull, refusesRestore bool // set between commands
}

// shopData is the contents of the service's volume.
type shopData struct {
	rows      int
	migrating string // the release whose job has begun on it, until users get a release
}

type composeJob struct {
	state string
	stop  context.CancelFunc
}

// play answers a script over SSH.
func (s *composeServer) play(script string, args []string, input []byte) string {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch script {
	case "compose":
		if len(input) > 0 {
			s.handed = compose.Document{}
			must(json.Unmarshal(input, &s.handed))
		}
		return "ringside:/root"
	case "start":
		ctx, stop := context.WithCancel(context.Background())
		s.jobs[args[0]] = &composeJob{"running 0", stop}
		go s.up(ctx, s.jobs[args[0]], s.handed, args[1][strings.LastIndex(args[1], "never"):])
	case "stop":
		if job := s.jobs[args[0]]; job != nil {
			job.stop()
		}
	case "state":
		return "ringside:" + cmp.Or(s.jobs[args[0]], &composeJob{state: "absent"}).state + "\n"
	}
	return "ringside:"
}

func (s *composeServer) up(ctx context.Context, job *composeJob, doc compose.Document, named string) {
	var err error
	for _, part := range shopParts {
		if err == nil && strings.Contains(named, part) {
			err = s.start(ctx, part, doc.Services[part])
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if job.state = "exited 0"; err != nil {
		job.state = "exited 1\n" + err.Error()
	}
}

// start replaces a part's container if its definition has changed, and waits for the job.
func (s *composeServer) start(ctx context.Context, part string, service compose.Object) error {
	name, spec := "shop-"+part+"-1", describePart(part, service)
	c, _ := s.engine.Get(ctx, name)
	if c == nil || c.Labels[configHash] != spec.Config.Labels[configHash] {
		_ = s.engine.Remove(ctx, name, true, false)
		if _, _, err := s.engine.Create(ctx, name, spec); err != nil {
			return err
		}
	}

	release, _, _ := strings.Cut(spec.Config.Labels["ringside.attempt"], "-")
	s.starting(part, release)
	err := s.engine.Start(ctx, name)
	for part == "migrate" && err == nil {
		time.Sleep(time.Second)
		if c, err = s.engine.Get(ctx, name); err == nil && c.ExitCode != 0 {
			return errors.New("the job has failed")
		} else if err == nil && c.State == docker.Exited {
			break
		}
	}
	return err
}

const configHash = "com.docker.compose.config-hash"

// describePart gives the container its image's first name, by which the lab knows how it behaves.
func describePart(part string, service compose.Object) (spec docker.Spec) {
	pinned := service.Text("image")
	spec.Config.Image = repository + pinned[strings.LastIndex(pinned, ":"):strings.LastIndex(pinned, "-")]
	for name := range service.Child("labels") {
		spec.SetLabel(name, service.Child("labels").Text(name))
	}
	spec.SetLabel("com.docker.compose.project", "shop")
	spec.SetLabel("com.docker.compose.service", part)
	spec.SetLabel(configHash, actions.Hash(fmt.Sprint(service)))

	if service["volumes"] != nil {
		spec.Host.Binds = []string{"shop_orders:/data"}
	}
	for _, port := range service.List("ports") {
		must(json.Unmarshal(fmt.Appendf(nil, `{"8080/tcp": [{"HostIp": "127.0.0.1", "HostPort": %q}]}`, port.Text("published")), &spec.Host.PortBindings))
	}
	return spec
}

// run knows the store's scripts by a word of each.
func (s *composeServer) run(argv []string, in io.Reader, out io.Writer) int {
	script, args := argv[2], argv[min(5, len(argv)):]
	var input []byte
	if strings.Contains(script, `"$1.new"`) {
		size, _ := strconv.Atoi(args[1]) // a simulated connection cannot be half closed
		input = make([]byte, size)
		if _, err := io.ReadFull(in, input); err != nil {
			return 1
		}
	}

	s.mu.Lock()
	code, text := s.changeStore(script, args, input)
	s.mu.Unlock()
	fmt.Fprint(out, text, "\nringside: end of output\n")
	return code
}

func (s *composeServer) changeStore(script string, args []string, input []byte) (code int, output string) {
	switch {
	case input != nil:
		s.files[args[0]] = input
	case strings.Contains(script, "df -Pk") && s.isFull:
		return 0, "0" + strings.Repeat(" 1", len(args))
	case strings.Contains(script, "index.json") && s.isFull:
		return 1, ""
	case strings.Contains(script, "df -Pk"):
		return 0, "1000000" + strings.Repeat(" 1", len(args))
	case strings.Contains(script, "index.json"):
		s.files[args[0]+"/index.json"] = []byte(args[1])
		s.copies[args[0]] = s.data
	case strings.Contains(script, "from=$name/$1"):
		saved, exists := s.copies[args[0]]
		if !exists || s.refusesRestore {
			return 1, ""
		}
		s.data = saved
	case strings.Contains(script, "saved/.part/"):
		maps.DeleteFunc(s.copies, func(name string, _ shopData) bool { return !slices.Contains(args, path.Base(name)) })
	}
	return 0, ""
}

func (s *composeServer) read(file string) (text []byte, exists bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, name, _ := strings.Cut(file, ".ringside-releases/shop/")
	text, exists = s.files[name]
	return text, exists
}
