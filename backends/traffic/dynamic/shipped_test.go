package dynamic

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func readFiles(t *testing.T, text string) (Object, error) {
	t.Helper()
	dir := t.TempDir()
	for name, content := range map[string]string{"d.yaml": text, "users": "# team\r\n\r\na:$apr1$one\r\n", "plain": "hunter2\n", "pem": "-----BEGIN X-----\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return ReadLocal(filepath.Join(dir, "d.yaml"))
}

func TestReadLocal(t *testing.T) {
	auth := func(settings string) string { return "http: {middlewares: {m: {basicAuth: {" + settings + "}}}}" }
	for text, want := range map[string]string{
		auth(`usersFile: users, users: ["b:two"]`): `{"users":["a:$apr1$one","b:two"]}`,
		auth(`usersFile: /etc/users`):              `{"usersFile":"/etc/users"}`,
		auth(`usersFile: none`):                    "cannot read none: no such file",
		auth(`usersFile: plain`):                   "line 1 of plain is not USER:HASH",
		auth(`users: ['{{ env "A" }}']`):           "templates are not supported",
		"\ufeff# nothing yet\n":                    "{} <nil>",
		"middlewares: {}":                          "middlewares go under http:",
		"http:\n  a: [hunter2\n  b: c":             "is not valid YAML",
		"http: {}\n---\ntls: {}":                   "only the first",

		"tls: {certificates: [{certFile: pem, keyFile: pem}]}":                      "cannot be used with its keyFile",
		"tls: {certificates: [{certFile: plain, keyFile: pem}]}":                    "plain is not in PEM format",
		"tls: {options: {o: {clientAuth: {caFiles: [pem]}}}}":                       `["-----BEGIN X-----\n"]`,
		"http: {middlewares: {key: {headers: {customRequestHeaders: {Key: pem}}}}}": `{"Key":"pem"}`,
	} {
		data, err := readFiles(t, text)
		if got := fmt.Sprint(encode(data, ""), " ", err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s:\ngot  %s\nwant %s, and no password", text, got, want)
		}
	}
}

func TestShipping(t *testing.T) {
	s := newServer(t)
	ship := func(text string) Shipment {
		t.Helper()
		local, err := readFiles(t, text)
		if err != nil {
			t.Fatal(err)
		}
		shipment, err := shop.Ship(s.dir, local)
		if err != nil {
			t.Fatal(err)
		}
		s.dir[shop.ShippedFile()] = shipment.Text
		return shipment
	}

	const guarded = "http: {middlewares: {all: {chain: {middlewares: [login]}}, login: {basicAuth: {usersFile: users}}, zip: {compress: {minResponseBodyBytes: 10000000}}}}"
	first := ship(guarded)
	s.deploy(fleet.Routing{Middlewares: []string{"all"}})
	if second := ship(guarded); second.Text != first.Text || second.Edited != nil {
		t.Errorf("the same file gives\n%s\nwith the edits %v, want\n%s", second.Text, second.Edited, first.Text)
	}
	if s.dir.FindGuards("all") == (Guards{}) || s.dir.FindGuards("zip") != (Guards{}) {
		t.Error("want the chain with a password to be a guard, and compression to be none")
	}

	s.edit(shop.ShippedFile(), "$one", "$two")
	if got, want := ship(guarded).Edited, []string{"http.middlewares.login.basicAuth.users"}; !slices.Equal(got, want) {
		t.Errorf("after an edit, got %v, want %v", got, want)
	}

	s.dir["/r/blog.shipped.yaml"] = "http: {middlewares: {zip: {compress: {}}}}"
	if got := shop.FindClashes(s.dir, first); len(got) != 1 || !strings.HasPrefix(got[0], "zip ") {
		t.Errorf("got the clashes %v, want one for zip", got)
	}
	if got := shop.FindUndefined(s.dir, nil, []string{"zip", "login", "x@docker"}); !slices.Equal(got, []string{"login"}) {
		t.Errorf("got %v as undefined, want login, which only the server has", got)
	}

	if text := ship("").Text; !strings.Contains(text, "basicAuth") || strings.Contains(text, "compress") {
		t.Errorf("while the site uses its password, got\n%s\nwant only that and its chain", text)
	}
	s.deploy(fleet.Routing{})
	if text := ship("").Text; text != "" {
		t.Errorf("once nothing is used, got\n%s", text)
	}
}

func TestHashesStayOutOfTheShippedFile(t *testing.T) {
	local, err := readFiles(t, "http: {middlewares: {login: {basicAuth: {usersFile: users}}}}")
	if err != nil {
		t.Fatal(err)
	}
	site := shop
	site.Mount = "/routes"
	ship := func(site Site, dir Directory) (Shipment, Directory) {
		t.Helper()
		shipment, err := site.Ship(dir, local)
		if err != nil {
			t.Fatal(err)
		}
		return shipment, dir.With(shipment.UsersFiles).With(Directory{site.ShippedFile(): shipment.Text})
	}

	inline, dir := ship(shop, Directory{})
	first, dir := ship(site, dir)
	trial, _ := site.Trial(first)
	if strings.Contains(first.Text+trial, "$apr1") || first.Edited != nil || len(first.UsersFiles) != 1 {
		t.Fatalf("got %+v and the trial %s, want the hashes in one file of their own, and no edit", first, trial)
	}
	if got := site.FindUndefined(dir, local, []string{"other"}); got == nil {
		t.Error("a file of users hides an undefined middleware")
	}
	for _, text := range []string{inline.Text, first.Text} {
		if got := site.FindClashes(dir.With(Directory{"/r/blog.shipped.yaml": text}), first); got != nil {
			t.Errorf("got the clashes %v with a site that has the same login", got)
		}
	}

	for name := range first.UsersFiles {
		if again, _ := ship(site, dir.With(Directory{name: "b:$apr1$two\n"})); !slices.Equal(again.Edited, []string{"http.middlewares.login.basicAuth.users"}) {
			t.Errorf("after an edit of its users, got the edits %v", again.Edited)
		}
		delete(dir, name)
		if again, _ := ship(site, dir); again.Edited != nil || again.UsersFiles[name] == "" {
			t.Errorf("after the loss of its users, got %+v, want them shipped again", again)
		}
	}
}
