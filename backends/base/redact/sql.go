package redact

import (
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/secrets"
)

const (
	// roleAttributes and accountOptions are the keywords that can follow the name in CREATE ROLE.
	roleAttributes = `(?:un)?encrypted|(?:no)?(?:login|superuser|createdb|createrole|inherit|replication|bypassrls)`
	accountOptions = `with|password|` + roleAttributes

	// quotes includes those of a password that was pasted from a chat.
	quotes = "'`‘’“”„«»"
)

var (
	// rejectedStatement matches all that may be a password in SQL that PostgreSQL or psql quote after an
	// error. It may be mistyped in any way, and so may CREATE and ALTER.
	rejectedStatement = lazyregexp.New(`(?s)(?:(?:STATEMENT|LINE \d+): +(?i:[ac]\w+\s+(?:user|role|group))\s+\S+` +
		`|LINE \d+: (?:.*?(?i:\b(?:` + accountOptions + `)) +| *)(?i:pas+wo?\w*))` +
		`(?i:\s+(?:` + accountOptions + `)\b)*(.*)`)

	// excerpt matches psql's quotation of one line, which it may cut anywhere:
	//
	//	LINE 1: ...ter2' NOSUPERUSER INHERRIT;
	excerpt       = lazyregexp.New(`LINE \d+: +(.+)`)
	loneWord      = lazyregexp.New(`^\S{6,}$`)
	endOfRoleText = lazyregexp.New(`(?i)\s(?:` + roleAttributes + `|connection limit|valid until|in role)\b`)

	// rejectedToken matches the string or long word at which PostgreSQL gave up. The statement comes only
	// later, so any may be a password.
	rejectedToken = lazyregexp.New(`(at or near) "(["` + quotes + `].+|.{6,})"(?: at character|$)`)

	// unknownOption matches a password whose keyword or quote is missing, as well as a typo.
	unknownOption = lazyregexp.New(`unrecognized role option "(.+)"`)

	longKeyword = lazyregexp.New(`^(?i:` + accountOptions + `|select|insert|update|delete|create|values|returning|conflict|offset|having|exists|` +
		`column|constraint|primary|foreign|references|default|unique|distinct|between|database|identified|auto_increment|engine|unsigned|` +
		`timestamp|timestamptz|varchar|integer|bigint|boolean|serial|numeric|;)?$`)
)

// maskExcerpt masks the strings of an excerpt, since it may lack the keyword that would give a password away.
func maskExcerpt(text string) string {
	at := excerpt.FindStringSubmatchIndex(text)
	if at == nil {
		return text
	}
	head, sql, tail := text[:at[2]], text[at[2]:at[3]], text[at[3]:]

	lacksStart := strings.HasPrefix(sql, "...") || !strings.HasSuffix(head, "LINE 1: ")
	if loneWord.MatchString(sql) || (lacksStart && endOfRoleText.MatchString(sql)) {
		return head + secrets.Masked + tail
	}

	isQuote := func(r rune) bool { return strings.ContainsRune(quotes, r) }
	first := strings.IndexFunc(sql, isQuote)
	if first < 0 {
		return text
	}
	before := sql[:first]
	after := sql[len(strings.TrimRightFunc(sql, func(r rune) bool { return !isQuote(r) })):]
	if strings.HasPrefix(sql, "...") { // it may begin within a string
		before = "..."
	}
	if strings.HasSuffix(sql, "...") || strings.LastIndexFunc(sql, isQuote) == first {
		after = ""
	}
	return head + before + secrets.Masked + after + tail
}

// maskRejectedSQL keeps the number of lines.
func maskRejectedSQL(text string) string {
	if strings.Contains(text, "at or near ") {
		text = replaceGroups(rejectedToken, text, func(_, token string) bool { return !longKeyword.MatchString(token) })
	}
	if strings.Contains(text, " role option ") {
		text = replaceGroups(unknownOption, text, nil)
	}
	if !containsAny(text, "STATEMENT: ", "LINE ") {
		return text
	}

	text = maskExcerpt(text)
	at := rejectedStatement.FindStringSubmatchIndex(text)
	if at == nil {
		return text
	}
	lines := strings.Split(text[at[2]:], "\n")
	isExcerpt := strings.HasPrefix(text[at[0]:], "LINE ") // it has only one line
	for i, line := range lines {
		if isExcerpt && i > 0 {
			break
		}
		if !longKeyword.MatchString(strings.TrimSpace(line)) {
			lines[i] = line[:indentOf(line)] + secrets.Masked
		}
	}
	return text[:at[2]] + strings.Join(lines, "\n")
}

var (
	// insertion matches SQL up to its values, and has the table and the columns as its group.
	insertion  = lazyregexp.New(`(?is)\b(?:insert|replace)\s+(?:\w+\s+){0,2}into\s+(.*?)\bvalues\b`)
	identifier = lazyregexp.New(`\w+`)
	sqlLiteral = lazyregexp.New(`'(?:[^']|'')*(?:'|$)`)
)

// maskInsert masks all strings of an INSERT that names a secret or no column, since its values stand apart from their columns.
func maskInsert(text string) string {
	if !strings.Contains(text, "'") || !containsAny(text, "into", "INTO", "Into") {
		return text
	}
	at := insertion.FindStringSubmatchIndex(text)
	if at == nil {
		return text
	}
	target := text[at[2]:at[3]]
	if namesColumns := strings.Contains(target, "("); namesColumns && !slices.ContainsFunc(identifier.FindAllString(target, -1), secretName) {
		return text
	}
	return text[:at[1]] + maskLiterals(text[at[1]:])
}

// maskRowValues masks the values that PostgreSQL prints without their columns, except numbers and nulls.
func maskRowValues(line string) string {
	if head, values, isList := strings.Cut(line, "arameters: $1 = "); isList {
		return head + "arameters: $1 = " + maskLiterals(values)
	}

	const rowBegins = "Failing row contains ("
	head, row, isRow := strings.Cut(line, rowBegins)
	if !isRow {
		return line
	}
	tail := ""
	if end := strings.LastIndex(row, ")."); end >= 0 {
		row, tail = row[:end], row[end:]
	}
	values := strings.Split(row, ", ")
	for i, value := range values {
		if !plainRowValue.MatchString(value) {
			values[i] = secrets.Masked
		}
	}
	return head + rowBegins + strings.Join(values, ", ") + tail
}

// plainRowValue matches a null, a boolean, a small number or a time.
var plainRowValue = lazyregexp.New(`^(?:null|[tf]|-?\d{1,5}(?:\.\d+)?|\d{4}-\d\d-\d\d[\d :.+-]*)$`)

func maskLiterals(sql string) string {
	return sqlLiteral.ReplaceAllStringFunc(sql, func(literal string) string {
		return "'" + secrets.Masked + strings.Repeat("\n"+secrets.Masked, strings.Count(literal, "\n")) + "'"
	})
}
