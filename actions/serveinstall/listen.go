package serveinstall

import (
	"cmp"
	"net"
	"strconv"

	"ringside/actions"
	"ringside/backends/base/network"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// checkListen blocks an address with which serve could not start, since all messages would end at the next reboot.
func checkListen(old, now *fleet.Fleet) []actions.Finding {
	const firstOpenPort = 1024
	if now.Listen == "" {
		return nil
	}
	block := func(why string) []actions.Finding {
		f := actions.NewFinding("serve/cannot-listen", actions.Block, unitName, sanitize.Line("could not start with serve.listen "+now.Listen+": "+why))
		f.Firm = true
		return []actions.Finding{f}
	}

	host, port, _ := net.SplitHostPort(now.Listen) // the file was checked
	if number, _ := strconv.Atoi(port); number < firstOpenPort {
		return block("only root may use a port below 1024")
	}
	if old != nil {
		if _, oldPort, _ := net.SplitHostPort(cmp.Or(old.Listen, fleet.DefaultListen)); port == oldPort {
			port = "0" // serve itself may have it
		}
	}

	listener, err := network.Listen("tcp", net.JoinHostPort(host, port))
	if err != nil {
		return block(err.Error())
	}
	listener.Close()
	return nil
}
