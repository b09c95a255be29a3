package cloud

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	lab "ringside/backends/lab/cloud"
)

func TestStatusChecksAndRetirements(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: EC2, Machines: []lab.Machine{{Name: "a", Impaired: true}, {Name: "b", Retiring: "degraded"}, {Name: "c", Retiring: "[Completed] degraded"}}})
	f, err := r.readFacts(t.Context())
	must(t, err)
	for i, want := range []string{"running (fails its system status check)", "running (Amazon retires it on or after 2030-01-15)", "running"} {
		if got := f.Instances.Items[i].Status(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	r.cloud.Set(lab.Faults{Denied: "DescribeInstanceStatus"})
	f, err = r.readFacts(t.Context())
	must(t, err)
	if unseen := r.DescribeUnseen(t.Context(), nil); f.ChecksUnread != "" || !strings.Contains(unseen, "allow ec2:DescribeInstanceStatus") {
		t.Errorf("without the permission: got the problem %q and the remark %q", f.ChecksUnread, unseen)
	}
}

func TestLaunchOptions(t *testing.T) {
	t.Parallel()
	request := Request{Image: "ami-1", KeyPair: "ops", SecurityGroups: []string{"default", "sg-7"}, DiskGB: 40}

	form := url.Values{}
	must(t, start(t, lab.Options{Kind: EC2}).driver.(*ec2).addOptions(t.Context(), form, request))
	if got, want := form.Encode(), "Ebs.VolumeSize=40&KeyName=ops&SecurityGroupId.1=sg-1&SecurityGroupId.2=sg-7"; !strings.HasSuffix(got, want) || !strings.Contains(got, "xvda") {
		t.Errorf("got %s, want the root device and %s", got, want)
	}

	server := object{"imageRef": "image"}
	addNovaOptions(server, request)
	if got, want := fmt.Sprint(server), "uuid:image volume_size:40]] imageRef: key_name:ops security_groups:[map[name:default] map[name:sg-7]]"; !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestASoftDeletedServerCostsNothing(t *testing.T) {
	born := time.Unix(1e9, 0)
	got := whileOn(Span{born, born.Add(169 * time.Hour)}, []Event{{At: born.Add(time.Hour), Action: "delete"}})
	if want := []Span{{born, born.Add(time.Hour)}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestTheReferenceListsEveryIAMAction(t *testing.T) {
	find := func(pattern string, files ...string) (names []string) {
		for _, file := range files {
			text, err := os.ReadFile(file)
			must(t, err)
			for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
				names = append(names, match[1])
			}
		}
		return slices.Compact(slices.Sorted(slices.Values(names)))
	}

	sources, _ := filepath.Glob("*.go")
	sources = slices.DeleteFunc(sources, func(file string) bool { return strings.HasSuffix(file, "_test.go") })
	sent := find(`"((?:Describe|Get|Create|Delete|Modify|Run|Start|Stop|Reboot|Terminate|Attach|Detach|Authorize)[A-Z]\w+)"`, sources...)
	if listed := find("`ec2:(\\w+)`", "../../docs/guides/instances.md"); !slices.Equal(listed, sent) {
		t.Errorf("the guide lists %v, want %v", listed, sent)
	}
}

func TestAnAbortedLaunchCanBeRepeated(t *testing.T) {
	t.Parallel()
	r := start(t, lab.Options{Kind: EC2})
	request := Request{Name: "box", Image: "ami-1", Size: "t3.small", Token: "run1"}
	r.cloud.Set(lab.Faults{NoLaunch: "Client.VolumeLimitExceeded"})
	aborted, err := r.Create(t.Context(), request)
	must(t, err)
	await(t, r.Client, aborted, Deleted)

	r.cloud.Set(lab.Faults{})
	id, err := r.Create(t.Context(), request)
	if id == aborted || err != nil {
		t.Fatalf("got %s, %v; want a new instance", id, err)
	}
	await(t, r.Client, id, Running)
}
