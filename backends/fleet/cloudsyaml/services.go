package cloudsyaml

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack"
)

// The services that Ringside uses, and the settings that each can have under its own prefix.
var (
	serviceKinds = []string{"compute", "image", "network", "object-store"}
	serviceKeys  = []string{"region_name", "interface", "endpoint_type", "service_type", "service_name", "endpoint_override", "endpoint"}
)

func serviceKey(kind, key string) string { return strings.ReplaceAll(kind, "-", "_") + "_" + key }

// service says how a service is found.
type service struct {
	region, kind, name string
	interfaces         []gophercloud.Availability // in order of preference
	override           string                     // its URL, instead of the catalogue's
}

var versioned = regexp.MustCompile(`//[^/]+/(.*/)?v\d`)

func (l *Login) readServices(cloud settings) error {
	l.services = map[string]service{}
	for _, kind := range serviceKinds {
		own := func(key string) string { return cloud.text(serviceKey(kind, key)) }
		s := service{region: cmp.Or(own("region_name"), cloud.text("region_name")), kind: own("service_type"), name: own("service_name"),
			override: cloud.expand(cmp.Or(own("endpoint_override"), own("endpoint")))}
		if s.override != "" {
			if err := checkURL(serviceKey(kind, "endpoint_override"), s.override); err != nil {
				return err
			}
			if s.override = gophercloud.NormalizeURL(s.override); kind == "compute" && !versioned.MatchString(s.override) {
				s.override += "v2.1/"
			}
		}
		names := []any{"public"}
		for _, key := range []string{"interface", "endpoint_type", serviceKey(kind, "interface"), serviceKey(kind, "endpoint_type")} {
			if list := asList(cloud[key]); len(list) > 0 && list[0] != "" {
				names = list
			}
		}
		for _, name := range names {
			a := gophercloud.Availability(strings.TrimSuffix(fmt.Sprint(name), "URL"))
			if a != gophercloud.AvailabilityPublic && a != gophercloud.AvailabilityInternal && a != gophercloud.AvailabilityAdmin {
				return errors.New("interface must be public, internal or admin")
			}
			s.interfaces = append(s.interfaces, a)
		}
		l.services[kind] = s
	}
	return nil
}

// Region returns the region in which a service is looked up, or "" for any.
func (l *Login) Region(kind string) string { return l.services[kind].region }

// Authenticate logs in. Afterwards, the provider's EndpointLocator needs only the type of a
// service, and follows the cloud's settings for it.
func (l *Login) Authenticate(ctx context.Context, p *gophercloud.ProviderClient) error {
	if err := openstack.Authenticate(ctx, p, l.Auth); err != nil {
		return err
	}
	var ids struct{ Project, User struct{ ID string } }
	if token, ok := p.GetAuthResult().(interface{ ExtractInto(any) error }); ok {
		_ = token.ExtractInto(&ids) // only an override with placeholders needs them
	}
	catalogue := p.EndpointLocator
	p.EndpointLocator = func(o gophercloud.EndpointOpts) (address string, err error) {
		s := l.services[o.Type]
		if s.override != "" {
			return strings.NewReplacer("%(project_id)s", ids.Project.ID, "%(user_id)s", ids.User.ID).Replace(s.override), nil
		}
		if o.Region, o.Name = s.region, s.name; s.kind != "" {
			o.Type, o.Aliases = s.kind, nil
		}
		err = &gophercloud.ErrEndpointNotFound{}
		for i := 0; i < len(s.interfaces) && err != nil; i++ {
			o.Availability = s.interfaces[i]
			address, err = catalogue(o)
		}
		return address, err
	}
	return nil
}
