package chunkstore

import (
	"encoding/binary"

	"gopherwood/internal/ark/common/kv"
)

// usedBlocks are the blocks that the durable table refers to. They are in the database, so that a start need not read
// its rows. The zero value has none.
type usedBlocks struct {
	class   [classes]bitmap
	changed map[place]bool // the first blocks of the records that differ from the database's
}

// recordBlocks is how many blocks one record has.
const recordBlocks = 4096

// set adds or removes a block.
func (u *usedBlocks) set(p place, used bool) {
	if used {
		u.class[p.class()].set(p.number())
	} else {
		u.class[p.class()].clear(p.number())
	}
	if u.changed == nil {
		u.changed = make(map[place]bool)
	}
	u.changed[p-p%recordBlocks] = true
}

// save adds the changes since the last call to a batch.
func (u *usedBlocks) save(b kv.Batch) {
	for p := range u.changed {
		words, value := u.class[p.class()].words, []byte(nil)
		first := min(int(p.number()/64), len(words))
		for _, word := range words[first:min(first+recordBlocks/64, len(words))] {
			value = binary.LittleEndian.AppendUint64(value, word)
		}
		if key := binary.BigEndian.AppendUint64([]byte{blocksTable}, uint64(p)); value == nil {
			b.Delete(key)
		} else {
			b.Set(key, value)
		}
	}
	clear(u.changed)
}

func (u *usedBlocks) load(db kv.DB) {
	for key, value := range db.Scan(kv.Prefix([]byte{blocksTable})) {
		p := place(binary.BigEndian.Uint64(key[1:]))
		for i := range len(value) / 8 {
			u.class[p.class()].setWord(int(p.number()/64)+i, binary.LittleEndian.Uint64(value[8*i:]))
		}
	}
}
