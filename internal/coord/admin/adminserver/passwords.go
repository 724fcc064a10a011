package adminserver

import (
	"crypto/sha256"
	"sync"
	"time"

	"gopherwood/internal/coord/server"
	"gopherwood/zk"
)

// passwords checks SASL passwords. A check costs milliseconds, so they run one at a time, and a correct password is
// remembered briefly: a feed presents it with every request.
type passwords struct {
	hashing sync.Mutex

	mu      sync.Mutex // guards the rest
	correct map[[sha256.Size]byte][]zk.ID
	since   time.Time // when correct was last emptied
}

func (p *passwords) check(srv *server.Server, name, password string) ([]zk.ID, error) {
	key := sha256.Sum256([]byte(name + ":" + password))
	if ids := p.recall(key); ids != nil {
		return ids, nil
	}
	p.hashing.Lock()
	defer p.hashing.Unlock()
	ids, err := srv.SASLIdentities(name, password)
	if err == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.correct[key] = ids
	}
	return ids, err
}

func (p *passwords) recall(key [sha256.Size]byte) []zk.ID {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.since) > passwordMemory || len(p.correct) > maxPasswords {
		p.correct, p.since = map[[sha256.Size]byte][]zk.ID{}, time.Now()
	}
	return p.correct[key]
}
