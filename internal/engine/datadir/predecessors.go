package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/platform/vfs"
)

// predecessorsFile lists the ensembles whose log a recovery has copied into a directory (docs/format/mark.md). A Durable
// state machine's database is not copied, and still has a mark of one of them when the recovered server first starts.
const predecessorsFile = "predecessors"

type predecessorList struct {
	Format       int                `json:"format"`
	Predecessors []node.Predecessor `json:"predecessors"`
}

const predecessorsFormat = 1

// predecessors reads the file; there is none unless the directory was recovered.
func (d *Dir) predecessors() ([]node.Predecessor, error) {
	name := filepath.Join(d.Path, predecessorsFile)
	b, err := vfs.ReadFile(d.FS, name, maxIdentity)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("replica: data directory: %w", err)
	}
	var list predecessorList
	if json.Unmarshal(b, &list) != nil || list.Format != predecessorsFormat {
		d.Logger.Warn("ignoring a file that is corrupt or of an unknown format; only the first start after a recovery needs it", "file", name)
		return nil, nil
	}
	return list.Predecessors, nil
}

// savePredecessors writes the file, with the newest of them if there are too many.
func (d *Dir) savePredecessors(all []node.Predecessor) error {
	b, err := json.Marshal(predecessorList{predecessorsFormat, all[max(0, len(all)-maxPredecessors):]})
	if err == nil {
		err = vfs.WriteFile(d.FS, filepath.Join(d.Path, predecessorsFile), append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", predecessorsFile, err)
	}
	return nil
}
