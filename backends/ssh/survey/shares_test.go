package survey

import (
	"slices"
	"testing"
)

func TestShares(t *testing.T) {
	got := shares([]string{
		"/dev/sda1 / ext4 rw 0 0",
		`nas:/export /srv/my\040uploads nfs4 rw 0 0`,
		"auto.home /home autofs rw 0 0",
		"nas:/home/mika /home/mika nfs4 rw 0 0",
		"//nas/docs /homework cifs ro 0 0",
		"nas:/v /var/lib/docker/volumes/v/_data nfs rw 0 0",
	})
	if want := []string{"/srv/my uploads", "/homework"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
