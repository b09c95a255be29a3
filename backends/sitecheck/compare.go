package sitecheck

import (
	"cmp"
	"net/http"
)

// Compare says how a response is worse than an earlier one, or than that of another server, or returns "".
func Compare(before, after Response, policy Policy) string {
	if policy.isNewFault(before, after) {
		return after.String()
	}
	if !policy.comparesContent {
		return ""
	}

	mayBeLoginPage := after.Redirected && !before.Redirected
	trustedBalancer := before.Forwarded && before.IsPage() // it served its page with X-Forwarded-Proto
	switch {
	case trustedBalancer && after.loopsDespiteHeader:
		return ErrLoop.Error()
	case before.Status == http.StatusUnauthorized && after.IsPage() && !mayBeLoginPage:
		return "no longer asks for a password"
	case after.Stock && !before.Stock && after.Digest != before.Digest:
		return "serves the web server's default page"
	case before.HasStylesheet && after.stylesheetFault != "":
		return after.stylesheetFault
	}
	return cmp.Or(after.Certificate.describeLoss(before.Certificate), after.Content.describeLoss(before.Content))
}

// Baseline returns what two responses agree on. isSteady is false if they give nothing to compare with.
func Baseline(first, second Response) (agreed Response, isSteady bool) {
	// What differs between two requests, such as a date on the page, says nothing about a change.
	if first.Digest != second.Digest {
		second.Digest = ""
	}
	second.Content = second.Content.agreeWith(first.Content)
	first.Content = second.Content

	areAlike := Compare(first, second, Unchanged) == "" && Compare(second, first, Unchanged) == ""
	isLimited := first.IsRateLimited() || second.IsRateLimited()
	return second, areAlike && !isLimited && !second.IsBroken()
}

// DescribeMove says to which foreign name a site redirects that served a page, or returns "".
func DescribeMove(before, after Response) string {
	wasAlreadySo := after.movedTo == toHTTPS && before.Forwarded
	if !before.IsPage() || after.movedTo == "" || wasAlreadySo {
		return ""
	}
	return "now redirects to " + after.movedTo + ", which this host does not serve"
}
