package remains

import "testing"

func TestOnlyAReplacedRandomValueKeepsAContainer(t *testing.T) {
	for _, c := range []struct {
		before, after string
		want          bool
	}{
		{"pepper: 9f86d081884c7d659a2feaa0c55ad015", "pepper: 2c26b46b68ffc68ff99b453c1d304134", true},
		{`<Seed>qL7vX2mRk9TzWb4nYc1P</Seed>`, `<Seed></Seed>`, true},
		{"\xff\x01\x9a", "\xfe\x02\x9b", true},
		{"v=1\nid=9f86d081884c7d659a2feaa0", "v=2\nid=9f86d081884c7d659a2feaa0", false},
		{"# 2026-03-01T10-11-12.123456Z\nroot /opt/application-1.2.3/public;", "root /opt/application-1.3.0/public;", false},
	} {
		if got := losesGeneratedValue([]byte(c.before), []byte(c.after)); got != c.want {
			t.Errorf("%q to %q: got %t, want %t", c.before, c.after, got, c.want)
		}
	}
}
