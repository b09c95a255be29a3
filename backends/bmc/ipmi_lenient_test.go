package bmc

import (
	"testing"
	"testing/synctest"

	"github.com/bougou/go-ipmi/pkg/command/chassis"
	"github.com/bougou/go-ipmi/pkg/types"

	lab "ringside/backends/lab/bmc"
)

func TestShortAnswers(t *testing.T) {
	t.Parallel()
	var s chassis.GetChassisStatusResponse
	if err := (padded{&s, 1, 3}).Unpack([]byte{0x01}); err != nil || !s.PowerIsOn {
		t.Errorf("only the power byte: %+v, %v", s, err)
	}
	if err := (padded{&s, 1, 3}).Unpack(nil); err == nil {
		t.Error("an empty answer was read as off")
	}
}

func TestCancelledReservation(t *testing.T) {
	t.Parallel()
	for lost, want := range map[int]int{0: 1, 3: 4, 100: reservationTries} {
		synctest.Test(t, func(t *testing.T) {
			tries := 0
			err := reserved(t.Context(), func() error {
				if tries++; tries <= lost {
					return types.NewResponseError(types.CodeReservationCanceled, "")
				}
				return nil
			})
			if tries != want || (err == nil) != (lost < want) {
				t.Errorf("cancelled %d times: %d tries, %v", lost, tries, err)
			}
		})
	}
}

// An entry that cannot be parsed is still shown, and saved before the log is cleared.
func TestDamagedLogEntry(t *testing.T) {
	t.Parallel()
	e := (&sdrCache{}).event(parseEntry([]byte{0x2a, 0, 0x02, 0xff}))
	if e.ID != "002a" || e.Text != "unreadable entry: 2a 00 02 ff" {
		t.Errorf("%+v", e)
	}
}

// If a boot override specifies no mode, it keeps the mode that the BMC has stored.
func TestBootKeepsStoredMode(t *testing.T) {
	t.Parallel()
	c, _ := one(t, fast, lab.Spec{Protocol: lab.IPMI})
	_, err := c.SetBoot(soon(t), Boot{Device: Disk, Persistent: true, EFIKnown: true})
	must(t, err)
	if got, err := c.SetBoot(soon(t), Boot{Device: PXE}); err != nil || got.Device != PXE || got.EFI {
		t.Errorf("%+v, %v", got, err)
	}
}

// iLO's event log has no message text, and every entry is named "Event".
func TestLogEntryWithoutMessage(t *testing.T) {
	t.Parallel()
	e := logEntry{Name: "Event", MessageID: "iLOResourceEvents.1.3.ServerPoweredOff"}
	if got := e.event().Text; got != "ServerPoweredOff" {
		t.Error(got)
	}
}
