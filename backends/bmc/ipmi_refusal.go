package bmc

import (
	"fmt"

	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/rmcp"
)

// refusal explains a failed login and reports whether a different cipher suite might work.
func (d *ipmi) refusal(told rmcp.Told, suite int, err error) (other bool, _ error) {
	if mixedUp(told) {
		return false, &reason{trouble: Rejected, why: "the BMC mixed up two login attempts", hint: "packets are delayed or duplicated: check the network", err: err}
	}
	if told.Status != types.RmcpStatusCodeNoErrors {
		if row, ok := refusals[told.Status]; ok {
			if row.other {
				return true, &reason{trouble: Unsupported, why: fmt.Sprintf("the BMC does not support cipher suite %d", suite), hint: "set bmc.cipher_suite to one that it supports", err: err}
			}
			return false, &reason{trouble: row.trouble, why: row.why, hint: row.hint, err: err}
		}
		return false, &reason{trouble: Rejected, why: "the BMC refused the login: " + sanitize.Line(told.Status.String()), err: err}
	}
	switch {
	case told.Weakened:
		return true, &reason{trouble: Unsupported, why: fmt.Sprintf("the BMC was asked for cipher suite %d but chose a different one", suite), hint: "set bmc.cipher_suite to one that it supports", err: err}
	case told.Stage == rmcp.Nothing:
		return false, d.silence(err)
	case told.Stage == rmcp.Capable && !told.V20:
		return false, errOldIPMI
	case told.Stage == rmcp.Capable && unheard(err): // the BMC ignores this suite
		return true, d.silence(err)
	case told.Stage == rmcp.Challenged: // the BMC's proof does not match our password
		return false, &reason{trouble: WrongPassword, why: "wrong BMC password", hint: "check the credential", err: err}
	case told.TwoKey && told.Stage >= rmcp.Proved && told.Stage < rmcp.Established:
		if d.second.Name != "" {
			return false, &reason{trouble: WrongPassword, why: "wrong BMC key (K_G)", hint: "check the credential in bmc.kg", err: err}
		}
		return false, &reason{trouble: WrongPassword, why: "the BMC requires a second key (K_G)", hint: "set bmc.kg to the credential that holds it", err: err}
	case d.second.Name != "" && told.Stage == rmcp.Acknowledged && !unheard(err):
		return false, &reason{trouble: WrongPassword, why: "the BMC does not use this second key (K_G)", hint: "remove bmc.kg, or check its credential", err: err}
	case !unheard(err):
		return false, &reason{trouble: Rejected, why: "the BMC's login response is not valid IPMI 2.0: " + lastWords(err), hint: "update its firmware, or use Redfish", err: err}
	}
	return false, &reason{trouble: Silent, why: d.address + " stopped answering during login", hint: "check the user name: some BMCs ignore unknown users", err: err}
}

// mixedUp reports whether the BMC rejected our proof even though its own proof matched our
// name and password. This happens when a late response causes a retransmission: the BMC
// either issues a second challenge while we answer the first, or has already opened the
// session. It does not mean that the password is wrong.
func mixedUp(told rmcp.Told) bool {
	switch told.Status {
	case types.RmcpStatusCodeInvalidSessionID, types.RmcpStatusCodeInactiveSessionID, types.RmcpStatusCodeUnauthorizedName,
		types.RmcpStatusCodeUnauthorizedGUID, types.RmcpStatusCodeInvalidIntegrityCheckValue:
		return told.Stage == rmcp.Proved
	}
	return false
}

var errPrivilege = &reason{trouble: WrongPassword, why: "the account cannot use this privilege level", hint: "set bmc.privilege to operator, or raise the account's level"}

// refusals explains the RMCP+ status codes (table 13-15). The "other" field marks those
// that a different cipher suite might avoid.
var refusals = map[types.RmcpStatusCode]struct {
	other     bool
	trouble   Trouble
	why, hint string
}{
	types.RmcpStatusCodeNoResToCreateSess:          {trouble: SessionsFull, why: "all BMC sessions are in use", hint: "close other consoles, or wait a minute for their sessions to expire"},
	types.RmcpStatusCodeNoResToCreateSessAtRole:    {trouble: SessionsFull, why: "all BMC sessions at this privilege level are in use", hint: "close other consoles, or wait a minute for their sessions to expire"},
	types.RmcpStatusCodeInvalidAuthAlg:             {other: true},
	types.RmcpStatusCodeInvalidIntegrityAlg:        {other: true},
	types.RmcpStatusCodeNoMatchingAuthPayload:      {other: true},
	types.RmcpStatusCodeNoMatchingIntegrityPayload: {other: true},
	types.RmcpStatusCodeInvalidConfidentAlg:        {other: true},
	types.RmcpStatusCodeNoCipherSuiteMatch:         {other: true},
	types.RmcpStatusCodeIllegalParameter:           {other: true},
	types.RmcpStatusCodeInvalidRole:                {trouble: WrongPassword, why: errPrivilege.why, hint: errPrivilege.hint},
	types.RmcpStatusCodeUnauthorizedRoleOfPriLevel: {trouble: WrongPassword, why: errPrivilege.why, hint: errPrivilege.hint},
	types.RmcpStatusCodeInvalidNameLength:          {trouble: WrongPassword, why: "the user name is too long for the BMC", hint: "check the credential"},
	types.RmcpStatusCodeUnauthorizedName:           {trouble: WrongPassword, why: "the BMC does not recognise the user name", hint: "check the credential"},
	types.RmcpStatusCodeUnauthorizedGUID:           {trouble: WrongPassword, why: "the BMC rejected the password", hint: "check the credential"},
	types.RmcpStatusCodeInvalidIntegrityCheckValue: {trouble: WrongPassword, why: "the BMC rejected the password", hint: "check the credential"},
}

// completion explains an error response. reading is true for a read-only command.
func completion(e *types.ResponseError, reading bool) error {
	code := e.CompletionCode()
	if row, ok := completions[code]; ok {
		r := row
		r.err = e
		return &r
	}
	if code == types.CodeUnspecifiedError && reading {
		return &reason{trouble: Booting, why: "the BMC returned \"unspecified error\"", hint: "common while a BMC is starting", err: e}
	}
	if code == 0 { // returned by the library for an unparsable response
		return &reason{trouble: Rejected, why: errNonsense.Error(), err: e}
	}
	return &reason{trouble: Rejected, why: fmt.Sprintf("the BMC returned error code %#02x", uint8(code)), err: e}
}

// completions explains the generic completion codes (table 5-2).
var completions = map[types.CompletionCode]reason{
	types.CodeNodeBusy:                            {trouble: Booting, why: "the BMC is busy"},
	types.CodeProcessTimeout:                      {trouble: Booting, why: "the BMC timed out"},
	types.CodeCannotProvideResponse:               {trouble: Booting, why: "the BMC is temporarily unavailable"},
	types.CodeCannotProvideResponseSDRRInUpdate:   {trouble: Booting, why: "the BMC is updating its sensor records"},
	types.CodeCannotProvideResponseFirmwareUpdate: {trouble: Booting, why: "the BMC is updating its firmware"},
	types.CodeCannotProvideResponseBMCInitialize:  {trouble: Booting, why: "the BMC is starting"},
	types.CodeInvalidCommand:                      {trouble: Unsupported, why: "this BMC does not support the command"},
	types.CodeInvalidCommandForLUN:                {trouble: Unsupported, why: "this BMC does not support the command"},
	types.CodeParameterNotSupported:               {trouble: Unsupported, why: "this BMC does not support the parameter"},
	types.CodeSubFnDisabled:                       {trouble: Unsupported, why: "this function is disabled on the BMC"},
	types.CodeReservationCanceled:                 {trouble: Rejected, why: "another tool is using the BMC at the same time", hint: "try again"},
	types.CodeRequestDataFieldInvalid:             {trouble: Rejected, why: "the BMC rejected this value"},
	types.CodeInsufficientPrivilege:               {trouble: WrongPassword, why: "the account lacks permission", hint: "set bmc.privilege, or use a more privileged account"},
	types.CodeNotSupported:                        {trouble: Rejected, why: "not possible in the host's current state"},
}
