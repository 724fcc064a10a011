package krb5

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

// Initiator logs in to other servers with the keys of a keytab. It keeps their tickets, so that reconnecting needs no KDC.
// Any goroutine may use it.
type Initiator struct {
	keys   *Keys
	realms Realms

	mu       sync.Mutex
	services map[Target]*service // as many as there are servers
}

// Target is a server to log in to. Servers that share a principal have a ticket each, so that one which refuses its ticket does
// not hold up the others.
type Target struct {
	Host      string
	Principal string // its realm defaults to the initiator's
}

// service is what is known of one Target. It is guarded by Initiator.mu.
type service struct {
	ticket   *ticket       // nil: none
	err      error         // of the last request to the KDC
	askedAt  time.Time     // when that ended
	fetching chan struct{} // closed when the request in flight ends; nil: there is none
}

type ticket struct {
	messages.Ticket
	key              types.EncryptionKey
	renewAt, expires time.Time
}

// NewInitiator contacts no KDC yet.
func NewInitiator(keys *Keys, realms Realms) (*Initiator, error) {
	_, _, err := realms.load()
	return &Initiator{keys: keys, realms: realms, services: map[Target]*service{}}, err
}

// Start begins a login.
func (i *Initiator) Start(ctx context.Context, to Target) (*Login, error) {
	t, fetching, err := i.cached(to)
	if t == nil && fetching != nil {
		select {
		case <-fetching:
			t, _, err = i.cached(to)
		case <-ctx.Done():
			err = fmt.Errorf("the KDC has not answered: %w", ctx.Err())
		}
	}
	if t == nil {
		return nil, fmt.Errorf("no Kerberos ticket of %s for %s: %w", i.keys.Principal(), to.Principal, cmp.Or(err, errTicketRefused))
	}
	return &Login{i: i, to: to, ticket: t}, nil
}

var errTicketRefused = errors.New("the server has refused the last one; its log says why")

// cached returns the ticket if it is still valid, and requests a new one in the background when that is due.
func (i *Initiator) cached(to Target) (t *ticket, fetching <-chan struct{}, err error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	s, now := i.services[to], time.Now()
	if s == nil {
		s = &service{}
		i.services[to] = s
	}
	if s.ticket != nil && now.After(s.ticket.expires) {
		s.ticket = nil
	}
	if s.fetching == nil && (s.ticket == nil || now.After(s.ticket.renewAt)) && now.Sub(s.askedAt) >= kdcPause {
		s.fetching = make(chan struct{})
		go i.refresh(to.Principal, s) // the library's timeouts end it
	}
	return s.ticket, s.fetching, s.err
}

func (i *Initiator) refresh(principal string, s *service) {
	t, err := i.fetch(principal)
	i.mu.Lock()
	defer i.mu.Unlock()
	close(s.fetching)
	s.ticket, s.err, s.askedAt, s.fetching = cmp.Or(t, s.ticket), err, time.Now(), nil
}

// fetch asks the KDC. A panic of the library means an answer that it does not understand.
func (i *Initiator) fetch(principal string) (t *ticket, err error) {
	defer func() {
		if recover() != nil {
			t, err = nil, errors.New("the KDC's answer is malformed")
		}
	}()
	conf, _, err := i.realms.load()
	if err != nil {
		return nil, err
	}
	k := i.keys
	kt, etypes := k.newest()
	conf.LibDefaults.DefaultTktEnctypeIDs, conf.LibDefaults.DefaultTGSEnctypeIDs = etypes, k.policy.etypes
	c := client.NewWithKeytab(k.name.PrincipalNameString(), k.realm, kt, conf, client.DisablePAFXFAST(true))
	defer c.Destroy()
	request, err := messages.NewASReqForTGT(k.realm, conf, k.name)
	if err != nil {
		return nil, err
	}
	tgt, err := c.ASExchange(k.realm, request, 0)
	if err != nil {
		return nil, err
	}
	name, realm, _ := strings.Cut(principal, "@")
	if realm != "" && realm != k.realm {
		return nil, fmt.Errorf("servers must be in one realm, and this one is in %s", k.realm)
	}
	_, reply, err := c.TGSREQGenerateAndExchange(principalName(name), k.realm, tgt.Ticket, tgt.DecryptedEncPart.Key, false)
	if err != nil {
		return nil, err
	}
	part, now := &reply.DecryptedEncPart, time.Now()
	return &ticket{Ticket: reply.Ticket, key: part.Key, renewAt: now.Add(part.EndTime.Sub(now) / 2), expires: part.EndTime}, nil
}

// Login is the client's side of one authentication. It is for one goroutine.
//
// It asks for no AP-REP. The server proves itself by signing its offer of layers with a subkey that is new for each login.
type Login struct {
	i      *Initiator
	to     Target
	ticket *ticket
	auth   *types.Authenticator // nil before the first step
	done   bool
}

// Step takes the server's token, nil at first, and returns the next one.
func (l *Login) Step(challenge []byte) (token []byte, err error) {
	if l.auth == nil {
		return l.request()
	}
	var offer gssapi.WrapToken
	if offer.Unmarshal(challenge, true) != nil {
		return nil, errToken
	}
	if ok, err := offer.Verify(l.auth.SubKey, keyusage.GSSAPI_ACCEPTOR_SEAL); err != nil || !ok {
		return nil, errChecksum
	}
	choice, err := gssapi.NewInitiatorWrapToken([]byte{layerNone, 0, 0, 0}, l.auth.SubKey)
	if err != nil {
		return nil, err
	}
	l.done = true
	return choice.Marshal()
}

func (l *Login) request() ([]byte, error) {
	auth, err := types.NewAuthenticator(l.i.keys.realm, l.i.keys.name)
	if err == nil {
		err = auth.GenerateSeqNumberAndSubKey(l.ticket.key.KeyType, len(l.ticket.key.KeyValue))
	}
	if err != nil {
		return nil, err
	}
	const bindingBytes = 16 // all zero, and so are the flags after them (RFC 4121, section 4.1.1)
	sum := append(binary.LittleEndian.AppendUint32(nil, bindingBytes), make([]byte, bindingBytes+4)...)
	auth.Cksum, l.auth = types.Checksum{CksumType: checksumType, Checksum: sum}, &auth
	req, err := messages.NewAPReq(l.ticket.Ticket, l.ticket.key, auth)
	if err != nil {
		return nil, err
	}
	b, err := req.Marshal()
	if err != nil {
		return nil, err
	}
	return frame(idAPReq, b), nil
}

// Done reports whether the server has proved to have the service's key.
func (l *Login) Done() bool { return l.done }

// Refused discards the ticket, whose key may have been replaced.
func (l *Login) Refused() {
	l.i.mu.Lock()
	defer l.i.mu.Unlock()
	if s := l.i.services[l.to]; s.ticket == l.ticket {
		s.ticket = nil
	}
}
