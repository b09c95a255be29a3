package alerts

import (
	"slices"
	"strings"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
)

// Topic is one of the problems that share an alert, in its latest words.
type Topic struct {
	Problem problem.ID `json:"problem"`
	Member  problem.ID `json:"member"` // the first, if the problem is a group
	Subject string     `json:"subject"`
	Text    string     `json:"text"`
}

func topicOf(p problem.Problem) Topic {
	return Topic{Problem: p.ID, Member: p.Singles()[0].ID, Subject: text(p.Subject.String()), Text: text(redact.Free(p.Text))}
}

func (t Topic) String() string { return t.Subject + ": " + t.Text }

// isAbout is true whatever the symptom has become, and however hosts are grouped now.
func (t Topic) isAbout(p problem.Problem) bool {
	isMember := func(single problem.Problem) bool { return single.Component() == t.Member.Component() }
	return t.Problem == p.ID || slices.ContainsFunc(p.Singles(), isMember)
}

func (in *Incident) addTopic(p problem.Problem) {
	if i := slices.IndexFunc(in.Topics, func(t Topic) bool { return t.isAbout(p) }); i >= 0 {
		in.Topics[i] = topicOf(p)
	} else {
		in.Topics = append(in.Topics, topicOf(p))
	}
}

// overMark follows a topic that has ended before its alert.
const overMark = " (over)"

// summarise keeps the summary on the alert's own subject, so that its end reads like its start.
func (in *Incident) summarise(r *round) {
	const mostInSummary = 5
	if len(in.Topics) == 1 {
		return
	}

	var lines, subjects []string
	for _, t := range in.Topics {
		if r.symptoms[t.Member.Component()] == nil {
			t.Text += overMark
		}
		lines = append(lines, t.String())
		subjects = append(subjects, t.Subject)
	}

	in.Notes["summary"] = text(lines[0] + "; also " + human.Few(lines[1:], mostInSummary))
	in.Notes["covers"] = strings.Join(union(subjects, nil), ", ")
}
