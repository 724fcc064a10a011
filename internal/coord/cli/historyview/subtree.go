package historyview

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/treerecovery"
	"gopherwood/zk"
)

// The file of an exported subtree (docs/format/subtree.md) has a line of JSON for its header, and one for each znode.
const exportFormat, exportVersion = "gopherwood-subtree", 1

type exportHeader struct {
	Format  string `json:"format"`
	Version int    `json:"version"`
	Path    string `json:"path"`
	Znodes  int    `json:"znodes"`
}

type exportLine struct {
	Path string       `json:"path"`
	Node *change.Node `json:"node"`
}

// WriteSubtree writes the file of an export.
func WriteSubtree(w io.Writer, s *history.Subtree) error {
	out := bufio.NewWriter(w)
	lines := json.NewEncoder(out)
	err := lines.Encode(exportHeader{exportFormat, exportVersion, s.Path, len(s.Nodes)})
	for _, path := range s.Paths() {
		err = cmp.Or(err, lines.Encode(exportLine{path, s.Nodes[path]}))
	}
	return cmp.Or(err, out.Flush())
}

// LoadSubtree reads a subtree from an export or from a backup. An empty path stands for the top of an export, and for
// fallback in a backup.
func LoadSubtree(r io.ReadSeeker, path, fallback string) (s *history.Subtree, err error) {
	var header exportHeader
	lines := json.NewDecoder(transform.NewReader(r, unicode.BOMOverride(transform.Nop)))
	if lines.Decode(&header) == nil && header.Format == exportFormat {
		s, err = loadExport(lines, header, cmp.Or(path, header.Path))
	} else if _, err = r.Seek(0, io.SeekStart); err == nil {
		s, err = loadBackup(r, cmp.Or(path, fallback))
	}
	if err != nil {
		return nil, err
	}
	s.LeaveOutTransient()
	if s.Nodes[s.Path] == nil {
		return nil, fmt.Errorf("it has no %q (--source-path): %w", s.Path, zk.ErrNoNode)
	}
	return s, nil
}

func loadExport(lines *json.Decoder, header exportHeader, top string) (*history.Subtree, error) {
	if header.Version != exportVersion {
		return nil, fmt.Errorf("its format has version %d, which needs a newer Gopherwood", header.Version)
	}
	s := &history.Subtree{Path: top, Nodes: map[string]*change.Node{}}
	for read := 0; read < header.Znodes || lines.More(); read++ {
		var l exportLine
		switch err := lines.Decode(&l); {
		case err != nil || read == header.Znodes:
			return nil, fmt.Errorf("it should have %d znodes, and is damaged or cut off after %d: %w",
				header.Znodes, read, cmp.Or(err, errors.New("more follow")))
		case !change.Within(l.Path, top) && change.Within(l.Path, header.Path):
		case zk.ValidatePath(l.Path) != nil || l.Node == nil || l.Node.Kind == 0 || len(l.Node.ACL) == 0 ||
			l.Node.Data == nil && l.Node.Stat.DataLength > 0 ||
			s.Nodes[l.Path] != nil || l.Path != top && s.Nodes[zk.Parent(l.Path)] == nil:
			return nil, fmt.Errorf("its znode %q is malformed, listed twice, or without its parent", l.Path)
		default:
			s.Nodes[l.Path] = l.Node
		}
	}
	return s, nil
}

func loadBackup(r io.Reader, top string) (*history.Subtree, error) {
	t, _, err := treerecovery.LoadTree(state.TreeOptions, r)
	if err != nil {
		return nil, fmt.Errorf("it is neither an exported subtree nor a readable backup: %w", err)
	}
	return &history.Subtree{Path: top, Nodes: tree.Images(t, top)}, nil
}

// Settle makes a subtree that was read from this ensemble one of a single moment.
func (v *View) Settle(ctx context.Context, s *history.Subtree) error {
	return v.history.Settle(ctx, s, v.cfg.Chroot)
}
