package actions

import (
	"encoding/json"
	"strings"
)

// storedArgNames maps the names under which 0.9 stored arguments in requests to today's. Its keys are
// the IDs of actions, or their first parts.
var storedArgNames = map[string]map[string]string{
	"build":              {"tag": "image-tag"},
	"container.pull":     {"ref": "image"},
	"container.recreate": {"watch": "verify"},
	"hosts.reboot":       {"stop-after": "max-failures"},
	"image.pull":         {"ref": "image"},
	"install":            {"release": "erase"},
	"power":              {"stop-after": "max-failures"},
	"sandbox.extend":     {"by": "for"},
	"sandbox.up":         {"wait": "wait-healthy"},
	"swift.probe":        {"policy": "storage-policy"},
	"sync.run":           {"tag": "image-tag"},
}

// UnmarshalJSON gives the arguments of a stored order today's names.
func (o *Order) UnmarshalJSON(data []byte) error {
	type plain Order
	if err := json.Unmarshal(data, (*plain)(o)); err != nil {
		return err
	}

	noun, _, _ := strings.Cut(o.Action, ".")
	for _, key := range []string{noun, o.Action} {
		for stored, name := range storedArgNames[key] {
			if value, isGiven := o.Args[stored]; isGiven {
				o.Args[name] = value
				delete(o.Args, stored)
			}
		}
	}
	return nil
}
