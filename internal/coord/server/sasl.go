package server

import (
	"slices"

	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// sasl takes a client's token and answers it (ZooKeeperServer.processSasl). Like an auth request it acts at once:
// requests that are sent behind the last token have the identity, those before do not.
func (r *run) sasl(h *wire.RequestHeader, body []byte) error {
	var req wire.SASLToken
	d := wire.NewDecoder(body)
	req.Decode(&d)
	if err := d.Err(); err != nil {
		return r.malformed(h, err)
	}
	c := r.c
	security := &c.srv.cfg.Security
	if len(security.SASL) == 0 {
		c.srv.noisy.warn("a client attempted SASL authentication, which is not configured on this server (--sasl-users, --jaas)", "client", c)
		r.answerSASL(h, zk.OK, nil, moreReplies)
		return nil
	}
	if c.sasl == nil {
		c.sasl = sasl.NewExchange(c.srv.saslMechanisms())
	}
	answer, user, err := c.sasl.Step(req.Token)
	if err == nil && user != "" {
		if err = c.addIdentities(security.saslIdentities(user)); err == nil {
			c.srv.noisy.info("client authenticated with SASL", "client", c, "session", hex(c.session), "user", user, "mechanism", c.sasl.Mechanism())
		}
	}
	if err != nil {
		r.failSASL(h, err)
		return nil
	}
	r.answerSASL(h, zk.OK, answer, moreReplies)
	return nil
}

// saslIdentities is what a SASL user has proved.
func (c *Security) saslIdentities(user string) []zk.ID {
	ids := []zk.ID{{Scheme: state.SchemeSASL, ID: user}}
	if c.AnySASLUser != "" {
		ids = append(ids, zk.ID{Scheme: schemeAnySASL, ID: c.AnySASLUser})
	}
	if slices.Contains(c.SuperUsers, user) {
		ids = append(ids, zk.ID{Scheme: schemeSuper})
	}
	return ids
}

// failSASL answers a token that proves nothing.
func (r *run) failSASL(h *wire.RequestHeader, err error) {
	c := r.c
	security := &c.srv.cfg.Security
	c.srv.stats.AuthFails.Add(1)
	required := slices.Contains(security.Enforce, state.SchemeSASL)
	if security.KeepFailedSASL && !required {
		c.srv.noisy.warn("client SASL authentication failed; keeping the connection open (allowSaslFailedClients)", "client", c, "error", err)
		r.answerSASL(h, zk.OK, nil, moreReplies)
		return
	}
	c.srv.noisy.warn("client SASL authentication failed; closing the connection", "client", c, "error", err)
	code := zk.ErrAuthFailed
	if required {
		code = zk.ErrSessionClosedRequireSASL
	}
	r.answerSASL(h, code, nil, lastReply)
}

// answerSASL sends a token in its turn. There is one behind an error too: none.
func (r *run) answerSASL(h *wire.RequestHeader, code zk.Code, token []byte, f finality) {
	resp := wire.SASLToken{Token: token}
	r.decidedWith(h, code, resp.Append(nil), f)
}
