package krb5

import (
	"bytes"
	"cmp"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	forked "github.com/jcmturner/gofork/encoding/asn1"
	"github.com/jcmturner/gokrb5/v8/asn1tools"
	"github.com/jcmturner/gokrb5/v8/crypto"
	"github.com/jcmturner/gokrb5/v8/gssapi"
	"github.com/jcmturner/gokrb5/v8/iana/asnAppTag"
	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/iana/keyusage"
	"github.com/jcmturner/gokrb5/v8/iana/msgtype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"

	"gopherwood/internal/coord/sasl"
)

// Name is the mechanism's.
const Name = "GSSAPI"

// Acceptor is the mechanism of a server with a key.
type Acceptor struct {
	*Keys
	names   sasl.Names
	replays *replays
	now     func() time.Time
}

// NewAcceptor makes the mechanism. names.Realm defaults to that of the keys.
func NewAcceptor(keys *Keys, names sasl.Names) *Acceptor {
	names.Realm = cmp.Or(names.Realm, keys.realm)
	return &Acceptor{Keys: keys, names: names, replays: newReplays(maxReplays), now: time.Now}
}

// KeepReplays gives the Acceptor in next, which must not be in use yet, the replay cache of the one in old.
func KeepReplays(old, next []sasl.Mechanism) {
	for _, from := range old {
		for _, to := range next {
			if was, ok := from.(*Acceptor); ok && to.Name() == Name {
				to.(*Acceptor).replays = was.replays
			}
		}
	}
}

// Name implements sasl.Mechanism.
func (a *Acceptor) Name() string { return Name }

// Starts implements sasl.Mechanism.
func (a *Acceptor) Starts(token []byte) bool { return len(token) > 0 && token[0] == 0x60 }

// Start implements sasl.Mechanism.
func (a *Acceptor) Start() sasl.Dialogue { return &dialogue{a: a} }

// dialogue is the authentication of one client.
type dialogue struct {
	a     *Acceptor
	stage stage
	user  string
	key   types.EncryptionKey
	seq   uint64 // of the next token to the client
}

type stage uint8

const (
	stageTicket stage = iota // the AP-REQ is awaited
	stageEmpty               // the client has the AP-REP and sends nothing
	stageLayer               // the client chooses a layer
)

var (
	errToken    = errors.New("a malformed token")
	errTicket   = errors.New("the ticket is not for this server, is not valid now, or does not belong to the sender")
	errLayer    = errors.New("the client requires a security layer, which this server does not offer")
	errChecksum = errors.New("a token was not signed with the ticket's key")
)

// Step implements sasl.Dialogue. A panic of the library means a token that it does not understand.
func (d *dialogue) Step(token []byte) (answer []byte, user string, err error) {
	defer func() {
		if recover() != nil {
			answer, user, err = nil, "", errToken
		}
	}()
	switch d.stage {
	case stageTicket:
		answer, err = d.ticket(token)
		return answer, "", err
	case stageEmpty:
		if len(token) != 0 {
			return nil, "", errToken
		}
		answer, err = d.offer()
		return answer, "", err
	}
	if err := d.choice(token); err != nil {
		return nil, "", err
	}
	return nil, d.user, nil
}

// The flags of a client's context (RFC 4121, section 4.1.1).
const (
	flagMutual   = 2
	checksumType = 0x8003
)

// ticket checks the client's first token.
func (d *dialogue) ticket(token []byte) ([]byte, error) {
	inner, id, ok := unframe(token)
	if !ok || id != idAPReq {
		return nil, errToken
	}
	var req messages.APReq
	if req.Unmarshal(inner) != nil {
		return nil, errToken
	}
	a := d.a
	t := &req.Ticket
	if err := a.verify(&req); err != nil {
		return nil, err
	}
	if err := a.replays.add(req.EncryptedAuthenticator.Cipher, a.now()); err != nil {
		return nil, err
	}
	auth := &req.Authenticator
	sum := auth.Cksum
	if sum.CksumType != checksumType || len(sum.Checksum) < 24 || !a.accepts(t.DecryptedEncPart.Key.KeyType) {
		return nil, errToken
	}
	d.user = a.names.Of(strings.Join(t.DecryptedEncPart.CName.NameString, "/") + "@" + t.DecryptedEncPart.CRealm)
	d.key = t.DecryptedEncPart.Key
	if auth.SubKey.KeyType != 0 {
		if !a.accepts(auth.SubKey.KeyType) {
			return nil, errToken
		}
		d.key = auth.SubKey
	}
	d.seq = uint64(uint32(auth.SeqNumber))
	if binary.LittleEndian.Uint32(sum.Checksum[20:24])&flagMutual == 0 {
		return d.offer()
	}
	d.stage = stageEmpty
	return reply(&req, auth.SeqNumber)
}

// verify decrypts and checks a ticket and its authenticator. Like Java, it tries the newest key for a version that the
// keytab lacks, as tools for Active Directory often write a wrong one, and ignores the addresses in a ticket.
func (a *Acceptor) verify(req *messages.APReq) error {
	t := &req.Ticket
	if !a.isNamed(t.SName.NameString) || t.Realm != a.realm {
		return fmt.Errorf("%w: it is for %.200q, and this server is %s", errTicket, t.SName.PrincipalNameString()+"@"+t.Realm, a.Principal())
	}
	if !a.accepts(t.EncPart.EType) {
		return fmt.Errorf("%w: its encryption type %d is not AES, or not in permitted_enctypes; enable AES for %s in the KDC", errTicket, t.EncPart.EType, a.Principal())
	}
	version, versions := t.EncPart.KVNO, a.versions()
	if !slices.Contains(versions, version) {
		t.EncPart.KVNO = slices.Max(versions)
	}
	if t.DecryptEncPart(a.keytab, &a.name) != nil {
		if t.EncPart.KVNO != version {
			return fmt.Errorf("%w: it has key version %d, and the keytab has %d; renew the keytab, or the client's tickets", errTicket, version, versions)
		}
		return errTicket
	}
	var from types.HostAddress
	if addresses := t.DecryptedEncPart.CAddr; len(addresses) > 0 {
		from = addresses[0]
	}
	ok, err := req.Verify(a.keytab, a.policy.skew, from, &a.name)
	if refusal, is := errors.AsType[messages.KRBError](err); is {
		return fmt.Errorf("%w: %s", errTicket, errorcode.Lookup(refusal.ErrorCode))
	}
	if err != nil || !ok {
		return errTicket
	}
	return nil
}

// offer is the list of the layers: none.
func (d *dialogue) offer() ([]byte, error) {
	w := gssapi.WrapToken{Flags: flagAcceptor, EC: 0, SndSeqNum: d.seq, Payload: []byte{layerNone, 0, 0, 0}}
	if err := w.SetCheckSum(d.key, keyusage.GSSAPI_ACCEPTOR_SEAL); err != nil {
		return nil, errToken
	}
	w.EC = uint16(len(w.CheckSum))
	d.stage = stageLayer
	return w.Marshal()
}

const (
	flagAcceptor = 1 // of a wrap token: sent by the acceptor
	layerNone    = 1
)

// choice takes the layer that the client chose. Behind it may be a name to act as, which ZooKeeper does not heed either.
func (d *dialogue) choice(token []byte) error {
	var w gssapi.WrapToken
	if w.Unmarshal(unrotate(token), false) != nil {
		return errToken
	}
	if ok, err := w.Verify(d.key, keyusage.GSSAPI_INITIATOR_SEAL); err != nil || !ok {
		return errChecksum
	}
	if len(w.Payload) < 4 {
		return errToken
	}
	if w.Payload[0] != layerNone {
		return errLayer
	}
	return nil
}

// unrotate undoes the rotation of a wrap token (RFC 4121, section 4.2.5), which the library does not.
func unrotate(token []byte) []byte {
	if len(token) <= gssapi.HdrLen {
		return token
	}
	rotation := int(binary.BigEndian.Uint16(token[6:8])) % (len(token) - gssapi.HdrLen)
	body := token[gssapi.HdrLen:]
	whole := append([]byte(nil), token[:gssapi.HdrLen]...)
	whole[6], whole[7] = 0, 0
	return append(append(whole, body[rotation:]...), body[:rotation]...)
}

// What a GSS token is (RFC 4121, section 4.1).
var (
	idAPReq = [2]byte{1, 0}
	idAPRep = [2]byte{2, 0}
	oid     = []byte{0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x12, 0x01, 0x02, 0x02}
)

// unframe takes the frame off a token (RFC 2743, section 3.1).
func unframe(token []byte) (inner []byte, id [2]byte, ok bool) {
	var raw asn1.RawValue
	rest, err := asn1.Unmarshal(token, &raw)
	if err != nil || len(rest) != 0 || raw.Class != asn1.ClassApplication || raw.Tag != 0 || !raw.IsCompound {
		return nil, id, false
	}
	b, found := bytes.CutPrefix(raw.Bytes, oid)
	if !found || len(b) < 2 {
		return nil, id, false
	}
	return b[2:], [2]byte(b), true
}

func frame(id [2]byte, inner []byte) []byte {
	return asn1tools.AddASNAppTag(slices.Concat(oid, id[:], inner), 0)
}

// encAPRepPart is EncAPRepPart of RFC 4120, section 5.5.2, without a key of the server's.
type encAPRepPart struct {
	CTime          time.Time `asn1:"generalized,explicit,tag:0"`
	Cusec          int       `asn1:"explicit,tag:1"`
	SequenceNumber int64     `asn1:"explicit,tag:3"`
}

// reply is the AP-REP in its GSS token: the time of the client's authenticator, under the ticket's key. The library only reads them.
func reply(req *messages.APReq, seq int64) ([]byte, error) {
	auth := &req.Authenticator
	part, err := forked.Marshal(encAPRepPart{auth.CTime.UTC(), auth.Cusec, seq})
	if err != nil {
		return nil, errToken
	}
	part = asn1tools.AddASNAppTag(part, asnAppTag.EncAPRepPart)
	sealed, err := crypto.GetEncryptedData(part, req.Ticket.DecryptedEncPart.Key, keyusage.AP_REP_ENCPART, 0)
	if err != nil {
		return nil, errToken
	}
	rep, err := forked.Marshal(messages.APRep{PVNO: 5, MsgType: msgtype.KRB_AP_REP, EncPart: sealed})
	if err != nil {
		return nil, errToken
	}
	return frame(idAPRep, asn1tools.AddASNAppTag(rep, asnAppTag.APREP)), nil
}
