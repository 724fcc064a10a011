package wire

import (
	"encoding/hex"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/metadata/namespace"
)

func TestNamesOnlyEncoding(t *testing.T) {
	if got := hex.EncodeToString(codec.Append(nil, &Query{Path: "/", List: true, NamesOnly: true})); got != "a301412f02f511f5" {
		t.Errorf("query: %s", got)
	}
	r := &QueryResult{Names: []string{"a", "b"}, Inodes: []namespace.Inode{7, 8}, Kinds: []namespace.Kind{namespace.File, namespace.Dir}}
	if got := hex.EncodeToString(codec.Append(nil, r)); !strings.HasSuffix(got, "038241614162"+"0c820708"+"0d420001") {
		t.Errorf("result: %s", got)
	}
}
