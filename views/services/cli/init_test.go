package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/actions/services/propose"
	"ringside/backends/docker/compose"
)

func writeCompose(t *testing.T, services string) string {
	file := filepath.Join(t.TempDir(), "compose.yaml")
	if err := os.WriteFile(file, []byte("name: shop\nservices: "+services), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestOnlyAPartialFileIsForMerging(t *testing.T) {
	read := compose.Outline{Parts: []compose.Part{{Name: "web"}, {Name: "db"}}}
	for services, want := range map[string]string{
		"{web: {build: ., env_file: absent}, db: {image: b}, nginx: {image: c}}": "instead",
		"{web: {image: a}, db: {restart: always}}":                               "to merge it",
		"{web: {image: a}}": "to merge it",
	} {
		if got := new(InitFlags).adviseFile(t.Context(), writeCompose(t, services), read); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", services, got, want)
		}
	}
}

func TestInPlaceTheHomeIsNoRelativeDirectory(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	outline, err := compose.ReadOutline(t.Context(), writeCompose(t, `{web: {image: a, volumes: ["~/Pictures:/p", "./storage:/s"]}}`), nil)
	if err != nil {
		t.Fatal(err)
	}

	app := propose.App{InPlace: true}
	err = app.ChooseData(t.Context(), outline.Parts, nil, nil)
	if err != nil || len(app.Data) != 1 || filepath.Base(app.Data[0]) != "storage" {
		t.Errorf("got %q and %v, want only storage", app.Data, err)
	}
}
