# Counts the requests in access logs. It only reads, and prints no path and no address.
# Arguments, for each log: its file, then the inode and size before the run, then those from which to count.
# For each, it prints its inode, its size and the fields of Requests; or "missing", or "denied".
# With "latest" for the first inode, it reads the end of the log, and adds CHECKSUM:TOTAL:FAILED for each page.
export LC_ALL=C
most=1000000

# marked FILE INODE SIZE finds the file that a mark is in. It may have been renamed, or copied and emptied.
marked() {
	for old in "$1" "$1".[01] "$1"-*[0-9]; do
		[ "$(stat -Lc %i "$old")" = "$2" ] && [ "$(stat -Lc %s "$old")" -ge "$3" ] && return
	done
	old=$1.1
	[ "$(stat -Lc %s "$old")" -ge "$3" ]
}

# between FILE FROM TO prints the end of a range of bytes.
between() {
	from=$(($3 - $2 > most ? $3 - most : $2))
	tail -c "+$((from + 1))" "$1" | head -c "$(($3 - from))"
}

# A page has worked if it still has credit: a good answer gives that, and each failure uses some up.
# The earlier share is that of the last minute, or of 30 requests.
# Any status from 400 on is a failure. Those that crawlers and rate limits cause too are counted apart, as
# refusals, and only on pages where they were rare.
count() {
	awk -v mode="$1" '
	function found(pattern) {
		if (!match($0, pattern)) return 0
		hit = substr($0, RSTART, RLENGTH)
		return 1
	}
	function secondOfDay() {
		if (found("\"ts\":[0-9]+")) return substr(hit, 6) % 86400
		if (found("[:T ][0-9][0-9]:[0-9][0-9]:[0-9][0-9]")) return substr(hit, 2, 2) * 3600 + substr(hit, 5, 2) * 60 + substr(hit, 8, 2)
	}
	function wasSound(page) { return visits[page] >= 3 && flaws[page] * 5 < visits[page] && page !~ /\/\.|wp-login|wp-admin|xmlrpc|phpmyadmin/ }
	function checksum(text,   at, sum) {
		for (at = 1; at <= length(text); at++) sum = (sum * 31 + index("/.-_0abcdefghijklmnopqrstuvwxyz", tolower(substr(text, at, 1)))) % 9973
		return sum
	}
	# Our own request tells the time. Failures count until their page has worked three times in a row.
	# 404 and 503 count only on a page that has not worked for a minute.
	function listLatest(   at, name, code, isRefusal, taken, worked, totals, faults, list) {
		for (at = lines; at > 0 && asked && (asked - lineSecond[at] + 86410) % 86400 <= 70; at--)
			if (lineStatus[at] < 400) worked[linePage[at]] = 1
		for (; lines > at && taken < 60; lines--) {
			name = linePage[lines]; code = lineStatus[lines]
			isRefusal = code >= 400 && (code < 500 || code == 503)
			if (isRefusal && (name in worked || (code != 404 && code != 503))) continue
			taken++
			if (++totals[name] <= 3 || faults[name]) faults[name] += code >= 400
		}
		for (name in totals) list = list " " checksum(name) ":" totals[name] ":" faults[name]
		return list
	}
	$0 == "after" { after = 1; next }
	/["{|]ringside["}|]/ { asked = secondOfDay(); next }
	{
		json = "\"(status|status_code|response_status)\": *\"?"
		common = "HTTP/[0-9.]+\" (status=)?"
		haproxy = " [0-9-]+/[0-9-]+/[0-9-]+/[0-9-]+/[0-9+]+ "
		if (!found("(" json "|" common "|" haproxy ")[1-5][0-9][0-9]")) next
		status = substr(hit, length(hit) - 2) + 0

		if (!found("\"[A-Z]+ [^ ?\"]+") && !found("\"(uri|request_uri|path|url)\": *\"[^?\"]+")) next
		page = hit
		gsub(/[0-9a-f-]*[0-9][0-9a-f-]*/, "0", page)
		failed = status >= 400
		isRedirect = status ~ /^30[12378]$/
	}
	mode == "latest" { linePage[++lines] = page; lineStatus[lines] = status; lineSecond[lines] = secondOfDay(); next }
	# An answer from just before the change must not vouch for a page that has failed ever since.
	after { requested[page] = 1; if ((failsInRow[page] = failed ? failsInRow[page] + 1 : 0) >= 3) stillWorks[page] = 0 }
	after && !isRedirect { answeredItself[page] = 1 }
	failed && (status < 500 || status == 503) {
		if (!after) { refusals[page]++; goodInRow[page] = 0 }
		else if (credit[page] > 0 && refusals[page] * 5 < served[page]) { refused++; failedOn[page]++; sinceRefusal = 0 }
		next
	}
	!after {
		n++; served[page]++; pages[n] = page; failures[n] = failed; redirects[n] = isRedirect
		if (++goodInRow[page] >= 12) { refusals[page] = 0; served[page] = 12 } # those refusals have ended
		seconds[n] = secondOfDay()
		if (!failed) credit[page] = credit[page] > 0 ? 3 : 1
		else credit[page]--
		next
	}
	credit[page] > 0 { total++; errors += failed; since = failed ? 0 : since + 1; sinceRefusal++; stillWorks[page] += !failed }
	credit[page] > 0 && failed { failedOn[page]++ }
	END {
		for (i = n; i > 0 && (earlier < 30 || (seconds[n] - seconds[i] + 86410) % 86400 <= 70); i--)
			if (credit[pages[i]] > 0) { earlier++; visits[pages[i]]++; flaws[pages[i]] += failures[i]; earlierErrors += failures[i]; if (!earlierErrors) clean++ }
		for (i++; i <= n; i++) if (redirects[i]) redirectedEarlier[pages[i]] = 1
		for (page in failedOn) {
			# In a few seconds, a busy page may get less than its usual share.
			wasBusy = visits[page] * 20 >= earlier
			isBusy = wasBusy || (visits[page] * 50 >= earlier && failedOn[page] * 20 >= total + refused)
			if (isBusy && wasSound(page) && !stillWorks[page] && failedOn[page] > dead) dead = failedOn[page]
		}
		for (page in visits) {
			if (visits[page] * 50 < earlier || !wasSound(page)) continue
			onlyRedirects = (page in requested) && !(page in answeredItself)
			if (onlyRedirects && !(page in redirectedEarlier) && page !~ /[ "]\/$/) moved++
			if (stillWorks[page]) continue
			if (!(page in requested)) unseen++
			else if (failedOn[page] > deadNoticeable) deadNoticeable = failedOn[page]
		}
		# An outage that had ended is no baseline: it was severe, or ten more errors were due since.
		wasSevere = earlierErrors * 4 > earlier && clean >= 12
		if (wasSevere || clean * earlierErrors > 10 * earlier) { earlier = clean; earlierErrors = 0 }
		print earlier + 0, earlierErrors + 0, total + 0, errors + 0, since + 0, refused + 0, sinceRefusal + 0, dead + 0, unseen + 0, deadNoticeable + 0, moved + 0, listLatest()
	}'
}

while [ $# -ge 5 ]; do
	if [ -f "$1" ] && [ -r "$1" ] && end=$(stat -Lc '%i %s' "$1"); then
		printf '%s ' "$end"
		if [ "$2" = latest ]; then
			tail -n 1000 "$1"
		elif [ "$2" != 0 ]; then
			! marked "$1" "$2" "$3" || between "$old" 0 "$3"
			printf '\nafter\n'
			if marked "$1" "$4" "$5"; then between "$old" "$5" "$(stat -Lc %s "$old")"; fi
			[ "$old" = "$1" ] || between "$1" 0 "${end#* }"
		fi | count "$2"
	elif [ -f "$1" ] || { [ -d "${1%/*}" ] && [ ! -x "${1%/*}" ]; }; then
		echo denied
	else
		echo missing
	fi
	shift 5
done 2>/dev/null
