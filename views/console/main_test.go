package console

import (
	"os"
	"testing"

	"ringside/backends/lab/labtest"
)

func TestMain(m *testing.M) { os.Exit(labtest.RunPatiently(m)) }
