package sitecheck

import (
	"cmp"
	"context"
	"html"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// stylesheet is one that a page names on its own host.
type stylesheet struct {
	site Site
	url  *url.URL
}

var (
	inertMarkup = lazyregexp.New(`(?is)<!--.*?-->|<script\b.*?</script|<template\b.*?</template`)
	linkTag     = lazyregexp.New(`(?i)<(link|base)\s[^>]*>`)
	attribute   = lazyregexp.New(`([\w-]+)\s*=\s*("[^"]*"|'[^']*'|[^\s>]+)`)
)

// findStylesheet returns the first that a browser would fetch from the page's own host, or nil.
func findStylesheet(body []byte, page *url.URL) *url.URL {
	base := page
	for _, tag := range linkTag.FindAllStringSubmatch(inertMarkup.ReplaceAllString(string(body), ""), -1) {
		values := map[string]string{}
		for _, pair := range attribute.FindAllStringSubmatch(tag[0], -1) {
			values[strings.ToLower(pair[1])] = strings.TrimSpace(html.UnescapeString(strings.Trim(pair[2], `"'`)))
		}
		to, err := base.Parse(values["href"])
		if err != nil || values["href"] == "" {
			continue
		}

		relations := strings.Fields(strings.ToLower(values["rel"]))
		isStylesheet := slices.Contains(relations, "stylesheet") && !slices.Contains(relations, "alternate")
		switch {
		case strings.EqualFold(tag[1], "base"):
			base = to
		case isStylesheet && strings.EqualFold(to.Host, page.Host):
			return to
		}
	}
	return nil
}

// CheckStylesheet requests the first stylesheet that a page names on its own host, and returns the page's
// response with the result. One that redirects, or meets a rate limit, is not judged.
func (m Machine) CheckStylesheet(ctx context.Context, page Response) Response {
	if page.stylesheet.url == nil {
		return page
	}

	sheet := m.getWithRetry(ctx, page.stylesheet.site, page.stylesheet.url, "")
	page.IsStylesheetDenied = sheet.IsDenial()
	switch {
	case sheet.IsRateLimited(), sheet.Status/100 == 3:
	case sheet.Status != http.StatusOK:
		page.stylesheetFault = "has a stylesheet that " + sheet.String()
	case sheet.Content.Type != "text/css":
		page.stylesheetFault = "serves its stylesheet as " + cmp.Or(sheet.Content.Type, "an unknown type") + ", which browsers reject"
	default:
		page.HasStylesheet = true
	}
	return page
}
