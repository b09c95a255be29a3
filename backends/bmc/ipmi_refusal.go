package bmc

import (
	"fmt"

	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/bmc/rmcp"
)

// refusal explains a failed login and reports whether a different cipher suite might work.
func (d *ipmi) refusal(told rmcp.Told, suite int, err error) (other bool, _ error) {
	if mixedUp(told) {
		return false, &reason{Trouble: bmcstate.Rejected, Why: "the BMC mixed up two login attempts", Hint: "packets are delayed or duplicated: check the network", Err: err}
	}
	if told.Status != types.RmcpStatusCodeNoErrors {
		if row, ok := refusals[told.Status]; ok {
			if row.other {
				return true, &reason{Trouble: bmcstate.Unsupported, Why: fmt.Sprintf("the BMC does not support cipher suite %d", suite), Hint: "set bmc.cipher_suite to a suite that the BMC supports", Err: err}
			}
			return false, &reason{Trouble: row.trouble, Why: row.why, Hint: row.hint, Err: err}
		}
		return false, &reason{Trouble: bmcstate.Rejected, Why: "the BMC refused the login: " + sanitize.Line(told.Status.String()), Err: err}
	}
	switch {
	case told.Weakened:
		return true, &reason{Trouble: bmcstate.Unsupported, Why: fmt.Sprintf("the BMC was asked for cipher suite %d but chose a different one", suite), Hint: "set bmc.cipher_suite to a suite that the BMC supports", Err: err}
	case told.Stage == rmcp.Nothing:
		return false, d.silence(err)
	case told.Stage == rmcp.Capable && !told.V20:
		return false, errOldIPMI
	case told.Stage == rmcp.Capable && unheard(err): // the BMC ignores this suite
		return true, d.silence(err)
	case told.Stage == rmcp.Challenged: // the BMC's proof does not match our password
		return false, &reason{Trouble: bmcstate.WrongPassword, Why: "wrong BMC password", Hint: "check the credential", Err: err}
	case told.TwoKey && told.Stage >= rmcp.Proved && told.Stage < rmcp.Established:
		if d.second.Name != "" {
			return false, &reason{Trouble: bmcstate.WrongPassword, Why: "wrong BMC key (K_G)", Hint: "check the credential in bmc.kg", Err: err}
		}
		return false, &reason{Trouble: bmcstate.WrongPassword, Why: "the BMC requires a second key (K_G)", Hint: "set bmc.kg to the credential that holds it", Err: err}
	case d.second.Name != "" && told.Stage == rmcp.Acknowledged && !unheard(err):
		return false, &reason{Trouble: bmcstate.WrongPassword, Why: "the BMC does not use this second key (K_G)", Hint: "remove bmc.kg, or check its credential", Err: err}
	case !unheard(err):
		return false, &reason{Trouble: bmcstate.Rejected, Why: "the BMC's login response is not valid IPMI 2.0: " + lastWords(err), Hint: "update its firmware, or use Redfish", Err: err}
	}
	return false, &reason{Trouble: bmcstate.Silent, Why: d.address + " stopped answering during login", Hint: "check the user name: some BMCs ignore unknown users", Err: err}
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

var errPrivilege = &reason{Trouble: bmcstate.WrongPassword, Why: "the account cannot use this privilege level", Hint: "set bmc.privilege to operator, or raise the account's level"}

// refusals explains the RMCP+ status codes (table 13-15). The "other" field marks those
// that a different cipher suite might avoid.
var refusals = map[types.RmcpStatusCode]struct {
	other     bool
	trouble   bmcstate.Trouble
	why, hint string
}{
	types.RmcpStatusCodeNoResToCreateSess:          {trouble: bmcstate.SessionsFull, why: "all BMC sessions are in use", hint: "close other consoles, or wait a minute for their sessions to expire"},
	types.RmcpStatusCodeNoResToCreateSessAtRole:    {trouble: bmcstate.SessionsFull, why: "all BMC sessions at this privilege level are in use", hint: "close other consoles, or wait a minute for their sessions to expire"},
	types.RmcpStatusCodeInvalidAuthAlg:             {other: true},
	types.RmcpStatusCodeInvalidIntegrityAlg:        {other: true},
	types.RmcpStatusCodeNoMatchingAuthPayload:      {other: true},
	types.RmcpStatusCodeNoMatchingIntegrityPayload: {other: true},
	types.RmcpStatusCodeInvalidConfidentAlg:        {other: true},
	types.RmcpStatusCodeNoCipherSuiteMatch:         {other: true},
	types.RmcpStatusCodeIllegalParameter:           {other: true},
	types.RmcpStatusCodeInvalidRole:                {trouble: bmcstate.WrongPassword, why: errPrivilege.Why, hint: errPrivilege.Hint},
	types.RmcpStatusCodeUnauthorizedRoleOfPriLevel: {trouble: bmcstate.WrongPassword, why: errPrivilege.Why, hint: errPrivilege.Hint},
	types.RmcpStatusCodeInvalidNameLength:          {trouble: bmcstate.WrongPassword, why: "the user name is too long for the BMC", hint: "check the credential"},
	types.RmcpStatusCodeUnauthorizedName:           {trouble: bmcstate.WrongPassword, why: "the BMC does not recognise the user name", hint: "check the credential"},
	types.RmcpStatusCodeUnauthorizedGUID:           {trouble: bmcstate.WrongPassword, why: "the BMC rejected the password", hint: "check the credential"},
	types.RmcpStatusCodeInvalidIntegrityCheckValue: {trouble: bmcstate.WrongPassword, why: "the BMC rejected the password", hint: "check the credential"},
}

// completion explains an error response. reading is true for a read-only command.
func completion(e *types.ResponseError, reading bool) error {
	code := e.CompletionCode()
	if row, ok := completions[code]; ok {
		r := row
		r.Err = e
		return &r
	}
	if code == types.CodeUnspecifiedError && reading {
		return &reason{Trouble: bmcstate.Booting, Why: "the BMC returned \"unspecified error\"", Hint: "common while a BMC is starting", Err: e}
	}
	if code == 0 { // returned by the library for an unparsable response
		return &reason{Trouble: bmcstate.Rejected, Why: errNonsense.Error(), Err: e}
	}
	return &reason{Trouble: bmcstate.Rejected, Why: fmt.Sprintf("the BMC returned error code %#02x", uint8(code)), Err: e}
}

// completions explains the generic completion codes (table 5-2).
var completions = map[types.CompletionCode]reason{
	types.CodeNodeBusy:                            {Trouble: bmcstate.Booting, Why: "the BMC is busy"},
	types.CodeProcessTimeout:                      {Trouble: bmcstate.Booting, Why: "the BMC timed out"},
	types.CodeCannotProvideResponse:               {Trouble: bmcstate.Booting, Why: "the BMC is temporarily unavailable"},
	types.CodeCannotProvideResponseSDRRInUpdate:   {Trouble: bmcstate.Booting, Why: "the BMC is updating its sensor records"},
	types.CodeCannotProvideResponseFirmwareUpdate: {Trouble: bmcstate.Booting, Why: "the BMC is updating its firmware"},
	types.CodeCannotProvideResponseBMCInitialize:  {Trouble: bmcstate.Booting, Why: "the BMC is starting"},
	types.CodeInvalidCommand:                      {Trouble: bmcstate.Unsupported, Why: "this BMC does not support the command"},
	types.CodeInvalidCommandForLUN:                {Trouble: bmcstate.Unsupported, Why: "this BMC does not support the command"},
	types.CodeParameterNotSupported:               {Trouble: bmcstate.Unsupported, Why: "this BMC does not support the parameter"},
	types.CodeSubFnDisabled:                       {Trouble: bmcstate.Unsupported, Why: "this function is disabled on the BMC"},
	types.CodeReservationCanceled:                 {Trouble: bmcstate.Rejected, Why: "another tool is using the BMC at the same time", Hint: "try again"},
	types.CodeRequestDataFieldInvalid:             {Trouble: bmcstate.Rejected, Why: "the BMC rejected this value"},
	types.CodeInsufficientPrivilege:               {Trouble: bmcstate.WrongPassword, Why: "the account lacks permission", Hint: "set bmc.privilege, or use a more privileged account"},
	types.CodeNotSupported:                        {Trouble: bmcstate.Rejected, Why: "not possible in the host's current state"},
}
