package install

import (
	"slices"
	"strings"
)

// fatalLines are what a kernel, dracut and the installers print when they give up.
var fatalLines = []struct {
	text, cause string
	until       Stage
}{
	{"Unable to mount root fs", "its kernel panicked without a root file system", SSH},
	{"Kernel panic", "its kernel panicked", SSH},
	{"Entering emergency mode", "dracut has entered its emergency mode", SSH},
	{"Warning: Could not boot", "dracut could not boot", SSH},
	{"dracut: FATAL:", "dracut has stopped with a fatal error", SSH},
	{"An error occurred during reading the kickstart", "Anaconda cannot read the kickstart", Installed},
	{"There was an error running the kickstart script", "a script of the kickstart has failed", Installed},
	{"The installation was stopped due to", "Anaconda has stopped with an error", Installed},
	{"The installer will now terminate", "Anaconda has stopped with an error", Installed},
	{"An unknown error has occur", "Anaconda has stopped with an error", Installed},
	{"An error occurred. Press enter to start a shell", "subiquity has stopped with an error", Installed},
}

// FindFatalLine returns a cause if the console shows that a host cannot get past its stage, or "".
func FindFatalLine(console []string, stage Stage) string {
	text := strings.Join(console, " ") // Anaconda wraps its sentences
	for _, line := range fatalLines {
		if stage <= line.until && strings.Contains(text, line.text) {
			return line.cause
		}
	}
	return ""
}

// findQuestion returns the title of the dialog with which Debian's installer ends the console output, or "".
func findQuestion(console []string) string {
	if len(console) == 0 || !strings.HasPrefix(console[len(console)-1], "<Tab> moves") {
		return ""
	}
	for _, line := range slices.Backward(console) {
		if priority, title, _ := strings.Cut(line, " "); priority == "[!!]" || priority == "[!]" {
			return title
		}
	}
	return ""
}
