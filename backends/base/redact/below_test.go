package redact

import (
	"strings"
	"testing"
)

func maskEntry(entry string) string {
	return strings.Join(LogLines(strings.Split(entry, "\n")), "\n")
}

func TestASecretBelowItsNameIsMasked(t *testing.T) {
	for _, entry := range []string{
		"{\n  \"name\": \"DB_PASSWORD\",\n  \"value\": \"madeup words\"\n}",
		"- name: API_TOKEN\n  value: madeup",
		"<name>password</name>\n<value>madeup</value>",
		"<password>\n  madeup\n</password>",
		"\"X-Api-Key\": [\n  \"madeup\",\n  \"madeup2\"\n],",
		"rawHeaders: [\n  'X-Auth-Token',\n  'madeup',\n  'Host',",
		"backup --password \\\n  madeup \\\n  --all",
		"Your initial password is:\nmadeup",
		"Please use the following password to proceed to installation:\n\n0a1b2c3d4e5f60718293a4b5c6d7e8f9madeup",
		"password: |\n  madeup words\n  more madeup",
		"api_keys:\n  - madeup\n  - madeup2",
		"STATEMENT:  ALTER ROLE app\n\tWITH LOGIN\n\tPASSWORD 'madeup';",
		"STATEMENT:  ALTER USER app\n\tWITH PASWORD 'madeup';",
		"STATEMENT:  ALTER USER app WITH PASSWORD\n\tmadeup;",
		"STATEMENT:  CREATE ROLE app\n\tLOGIN\n\tPASSWORD madeup\n\tVALID UNTIL madeup;",
		"STATEMENT:  INSERT INTO users (name, password)\n\tVALUES ('a', 'madeup'),\n\t('b', 'madeup');",
		"[SQL: INSERT INTO users (name, password) VALUES (?, ?)]\n[parameters: ('a', 'madeup')]",
		"MC4CAQAwBQYDK2VwBCIEIZqabcdef0123456789abcdefghijklmnopqrstuvwxy\nmadeup==",
	} {
		if got := maskEntry(entry); strings.Contains(got, "madeup") {
			t.Errorf("got %q, want no secret", got)
		}
	}
}

func TestOtherContinuationsStayReadable(t *testing.T) {
	for _, entry := range []string{
		"    raise InvalidToken\ncryptography.fernet.InvalidToken",
		"    if not token:\n       ^^^^^\n  File \"app.py\", line 3, in check",
		"auth:\n  user: bob\n  realm: shop",
		"- name: LOG_LEVEL\n  value: debug",
		"KeyError: 'password'\nGET /health 200",
		"invalid token:\n  expired",
		"STATEMENT:  INSERT INTO orders (state)\n\tVALUES ('paid');",
	} {
		if got := maskEntry(entry); got != entry {
			t.Errorf("got %q, want %q", got, entry)
		}
	}
}
