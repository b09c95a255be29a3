package verdict

import "ringside/actions"

// UsersSoFar says where the users of each service are, in a run that has not ended.
func UsersSoFar(r *actions.RunRecord) []string {
	lines := describeUsers(r)
	for i, line := range lines {
		lines[i] = "At this moment: " + line
	}
	return lines
}
