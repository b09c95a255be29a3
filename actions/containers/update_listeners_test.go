package containers

import (
	"testing"

	"ringside/backends/docker"
)

func TestWhichPortsCount(t *testing.T) {
	for line, want := range map[string]int{
		"0: 00000000:1F90 00000000:0000 0A": 8080,
		"1: 0100007F:2328 00000000:0000 0A": 0,
		"2: 00000000:A1B2 00000000:0000 0A": 0,
		"3: 0200090A:0050 5000090A:C350 01": 0,
	} {
		if got := parseListener(line); got != want {
			t.Errorf("%s: got %d, want %d", line, got, want)
		}
	}

	c := &docker.Container{Ports: []docker.Port{{Private: 80, Public: 8080}}}
	for want, now := range map[int]listeners{0: {80}, 80: {9000}, 9000: nil} {
		if got := (listeners{9000, 80}).findLost(now, c, func(int) bool { return false }); got != want {
			t.Errorf("with %v: got %d lost, want %d", now, got, want)
		}
	}
}

func TestAProxiedPortMustStay(t *testing.T) {
	c := &docker.Container{Labels: map[string]string{"traefik.http.services.app.loadBalancer.server.port": "80"}}
	for want, now := range map[int]listeners{80: {8080, 9090}, 0: {80}} {
		if got := (listeners{9090, 80}).findLost(now, c, func(port int) bool { return isLabelledPort(c, port) }); got != want {
			t.Errorf("with %v: got %d lost, want %d", now, got, want)
		}
	}
}
