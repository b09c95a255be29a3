package cli

import (
	"encoding/json"

	"ringside/backends/fleet/advice"
)

// adviceList is the advice of a row. Without any it is an empty list, since null means unknown.
type adviceList []*advice.Advice

func (l adviceList) MarshalJSON() ([]byte, error) { return json.Marshal(advice.List(l...)) }
