package data

import (
	"strings"
	"testing"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestFindDatabases(t *testing.T) {
	for variables, want := range map[string]string{
		"DATABASE_URL=postgres://shop:p@ss/w@pg.example:5432/orders?ssl=1":    "DATABASE_URL pg.example/orders",
		"URL=jdbc:mysql://My.example:3307/blog?password=p@ss":                 "URL my.example:3307/blog",
		"MONGO=mongodb+srv://u:p@a.example,b.example/app":                     "MONGO a.example/app",
		"DB_HOST=pg.example\nDB_DATABASE=shop\nDB_PORT=5432":                  "DB_HOST pg.example/shop",
		"WORDPRESS_DB_HOST=my.example:3306\nWORDPRESS_DB_NAME=wp":             "WORDPRESS_DB_HOST my.example/wp",
		"PGHOST=10.0.0.9\nPGDATABASE=shop":                                    "PGHOST 10.0.0.9/shop",
		"database__connection__host=m.example\ndatabase__connection__port=9":  "database__connection__host m.example:9",
		"DSN=shop:secret@tcp(my.example:3306)/shop?tls=true":                  "DSN my.example/shop",
		"ConnectionStrings__Main=Server=ms.example;Database=shop;Password=p;": "ConnectionStrings__Main ms.example/shop",

		"DATABASE_URL=postgres://shop:p@db/orders\nREDIS_HOST=db":            "",
		"SMTP_HOST=mail.example\nURL=https://shop.example\nPGHOST=/run/pg":   "",
		"MYSQL_ROOT_HOST=10.0.0.1\nDATABASE_URL=sqlite:///storage/site.db":   "",
		"DATABASE_URL=postgres://shop:1234@/orders?host=/var/run/postgresql": "",
	} {
		var got []string
		for _, db := range FindDatabases(strings.Split(variables, "\n"), []string{"db"}) {
			got = append(got, db.Variable, db.String())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q: got %q, want %q", variables, got, want)
		}
	}
}

func TestAnUnreadFileIsNoEmptyOne(t *testing.T) {
	silent := docker.New(fleet.Engine{Name: "silent", Address: "unix:///nowhere/docker.sock"})
	defer silent.Close()

	files := SmallFiles{Engine: silent, Container: "web"}
	if text := files.Read(t.Context(), "/run/secrets/url"); text != "" || files.Err == nil {
		t.Errorf("got %q and %v, want an error", text, files.Err)
	}
}
