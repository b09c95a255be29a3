package command

import (
	"testing"

	"ringside/views/cli"
)

// bareManifests checks that manifests get the host's modules and data under any environment's name,
// and that a rollback finds the files of resources whose titles are not paths.
func bareManifests(t *testing.T) {
	b := systemdBench(t, "puppet", "puppet: site.pp, args: [--codedir, /etc/code]")
	b.configure("environment: production", "environment: staging")
	b.in("s004", `echo environment=staging >etc/ringside/marker; echo old >etc/app.conf; mkdir -p etc/gone etc/kept; touch etc/gone/file
mkdir -p etc/code/environments/production; cd etc/code/environments/production; mkdir -p data modules/app/manifests
echo 'version: 5' >hiera.yaml; echo 'app::pool: large' >data/common.yaml
echo 'class app($pool = small) { file { settings: path => "/etc/app.conf", content => "$pool $environment" } }' >modules/app/manifests/init.pp`)
	b.write("files/site.pp", `include app
file { 'extra': path => '/etc/extra.conf', content => 'new' }
file { '/etc/gone': ensure => absent, force => true }
file { '/etc/kept/': mode => '0700' }
`)
	b.want(0, "apply c s004"+anyway, "~ /etc/extra.conf\n", "/etc/gone (no rollback)")
	b.has("s004", "etc/app.conf", "large staging")
	b.want(cli.ExitFailed, "runs rollback "+b.lastRun()+" -y --reason test", "there is no backup of /etc/gone (", "restored the owner and mode of /etc/kept")
	b.has("s004", "etc/app.conf", "old")
	b.has("s004", "etc/extra.conf", "absent")
}

// hostsOwnNoop checks that a change leaves alone the hosts on which puppet apply itself would change nothing.
func hostsOwnNoop(t *testing.T) {
	b := systemdBench(t, "puppet", "puppet: site.pp")
	b.in("s004", `printf '[main]\nnoop = true\n' >etc/puppet/puppet.conf`)
	b.in("s005", `printf '[main]\nnoop = false\n' >etc/puppet/puppet.conf`)
	b.write("files/site.pp", "file { '/etc/new': content => 'new' }")

	b.want(cli.ExitFailed, "apply c s004 s005"+anyway, "s004  on hold (its puppet.conf sets noop)", "Not in the plan: s004")
	b.has("s004", "etc/new", "absent")
	b.has("s005", "etc/new", "new")
}
