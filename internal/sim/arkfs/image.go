package arkfs

import (
	"context"
	"log/slog"
	"math"
	"testing/synctest"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/platform/vfs/vfstest"
)

// image is a copy of a disk that is read without its server.
type image struct {
	slot  topology.Slot
	dir   string
	mem   *vfstest.Mem
	store *chunkstore.Disk // nil: not opened yet
}

// images are those of all data disks at one moment. One goroutine owns them, and closes them.
type images []*image

// takeImages copies the disks of some hosts.
func takeImages(hosts []*host, remains func(*vfstest.Mem) *vfstest.Mem) (all images) {
	synctest.Wait()
	for _, h := range hosts {
		for _, d := range h.mounted() {
			all = append(all, &image{slot: d.slot, dir: d.dir, mem: remains(d.mem)})
		}
	}
	return all
}

func (all images) close() {
	for _, im := range all {
		if im.store != nil {
			_ = im.store.Close() // the copy is thrown away
		}
	}
}

func (im *image) open() (err error) {
	if im.store == nil {
		im.store, err = chunkstore.Open(context.Background(), chunkstore.Config{Dir: im.dir, FS: im.mem, Logger: slog.New(slog.DiscardHandler)})
	}
	return err
}

// chunks lists what an opened image has of a chain.
func (im *image) chunks(chainID uint32) []chain.Listed {
	return im.store.List(topology.TargetOf(chainID, im.slot), "", "", math.MaxInt)
}

// read returns a chunk of an opened image; nil if it is absent or corrupt.
func (im *image) read(chainID uint32, id chain.ChunkID) []byte {
	c := im.store.Committed(topology.TargetOf(chainID, im.slot), id)
	if c == nil {
		return nil
	}
	defer c.Release()
	data, err := c.Read(0, int(c.Length()))
	if err != nil {
		return nil
	}
	return data.Bytes
}
