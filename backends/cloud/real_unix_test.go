//go:build unix

package cloud

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/cloud/cloudtest"
	"ringside/backends/fleet"
	lab "ringside/backends/lab/cloud"
)

func TestRealLibvirt(t *testing.T) {
	t.Parallel()
	dir, socket := cloudtest.Libvirtd(t)
	c := open(t, "", fleet.Cloud{Name: "kvm", Libvirt: "test:///default", Socket: socket}).All()[0]
	all := list(t, c)
	if len(all) != 1 || all[0].Name != "test" || all[0].State != Running || all[0].Size != "2c-8g" || len(all[0].Addresses) == 0 {
		t.Fatalf("%+v", all)
	}
	ctx := t.Context()
	conn, d, err := c.driver.(*libvirt).find(ctx, all[0].ID)
	must(t, err)
	const procSuspend, procListVolumes = 34, 92
	_, err = conn.call(ctx, procSuspend, d.arg())
	must(t, err)
	if in := list(t, c)[0]; in.State != Paused {
		t.Errorf("suspended: %+v", in)
	}
	must(t, c.Do(ctx, Start, all[0].ID))
	await(t, c, all[0].ID, Running)

	pool, err := conn.call(ctx, procPoolLookup, "default-pool")
	must(t, err)
	_, err = conn.call(ctx, procVolCreateXML, pool.rest, fmt.Sprintf(volumeXML, "base.qcow2", 1<<20, "qcow2", ""), 0)
	must(t, err)
	life(t, c, Request{Image: "default-pool/base.qcow2", Size: "2c-512m"}) // the test driver does not support uploads
	left, err := conn.call(ctx, procListVolumes, pool.rest, 10)
	if must(t, err); left.int() != 1 || left.string() != "base.qcow2" {
		t.Error("deleting must remove the instance's volume and keep the image")
	}

	must(t, os.WriteFile(dir+"/log", []byte("login: "), 0o600))
	for i, port := range []string{`<serial type="file"><source path="%s"/></serial>`, `<console type="pty"><log file="%s"/></console>`} {
		x, err := conn.call(ctx, procDefineXML, fmt.Sprintf(`<domain type="test"><name>d%d</name><memory>1024</memory><os><type>hvm</type></os><devices>`+port+`</devices></domain>`, i, dir+"/log"))
		must(t, err)
		if text, err := c.ConsoleLog(ctx, x.domain().id()); text != "login: " {
			t.Errorf("%s: %q, %v", port, text, err)
		}
	}
	id, err := c.Create(ctx, Request{Name: "new", Image: "default-pool/base.qcow2", Size: "1c-1g"})
	must(t, err)
	if _, err := c.ConsoleLog(ctx, id); !strings.Contains(fmt.Sprint(err), "read /var/log/libvirt/qemu/new-console.log as root") { // the test driver writes no console log
		t.Errorf("a new domain must log its console: %v", err)
	}
}

// Promise (data): Deleting a KVM instance keeps a disk that another domain uses.
func TestRealLibvirtKeepsWhatOthersNeed(t *testing.T) {
	t.Parallel()
	_, socket := cloudtest.Libvirtd(t)
	c, ctx := open(t, "", fleet.Cloud{Name: "kvm", Libvirt: "test:///default", Socket: socket}).All()[0], t.Context()
	conn, _, err := c.driver.(*libvirt).find(ctx, list(t, c)[0].ID)
	must(t, err)
	pool, err := conn.call(ctx, procPoolLookup, "default-pool")
	must(t, err)
	create := func(name, more string) {
		_, err = conn.call(ctx, procVolCreateXML, pool.rest, fmt.Sprintf(volumeXML, name, 1<<20, "qcow2", more), 0)
		must(t, err)
	}
	create("base.qcow2", "")
	const other = `<domain type="test"><name>%s</name><memory>1024</memory><os><type>hvm</type></os><devices>%s</devices></domain>`
	for name, disk := range map[string]string{
		"alone":   "",
		"by-path": `<disk type="file"><source file="/default-pool/by-path.qcow2"/><target dev="vda"/></disk>`,
		"by-name": `<disk type="volume"><source pool="default-pool" volume="by-name.qcow2"/><target dev="vda"/></disk>`,
		"backing": `<disk type="file"><source file="/default-pool/clone.qcow2"/><target dev="vda"/></disk>`,
	} {
		id, err := c.Create(ctx, Request{Name: name, Image: "default-pool/base.qcow2", Size: "1c-1g"})
		must(t, err)
		in, err := c.Get(ctx, id)
		must(t, err)
		path := in.Parts[0].Name
		file := strings.TrimPrefix(path, "/default-pool/")
		if name == "backing" {
			create("clone.qcow2", "<backingStore><path>"+path+"</path></backingStore>")
		}
		_, err = conn.call(ctx, procDefineXML, fmt.Sprintf(other, "beside-"+name, strings.ReplaceAll(disk, name+".qcow2", file)))
		must(t, err)
		parts, err := c.Deleting(ctx, in)
		must(t, err)
		must(t, c.Do(ctx, Delete, id))
		_, _, err = findVolume(ctx, conn, "default-pool", file)
		if want := disk != ""; parts[0].Kept != want || (err == nil) != want {
			t.Errorf("%s: planned %+v; afterwards: %v", name, parts, err)
		}
	}

	const procCreateXML = 10
	x, err := conn.call(ctx, procCreateXML, fmt.Sprintf(other, "transient", ""), 0)
	must(t, err)
	for id, want := range map[string]bool{x.domain().id(): true, list(t, c)[0].ID: false} {
		if loss, err := c.Stopping(ctx, Instance{ID: id}); err != nil || loss.Deletes != want {
			t.Errorf("stopping %s: %+v %v", id, loss, err)
		}
	}
}

// Only the QEMU driver has checkpoints, and refuses to undefine a domain that has one.
func TestRealQEMUDeletesADomainWithACheckpoint(t *testing.T) {
	everything(t)
	for _, program := range []string{"virsh", "qemu-system-x86_64", "qemu-img"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("needs " + program)
		}
	}
	dir, socket := cloudtest.Libvirtd(t)
	virsh := func(args ...string) string {
		t.Helper()
		out, err := exec.Command("virsh", append([]string{"-q", "-c", "qemu+unix:///session?socket=" + socket}, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("virsh %s: %s", args, out)
		}
		return strings.TrimSpace(string(out))
	}
	virsh("pool-define-as", "p", "dir", "--target", dir+"/p")
	virsh("pool-start", "p", "--build")
	c, ctx := open(t, "", fleet.Cloud{Name: "kvm", Libvirt: "qemu:///session", Socket: socket}).All()[0], t.Context()
	const domain = `<domain type="qemu"><name>d</name><memory unit="MiB">32</memory><os><type arch="x86_64">hvm</type></os>
<metadata><r:instance xmlns:r="%s"><volume pool="p" name="d.qcow2" path="%s"/></r:instance></metadata><devices>%s</devices></domain>`
	path := dir + "/p/d.qcow2"
	must(t, os.WriteFile(dir+"/d.xml", fmt.Appendf(nil, domain, namespace, path, fmt.Sprintf(diskXML, "qcow2", path, "vda")), 0o644))
	must(t, os.WriteFile(dir+"/v.xml", []byte(`<volume><name>d.qcow2</name><capacity>1048576</capacity><target><format type="qcow2"/><compat>1.1</compat></target></volume>`), 0o644))
	t.Cleanup(func() { _ = exec.Command("virsh", "-c", "qemu+unix:///session?socket="+socket, "destroy", "d").Run() })
	for _, state := range []State{Running, Stopped} {
		virsh("vol-create", "p", dir+"/v.xml")
		virsh("define", dir+"/d.xml")
		virsh("start", "d")
		virsh("checkpoint-create-as", "d", "backup")
		if state == Stopped {
			virsh("destroy", "d")
		}
		id := virsh("domuuid", "d")
		virsh("pool-destroy", "p")
		if err := c.Do(ctx, Delete, id); err == nil {
			t.Error("its pool is not active")
		}
		if in, err := c.Get(ctx, id); in.State != state {
			t.Fatalf("a refused delete must change nothing: %+v, %v", in, err)
		}
		virsh("pool-start", "p")
		must(t, c.Do(ctx, Delete, id))
		if left := virsh("list", "--all") + virsh("vol-list", "p"); left != "" {
			t.Fatalf("%s: left: %s", state, left)
		}
	}
}

func everything(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") == "" {
		t.Skip("needs RINGSIDE_TEST_ALL=1")
	}
}

// The user data goes through libvirt's real storage driver, and other programs can read it.
func TestRealSeedImage(t *testing.T) {
	everything(t)
	dir, socket := cloudtest.Libvirtd(t)
	ctx := t.Context()
	conn, err := open(t, "", fleet.Cloud{Name: "kvm", Libvirt: "storage:///session", Socket: socket}).All()[0].driver.(*libvirt).connect(ctx)
	must(t, err)
	const procPoolCreateXML = 76
	pool, err := conn.call(ctx, procPoolCreateXML, `<pool type="dir"><name>p</name><target><path>`+dir+`</path></target></pool>`, 0)
	must(t, err)
	data := "#cloud-config\n" + strings.Repeat("# padding\n", 500)
	seed := seedImage("instance-id: a\n", data)
	vol, err := conn.call(ctx, procVolCreateXML, pool.rest, fmt.Sprintf(volumeXML, "seed", len(seed), "raw", ""), 0)
	must(t, err)
	_, err = conn.upload(ctx, bytes.NewReader(seed), procVolUpload, vol.rest, uint64(0), uint64(len(seed)), 0)
	must(t, err)
	for want, argv := range map[string][]string{
		"CIDATA\niso9660\n":       {"/sbin/blkid", "-p", "-o", "value", "-s", "LABEL", "-s", "TYPE", dir + "/seed"},
		"instance-id: a\n" + data: {"bsdtar", "-xOf", dir + "/seed", "meta-data", "user-data"},
	} {
		if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); string(out) != want {
			t.Errorf("%s: %v: %.200s", argv[0], err, out)
		}
	}
}

// botocore, Amazon's own client library, verifies the test double's signatures and XML.
func TestRealBotocoreAcceptsTheDouble(t *testing.T) {
	everything(t)
	r := start(t, lab.Options{Kind: EC2, Page: 2, Machines: append(machines(2), lab.Machine{Name: "x", Public: "203.0.113.9", Off: time.Hour})})
	cmd := exec.Command("/usr/bin/python3", "-c", `
import botocore.session, sys
c = botocore.session.Session(profile="c").create_client("ec2", endpoint_url=sys.argv[1])
all = [i for p in c.get_paginator("describe_instances").paginate() for r in p["Reservations"] for i in r["Instances"]]
x = all[2]
n = x["NetworkInterfaces"][0]
print(len(all), x["State"]["Name"], x["Tags"], n["Association"]["PublicIp"], n["Attachment"]["DeleteOnTermination"], x["BlockDeviceMappings"][0]["Ebs"]["DeleteOnTermination"], x["StateTransitionReason"][:4])
new = c.run_instances(ImageId="ami-1", MinCount=1, MaxCount=1, UserData="hello", TagSpecifications=[{"ResourceType": "instance", "Tags": [{"Key": "Name", "Value": "y"}]}])["Instances"][0]
c.create_tags(Resources=[new["InstanceId"]], Tags=[{"Key": "owner", "Value": "li"}])
print("hello" in c.get_console_output(InstanceId=new["InstanceId"])["Output"])`, r.Spec.Endpoint)
	cmd.Env = []string{"AWS_SHARED_CREDENTIALS_FILE=" + r.Spec.File, "AWS_DEFAULT_REGION=ap-northeast-1", "HOME=" + r.dir}
	if out, err := cmd.CombinedOutput(); string(out) != "3 stopped [{'Key': 'Name', 'Value': 'x'}] 203.0.113.9 True True User\nTrue\n" {
		t.Fatalf("%v: %s", err, out)
	}
	if in := list(t, r.Client)[3]; in.Name != "y" || in.Owner != "li" {
		t.Errorf("%+v", in)
	}
}

// TestRealNova needs the cloud started by .ci/nova.
func TestRealNova(t *testing.T) {
	file := os.Getenv("RINGSIDE_TEST_NOVA")
	if file == "" {
		t.Skip("needs .ci/nova/novalab DIR up, and RINGSIDE_TEST_NOVA=DIR/clouds.yaml")
	}
	s := open(t, t.TempDir(), fleet.Cloud{Name: "a", OpenStack: "prod", File: file}, fleet.Cloud{Name: "b", OpenStack: "staging", File: file})
	c, ctx, began := s.All()[0], context.Background(), time.Now()
	images := struct{ Images []struct{ Name string } }{}
	_, err := c.driver.(*nova).send(ctx, service{kind: "image", version: "v2/"}, "GET", "images", nil, &images)
	must(t, err)
	life(t, c, Request{Image: images.Images[0].Name, Size: "m1.nano", Network: "none", UserData: "#cloud-config\n"})

	uses, err := c.Usage(ctx, Span{began, began.Add(time.Hour)})
	must(t, err)
	i := slices.IndexFunc(uses, func(u Use) bool { return strings.HasPrefix(u.Name, "eval.") })
	if i < 0 || !uses[i].Recorded || uses[i].Owner != "wang" || uses[i].Project != "prod" || len(uses[i].Ran) == 0 {
		t.Fatalf("usage %+v", uses)
	}
	t.Logf("it ran %v", uses[i].Ran)
	if _, err := c.Create(ctx, Request{Name: "x", Image: "none", Size: "m1.nano"}); fleet.TroubleOf(err) != Rejected {
		t.Errorf("an unknown image: %v", err)
	}
	if other, err := s.All()[1].Usage(ctx, Span{began, began.Add(time.Hour)}); err != nil || slices.ContainsFunc(other, func(u Use) bool { return u.ID == uses[i].ID }) {
		t.Errorf("the other project has %+v, %v", other, err)
	}
}

func TestRealLibvirtHardVerbs(t *testing.T) {
	t.Parallel()
	_, socket := cloudtest.Libvirtd(t)
	c := open(t, "", fleet.Cloud{Name: "kvm", Libvirt: "test:///default", Socket: socket}).All()[0]
	id := list(t, c)[0].ID

	must(t, c.Do(t.Context(), HardReboot, id))
	must(t, c.Do(t.Context(), ForceStop, id))
	if in, err := c.Get(t.Context(), id); err != nil || in.State != Stopped {
		t.Errorf("it is %s, %v; want it stopped", in.Status(), err)
	}
}
