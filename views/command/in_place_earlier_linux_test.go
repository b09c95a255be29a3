package command

import (
	"fmt"
	"strings"
	"testing"
)

// commitEdition gives the image, a mounted file and a variable the same number, and returns the commit.
func (b bareServers) commitEdition(n int) string {
	b.Helper()
	return strings.TrimSpace(b.shell(fmt.Sprintf(`echo -n 'image %d, ' >built; echo -n 'file %[1]d, ' >sent/file; echo EDITION=%[1]d >.env
git add -f built sent Dockerfile compose.yaml; git -c user.name=dev -c user.email=dev@shop.example commit -qm 'Edition %[1]d'; git rev-parse --short=7 HEAD`, n)))
}

func (b bareServers) expectEdition(n int) {
	b.Helper()
	want := fmt.Sprintf("image %d, file %[1]d, variable %[1]d", n)
	if got := b.shell("curl -ksS https://shop.example/{built,sent/file,variable}"); got != want {
		b.Fatalf("users get %q, want %q", got, want)
	}
}

func TestRealSiteInPlaceDeploysAnEarlierRelease(t *testing.T) {
	needsAllTests(t)
	t.Parallel()
	b := startBareServers(t, 1)
	b.addCompose()
	b.shell(`git init -q; echo '*' >.git/info/exclude; mkdir sent; cat >compose.yaml <<'END'
services:
  web:
    build: .
    command: sh -c 'echo -n variable ${EDITION} >/www/variable; exec httpd -f -p 3000 -h /www'
    stop_signal: SIGKILL
    restart: always
    ports: ["3000:3000"]
    volumes: ["./sent:/www/sent:ro"]
END
printf '%s\n' 'FROM busybox' 'COPY built /www/' 'COPY built /www/index.html' >Dockerfile`)
	first := b.commitEdition(1)
	b.initShape("--strategy in-place")
	b.shell(deployInPlace)
	second := b.commitEdition(2)
	b.shell(deployInPlace)
	secondRun := strings.TrimSpace(b.shell(`ringside services history shop -o json | grep -om1 '"run": *"[^"]*' | head -n 1 | cut -d'"' -f4`))
	b.commitEdition(3)
	b.shell(deployInPlace)
	b.shell("ringside deploy shop @live --swap --yes --accept none")

	const describeCheckout = "git rev-parse HEAD; git status --short; cat built sent/file .env"
	b.shell("echo unfinished | tee built sent/file >>compose.yaml")
	checkout := b.shell(describeCheckout)

	deployFirst := "ringside deploy shop " + first + " --swap --yes --accept none"
	b.expect(deployFirst, "drops 2 live commits")
	b.expectEdition(1)
	b.expect(deployFirst, "nothing to do")
	b.shell("ringside rollback shop --yes")
	b.expectEdition(3)

	b.expect("ringside deploy shop "+secondRun+" --yes --accept none", "Still live")
	b.expectEdition(3)
	b.shell("ringside swap shop --yes")
	b.expectEdition(2)
	if got := b.shell(describeCheckout); got != checkout {
		t.Errorf("the checkout is now\n%s\nwant\n%s", got, checkout)
	}

	// Without its image, only a new build brings the release back.
	b.shell("ringside rollback shop --yes")
	b.onServer(`for image in $(docker images --format '{{.Repository}}:{{.Tag}}' 'localhost/ringside/shop/*'); do
	docker run --rm $image grep -q 'image 2' /www/built && docker rmi $image
done; true`)
	b.expect("! ringside deploy shop "+secondRun+" --swap --yes", "git checkout "+second)
	b.expectEdition(3)
	b.shell("git checkout -qf " + second + "; echo EDITION=2 >.env; ringside deploy shop --swap --yes --accept differs/older-commit")
	b.expectEdition(2)
}
