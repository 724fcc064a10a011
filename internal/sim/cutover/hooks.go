package cutover

import (
	"bytes"
	"context"
	"io"
	"strings"

	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/sim/bubble"
)

// stopHook is "systemctl disable --now".
func (in *invocation) stopHook(ctx context.Context, server member.Line, _ ...string) error {
	return in.hook(ctx, "stop", server, (*oldHost).disable)
}

// startHook is "systemctl enable --now", after writing the members that the command passes.
func (in *invocation) startHook(ctx context.Context, server member.Line, env ...string) error {
	return in.hook(ctx, "start", server, func(h *oldHost) {
		for _, variable := range env {
			if text, ok := strings.CutPrefix(variable, "ZK_SERVERS="); ok {
				lines, _ := member.ParseConfig(text)
				h.WriteMembers(lines)
			}
		}
		h.enable(in.upTo(maxStartTime))
	})
}

func (in *invocation) hook(ctx context.Context, name string, server member.Line, do func(*oldHost)) error {
	return in.change(name+" "+server.Host, func() error {
		if !bubble.Sleep(ctx, in.upTo(maxHookTime)) {
			return ctx.Err()
		}
		do(in.world.olds[server.ID-1])
		return nil
	})
}

// backups implements cutover.Backups in memory.
type backups struct{ in *invocation }

// Check implements cutover.Backups.
func (backups) Check() error { return nil }

// Save implements cutover.Backups.
func (b backups) Save(write func(io.Writer) error) (name string, err error) {
	return "memory", b.in.change("backup", func() error {
		var data bytes.Buffer
		if err := write(&data); err != nil {
			return err
		}
		_, err := offline.VerifyBackup(&data)
		return err
	})
}
