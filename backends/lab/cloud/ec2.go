package cloud

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const accessKey, region = "ASIALABEXAMPLE", "ap-northeast-1"

// ec2Fault is an error response.
type ec2Fault struct {
	status        int
	code, message string
}

func (c *Cloud) serveEC2(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(io.LimitReader(r.Body, 1<<20))
	form, _ := url.ParseQuery(string(body))
	action := form.Get("Action")
	throttled := c.enter(action)
	answer, fault := "", c.authenticate(r, body)
	switch {
	case fault != nil:
	case throttled:
		fault = &ec2Fault{503, "RequestLimitExceeded", "Request limit exceeded."}
	case c.faults.ReadOnly && !strings.HasPrefix(action, "Describe") && action != "GetConsoleOutput", action == c.faults.Denied:
		fault = &ec2Fault{403, "UnauthorizedOperation", "You are not authorized to perform this operation. Encoded authorization failure message: 4GIOHlTkIaWHQD0Q"}
	case form.Get("DryRun") == "true":
		fault = &ec2Fault{412, "DryRunOperation", "Request would have succeeded, but DryRun flag is set."}
	default:
		answer, fault = c.ec2(action, form)
	}
	c.mu.Unlock()
	w.Header().Set("Content-Type", "text/xml;charset=UTF-8")
	if fault != nil {
		w.WriteHeader(fault.status)
		fmt.Fprintf(w, "<Response><Errors><Error><Code>%s</Code><Message>%s</Message></Error></Errors></Response>", fault.code, html.EscapeString(fault.message))
		return
	}
	fmt.Fprintf(w, `<?xml version="1.0" encoding="UTF-8"?><%sResponse xmlns="http://ec2.amazonaws.com/doc/2016-11-15/">%s</%[1]sResponse>`, action, answer)
}

var authorization = regexp.MustCompile(`^AWS4-HMAC-SHA256 Credential=([^/]+)/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)$`)

// authenticate verifies the Signature Version 4 signature of the request as received.
func (c *Cloud) authenticate(r *http.Request, body []byte) *ec2Fault {
	parts, stamp := authorization.FindStringSubmatch(r.Header.Get("Authorization")), r.Header.Get("X-Amz-Date")
	at, err := time.Parse("20060102T150405Z", stamp)
	if parts == nil || err != nil || parts[1] != accessKey {
		return &ec2Fault{401, "AuthFailure", "AWS was not able to validate the provided access credentials"}
	}
	digest := func(b []byte) string { sum := sha256.Sum256(b); return hex.EncodeToString(sum[:]) }
	mac := func(key []byte, text string) []byte {
		h := hmac.New(sha256.New, key)
		io.WriteString(h, text)
		return h.Sum(nil)
	}
	lines, signed := []string{r.Method, r.URL.EscapedPath(), r.URL.RawQuery}, strings.Split(parts[3], ";")
	for _, name := range signed {
		value := r.Header.Get(name)
		if name == "host" {
			value = r.Host
		}
		lines = append(lines, name+":"+value)
	}
	request := strings.Join(append(lines, "", parts[3], digest(body)), "\n")
	key := mac(mac(mac(mac([]byte("AWS4"+c.secret), stamp[:8]), region), "ec2"), "aws4_request")
	want := hex.EncodeToString(mac(key, strings.Join([]string{"AWS4-HMAC-SHA256", stamp, parts[2], digest([]byte(request))}, "\n")))
	switch {
	case parts[4] != want || !slices.IsSorted(signed) || !slices.Contains(signed, "host"):
		return &ec2Fault{403, "SignatureDoesNotMatch", "The request signature we calculated does not match the signature you provided."}
	case c.faults.LoggedOut || r.Header.Get("X-Amz-Security-Token") != c.token || time.Since(at).Abs() > 15*time.Minute:
		return &ec2Fault{400, "RequestExpired", "Request has expired."}
	}
	return nil
}

var ec2Tasks = map[string]string{"StartInstances": "start", "StopInstances": "stop", "RebootInstances": "reboot", "TerminateInstances": "delete"}

func (c *Cloud) ec2(action string, form url.Values) (string, *ec2Fault) {
	id := cmp.Or(form.Get("InstanceId.1"), form.Get("InstanceId"), form.Get("ResourceId.1"))
	m, task := c.find(id), ec2Tasks[action]
	if id != "" && c.faults.Lag > 0 {
		c.faults.Lag--
		m = nil
	}
	switch {
	case action == "DescribeSecurityGroups":
		return "<securityGroupInfo><item>" + c.owner() + "<groupId>sg-1</groupId><groupName>default</groupName></item></securityGroupInfo>", nil
	case action == "DescribeInstanceTypes":
		return describeType(form.Get("InstanceType.1"))
	case action == "DescribeInstanceStatus":
		return c.describeStatuses(), nil
	case action == "DescribeImages":
		return "<imagesSet><item><rootDeviceName>/dev/xvda</rootDeviceName></item></imagesSet>", nil
	case action == "RunInstances":
		return c.runInstances(form)
	case m == nil && (id != "" || action != "DescribeInstances"):
		return "", &ec2Fault{400, "InvalidInstanceID.NotFound", "The instance ID '" + id + "' does not exist"}
	case action == "DescribeInstances":
		return c.describeInstances(form, m), nil
	case action == "DescribeInstanceAttribute":
		return fmt.Sprintf("<%s><value>%t</value></%[1]s>", html.EscapeString(form.Get("Attribute")), m.Protected), nil
	case m.Protected && (task == "stop" || task == "delete"):
		return "", &ec2Fault{400, "OperationNotPermitted", "The instance '" + id + "' is protected."}
	case action == "GetConsoleOutput":
		return "<output>" + base64.StdEncoding.EncodeToString([]byte(m.consoleLog())) + "</output>", nil
	case action == "CreateTags":
		maps.Copy(m.Tags, formTags(form, ""))
	case action == "DeleteTags":
		named := formTags(form, "")
		maps.DeleteFunc(m.Tags, func(k, _ string) bool { _, ok := named[k]; return ok || len(named) == 0 })
	case task == "":
		return "", &ec2Fault{400, "InvalidAction", "The action is not valid for this web service."}
	case !c.begin(m, task) && (task == "reboot" || cmp.Or(tasks[m.task].to, m.state) != tasks[task].to):
		return "", &ec2Fault{400, "IncorrectInstanceState", "The instance '" + id + "' is not in a state that allows this."}
	}
	return "<return>true</return>", nil
}

func (c *Cloud) owner() string {
	return "<ownerId>" + cmp.Or(c.faults.Account, "123456789012") + "</ownerId>"
}

func formTags(form url.Values, prefix string) map[string]string {
	tags := map[string]string{}
	for n := 1; form.Has(fmt.Sprint(prefix, "Tag.", n, ".Key")); n++ {
		tags[form.Get(fmt.Sprint(prefix, "Tag.", n, ".Key"))] = form.Get(fmt.Sprint(prefix, "Tag.", n, ".Value"))
	}
	return tags
}

func (c *Cloud) runInstances(form url.Values) (string, *ec2Fault) {
	if !strings.HasPrefix(form.Get("ImageId"), "ami-") {
		return "", &ec2Fault{400, "InvalidAMIID.Malformed", "Invalid id: " + form.Get("ImageId")}
	}
	token := form.Get("ClientToken")
	i := slices.IndexFunc(c.machines, func(m *machine) bool { return token != "" && m.token == token })
	if i < 0 && c.isQuotaExhausted() {
		return "", &ec2Fault{400, "InstanceLimitExceeded", "You have requested more instances than your current instance limit allows."}
	}
	if i < 0 {
		tags := formTags(form, "TagSpecification.1.")
		data, _ := base64.StdEncoding.DecodeString(form.Get("UserData"))
		m := c.launch(Machine{Name: tags["Name"], Size: form.Get("InstanceType"), Tags: tags}, form.Get("ImageId"))
		m.token, m.userData, i = token, string(data), len(c.machines)-1
		c.begin(m, "create")
	}
	return "<instancesSet>" + c.machines[i].ec2() + "</instancesSet>", nil
}

func (c *Cloud) describeInstances(form url.Values, only *machine) string {
	most, _ := strconv.Atoi(form.Get("MaxResults"))
	page, more := c.page(form.Get("NextToken"), min(cmp.Or(most, c.opts.Page), c.opts.Page), func(m *machine) bool {
		return (only == nil || m == only) && (form.Get("Filter.1.Name") != "tag:Name" || m.Name == form.Get("Filter.1.Value.1"))
	})
	var b strings.Builder
	b.WriteString("<reservationSet>")
	for _, m := range page {
		b.WriteString("<item>" + c.owner() + "<instancesSet>" + m.ec2() + "</instancesSet></item>")
	}
	if b.WriteString("</reservationSet>"); more {
		b.WriteString("<nextToken>" + page[len(page)-1].id + "</nextToken>")
	}
	return b.String()
}

func (c *Cloud) describeStatuses() string {
	var items strings.Builder
	for _, m := range c.machines {
		status, events := "ok", ""
		if m.Impaired {
			status = "impaired"
		}
		if m.Retiring != "" {
			events = "<item><code>instance-retirement</code><description>" + html.EscapeString(m.Retiring) + "</description><notBefore>2030-01-15T00:00:00.000Z</notBefore></item>"
		}
		if m.state == running {
			fmt.Fprintf(&items, "<item><instanceId>%s</instanceId><systemStatus><status>%s</status></systemStatus><eventsSet>%s</eventsSet></item>", m.id, status, events)
		}
	}
	return "<instanceStatusSet>" + items.String() + "</instanceStatusSet>"
}

func (m *machine) ec2() string {
	state := cmp.Or(map[string]string{"create": "pending", "start": "pending", "stop": "stopping", "delete": "shutting-down"}[m.task],
		map[string]string{stopped: "stopped", deleted: "terminated"}[m.state], "running")
	var reason, cause, public, tags, volumes string
	if m.state == stopped || m.state == deleted {
		at := m.ended
		if m.state == deleted { // use the deletion time, even if it stopped earlier
			at = m.due
		}
		reason = "User initiated (" + at.UTC().Format(time.DateTime) + " GMT)"
		cause = cmp.Or(m.cause, "Client.UserInitiatedShutdown: User initiated shutdown")
	}
	if m.Public != "" {
		public = "<association><publicIp>" + m.Public + "</publicIp><ipOwnerId>123456789012</ipOwnerId></association>"
	}
	m.Tags["Name"] = cmp.Or(m.Tags["Name"], m.Name)
	for k, v := range m.Tags {
		tags += "<item><key>" + html.EscapeString(k) + "</key><value>" + html.EscapeString(v) + "</value></item>"
	}
	for _, id := range append([]string{"vol" + m.id[1:]}, m.Volumes...) {
		volumes += "<item><ebs><volumeId>" + id + "</volumeId><deleteOnTermination>true</deleteOnTermination></ebs></item>"
	}
	const stamp = "2006-01-02T15:04:05.000Z"
	return fmt.Sprintf(`<item><instanceId>%s</instanceId><instanceState><name>%s</name></instanceState><reason>%s</reason><stateReason><message>%s</message></stateReason>
<imageId>%s</imageId><instanceType>%s</instanceType><launchTime>%s</launchTime><placement><availabilityZone>%sa</availabilityZone></placement><tagSet>%s</tagSet>
<blockDeviceMapping>%s</blockDeviceMapping>
<networkInterfaceSet><item><privateIpAddress>%s</privateIpAddress>%s
<attachment><attachTime>%s</attachTime><deleteOnTermination>true</deleteOnTermination></attachment></item></networkInterfaceSet></item>`,
		m.id, state, reason, html.EscapeString(cause), html.EscapeString(m.image), html.EscapeString(m.Size), m.started.UTC().Format(stamp), region, tags, volumes, m.Address, public, m.created.UTC().Format(stamp))
}

// describeType knows every family but "unknown", and a few that have local disks.
func describeType(name string) (string, *ec2Fault) {
	family, _, _ := strings.Cut(name, ".")
	if family == "unknown" {
		return "", &ec2Fault{400, "InvalidInstanceType", "There is no such instance type."}
	}

	hasDisks := slices.Contains([]string{"i3", "i4i", "m5d", "m6gd", "g7e", "mac-m4"}, family)
	return fmt.Sprintf("<instanceTypeSet><item><instanceType>%s</instanceType><instanceStorageSupported>%t</instanceStorageSupported></item></instanceTypeSet>", html.EscapeString(name), hasDisks), nil
}
