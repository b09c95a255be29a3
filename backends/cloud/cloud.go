// Package cloud reads and controls virtual machines in OpenStack, EC2 and KVM through one
// type, Client.
//
// A call that changes something returns when the cloud has accepted it. The change is
// complete only when Get reports it.
package cloud

import (
	"cmp"
	"context"
	"time"
)

// State is an instance's state, named the same way for every kind of cloud.
type State string

// States.
const (
	Pending State = "pending" // being created or started
	Running State = "running"
	Stopped State = "stopped"
	Paused  State = "paused"
	Failed  State = "error"
	Deleted State = "deleted"
	Unknown State = "unknown"

	Rebooted State = "rebooted" // used only as a requested state
)

// Verb is an operation that changes an instance's state.
type Verb string

// Verbs.
const (
	Start  Verb = "start"
	Stop   Verb = "stop"
	Reboot Verb = "reboot"
	Delete Verb = "delete"

	ForceStop  Verb = "force" // without a shutdown
	HardReboot Verb = "reset" // likewise
)

// Graceful returns the verb that reaches the same state with the guest's help.
func (v Verb) Graceful() Verb {
	return cmp.Or(map[Verb]Verb{ForceStop: Stop, HardReboot: Reboot}[v], v)
}

// Goal returns the state that the verb requests.
func (v Verb) Goal() State {
	return map[Verb]State{Start: Running, Stop: Stopped, Reboot: Rebooted, Delete: Deleted}[v.Graceful()]
}

// Tags that Ringside understands.
const (
	TagOwner   = "ringside.owner" // takes precedence over the cloud's owner tag
	TagUntil   = "ringside.until" // the end date: 2026-12-31, or RFC 3339
	TagProject = "project"
	tagToken   = "ringside.token" // Request.Token
)

// Instance is a virtual machine. Its text is safe to display.
type Instance struct {
	ID        string            `json:"id"`
	Name      string            `json:"name"`
	State     State             `json:"state"`
	Requested State             `json:"requested,omitempty"` // the state it is transitioning to; "" if none
	Fault     string            `json:"fault,omitempty"`     // why it failed, or why the cloud turned it off
	Size      string            `json:"size"`
	Image     string            `json:"image,omitempty"` // as in Request; on KVM, known only for instances that Ringside created
	Zone      string            `json:"zone,omitempty"`
	Project   string            `json:"project,omitempty"`
	Addresses []string          `json:"addresses,omitempty"`
	Tags      map[string]string `json:"tags,omitempty"`
	Owner     string            `json:"owner,omitempty"`
	Until     time.Time         `json:"until,omitzero"`
	Created   time.Time         `json:"created,omitzero"` // with libvirt, known only for instances that Ringside created
	Parts     []Part            `json:"parts,omitempty"`
	Native    string            `json:"native_state,omitempty"` // OpenStack's own name for the state
	Locked    bool              `json:"locked,omitempty"`       // OpenStack only

	Host string `json:"host,omitempty"` // its compute node, if OpenStack shows that to the login

	// EC2 only.
	Spot     bool   `json:"spot,omitempty"`
	Impaired string `json:"impaired,omitempty"` // "fails its system status check"
	Retires  string `json:"retires,omitempty"`  // "Amazon retires it from 2026-12-31"

	Emulated bool `json:"emulated,omitempty"` // KVM only: it runs without the processor's help
	StaysOff bool `json:"-"`                  // libvirt does not start it when its host boots

	token    string   // see HasToken
	task     string   // what nova is doing with it
	borrowed []string // EC2's public addresses that are not elastic
	osCloud  string   // its cloud's name in clouds.yaml
	isSparse bool     // nova has left out its lock, or what becomes of a volume
	stub     bool     // the cloud knows only that it exists
	ran      Span     // its latest running period, if the cloud lists it; To is zero while it runs
	boot     string   // changes on every start, if the cloud provides such a value
}

// HasToken reports whether a Request with that token has created the instance, or the one that it is a copy of.
func (in Instance) HasToken(token string) bool { return token != "" && in.token == token }

// Status describes the observed and requested states: "running, requested: stopped".
func (in Instance) Status() string {
	text := string(in.State)
	if in.Requested != "" {
		text += ", requested: " + string(in.Requested)
	}
	if trouble := cmp.Or(in.Impaired, in.Fault, in.Retires); trouble != "" {
		text += " (" + trouble + ")"
	}
	return text
}

// Part is a volume or an address of an instance.
type Part struct {
	Kind string `json:"kind"` // "volume" or "address"
	Name string `json:"name"`
	Kept bool   `json:"kept"` // it outlives the instance

	MayBeKept bool `json:"kept_unknown,omitempty"` // the cloud does not say
}

// Request describes a new instance.
type Request struct {
	Name     string
	Image    string // OpenStack: a name or ID. EC2: an AMI ID. KVM: POOL/VOLUME, a qcow2 image
	Size     string // OpenStack: a flavor. EC2: an instance type. KVM: processors and memory, as in 2c-4g
	Network  string // OpenStack: a name, an ID or "none". EC2: a subnet ID. KVM: a network. "" is the default
	UserData string // for cloud-init
	Tags     map[string]string

	// Not on KVM.
	SecurityGroups []string // names or IDs
	KeyPair        string
	DiskGB         int // 0 for the size of the image or flavor

	// Token identifies the request; a run ID is a typical value. An existing instance with
	// the same name and token counts as the result, so Create is safe to repeat.
	Token string
}

// Event is an entry in the cloud's own list of actions on an instance.
type Event struct {
	At     time.Time `json:"at"`
	Action string    `json:"action"`
	By     string    `json:"by,omitempty"`
	Error  string    `json:"error,omitempty"`
}

// driver implements one kind of cloud. Client adds deadlines, sanitizes the text and
// explains errors.
type driver interface {
	// list returns all instances. If name is set, it may omit those with other names.
	list(ctx context.Context, name string) (List, error)
	// where returns what is known of the account. It sends no request except to log in.
	where(ctx context.Context) (Where, error)
	get(ctx context.Context, id string) (Instance, error)
	create(ctx context.Context, r Request) (id string, err error)
	tag(ctx context.Context, id string, tags map[string]string) error
	do(ctx context.Context, v Verb, id string) error
	consoleLog(ctx context.Context, id string) (string, error)
	history(ctx context.Context, id string) ([]Event, error)
	close()
}
