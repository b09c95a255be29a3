// Package databases is the one table of the servers that keep data for others.
package databases

import (
	"path"
	"slices"
	"strings"

	"ringside/backends/base/imagename"
	"ringside/backends/base/lazyregexp"
)

// A Product is one kind of server. The zero Product stands for none.
type Product struct {
	Name     string
	Family   string   // the product whose files and tools it shares; "" if Ringside knows neither
	Programs []string // they allow no second process on their files
	IsSQL    bool

	Official string   // the image that runs the server if its command has only options
	Variants []string // other images whose tag is the server's version
	Bundles  []string // images whose tag may be something else

	VersionVariable string
	Major           *lazyregexp.Regexp // finds the version of the data's format in that variable or a tag
}

var twoNumbers = lazyregexp.New(`^(?:\d:)?(\d+\.\d+)`)

// Products lists all that are known.
var Products = []Product{
	{
		Name:            "PostgreSQL",
		Family:          "PostgreSQL",
		Programs:        []string{"postgres", "postmaster"},
		IsSQL:           true,
		Official:        "postgres",
		Variants:        []string{"postgresql", "postgis", "pgvector"},
		Bundles:         []string{"pgvecto-rs", "pgautoupgrade", "timescaledb", "timescaledb-ha"},
		VersionVariable: "PG_MAJOR",
		Major:           lazyregexp.New(`(?:^|pg)([1-9]\d)\b`),
	},
	{
		Name:            "MariaDB",
		Family:          "MySQL",
		Programs:        []string{"mariadbd", "mariadbd-safe"},
		IsSQL:           true,
		Official:        "mariadb",
		VersionVariable: "MARIADB_VERSION",
		Major:           twoNumbers,
	},
	{
		Name:            "MySQL",
		Family:          "MySQL",
		Programs:        []string{"mysqld", "mysqld_safe"},
		IsSQL:           true,
		Official:        "mysql",
		Bundles:         []string{"mysql-server", "percona", "percona-server"},
		VersionVariable: "MYSQL_VERSION",
		Major:           twoNumbers,
	},
	{
		Name:            "MongoDB",
		Family:          "MongoDB",
		Programs:        []string{"mongod"},
		Official:        "mongo",
		Bundles:         []string{"mongodb"},
		VersionVariable: "MONGO_VERSION",
		Major:           twoNumbers,
	},
	{Name: "Redis", Family: "Redis", Programs: []string{"redis-server"}, Official: "redis", Bundles: []string{"redismod", "redis-stack-server"}},
	{Name: "Valkey", Family: "Redis", Programs: []string{"valkey-server"}, Official: "valkey"},
	{Name: "Memcached", Official: "memcached"},
	{Name: "RabbitMQ", Official: "rabbitmq"},
	{Name: "Elasticsearch", Official: "elasticsearch"},
	{Name: "OpenSearch", Official: "opensearch"},
	{Name: "ClickHouse", Official: "clickhouse", Variants: []string{"clickhouse-server"}},
	{Name: "SQL Server", Official: "azure-sql-edge"},
}

func find(test func(Product) bool) Product {
	if i := slices.IndexFunc(Products, test); i >= 0 {
		return Products[i]
	}
	return Product{}
}

// ByProgram returns the product whose server has that name or path.
func ByProgram(program string) Product {
	program = path.Base(program)
	return find(func(p Product) bool { return slices.Contains(p.Programs, program) })
}

// ByOfficialImage returns the product whose own image that is.
func ByOfficialImage(ref string) Product {
	name := imagename.Parse(ref).Base()
	return find(func(p Product) bool { return p.Official == name })
}

// IsImage reports whether an image is that of any product.
func IsImage(ref string) bool {
	name := imagename.Parse(ref).Base()
	return slices.ContainsFunc(Products, func(p Product) bool { return p.isTaggedByVersion(name) || slices.Contains(p.Bundles, name) })
}

// MajorVersion returns words such as "PostgreSQL 16", or "". The image's variables count before its tag.
func MajorVersion(ref string, env []string) string {
	image := imagename.Parse(ref)
	name := image.Base()
	tag := image.Tag
	for _, p := range Products {
		if p.Major == nil {
			continue
		}

		version := ""
		if p.isTaggedByVersion(name) {
			version = tag
		}
		for _, variable := range env {
			if value, ok := strings.CutPrefix(variable, p.VersionVariable+"="); ok {
				version = value
			}
		}

		if m := p.Major.FindStringSubmatch(version); m != nil {
			return p.Name + " " + m[1]
		}
	}
	return ""
}

func (p Product) isTaggedByVersion(image string) bool {
	return image == p.Official || slices.Contains(p.Variants, image)
}
