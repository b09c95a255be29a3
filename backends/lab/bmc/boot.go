package bmc

import (
	"cmp"
	"time"
)

// bootOptions is the boot override, shared by both protocols and stored as in IPMI v2.0
// table 28-14, parameter 5.
type bootOptions struct {
	flags      [5]byte
	expires    time.Time // when the valid bit is cleared if no power command arrives; zero means never
	keep       byte      // parameter 3: events that do not clear the valid bit
	inProgress byte      // parameter 0
	ack        [2]byte   // parameter 4
}

// Boot flag bits.
const (
	flagValid      = 0x80 // in flags[0]
	flagPersistent = 0x40
	flagEFI        = 0x20
	keepOnTimeout  = 0x08 // in parameter 3
)

// bootTimeout is how long flags stay valid without a power command (IPMI v2.0 table 28-14,
// parameter 3). It is not scaled by the simulation speed.
const bootTimeout = 60 * time.Second

// bootDevice is a device selector, flags[1] bits 5:2, and its Redfish name.
type bootDevice struct {
	selector byte
	target   string // Redfish BootSourceOverrideTarget
	says     string // name reported after booting from this device
}

var bootDevices = []bootDevice{
	{0, "None", "disk"},
	{1, "Pxe", "pxe"},
	{2, "Hdd", "disk"},
	{5, "Cd", "cdrom"},
	{6, "BiosSetup", "bios"},
	{4, "Diags", "diagnostics"},
	{15, "Floppy", "floppy"},
}

func (b *bootOptions) valid(now time.Time) bool {
	if !b.expires.IsZero() && now.After(b.expires) {
		b.flags[0] &^= flagValid
		b.expires = time.Time{}
	}
	return b.flags[0]&flagValid != 0
}

func (b *bootOptions) device() bootDevice {
	s := b.flags[1] >> 2 & 0x0f
	for _, d := range bootDevices {
		if d.selector == s {
			return d
		}
	}
	return bootDevice{s, "None", "disk"}
}

// set stores flags. Flags set over IPMI expire after a minute without a power command,
// unless parameter 3 prevents it.
func (b *bootOptions) set(flags [5]byte, now time.Time, forgets bool) {
	b.flags, b.expires = flags, time.Time{}
	if forgets && b.keep&keepOnTimeout == 0 {
		b.expires = now.Add(bootTimeout)
	}
}

// start boots the host using the override, and clears it unless it is persistent.
func (c *chassis) start(at time.Time, cause event) {
	c.boots++
	c.started = at
	c.booted, c.efi = "disk", false
	if c.boot.valid(at) {
		c.booted, c.efi = c.boot.device().says, c.boot.flags[0]&flagEFI != 0
		c.boot.expires = time.Time{}
		if c.boot.flags[0]&flagPersistent == 0 {
			c.boot.flags = [5]byte{}
		}
	}
	c.log.add(at, cause)
	c.run(false)
	if c.netboot != nil && c.booted == "pxe" {
		c.netboot()
		return
	}
	if end, ok := bootEnds[c.booted]; ok { // the BIOS setup waits for input
		c.then(at, cmp.Or(c.spec.BootsIn, c.between(bootTakes, 20*time.Second, 40*time.Second)), func(at time.Time) {
			c.log.add(at, end)
			c.run(true)
		})
	}
}
