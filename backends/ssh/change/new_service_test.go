package change

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringside/backends/lab/labtest"
)

func TestRealPreviewGoesPastANewService(t *testing.T) {
	labtest.Slow(t)
	if _, err := exec.LookPath("ansible-playbook"); err != nil || testing.Short() {
		t.Skip("needs ansible-playbook, and no -short")
	}
	t.Parallel()

	dir := t.TempDir()
	for name, text := range map[string]string{
		"ringside.py": plugin,
		"rules":       `{"on_host": true, "held": {}, "held_units": {}}`,
		"systemctl":   "#!/bin/sh\necho LoadState=not-found\n",
		"site.yml": `- hosts: all
  gather_facts: false
  vars: {ansible_python_interpreter: "{{ ansible_playbook_python }}"}
  tasks:
    - copy: {content: "[Service]", dest: "{{ playbook_dir }}/fresh.service"}
    - systemd: {name: fresh, state: started, enabled: true}
    - service: {name: fresh.service, state: restarted, use: systemd}
    - systemd: {name: misspelt, state: started}
`} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	cmd := exec.Command("ansible-playbook", "--check", "--diff", "--connection=local", "-i", "h1,", "site.yml")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "PATH="+dir+":"+os.Getenv("PATH"), "ANSIBLE_CALLBACK_PLUGINS="+dir, "RINGSIDE_OUT="+dir)
	out, _ := cmd.CombinedOutput()
	report, _ := os.ReadFile(filepath.Join(dir, "report"))

	effects, err := parseAnsible(report, nil)
	if added := labels(effects, func(e Effect) bool { return e.New }); !slices.Equal(added, []string{"fresh", "fresh.service"}) {
		t.Errorf("the new services are %q, want fresh twice\n%s", added, out)
	}
	if err == nil || !strings.Contains(err.Error(), "misspelt") {
		t.Errorf("got %v, want a stop at the service that nothing installs", err)
	}
}
