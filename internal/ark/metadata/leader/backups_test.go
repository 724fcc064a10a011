package leader

import (
	"log/slog"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/wire"
)

func TestBackupsAreSpreadOverRacks(t *testing.T) {
	has := wire.StoredBackup{Index: 7}
	got := spreadOverRacks([]backupHolder{
		{id: 4, rack: "a"}, {id: 5, rack: "a", has: has}, {id: 6, rack: "a"}, {id: 7, rack: "b", refused: true,
			has: has},
		{id: 8, rack: "b"}, {id: 9, rack: "c"},
	})
	if want := []uint16{5, 8, 9}; !slices.Equal(got, want) {
		t.Errorf("servers %v, want %v", got, want)
	}
}

func TestOverlookedBackup(t *testing.T) {
	b := &backups{registry: &registry{term: &term{log: slog.New(slog.DiscardHandler)}},
		source: wire.StoredBackup{Epoch: 5, Index: 100}}
	for server, one := range []wire.StoredBackup{
		{}, {Epoch: 5, Index: 100}, {Epoch: 5, Index: 130}, {Epoch: 5, Index: 120}, {Epoch: 4, Index: 200},
		{Epoch: 6, Index: 200},
	} {
		b.noteReported(uint16(server), one)
	}
	if b.unusedOn != 2 || b.unused.Index != 130 {
		t.Errorf("%+v on server %d", b.unused, b.unusedOn)
	}
}
