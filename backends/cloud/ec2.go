package cloud

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
)

// ec2Instance is an instance as EC2 describes it.
type ec2Instance struct {
	ID        string    `xml:"instanceId"`
	State     string    `xml:"instanceState>name"`
	Type      string    `xml:"instanceType"`
	Image     string    `xml:"imageId"`
	Zone      string    `xml:"placement>availabilityZone"`
	Launched  time.Time `xml:"launchTime"` // time of its latest start
	Reason    string    `xml:"reason"`     // "User initiated (2026-11-03 10:00:00 GMT)"
	Cause     string    `xml:"stateReason>message"`
	Lifecycle string    `xml:"instanceLifecycle"`
	Tags      []struct {
		Key   string `xml:"key"`
		Value string `xml:"value"`
	} `xml:"tagSet>item"`
	Volumes []struct {
		ID      string `xml:"ebs>volumeId"`
		Deleted bool   `xml:"ebs>deleteOnTermination"`
	} `xml:"blockDeviceMapping>item"`
	Interfaces []struct {
		Private  string    `xml:"privateIpAddress"`
		Public   string    `xml:"association>publicIp"`
		Owner    string    `xml:"association>ipOwnerId"` // "amazon" unless it is an Elastic IP
		IPv6     []string  `xml:"ipv6AddressesSet>item>ipv6Address"`
		Attached time.Time `xml:"attachment>attachTime"`
		Deleted  bool      `xml:"attachment>deleteOnTermination"`
	} `xml:"networkInterfaceSet>item"`
}

// ec2States maps EC2's states to the observed and requested states.
var ec2States = map[string][2]State{"pending": {Pending, Running}, "running": {Running}, "stopping": {Running, Stopped},
	"stopped": {Stopped}, "shutting-down": {Running, Deleted}, "terminated": {Deleted}}

var reasonTime = lazyregexp.New(`\((\d{4}-\d\d-\d\d \d\d:\d\d:\d\d) (?:GMT|UTC)\)`)

// onPurpose matches the causes that indicate that a user or the guest turned an instance
// off.
var onPurpose = lazyregexp.New(`^Client\.(User|Instance)Initiated`)

func (x ec2Instance) instance(project string) Instance {
	states := ec2States[x.State]
	in := Instance{ID: x.ID, State: cmp.Or(states[0], Unknown), Requested: states[1], Size: x.Type, Zone: x.Zone, Project: project,
		Image: x.Image, Spot: x.Lifecycle == "spot", Created: x.Launched, Tags: map[string]string{}, ran: Span{From: x.Launched}}
	if m := reasonTime.FindStringSubmatch(x.Reason); m != nil {
		in.ran.To, _ = time.Parse(time.DateTime, m[1])
	}
	if !onPurpose.MatchString(x.Cause) { // Amazon stopped it, or could not start it
		in.Fault = x.Cause
	}
	for _, t := range x.Tags {
		in.Tags[t.Key] = t.Value
	}
	in.Name = in.Tags["Name"]
	for _, v := range x.Volumes {
		in.Parts = append(in.Parts, Part{Kind: "volume", Name: v.ID, Kept: !v.Deleted})
	}
	for _, n := range x.Interfaces {
		if !n.Attached.IsZero() && n.Attached.Before(in.Created) { // the first interface was created with the instance
			in.Created = n.Attached
		}
		for _, a := range append([]string{n.Private}, n.IPv6...) {
			if a != "" {
				in.Parts = append(in.Parts, Part{Kind: "address", Name: a, Kept: !n.Deleted})
			}
		}
		if n.Public != "" {
			in.Parts = append(in.Parts, Part{Kind: "address", Name: n.Public, Kept: n.Owner != "amazon"})
			if n.Owner == "amazon" {
				in.borrowed = append(in.borrowed, clean(n.Public))
			}
		}
	}
	return in
}

func (e *ec2) describe(ctx context.Context, form url.Values) (out List, err error) {
	for pages := 0; len(out.Items) < mostInstances && pages < 1000; pages++ { // a page may be empty
		var page struct {
			Set *struct {
				Instances []ec2Instance `xml:"item>instancesSet>item"`
				Owners    []string      `xml:"item>ownerId"`
			} `xml:"reservationSet"`
			Next string `xml:"nextToken"`
		}
		if err := e.send(ctx, "DescribeInstances", form, &page); err != nil {
			return List{}, err
		}
		if page.Set == nil {
			return List{}, &reason{Trouble: Garbled, Why: "the response is not a list of instances", Hint: "check the endpoint"}
		}
		e.noteOwners(ctx, page.Set.Owners)
		for _, x := range page.Set.Instances {
			out.Items = append(out.Items, x.instance(e.spec.AWS))
		}
		if page.Next == "" {
			return out, nil
		}
		form.Set("NextToken", page.Next)
	}
	out.Missing = cutShort
	return out, nil
}

func (e *ec2) list(ctx context.Context, name string) (List, error) {
	form := url.Values{"MaxResults": {"1000"}}
	if name != "" {
		form["Filter.1.Name"], form["Filter.1.Value.1"] = []string{"tag:Name"}, []string{name}
	}
	return e.describe(ctx, form)
}

func (e *ec2) get(ctx context.Context, id string) (Instance, error) {
	list, err := e.describe(ctx, instanceIDs(id))
	switch i := slices.IndexFunc(list.Items, func(in Instance) bool { return in.ID == id }); {
	case err != nil:
		return Instance{}, err
	case i >= 0:
		return list.Items[i], nil
	}
	_, err = list.Whole()
	return Instance{}, cmp.Or[error](err, errNoInstance)
}

func instanceIDs(ids ...string) url.Values {
	form := url.Values{}
	for i, id := range ids {
		form.Set(fmt.Sprint("InstanceId.", i+1), id)
	}
	return form
}

var ec2Actions = map[Verb]string{Start: "StartInstances", Stop: "StopInstances", Reboot: "RebootInstances", Delete: "TerminateInstances"}

func (e *ec2) do(ctx context.Context, v Verb, id string) error {
	form := instanceIDs(id)
	if v == ForceStop {
		form.Set("Force", "true")
	}
	return e.send(ctx, ec2Actions[v.Graceful()], form, nil)
}

func (e *ec2) dryRun(ctx context.Context, v Verb, ids []string) error {
	form := instanceIDs(ids...)
	form.Set("DryRun", "true")
	return e.send(ctx, ec2Actions[v.Graceful()], form, nil)
}

// addTags adds either the non-empty tags or the names of the empty tags to a request. It
// reports whether it added any.
func addTags(form url.Values, prefix string, tags map[string]string, withValue bool) bool {
	n := 0
	for _, k := range slices.Sorted(maps.Keys(tags)) {
		if (tags[k] != "") != withValue {
			continue
		}
		n++
		if form.Set(fmt.Sprintf("%sTag.%d.Key", prefix, n), k); withValue {
			form.Set(fmt.Sprintf("%sTag.%d.Value", prefix, n), tags[k])
		}
	}
	return n > 0
}

func (e *ec2) tag(ctx context.Context, id string, tags map[string]string) error {
	for _, action := range []string{"DeleteTags", "CreateTags"} {
		// Calling DeleteTags with no tags would remove them all.
		if form := (url.Values{"ResourceId.1": {id}}); addTags(form, "", tags, action == "CreateTags") {
			if err := e.send(ctx, action, form, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

func (e *ec2) create(ctx context.Context, r Request) (string, error) {
	form := url.Values{"ImageId": {r.Image}, "InstanceType": {r.Size}, "MinCount": {"1"}, "MaxCount": {"1"}, "TagSpecification.1.ResourceType": {"instance"}}
	if r.Network != "" {
		form.Set("SubnetId", r.Network)
	}
	if r.UserData != "" {
		form.Set("UserData", base64.StdEncoding.EncodeToString([]byte(r.UserData)))
	}
	if err := e.addOptions(ctx, form, r); err != nil {
		return "", err
	}

	r.Tags["Name"] = r.Name
	addTags(form, "TagSpecification.1.", r.Tags, true)
	return e.launch(ctx, form, r)
}

// launch sends a client token, since EC2's list lags and the search by name may have missed an
// earlier attempt. The token of a terminated instance launches no other, so every caller goes
// through the same series of tokens until one is not spent.
func (e *ec2) launch(ctx context.Context, form url.Values, r Request) (string, error) {
	const mostTokens = 10

	seed := r.Token + "/" + r.Name
	for tries := 1; ; tries++ {
		if r.Token != "" {
			form.Set("ClientToken", fmt.Sprintf("%x", sha256.Sum256([]byte(seed))))
		}
		var answer struct {
			ID    string `xml:"instancesSet>item>instanceId"`
			State string `xml:"instancesSet>item>instanceState>name"`
		}
		err := e.send(ctx, "RunInstances", form, &answer)

		isSpent := r.Token != "" && (answer.State == "terminated" || is(err, NotFound))
		if !isSpent || tries == mostTokens {
			return answer.ID, err
		}
		seed += "/again"
	}
}

func (e *ec2) consoleLog(ctx context.Context, id string) (string, error) {
	var answer struct {
		Output string `xml:"output"`
	}
	err := e.send(ctx, "GetConsoleOutput", url.Values{"InstanceId": {id}, "Latest": {"true"}}, &answer)
	hasNoLatest := is(err, Rejected) || is(err, Conflict) || (err == nil && answer.Output == "") // it takes a running Nitro instance
	if hasNoLatest {
		err = e.send(ctx, "GetConsoleOutput", url.Values{"InstanceId": {id}}, &answer)
	}
	if err != nil {
		return "", err
	}
	text, err := base64.StdEncoding.DecodeString(strings.TrimSpace(answer.Output))
	return string(text), err
}

// history returns the latest start and stop events. The full record is in CloudTrail.
func (e *ec2) history(ctx context.Context, id string) (out []Event, err error) {
	in, err := e.get(ctx, id)
	if err != nil {
		return nil, err
	}
	if !in.ran.To.IsZero() {
		out = append(out, Event{At: in.ran.To, Action: "stop"})
	}
	if in.ran.From.Sub(in.Created) > time.Minute {
		out = append(out, Event{At: in.ran.From, Action: "start"})
	}
	out = append(out, Event{At: in.Created, Action: "create"})
	out[0].Error = in.Fault
	return out, nil
}
