package swift

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/objectstorage/v1/containers"
	"github.com/gophercloud/gophercloud/v2/openstack/objectstorage/v1/objects"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
)

// TestObject is an object that is written, read back and deleted to check that a cluster
// works. Its content is derived from its name, so it can still be verified after a crash.
type TestObject struct {
	Policy    string `json:"policy,omitempty"` // "" for the default policy
	Container string `json:"container"`        // created if needed, and never deleted
	Name      string `json:"object"`
}

const (
	testBytes  = 4096
	testExpiry = 3600 // seconds

	// containerLag is how long writes to a newly created container may fail with 404. The
	// proxy may query a replica that does not have the container yet, and then caches that
	// answer (for 6 s by default).
	containerLag = 15 * time.Second
)

// NewTestObject returns a TestObject with a random name in the container "ringside-health",
// or "ringside-health-POLICY" if policy is set.
func NewTestObject(policy string) TestObject {
	o := TestObject{Policy: policy, Container: "ringside-health", Name: "check-" + rand.Text()}
	if policy != "" {
		o.Container += "-" + strings.ToLower(policy)
	}
	return o
}

// Path returns "container/object".
func (o TestObject) Path() string { return o.Container + "/" + o.Name }

// content returns 4 KiB of data derived from the name.
func (o TestObject) content() []byte {
	out := make([]byte, 0, testBytes)
	for sum := sha256.Sum256([]byte(o.Name)); len(out) < testBytes; sum = sha256.Sum256(sum[:]) {
		out = append(out, sum[:]...)
	}
	return out
}

// WriteTest writes a test object, creating its container if needed. The object expires
// after an hour in case it is never deleted. The returned duration covers only the write.
func (c *Cluster) WriteTest(ctx context.Context, o TestObject) (took time.Duration, err error) {
	pause := retry.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}
	for first := time.Now(); ; {
		err = c.ask(ctx, "create container "+o.Container, func(ctx context.Context, sc *gophercloud.ServiceClient) error {
			return containers.Create(ctx, sc, o.Container, containers.CreateOpts{StoragePolicy: o.Policy}).Err
		})
		if err != nil {
			return 0, err
		}
		began, missing := time.Now(), false
		err = c.ask(ctx, "write "+o.Path(), func(ctx context.Context, sc *gophercloud.ServiceClient) error {
			err := objects.Create(ctx, sc, o.Container, o.Name, objects.CreateOpts{Content: bytes.NewReader(o.content()), DeleteAfter: testExpiry}).Err
			missing = gophercloud.ResponseCodeIs(err, 404)
			return err
		})
		took = time.Since(began)
		if !missing || time.Since(first) > containerLag || !pause.Wait(ctx) {
			return took, err
		}
	}
}

// HasTest reports whether a test object exists, regardless of its content.
func (c *Cluster) HasTest(ctx context.Context, o TestObject) (bool, error) {
	there := false
	err := c.ask(ctx, "check for "+o.Path(), func(ctx context.Context, sc *gophercloud.ServiceClient) error {
		_, err := download(ctx, sc, o)
		if there = err == nil; gophercloud.ResponseCodeIs(err, 404) {
			return nil
		}
		return err
	})
	return there, err
}

// ReadTest reads a test object back and verifies its content.
func (c *Cluster) ReadTest(ctx context.Context, o TestObject) (took time.Duration, err error) {
	began := time.Now()
	err = c.ask(ctx, "read back "+o.Path(), func(ctx context.Context, sc *gophercloud.ServiceClient) error {
		got, err := download(ctx, sc, o)
		if err == nil && !bytes.Equal(got, o.content()) {
			err = &reason{Trouble: Garbled, Why: "data corruption: the object read back differs", Hint: "stop writing to this cluster and investigate"}
		}
		return err
	})
	return time.Since(began), err
}

// DeleteTest deletes a test object. It is not an error if the object does not exist.
func (c *Cluster) DeleteTest(ctx context.Context, o TestObject) (took time.Duration, err error) {
	began := time.Now()
	err = c.ask(ctx, "delete "+o.Path(), func(ctx context.Context, sc *gophercloud.ServiceClient) error {
		err := objects.Delete(ctx, sc, o.Container, o.Name, nil).Err
		if gophercloud.ResponseCodeIs(err, 404) {
			return nil
		}
		return err
	})
	return time.Since(began), err
}

// ask calls the API with the cluster's login.
func (c *Cluster) ask(ctx context.Context, op string, call func(context.Context, *gophercloud.ServiceClient) error) error {
	if err := c.hasLogin(); err != nil {
		return err
	}
	return c.api.session.do(ctx, op, call)
}

// download reads the newest copy of o. It is used even where HEAD would suffice, because
// Swift 2.30 sends a stray chunk after a 404 response to HEAD, which breaks the connection.
func download(ctx context.Context, sc *gophercloud.ServiceClient, o TestObject) ([]byte, error) {
	res := objects.Download(ctx, sc, o.Container, o.Name, objects.DownloadOpts{Newest: true})
	if res.Err != nil {
		return nil, res.Err
	}
	defer res.Body.Close()
	b, err := bound.All(res.Body, testBytes)
	if bound.Of(err) != nil {
		return nil, nil // it exists, but its content is wrong
	}
	return b, err
}
