package traffic

import "ringside/backends/ssh"

// Shell returns the login to the proxy's host, or nil if it has none.
func (p *Proxy) Shell() *ssh.Host { return p.host }
