package migrate

import (
	"io"

	"gopherwood/internal/coord/migration/follow"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
)

// WriteLogTail writes a ZooKeeper's log from a transaction on, for an ensemble that has followed it up to there
// (follow.Follower.Finish). It returns the last zxid.
func WriteLogTail(src *Source, from int64, w io.Writer) (last int64, err error) {
	var b []byte
	end, err := zkdata.ReadLogs(src.Files.Logs, from-1, func(x *tree.Txn) error {
		b = follow.AppendLogTail(b[:0], x)
		_, err := w.Write(b)
		return err
	})
	if err == nil {
		_, err = w.Write(follow.AppendLogTail(nil, nil))
	}
	return end.Zxid, err
}
