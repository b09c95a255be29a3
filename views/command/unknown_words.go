package command

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringside/views/cli"
)

// Wishes that several words lead to.
var (
	wishDeploy       = wish{"release a service from ringside.yaml", "ringside deploy --swap"}
	wishUpdate       = wish{"update the images of a Compose project", "ringside projects recreate"}
	wishBackup       = wish{"back up a service's data", "ringside services backup"}
	wishRestore      = wish{"replace a service's data with a backup", "ringside services restore"}
	wishRollback     = wish{"return users to the previous release", "ringside rollback"}
	wishServiceLogs  = wish{"read a service's logs", "ringside services logs"}
	wishLogs         = wish{"read a container's logs", "ringside containers logs"}
	wishShell        = wish{"open a shell in a service", "ringside services exec"}
	wishHostCommand  = wish{"run a shell command on hosts", "ringside hosts run"}
	wishStatus       = wish{"see what is wrong now", "ringside status"}
	wishListServices = wish{"list services", "ringside services list"}
	wishShowService  = wish{"show a service", "ringside services show"}
	wishListBackups  = wish{"list a service's backups", "ringside services show --backups"}
	wishFreeSpace    = wish{"free disk space", "ringside images prune"}
	wishCheck        = wish{"test the configuration and its connections", "ringside check"}
	wishServe        = wish{"send alerts and run jobs unattended", "ringside serve"}
)

// foreignWords maps the words that people try, separated by spaces, to what they probably want. Unlike a
// habit, such a word runs nothing.
var foreignWords = map[string][]wish{
	"dump snapshot snapshots":            {wishBackup, wishListBackups},
	"describe show":                      {wishShowService, {"show a host", "ringside hosts show"}, {"show a container", "ringside containers show"}},
	"drain cordon":                       {{"patch hosts in turn, without an outage", "ringside hosts maintain"}, {"move a Swift disk's data away", "ringside swift rings drain"}},
	"lock locks freeze":                  {{"block plans on a target", "ringside hold add"}, {"see which runs hold a lock", "ringside runs list"}},
	"pull":                               {{"pull an image", "ringside engines pull"}, {"pull the images of a Compose project", "ringside projects pull"}},
	"scale":                              {{"apply a new number of replicas from Compose", "ringside deploy --swap"}},
	"undo revert":                        {wishRollback, {"undo the steps of a run", "ringside runs rollback"}},
	"log tail":                           {wishServiceLogs, wishLogs},
	"up":                                 {wishDeploy, {"start a Compose project", "ringside projects start"}},
	"release redeploy push":              {wishDeploy},
	"prune clean cleanup df system":      {{"list the images that nothing uses", "ringside images list --unused"}, wishFreeSpace},
	"down":                               {{"stop a service's live release, by its name", "ringside containers stop"}, {"stop a Compose project that is no service", "ringside projects stop"}},
	"db psql dbconsole":                  {{"run a database's client, with --part", "ringside services exec"}},
	"env secret secrets":                 {{"see a container's variables", "ringside containers show"}, {"apply an edit of .env or the Compose file", "ringside deploy --swap"}},
	"maintenance":                        {{"silence a service while you work on it", "ringside hold add"}, {"patch hosts and reboot them", "ringside hosts maintain"}},
	"update upgrade":                     {wishDeploy, wishUpdate, {"patch hosts and reboot them", "ringside hosts maintain"}},
	"ssh sh bash console":                {wishShell, wishHostCommand},
	"app":                                {wishListServices, wishServiceLogs, wishShell},
	"list apps":                          {wishListServices, {"list containers", "ringside containers list"}, {"list hosts", "ringside hosts list"}},
	"info health doctor validate verify": {wishStatus, wishCheck},
	"setup config configure":             {{"write ringside.yaml", "ringside init"}, wishCheck, wishShowService},
	"alert alerts notify monitor daemon": {wishServe},
	"retry resume continue":              {{"continue a run that has stopped", "ringside runs resume"}},
}

// explainUnknownWord replaces cobra's error for a first word that is no command.
func explainUnknownWord(root *cobra.Command, args []string, err error) error {
	at := firstWord(root, args)
	if err == nil || at < 0 || errors.As(err, new(*cli.CodedError)) || child(root, args[at]) != nil {
		return err
	}
	return cli.Usagef("unknown command %q%s", args[at], adviseOnWord(root, args[at]))
}

// adviseOnWord continues the sentence that calls a word unknown.
func adviseOnWord(root *cobra.Command, word string) string {
	word = strings.ToLower(word)
	if word == "uninstall" {
		return "; docs/guides/uninstall.md says how to remove Ringside"
	}

	for words, wishes := range foreignWords {
		if !strings.Contains(" "+words+" ", " "+word+" ") {
			continue
		}
		text := "; to"
		for _, w := range wishes {
			text += "\n" + strings.TrimSuffix(w.String(), "\n")
		}
		return text
	}

	if near := cli.FindNearCommand(root, word); near != "" {
		return fmt.Sprintf("; did you mean %q?", near)
	}
	return "; to find the command for a task, run: ringside help which"
}

// refuseUnknownTopics makes `help WORD` an error if there is no such command or topic.
func refuseUnknownTopics(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	help := child(root, "help")
	help.Example = "  ringside help which\n  ringside help deploy"
	help.PreRunE = func(_ *cobra.Command, args []string) error {
		if len(args) == 0 || child(root, args[0]) != nil {
			return nil
		}
		if ours := habits[args[0]]; ours != "" {
			return cli.Usagef("%q means %q; see: ringside help %s", args[0], ours, ours)
		}
		return cli.Usagef("unknown help topic %q%s", args[0], adviseOnWord(root, args[0]))
	}
}
