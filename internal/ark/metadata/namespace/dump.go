package namespace

import (
	"encoding/binary"
	"errors"
	"fmt"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/kv"
)

// A dump is a tree's records as they are in the database, in the order of their keys, in blocks. A record is three
// lengths (of the prefix that its key shares with the one before it in the block, of the rest, and of the value), that
// rest, and the value. An empty block ends the dump.

var errDump = errors.New("a block of the namespace is malformed")

// Dump writes the tree's records.
func (t *Tree) Dump(out *codec.Writer) error {
	var block, last []byte
	add := func(key, value []byte) {
		shared := 0
		for shared < min(len(key), len(last)) && key[shared] == last[shared] {
			shared++
		}
		for _, n := range [...]int{shared, len(key) - shared, len(value)} {
			block = binary.AppendUvarint(block, uint64(n))
		}
		block, last = append(append(block, key[shared:]...), value...), append(last[:0], key...)
	}
	add([]byte{totalsTable}, codec.Append(nil, t.totals))
	for key, value := range t.store.Scan(kv.Range{From: []byte{totalsTable + 1}, To: allTables.To}) {
		if len(block) >= dumpBlockBytes {
			if err := out.Write(block); err != nil {
				return err
			}
			block, last = block[:0], last[:0]
		}
		add(key, value)
	}
	if err := t.Err(); err != nil {
		return err
	}
	return errors.Join(out.Write(block), out.Write([]byte{}))
}

// LoadDump replaces the tree in a database, whose views stay valid. That is not atomic. The caller releases the new tree.
func LoadDump(db kv.DB, in codec.Reader) (*Tree, error) {
	clearTables(db)
	for b := db.NewBatch(); ; {
		var block []byte
		if err := in.Read(&block); err != nil {
			return nil, fmt.Errorf("a block of the namespace can't be read: %w", err)
		}
		if len(block) == 0 {
			if err := b.Commit(); err != nil {
				return nil, err
			}
			return load(db), nil
		}
		if err := errors.Join(addBlock(b, block), b.CommitIfFull()); err != nil {
			return nil, err
		}
	}
}

func addBlock(b kv.Batch, block []byte) error {
	for key := []byte(nil); len(block) > 0; {
		var lengths [3]uint64
		for i := range lengths {
			size := 0
			if lengths[i], size = binary.Uvarint(block); size <= 0 {
				return errDump
			}
			block = block[size:]
		}
		shared, own, value := lengths[0], lengths[1], lengths[2]
		if shared > uint64(len(key)) || own > uint64(len(block)) || value > uint64(len(block))-own {
			return errDump
		}
		if key = append(key[:shared], block[:own]...); len(key) == 0 || key[0] < totalsTable || key[0] >= endOfTables {
			return errDump
		}
		b.Set(key, block[own:own+value])
		block = block[own+value:]
	}
	return nil
}
