package command

import (
	"fmt"
	"slices"
	"strings"
)

// choice is a set of commands that are easily confused. `ringside help which` and
// docs/guides/which.md print all sets, and each command's help lists the rest of its own.
type choice struct {
	title  string
	wishes []wish
	remark string
}

// wish is something that a person wants to do, and the command line for it.
type wish struct{ want, line string }

var choices = []choice{
	{
		title: "Look after an application",
		wishes: []wish{
			wishServiceLogs,
			wishLogs,
			wishShell,
			{"restart a service's containers", "ringside containers restart"},
			wishBackup,
			wishListBackups,
			wishFreeSpace,
			wishServe,
		},
	},
	{
		title: "Find out what happened",
		wishes: []wish{
			{"list changes and problems by time", "ringside history"},
			{"read a host's hardware event log", "ringside power sel"},
			{"open a host's serial console", "ringside power console"},
		},
	},
	{
		title: "Reboot hosts",
		wishes: []wish{
			{"reboot working hosts over SSH", "ringside hosts reboot"},
			{"patch and reboot without an outage", "ringside hosts maintain"},
			{"restart through the BMC, without SSH", "ringside power restart"},
			{"cut the power and turn it on again", "ringside power cycle"},
			{"recover a hung host, and save the evidence", "ringside hosts recover"},
		},
		remark: "By default, hosts reboot restarts up to 20 hosts at once. It waits until their services work again, unless you add --wait 0.",
	},
	{
		title: "Release or update software",
		wishes: []wish{
			wishDeploy,
			wishUpdate,
			{"update the image of a container", "ringside containers recreate"},
			{"change a container's CPU or memory limit", "ringside containers limits"},
			{"apply an edited Compose file to a project", "docker compose up"},
		},
		remark: "If the project is a service in ringside.yaml, deploy it instead.",
	},
	{
		title: "Roll back",
		wishes: []wish{
			wishRollback,
			{"undo the latest update of a project", "ringside projects rollback"},
			{"undo the latest update of a container", "ringside containers rollback"},
			{"undo the steps of a run", "ringside runs rollback"},
			wishRestore,
		},
	},
	{
		title: "Run something",
		wishes: []wish{
			{"apply a playbook, manifest or script", "ringside apply"},
			{"read what it did on each host", "ringside changes show"},
			wishHostCommand,
			{"run one of your own commands locally", "ringside do"},
		},
	},
	{
		title: "Copy images",
		wishes: []wish{
			{"mirror tags by a configured rule", "ringside sync run"},
			{"copy one tag", "ringside registry copy"},
		},
	},
	{
		title: "Check",
		wishes: []wish{
			wishStatus,
			wishCheck,
			{"count the results in a test report", "ringside test read"},
		},
	},
	{
		title: "Compare",
		wishes: []wish{
			{"compare a service in two environments", "ringside diff"},
			{"find where an image runs", "ringside trace"},
		},
		remark: "To see a command's plan without running it, add --dry-run.",
	},
	{
		title: "Tell your colleagues",
		wishes: []wish{
			{"block plans on a target", "ringside hold add"},
			{"mark a problem as known, and block nothing", "ringside ack add"},
		},
	},
}

// path returns the words of the wish's command, as pathOf does, or "" for another program.
func (w wish) path() string {
	words := strings.Fields(w.line)
	if words[0] != "ringside" {
		return ""
	}
	isFlag := func(word string) bool { return word[0] == '-' }
	return strings.Join(slices.DeleteFunc(words[1:], isFlag), " ")
}

func (w wish) String() string { return fmt.Sprintf("  %-44s %s\n", w.want, w.line) }

// whichText is the page of `ringside help which`.
func whichText() string {
	var b strings.Builder
	b.WriteString("Which command?\n")
	for _, c := range choices {
		fmt.Fprintf(&b, "\n%s:\n", c.title)
		for _, w := range c.wishes {
			b.WriteString(w.String())
		}
		if c.remark != "" {
			fmt.Fprintf(&b, "\n%s\n", c.remark)
		}
	}
	return b.String()
}

// seeAlso lists the commands that are easily confused with the one at path, or returns "".
func seeAlso(path string) string {
	for _, c := range choices {
		others, isMember := "", false
		for _, w := range c.wishes {
			if w.path() == path {
				isMember = true
			} else {
				others += w.String()
			}
		}
		if isMember && path != "" {
			return "\nSee also:\n" + others
		}
	}
	return ""
}
