package ark

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/replica/admin"
)

// votes reports whether an incarnation of a server is a voter, and no change of the voters is in progress. A wiped
// server has a new Raft ID, and the old one is a voter until it is replaced.
func votes(view admin.Status, raftID string) bool {
	isVoter := func(m admin.Member) bool { return m.RaftID == raftID && m.Kind == "voter" }
	return slices.ContainsFunc(view.Members, isVoter) && !view.Joint
}

func raftStatus(ctx context.Context, s *ensemble.Server) (status admin.Status, err error) {
	body, err := adminGet(ctx, s, admin.Prefix+"status")
	if err == nil {
		err = json.Unmarshal(body, &status)
	}
	return status, err
}

func adminGet(ctx context.Context, s *ensemble.Server, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.AdminURL()+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s of server %d: %s: %s", path, s.ID, resp.Status, body)
	}
	return body, err
}
