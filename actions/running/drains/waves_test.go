package drains

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/webserver"
)

// drawnFleet is hosts in pools of one HAProxy, and a change that restarts them in waves.
type drawnFleet struct {
	balancer *webserver.Balancer
	hostOf   map[string]string // by server
	steps    []actions.Step
	pools    []string
}

func drawFleet(random *rand.Rand) drawnFleet {
	d := drawnFleet{balancer: &webserver.Balancer{Servers: map[string]webserver.BalancedServer{}}, hostOf: map[string]string{}}
	hosts := 1 + random.IntN(9)
	for n := range 1 + random.IntN(3) {
		pool := fmt.Sprint("pool", n)
		d.pools = append(d.pools, pool)
		for server := range 1 + random.IntN(8) { // a host may have several
			name := fmt.Sprint(pool, "/s", server)
			d.hostOf[name] = fmt.Sprint("h", random.IntN(hosts))
			d.balancer.Servers[name] = webserver.BalancedServer{Setting: webserver.Ready, IsBackup: random.IntN(10) == 0}
			d.set(name, webserver.Ready, random.IntN(6) > 0)
		}
	}

	stage := 0
	for range 1 + random.IntN(2) { // plays
		for batch := range slices.Chunk(random.Perm(hosts), 1+random.IntN(hosts)) {
			for _, host := range batch {
				d.steps = append(d.steps, actions.Step{Target: fleet.Target{Kind: fleet.KindHost, Name: fmt.Sprint("h", host)}, Stage: stage})
			}
			stage++
		}
	}
	return d
}

func (d drawnFleet) findServers() Servers {
	found := Servers{}
	for name, host := range d.hostOf {
		s := Server{Front: "lb", Name: name}
		working := listWorking(d.balancer, s.pool().name)
		s.isWorking = slices.Contains(working, name)
		s.workingInPool = len(working)
		found[host] = append(found[host], s)
	}
	return found
}

func (d drawnFleet) set(name string, to webserver.Setting, works bool) {
	s := d.balancer.Servers[name]
	s.Setting = to
	s.IsDown = !works
	s.Serves = works && to == webserver.Ready
	d.balancer.Servers[name] = s
}

// A change never drains more than half of a pool's working servers.
func TestHalfOfEachPoolStaysInIt(t *testing.T) {
	drained := 0
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		d := drawFleet(random)
		chosen, _ := d.findServers().ChooseWaves(d.steps, func(actions.Step) bool { return true })

		for _, steps := range fleet.GroupBy(d.steps, func(s actions.Step) string { return fmt.Sprint(s.Stage) }) {
			if random.IntN(4) == 0 { // a server fails after the plan was made
				if name := fmt.Sprint("pool0/s", random.IntN(8)); d.hostOf[name] != "" {
					d.set(name, webserver.Ready, false)
				}
			}
			drained += d.playWave(t, seed, chosen, steps)
		}
	}

	if drained < 3000 {
		t.Errorf("got only %d drained servers, want at least one for each seed", drained)
	}
}

// playWave drains the hosts of a wave as their steps do, checks the pools, and puts the servers back.
func (d drawnFleet) playWave(t *testing.T, seed uint64, chosen Servers, steps []actions.Step) (drained int) {
	before := map[string][]string{}
	for _, pool := range d.pools {
		before[pool] = listWorking(d.balancer, pool)
	}

	served := map[string]bool{}
	all := balancers{"lb": d.balancer}
	var held []actions.DrainedServer
	for _, step := range steps {
		h := Host{Servers: inWave(chosen[step.Target.Name], step.Stage), staysUp: true}
		for _, s := range slices.DeleteFunc(slices.Clone(h.Servers), func(s Server) bool { return !h.hasSpare(s, all) || h.wouldTakeOverHalf(s, all, held, drainForWork) }) {
			served[s.Name] = d.balancer.Servers[s.Name].Serves
			held = append(held, actions.DrainedServer{Front: s.Front, Name: s.Name, WasIdle: !served[s.Name]})
			d.set(s.Name, webserver.Draining, served[s.Name])
		}
	}

	for pool, working := range before {
		left := slices.DeleteFunc(slices.Clone(working), func(name string) bool { return !d.balancer.Servers[name].Serves })
		if 2*len(left) < len(working) {
			t.Fatalf("seed %d, wave %d: %s has %v left of %v, want at least half", seed, steps[0].Stage, pool, left, working)
		}
	}
	for name, serves := range served {
		d.set(name, webserver.Ready, serves)
	}
	return len(served)
}

func TestALargeWaveIsDrainedOnlyIfItsHostsGoDownAnyway(t *testing.T) {
	for _, c := range []struct {
		pool, wave  int
		reboots     bool
		wantDrained int
	}{
		{pool: 2, wave: 1, wantDrained: 1},
		{pool: 2, wave: 2},
		{pool: 3, wave: 2},
		{pool: 4, wave: 2, wantDrained: 2},
		{pool: 4, wave: 3},
		{pool: 4, wave: 3, reboots: true, wantDrained: 3},
	} {
		servers := Servers{}
		var steps []actions.Step
		for n := range c.wave {
			step := actions.Step{Target: fleet.Target{Kind: fleet.KindHost, Name: fmt.Sprint("web", n)}}
			if c.reboots {
				step.Effects = actions.TakesDown.InManner(actions.ByRestart, step.Target)
			}
			steps = append(steps, step)
			servers[step.Target.Name] = []Server{{Front: "lb", Name: "shop/" + step.Target.Name, isWorking: true, workingInPool: c.pool}}
		}

		chosen, notes := servers.ChooseWaves(steps, func(actions.Step) bool { return true })
		if hasNote := actions.HasFinding(notes, "drain/large-wave"); len(chosen) != c.wantDrained || hasNote != (c.wantDrained == 0) {
			t.Errorf("%+v: got %d drained hosts and the notes %v", c, len(chosen), notes)
		}
	}
}

func TestARunWithoutStoredWavesKeepsItsRecordedDrains(t *testing.T) {
	web1 := fleet.Target{Kind: fleet.KindHost, Name: "web1"}
	plan := &actions.Plan{Steps: []actions.Step{{Target: web1, Stage: 0}, {Target: web1, Stage: 1}}}
	recorded := []actions.StepRecord{{Target: web1, Stage: 0}, {Key: actions.StepDrain, Target: web1, Stage: 1}}

	Servers{"web1": {{Front: "lb", Name: "shop/web1"}}}.InRecordedWaves(recorded).AddSteps(&actions.Env{Fleet: &fleet.Fleet{}}, plan)
	var got []string
	for _, s := range plan.Steps {
		got = append(got, s.Key)
	}
	if want := []string{"", actions.StepDrain, "", keyReturn}; !slices.Equal(got, want) {
		t.Errorf("got the steps %q, want %q", got, want)
	}
}
