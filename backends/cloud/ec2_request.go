package cloud

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
)

// ec2 is the driver for one AWS profile in one region.
type ec2 struct {
	spec   fleet.Cloud
	getenv func(string) string

	gate    gate // held while logging in
	current atomic.Pointer[awsLogin]

	localDisks sync.Map // by instance type
	accounts   sync.Map // account IDs by access key ID
}

func (e *ec2) close() {
	if k := e.current.Load(); k != nil {
		k.http.CloseIdleConnections()
	}
}

// login returns the current login. It rereads the profile if the keys were rejected or are about
// to expire.
func (e *ec2) login(ctx context.Context, rejected *awsLogin) (k *awsLogin, err error) {
	if err := e.gate.enter(ctx); err != nil {
		return nil, err
	}
	defer e.gate.leave()
	if k = e.current.Load(); k == nil || k == rejected || k.CanExpire && time.Until(k.Expires) < time.Minute {
		e.close()
		k, err = readProfile(ctx, e.spec, e.getenv)
		e.current.Store(k)
	}
	return k, err
}

// send makes one request. If the keys have expired, it rereads the profile and retries with
// the new ones. A request that changes nothing is also retried if EC2 fails.
func (e *ec2) send(ctx context.Context, action string, form url.Values, answer any) error {
	form.Set("Action", action)
	form.Set("Version", "2016-11-15")
	k, err := e.login(ctx, nil)
	if err != nil {
		return err
	}
	reads := strings.HasPrefix(action, "Describe") || strings.HasPrefix(action, "Get") || form.Has("DryRun")
	post := func() error {
		back := retry.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
		for tries := 1; ; tries++ {
			if err := k.post(ctx, form.Encode(), answer); !reads || !is(err, Broken) || tries == 3 || !back.Wait(ctx) {
				return err
			}
		}
	}
	if err = patiently(ctx, post); !is(err, BadLogin) {
		return err
	}
	old := k
	k, again := e.login(ctx, old)
	if again != nil || k.Credentials == old.Credentials {
		return cmp.Or(again, err)
	}
	return patiently(ctx, post)
}

var ec2Troubles = map[string]reason{
	"RequestLimitExceeded":       {Trouble: Throttled, Hint: "increase the every: interval for this cloud"},
	"AuthFailure":                {Trouble: BadLogin, Hint: "check the profile's keys and this machine's clock"},
	"SignatureDoesNotMatch":      {Trouble: BadLogin, Hint: "check the profile's secret key"},
	"RequestExpired":             {Trouble: BadLogin, Hint: "log in to AWS again, or check this machine's clock"},
	"ExpiredToken":               {Trouble: BadLogin, Hint: "log in to AWS again"},
	"UnauthorizedOperation":      {Trouble: Denied, Hint: "check the profile's IAM policy"},
	"OperationNotPermitted":      {Trouble: Denied},
	"InvalidInstanceID.NotFound": {Trouble: NotFound},
	"IncorrectInstanceState":     {Trouble: Conflict},
	"IncorrectState":             {Trouble: Conflict},

	"IdempotentInstanceTerminated": {Trouble: NotFound}, // the instance of a client token
}

func (k *awsLogin) post(ctx context.Context, body string, answer any) error {
	req, err := http.NewRequestWithContext(ctx, "POST", k.endpoint, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("User-Agent", "ringside")
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
	if err := v4.NewSigner().SignHTTP(ctx, k.Credentials, req, fmt.Sprintf("%x", sha256.Sum256([]byte(body))), "ec2", k.region, time.Now()); err != nil {
		return err
	}
	res, err := k.http.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := bound.Body(res)
	if err != nil {
		return err
	}
	if res.StatusCode == http.StatusOK {
		if answer == nil {
			return nil
		}
		return xml.Unmarshal(text, answer)
	}
	var fault struct {
		Code    string `xml:"Errors>Error>Code"`
		Message string `xml:"Errors>Error>Message"`
	}
	_ = xml.Unmarshal(text, &fault) // if this fails, the HTTP status is used as the reason
	if fault.Code == "DryRunOperation" {
		return nil
	}
	r := ec2Troubles[fault.Code]
	message, _, _ := strings.Cut(fault.Message, " Encoded authorization failure message")
	if r.Why = cmp.Or(message, fault.Code, res.Status); r.Trouble == "" {
		if r.Trouble = Rejected; res.StatusCode >= 500 {
			r.Trouble = Broken
		}
	}
	return &r
}
