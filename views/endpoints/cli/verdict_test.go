package cli

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"ringside/backends/endpoint"
	"ringside/views/endpoints"
)

func TestFindingsAreAlwaysAList(t *testing.T) {
	t.Parallel()
	for _, e := range []endpoints.Endpoint{{Err: errors.New("no answer")}, {Report: &endpoint.Report{}}} {
		if text, err := json.Marshal(endpointVerdictOf(e)); !strings.Contains(string(text), `"findings":[]`) {
			t.Errorf("%s, %v", text, err)
		}
	}
}
