package cloud

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/ssocreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sso"
	"github.com/aws/aws-sdk-go-v2/service/ssooidc"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"

	"ringside/backends/base/bound"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/proc"
	"ringside/backends/base/secrets"
)

// keys logs in with the profile or one of its source profiles, in the AWS CLI's order.
func (p *profile) keys(ctx context.Context, s *config.SharedConfig) (k aws.Credentials, err error) {
	defer func() {
		secrets.Add(k.SecretAccessKey)
		secrets.Token(k.SessionToken)
	}()
	isSource, ambient := s != &p.SharedConfig, p.spec.AWS == "default"
	switch {
	case isSource && s.Credentials.HasKeys():
		return s.Credentials, nil
	case s.WebIdentityTokenFile != "":
		return p.webIdentity(ctx, s.WebIdentityTokenFile, s.RoleARN, s.RoleSessionName)
	case s.RoleARN != "" && s.MFASerial == "":
		return p.assumeRole(ctx, s)
	case s.RoleARN != "", s.LoginSession != "" && !s.Credentials.HasKeys(): // only the CLI can ask for a code, and it caches the session
		return p.run(ctx, "aws configure export-credentials", "aws", "configure", "export-credentials", "--format=process", "--profile="+s.Profile)
	case s.SSOAccountID != "" || s.SSORoleName != "":
		return p.singleSignOn(ctx, s)
	case s.Credentials.HasKeys() && (s.CredentialProcess == "" || strings.HasSuffix(s.Credentials.Source, p.credentialsFile)):
		return s.Credentials, nil
	case s.CredentialProcess != "" && runtime.GOOS == "windows":
		return p.run(ctx, "its credential_process", "cmd", "/C", s.CredentialProcess)
	case s.CredentialProcess != "":
		return p.run(ctx, "its credential_process", "sh", "-c", s.CredentialProcess)
	case isSource || p.spec.File != "": // this machine's own login may be for another account
		return k, p.bad("has no keys", "run: aws configure --profile "+s.Profile)
	case ambient && p.getenv("AWS_ACCESS_KEY_ID") != "":
		return p.fromVariables()
	case ambient && p.getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
		return p.webIdentity(ctx, p.getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), p.getenv("AWS_ROLE_ARN"), p.getenv("AWS_ROLE_SESSION_NAME"))
	case p.containerURL() != "":
		return p.fromContainer(ctx)
	}
	return p.fromInstance(ctx)
}

// retrieve asks one of the SDK's providers, and explains its failure.
func (p *profile) retrieve(ctx context.Context, from aws.CredentialsProvider, what, hint string) (aws.Credentials, error) {
	k, err := from.Retrieve(ctx)
	if refusal, ok := errors.AsType[smithy.APIError](err); ok {
		return k, p.bad("cannot "+what+": "+cmp.Or(refusal.ErrorMessage(), refusal.ErrorCode()), hint)
	}
	if _, network := errors.AsType[*url.Error](err); network || err != nil && ctx.Err() != nil {
		r := explain(err)
		return k, &reason{Trouble: r.Trouble, Why: "profile " + p.spec.AWS + " cannot " + what + ": " + r.Why, Hint: r.Hint}
	}
	if err != nil || !k.HasKeys() { // the error may quote a response
		return k, p.bad("cannot "+what, hint)
	}
	return k, nil
}

func (p *profile) sts(keys aws.CredentialsProvider) *sts.Client {
	o := sts.Options{Region: p.region, Credentials: keys, HTTPClient: p.http, BaseEndpoint: p.endpoint("sts")}
	o.EndpointOptions.UseFIPSEndpoint, o.EndpointOptions.UseDualStackEndpoint = p.variant("sts")
	return sts.New(o)
}

func (p *profile) assumeRole(ctx context.Context, s *config.SharedConfig) (source aws.Credentials, err error) {
	switch {
	case s.Source != nil:
		source, err = p.keys(ctx, s.Source)
	case s.CredentialSource == "Environment":
		source, err = p.fromVariables()
	case s.CredentialSource == "EcsContainer":
		source, err = p.fromContainer(ctx)
	case s.CredentialSource == "Ec2InstanceMetadata":
		source, err = p.fromInstance(ctx)
	default:
		err = p.bad("has a role_arn, but no source_profile or valid credential_source", "")
	}
	if err != nil {
		return aws.Credentials{}, err
	}
	secrets.Add(source.SecretAccessKey)
	secrets.Token(source.SessionToken)
	role := stscreds.NewAssumeRoleProvider(p.sts(credentials.StaticCredentialsProvider{Value: source}), s.RoleARN, func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName, o.Duration = s.RoleSessionName, cmp.Or(aws.ToDuration(s.RoleDurationSeconds), time.Hour)
		if s.ExternalID != "" {
			o.ExternalID = &s.ExternalID
		}
	})
	return p.retrieve(ctx, role, "assume the role "+s.RoleARN, "check the role's trust policy and the source's keys")
}

// identityToken implements stscreds.IdentityTokenRetriever.
type identityToken string

func (t identityToken) GetIdentityToken() ([]byte, error) { return []byte(t), nil }

// token reads a token that the platform keeps in a file.
func (p *profile) token(file string) (string, error) {
	text, err := bound.File(p.path(file), 64<<10)
	if err != nil {
		return "", p.bad("cannot read its token: "+err.Error(), "")
	}
	return secrets.Token(strings.TrimSpace(string(text))), nil
}

func (p *profile) webIdentity(ctx context.Context, file, role, session string) (aws.Credentials, error) {
	token, err := p.token(file)
	if err != nil {
		return aws.Credentials{}, err
	}
	from := stscreds.NewWebIdentityRoleProvider(p.sts(nil), role, identityToken(token), func(o *stscreds.WebIdentityRoleOptions) { o.RoleSessionName = session })
	return p.retrieve(ctx, from, "assume the role "+role, "check the role and the web identity token")
}

// singleSignOn uses the token that "aws sso login" has cached, and refreshes it if it can.
func (p *profile) singleSignOn(ctx context.Context, s *config.SharedConfig) (aws.Credentials, error) {
	name, region := s.SSOStartURL, s.SSORegion
	if s.SSOSession != nil {
		name, region = s.SSOSession.Name, s.SSOSession.SSORegion
	}
	if name == "" || region == "" || s.SSOAccountID == "" || s.SSORoleName == "" {
		return aws.Credentials{}, p.bad("lacks some of its sso_ settings", "run: aws configure sso --profile "+s.Profile)
	}
	cache, err := ssocreds.StandardCachedTokenFilepath(name)
	cache = p.path("~/.aws/sso/cache/" + filepath.Base(cache))
	if err = cmp.Or(err, ownfile.Check(cache)); err != nil {
		return aws.Credentials{}, p.bad("cannot sign on: "+err.Error(), "")
	}
	defer func() { // after a refresh, so that the new tokens are masked
		var t struct{ AccessToken, RefreshToken, ClientSecret string }
		if text, err := ownfile.Read(cache); err == nil && json.Unmarshal(text, &t) == nil {
			secrets.Token(t.AccessToken)
			secrets.Token(t.RefreshToken)
			secrets.Token(t.ClientSecret)
		}
	}()
	portal := sso.Options{Region: region, HTTPClient: p.http, BaseEndpoint: p.endpoint("sso")}
	portal.EndpointOptions.UseFIPSEndpoint, portal.EndpointOptions.UseDualStackEndpoint = p.variant("sso")
	oidc := ssooidc.Options{Region: region, HTTPClient: p.http, BaseEndpoint: p.endpoint("sso_oidc")}
	oidc.EndpointOptions.UseFIPSEndpoint, oidc.EndpointOptions.UseDualStackEndpoint = p.variant("sso_oidc")
	from := ssocreds.New(sso.New(portal), s.SSOAccountID, s.SSORoleName, s.SSOStartURL, func(o *ssocreds.Options) {
		if o.CachedTokenFilepath = cache; s.SSOSession != nil {
			o.SSOTokenProvider = ssocreds.NewSSOTokenProvider(ssooidc.New(oidc), cache)
		}
	})
	return p.retrieve(ctx, from, "sign on", "run: aws sso login --profile "+s.Profile)
}

func (p *profile) fromVariables() (aws.Credentials, error) {
	k := aws.Credentials{AccessKeyID: p.getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: p.getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: p.getenv("AWS_SESSION_TOKEN")}
	if !k.HasKeys() {
		return k, p.bad("has no keys", "set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	return k, nil
}

// nearbyHTTP returns a client for the services of this machine's platform, which no proxy can reach.
func nearbyHTTP() *http.Client {
	return &http.Client{
		Transport:     bound.NewTransport(&http.Transport{DialContext: (&net.Dialer{Timeout: time.Second}).DialContext, DisableKeepAlives: true}, bound.Rule{Most: 1 << 20}.Always),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// containerAgents are the addresses at which ECS and EKS provide keys.
var containerAgents = []string{"169.254.170.2", "169.254.170.23", "fd00:ec2::23"}

func (p *profile) containerURL() string {
	if path := p.getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); path != "" {
		return "http://" + containerAgents[0] + path
	}
	return p.getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")
}

func (p *profile) fromContainer(ctx context.Context) (k aws.Credentials, _ error) {
	u, err := url.Parse(p.containerURL())
	if err != nil || u.Host == "" {
		return k, p.bad("needs a container's role, but AWS_CONTAINER_CREDENTIALS_FULL_URI is not a URL", "")
	}
	if ip, _ := netip.ParseAddr(u.Hostname()); u.Scheme != "https" && !ip.IsLoopback() && u.Hostname() != "localhost" && !slices.Contains(containerAgents, u.Hostname()) {
		return k, p.bad("would get its keys from "+u.Host+" without encryption", "use https in AWS_CONTAINER_CREDENTIALS_FULL_URI")
	}
	token := secrets.Token(p.getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN"))
	if file := p.getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); file != "" {
		if token, err = p.token(file); err != nil {
			return k, err
		}
	}
	from := endpointcreds.New(u.String(), func(o *endpointcreds.Options) { o.HTTPClient, o.AuthorizationToken = nearbyHTTP(), token })
	return p.retrieve(ctx, from, "get the container's role", "")
}

func (p *profile) fromInstance(ctx context.Context) (aws.Credentials, error) {
	o := imds.Options{HTTPClient: nearbyHTTP(), Retryer: aws.NopRetryer{}, EndpointMode: p.EC2IMDSEndpointMode,
		Endpoint: cmp.Or(p.getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), p.EC2IMDSEndpoint)}
	if mode := p.getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"); mode != "" && o.EndpointMode.SetFromString(mode) != nil {
		return aws.Credentials{}, p.bad("has no keys", "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE must be IPv4 or IPv6")
	}
	if p.flag("AWS_EC2_METADATA_V1_DISABLED", aws.ToBool(p.EC2IMDSv1Disabled)) {
		o.EnableFallback = aws.FalseTernary
	}
	switch strings.ToLower(p.getenv("AWS_EC2_METADATA_DISABLED")) { // otherwise, the SDK reads the process's variable
	case "true":
		o.ClientEnableState = imds.ClientDisabled
	case "false":
		o.ClientEnableState = imds.ClientEnabled
	}
	k, err := ec2rolecreds.New(func(r *ec2rolecreds.Options) { r.Client = imds.New(o) }).Retrieve(ctx)
	if err != nil || !k.HasKeys() {
		return k, cmp.Or(ctx.Err(), p.bad("has no keys, and this machine provides no instance role", "run: aws configure --profile "+p.spec.AWS))
	}
	return k, nil
}

// run gets the keys from a program, which reads the same files as Ringside. Errors never quote
// its output.
func (p *profile) run(ctx context.Context, what string, argv ...string) (k aws.Credentials, _ error) {
	out := bound.NewOutput(64 << 10)
	cmd := proc.Command(ctx, argv[0], argv[1:]...)
	cmd.Stdout, cmd.Env = out, append(os.Environ(), "AWS_CONFIG_FILE="+p.configFile, "AWS_SHARED_CREDENTIALS_FILE="+p.credentialsFile)
	var said processcreds.CredentialProcessResponse
	switch err := proc.Run(cmd); {
	case ctx.Err() != nil:
		return k, ctx.Err()
	case argv[0] == "aws" && (errors.Is(err, exec.ErrNotFound) || cmd.ProcessState.ExitCode() == 2): // version 1 lacks the command
		return k, p.bad("needs version 2 of the AWS CLI", "install it, or add keys to the profile")
	case err != nil:
		return k, &reason{Trouble: BadLogin, Why: "the login has expired, or " + what + " failed", Hint: "log in to AWS again, or run the command by hand to see why"}
	case json.Unmarshal([]byte(out.String()), &said) != nil || said.AccessKeyID == "" || said.SecretAccessKey == "":
		return k, &reason{Trouble: BadLogin, Why: what + " did not print keys", Hint: "run it by hand to see why"}
	}
	return aws.Credentials{AccessKeyID: said.AccessKeyID, SecretAccessKey: said.SecretAccessKey, SessionToken: said.SessionToken,
		CanExpire: said.Expiration != nil, Expires: aws.ToTime(said.Expiration)}, nil
}
