package redact

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"ringside/backends/base/secrets"
)

func TestFreeMasksWhatCanOnlyBeASecret(t *testing.T) {
	for _, form := range []string{
		"cannot reach postgres://app:%@db/app", "redis://:%@cache", "DB_PASSWORD=% is wrong", "--password=% -v", `{"api_token": "%"}`,
		"the wrong password: %", "Authorization: Bearer %", "password = %", "https://api.example/?token=%&page=2",
		"'/usr/bin/mysql -uroot -p%' returned 1", "redis-cli -h db -a % ping",
		`psql -c "CREATE USER ro WITH PASSWORD '%'"`, `psql -c 'alter role ro login password '\''%'\'''`,
		"CREATE USER 'ro'@'h' IDENTIFIED BY '%';", `ALTER USER ro IDENTIFIED WITH caching_sha2_password BY "%"`, "SET PASSWORD FOR ro = PASSWORD('%')",
	} {
		got := Free(strings.ReplaceAll(form, "%", "Hunter2x9"))
		if want := strings.ReplaceAll(form, "%", secrets.Masked); got != want || Free(got) != got {
			t.Errorf("got %s, then %s; want %s", got, Free(got), want)
		}
	}
}

func TestFreeLeavesSentencesAndNames(t *testing.T) {
	for _, text := range []string{
		"auth: exited with code 1", "token: expired", "password authentication failed", "basic authentication is off", "restart key-value-store-2",
		"no login: try ssh -p 2222", "mysql -p shop", "password_encryption = scram-sha-256",
		"docker://registry:5000/app@sha256:ab12", "ssh://a-long-name-of-a-user@host", "run init --role auth=worker", "DB_PASSWORD_FILE=/run/secrets/db",
		`psql -c "ALTER USER ro PASSWORD '$NEW'"`, "host key SHA256:Zm9vYmFyMTIzNDU2Nzg5MGFiY2RlZg", `grep password "/etc/app.conf"`,
	} {
		if got := Free(text); got != text {
			t.Errorf("got %s, want %s", got, text)
		}
	}
}

func TestFieldsChangesOnlyFreeText(t *testing.T) {
	type step struct {
		Name   string
		Output []string `redact:"text"`
	}
	secrets.Copied("orders_db7", "shop")
	secrets.Copied("shop-postgres", "shop-postgres-1")
	run := map[string]*step{"a": {"orders_db7", []string{"shop-postgres-1 refused orders_db7", "-----BEGIN PRIVATE KEY-----", strings.Repeat("Ab3", 20)}}}

	got, _ := json.Marshal(Fields(run))
	if want := `{"a":{"Name":"orders_db7","Output":["shop-postgres-1 refused ********","********","********"]}}`; secrets.Mask(string(got)) != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if strings.Contains(run["a"].Output[0], secrets.Masked) {
		t.Error("the value itself was changed")
	}
}

func TestAMaskEndsWithItsSecret(t *testing.T) {
	if got, _ := Shell("mysql -uroot -pHunter2x9; echo second"); got != "mysql -uroot -p********; echo second" {
		t.Errorf("got %s, want both commands", got)
	}
	if got := Value("CHAT_WEBHOOK_URL", "https://chat.example/hooks/x7gq2lmz90abcd", true); got != "https://chat.example/hooks/********" {
		t.Errorf("got %s, want only the hook's key masked", got)
	}
}

func TestCodeThatReadsASecretIsNoSecret(t *testing.T) {
	for text, want := range map[string]string{
		`SECRET_KEY = os.environ["SECRET_KEY"]`: "",
		`api_token = ENV.fetch('API_TOKEN')`:    "",
		`password = getenv("DB_PASSWORD")`:      "",
		`password = Hunter(`:                    "password = " + secrets.Masked,
		`password = os.environ[x9`:              "password = " + secrets.Masked,
	} {
		if want == "" {
			want = text
		}
		if Free(text) != want || Text(text) != want {
			t.Errorf("got %s and %s, want %s", Free(text), Text(text), want)
		}
	}
}

func TestSwiftsTokensAndEncodedSignaturesAreMasked(t *testing.T) {
	for text, want := range map[string]string{
		"curl AUTH_tk18c2837fe... 3000 tx424f74b54a1948c09f3c9-006b41246f": "curl AUTH_tk********... 3000 tx424f74b54a1948c09f3c9-006b41246f",
		"GET /v1/AUTH_shop/a%3Ftemp_url_sig%3Dda39a3ee5e%26x%3D1 HTTP/1.0": "GET /v1/AUTH_shop/a%3Ftemp_url_sig%3D********%26x%3D1 HTTP/1.0",
		"/a%253FX-Amz-Signature%253Dab%252Bcd%2526x":                       "/a%253FX-Amz-Signature%253D********%2526x",
		"/a?temp_url_sig=da39a3ee5e&x=1":                                   "/a?temp_url_sig=********&x=1",
		"GET /v1/AUTH_tkachenko/design%3Dblue 100%":                        "GET /v1/AUTH_tkachenko/design%3Dblue 100%",
	} {
		if Free(text) != want || Text(text) != want {
			t.Errorf("got %s and %s, want %s", Free(text), Text(text), want)
		}
	}
}

func TestEveryValueOfASecretHeaderIsMasked(t *testing.T) {
	for text, want := range map[string]string{
		`{"headers":{"X-Api-Key":["k9f8e7d6c5b4a39281"],"Accept":["*/*"]}}`: `{"headers":{"X-Api-Key":[********],"Accept":["*/*"]}}`,
		`{"Cookie":["theme=dark; session=abc123", "b=2"]}`:                  `{"Cookie":[********]}`,
		`"{\"X-Auth-Token\":[\"k9f8e7d6\"]}"`:                               `"{\"X-Auth-Token\":[********]}"`,
		`{'password': ['hunter2'], 'user': ['aoi']}`:                        `{'password': [********], 'user': ['aoi']}`,
		`Cookie: theme=dark; session=abc123 status=200`:                     `Cookie: ******** status=200`,
	} {
		if Free(text) != want || Text(text) != want {
			t.Errorf("got %s and %s, want %s", Free(text), Text(text), want)
		}
	}
}

func TestSecretsInTheLogsOfFrameworksAreMasked(t *testing.T) {
	const secret = "Zq81hunter2Zq81hunter2"
	for _, form := range []string{
		`map[Accept:[*/*] Cookie:[theme=dark; session=%s] User-Agent:[curl]]`,
		`Authorization: Token %s`,
		`'HTTP_AUTHORIZATION': 'Token %s'`,
		`'password1': ['%s']`,
		`user=bob&password2=%s`,
		`ImmutableMultiDict([('username', 'bob'), ('password', '%s')])`,
		`(b'x-api-key', b'%s')`,
		`rawHeaders: [ 'Host', 'shop', 'X-Api-Key', '%s' ]`,
		`{\x22password\x22:\x22%s\x22}`,
		`<password>%s</password>`,
		`COMMAND=/usr/bin/mysql -uroot -p%s shop`,
	} {
		line := fmt.Sprintf(form, secret)
		if got := Free(line) + "\n" + Text(line); strings.Contains(got, secret) {
			t.Errorf("got %s, want no secret", got)
		}
	}
	for _, line := range []string{`columns ['key', 'value']`, `<Key>photo.jpg</Key><Size>7</Size>`, `authorization: token expired`} {
		if Free(line) != line {
			t.Errorf("got %s, want %s", Free(line), line)
		}
	}
}

func TestStatusesAndCountsOfTokensAreNoSecrets(t *testing.T) {
	for _, line := range []string{
		"failed to fetch oauth token: 401 Unauthorized", "max_tokens=4096 model=small", `{"prompt_tokens":12,"total_tokens":340}`, "maxOutputTokens: 800",
	} {
		if Free(line) != line || Text(line) != line {
			t.Errorf("got %s and %s, want %s", Free(line), Text(line), line)
		}
	}
	for _, line := range []string{"token=401882", "token=401,882", "tokens=401", "api_tokens=401", "password=401", "pin=401", "max_tokens=401abc", "max_tokens=40188240188"} {
		if strings.Contains(Text(line), "401") {
			t.Errorf("got %s, want its value masked", Text(line))
		}
	}
}
