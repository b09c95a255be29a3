package bmc

import (
	"context"
	"encoding/binary"
	"sync"

	"github.com/bougou/go-ipmi/pkg/handlers"
	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/base/safe"
)

// command handles one IPMI command and returns the response data that follows the completion
// code.
type command func(b *BMC, data []byte) ([]byte, types.CompletionCode)

var ours = map[types.Command]command{
	types.CommandColdReset:             coldReset,
	types.CommandGetSystemGUID:         systemGUID,
	types.CommandGetChassisStatus:      chassisStatus,
	types.CommandChassisControl:        chassisControl,
	types.CommandChassisIdentify:       chassisIdentify,
	types.CommandSetSystemBootOptions:  setBootOption,
	types.CommandGetSystemBootOptions:  getBootOption,
	types.CommandSetPowerRestorePolicy: setRestorePolicy,
	types.CommandGetDCMIPowerReading:   powerReading,
	types.CommandGetSDRRepoInfo:        repositoryInfo,
	types.CommandGetSensorReading:      sensorReading,
	types.CommandGetSensorThresholds:   sensorThresholds,
	types.CommandGetSensorHysteresis:   sensorHysteresis,
	types.CommandGetSELInfo:            logInfo,
	types.CommandReserveSEL:            reserveLog,
	types.CommandGetSELEntry:           logEntry,
	types.CommandClearSEL:              clearLog,
	types.CommandGetSELTime:            logTime,
}

// commands holds the handlers shared by all BMCs: the library's for sessions, and ours for
// the hardware.
var commands = sync.OnceValue(func() *handlers.Registry {
	reg := handlers.NewRegistry()
	reg.Use(observe)
	handlers.RegisterAllHandlers(reg)
	for c, f := range ours {
		reg.RegisterFunc(c, func(_ context.Context, h *handlers.HandlerContext, data []byte) ([]byte, types.CompletionCode, error) {
			out, code := []byte(nil), types.CodeUnspecifiedError
			safe.Do("lab BMC", func() { out, code = f(h.BMC.HAL().(*hardware).bmc, data) }) // runs on the library's goroutine
			return out, code, nil
		})
	}
	return reg
})

// observe wraps every command. It counts them, and refuses them while the BMC is starting.
func observe(next handlers.Handler) handlers.Handler {
	return handlers.HandlerFunc(func(ctx context.Context, h *handlers.HandlerContext, data []byte) ([]byte, types.CompletionCode, error) {
		hw := h.BMC.HAL().(*hardware)
		name := h.Command.Name
		if name == "" {
			name = "unknown"
		}
		hw.bmc.count.command(name)
		switch {
		case h.Command.NetFn != types.NetFnAppRequest && hw.bmc.wrong.has(Starting):
			return nil, types.CodeCannotProvideResponseBMCInitialize, nil
		case h.Command == types.CommandGetDeviceID && hw.bmc.wrong.has(Updating):
			answer, code, err := next.Handle(ctx, h, data)
			answer[2] |= 0x80
			return answer, code, err
		case h.Command == types.CommandCloseSession && len(data) >= 4:
			hw.life.sessions.close(binary.LittleEndian.Uint32(data))
		}
		return next.Handle(ctx, h, data)
	})
}
