package localapi

import (
	"context"
	"errors"
	"syscall"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/namespace"
)

// confine returns the context in which a request finds nothing outside Config.Root. The metadata servers check that
// while they resolve a path, so no rename can come in between. Changes then name the inodes that were found.
func (s *Server) confine(ctx context.Context, q *request) (context.Context, error) {
	if s.cfg.Root == nil {
		return ctx, nil
	}
	root := s.cfg.Root()
	if root == namespace.Root {
		return ctx, nil
	}
	switch err := s.client.Require(ctx, topology.LevelLeases); {
	case errors.Is(err, client.ErrUpgradeNeeded):
		return nil, refuse(syscall.ENOTSUP, "the local API of a subdirectory needs all servers of the cluster to be "+
			"upgraded; until then, use gopherwood ark agent")
	case err != nil:
		return nil, err
	case q.Op == "remove_tree": // its command would resolve the path again
		return nil, errRemoveSingly
	}
	return client.Within(ctx, root), nil
}
