package leader

import (
	"cmp"
	"crypto/x509"
	"log/slog"
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/concurrent"
)

// checkSharing refuses a change of the trash or the roles that can't take effect, or that would lock out a server or its author.
func (r *registry) checkSharing(f *topology.Cluster, q *wire.ManageRequest, by *wire.Peer) error {
	v := r.state.Read()
	defer v.Release()
	switch {
	case q.TrashMs == nil && q.Roles == nil:
		return nil
	case q.TrashMs != nil && (*q.TrashMs < 0 || *q.TrashMs > topology.MaxTrashMs):
		return refuse("the trash keeps files for up to %d days", topology.MaxTrashMs/topology.DefaultTrashMs)
	case q.TrashMs != nil && namespace.DirNamesOf(v.Names()).Pending():
		return state.ErrNaming
	case q.Roles == nil || !*q.Roles:
		return nil
	case by.Role < wire.RoleAdmin:
		return refuse("roles can only be turned on over TLS, with a certificate that has the role admin: see gopherwood ark certs")
	}
	servers := r.listed(f.Servers)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range servers {
		if seen := r.seen[s.ID]; seen == nil || seen.peer.Role != wire.RoleServer {
			return refuse("server %d would be locked out: restart it with a certificate that has the role server, or remove it", s.ID)
		}
	}
	return nil
}

// changeDenials returns the list of denied certificates after a request; nil if that does not change it.
func (r *registry) changeDenials(f *topology.Cluster, q *wire.ManageRequest, by *wire.Peer) (*topology.Denials, error) {
	key, list := q.Allow, f.Denied.All()
	if q.Deny != nil {
		key = q.Deny.Key
	}
	i := slices.IndexFunc(list, func(d topology.Denial) bool { return d.Key == key })
	now := max(r.state.Clock().Now().UnixMilli(), f.Access().LastChange(key)+1)
	switch {
	case q.Deny == nil && q.Allow == "":
		return nil, nil
	case by.Key == "":
		return nil, refuse("the cluster does not use TLS, so it checks no certificates: see gopherwood ark certs")
	case !certs.IsKeyID(key):
		return nil, refuse("%q is not the key of a certificate: see gopherwood ark clients", key)
	case (q.Deny != nil) == (i >= 0): // it has been done
		return nil, nil
	case q.Deny == nil && f.Level < topology.LevelLeases:
		return &topology.Denials{List: slices.Delete(list, i, i+1)}, nil
	case q.Deny == nil:
		return denialsWith(f, topology.Access{Cancelled: []topology.Denial{{Key: key, AtMs: now}}}), nil
	case key == by.Key:
		return nil, refuse("that is the certificate of this command: use another one with the role admin")
	case len(list) >= topology.MaxDenials:
		return nil, refuse("%d certificates are denied, which is the limit: replace the CA, or cancel the denials of "+
			"expired ones", len(list))
	}
	name, isServer, err := r.checkDeniedServers(f, key)
	if name == "" && err == nil {
		err = r.checkEffect(key, q.Chain)
	}
	if isServer && err == nil { // a server that has just died is not known to be down yet
		if !concurrent.Sleep(r.ctx, max(SilentAfter, raftSilence)+2*groupEvery) {
			return nil, wire.Refused(wire.NotReady, "the metadata leader has changed")
		}
		current := r.state.Cluster()
		name, _, err = r.checkDeniedServers(&current, key)
	}
	name = cmp.Or(q.Deny.Name[:min(len(q.Deny.Name), wire.MaxLabel)], name, r.state.CertificateName(key))
	return denialsWith(f, topology.Access{Denied: []topology.Denial{{Key: key, Name: name, AtMs: now}}}), err
}

func denialsWith(f *topology.Cluster, change topology.Access) *topology.Denials {
	a := f.Access().Merge(change)
	return &topology.Denials{List: a.Denied, Cancelled: a.Cancelled}
}

// checkEffect refuses to deny a key that gives no access anyway. der is wire.ManageRequest.Chain. A connection outlasts
// its certificate's expiry, so the key of a connected client always passes.
func (r *registry) checkEffect(key string, der []byte) error {
	source := r.cfg.TLS
	chain, err := x509.ParseCertificates(der)
	switch {
	case err != nil || len(chain) > 0 && certs.KeyID(chain[0]) != key:
		return refuse("the certificate is malformed, or does not have the key %s", key)
	case r.state.CertificateName(key) != "":
		return nil
	case source.IsAuthority(key) || len(chain) > 0 && chain[0].IsCA:
		return refuse("that is a CA, and denying it would not affect the certificates that it has signed: " +
			"remove it from the servers' --tls-ca, or deny each of those")
	case len(chain) == 0:
		return nil
	}
	if err := source.VerifyIssued(chain); err != nil {
		return refuse("denying %s would have no effect, because the cluster does not accept that certificate (%v): "+
			"check that it is the right one, with its intermediate CAs; to deny it regardless, name its key %s",
			certs.Subject(chain[0]), err, key)
	}
	return nil
}

// checkDeniedServers refuses to deny a key if the servers that use it are needed for the quorum, or have the last
// replica of a chain. It returns the name of their certificate, and whether any server may use it.
func (r *registry) checkDeniedServers(f *topology.Cluster, key string) (name string, isServer bool, err error) {
	denied := append(f.Denied.Keys(), key)
	r.mu.Lock()
	defer r.mu.Unlock()
	var users []uint16
	for _, s := range f.Servers {
		if seen := r.seen[s.ID]; seen != nil && seen.peer.Key == key {
			users, name = append(users, s.ID), seen.peer.Certificate
		}
	}
	remains := func(id uint16) bool { return r.seen[id].up() && !slices.Contains(denied, r.seen[id].peer.Key) }
	voters, unknown := 0, false
	for _, v := range r.voters {
		if remains(v.ID) && !r.isLeftOut(v.ID) {
			voters++
		}
		unknown = unknown || (r.seen[v.ID] == nil && !v.Silent) // it votes, with a key that no heartbeat has shown
	}
	if (len(users) > 0 || unknown) && 2*voters <= len(r.voters) {
		return "", true, refuse("only %d of %d metadata servers would remain, which is no quorum: "+
			"first give servers %v new certificates and restart them one at a time, and start any that are down",
			voters, len(r.voters), users)
	}
	for i := range f.Chains {
		c := &f.Chains[i]
		serving := func(in func(uint16) bool) bool {
			return c.Count(func(m topology.Member) bool {
				return m.State == topology.Serving && in(m.Target.Slot().Server())
			}) > 0
		}
		if serving(func(id uint16) bool { return slices.Contains(users, id) }) && !serving(remains) {
			return "", true, refuse("servers %v have the last replicas of some data: "+
				"first give them new certificates, and restart them one at a time", users)
		}
	}
	return name, len(users) > 0 || unknown, nil
}

func auditDenial(log *slog.Logger, q *wire.ManageRequest, by *wire.Peer) {
	if q.Deny != nil {
		log.Warn("an operator has denied a certificate", "by", by, "key", q.Deny.Key)
	} else if q.Allow != "" {
		log.Warn("an operator has cancelled the denial of a certificate", "by", by, "key", q.Allow)
	}
}
