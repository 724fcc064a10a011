package peer

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"time"

	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/member"
)

// A greeting opens a connection in each direction: the dialling side's hello, then the other's answer.
//
//	| magic 8 | version 2 | length 2 | body … | CRC32C of all before, 4 |
//
// This outline never changes, so that any two versions can at least tell each other that they do not fit. Which hello
// a server gets is negotiated (version.go).
const (
	greetingMagic       = "gphrpeer"
	greetingVersion     = 1
	loginVersion        = 3 // no hello: see login.go
	instanceVersion     = 4
	greetingHeaderBytes = len(greetingMagic) + 4
	maxGreetingBytes    = 2048
	helloBytes          = 1 + 2 + 2 + 8 + 8
)

// purpose says what a connection is for.
type purpose uint8

const (
	purposeMessages purpose = 1
	purposeSnapshot purpose = 2
	purposeUrgent   purpose = 3
	purposeReverse  purpose = 4
	purposeEcho     purpose = 5
)

var purposeNames = map[purpose]string{
	purposeMessages: "messages", purposeSnapshot: "snapshot", purposeUrgent: "urgent messages",
	purposeReverse: "reverse connection",
}

func (p purpose) String() string { return cmp.Or(purposeNames[p], fmt.Sprintf("purpose %d", uint8(p))) }

// hello is what the dialling side says first.
type hello struct {
	purpose  purpose
	from, to uint16 // server ids
	identity

	// A version query has no instance, and none of the other fields.
	instance Instance
	service  Service
	member   bool // see Caller.Member
	lineage  string
	unlisted bool       // the address that was dialled is not from the caller's configuration
	list     listDigest // of that configuration
}

// identity is what a server is besides its server id.
type identity struct {
	raftID    member.ID // 0 while unknown
	clusterID uint64    // likewise
}

// fits says whether two servers may be of one cluster.
func (i identity) fits(other identity) bool {
	return i.clusterID == 0 || other.clusterID == 0 || i.clusterID == other.clusterID
}

// Refusal is why a server does not take a connection. Its numbers are on the wire.
type Refusal uint8

// The refusals.
const (
	RefusedVersion  Refusal = 1 // the format version is another
	RefusedServer   Refusal = 2 // the address belongs to another server id than the one that was dialled
	RefusedCluster  Refusal = 3 // the servers are of different clusters
	RefusedIdentity Refusal = 4 // the dialling side's ids contradict each other or are the other side's own
	RefusedPurpose  Refusal = 5 // an unknown purpose
	RefusedBusy     Refusal = 6 // as many snapshots as allowed are arriving
	RefusedTwin     Refusal = 7 // a member with the same server id is connected

	// These refine RefusedCluster (Config.Foreign).
	RefusedReplaced Refusal = 8  // the accepting side's cluster has replaced the dialling side's
	RefusedActive   Refusal = 9  // the accepting side's cluster has a quorum
	RefusedEmpty    Refusal = 10 // it has none, and the accepting side has no data

	RefusedService Refusal = 11 // the servers are of different services
	RefusedAlone   Refusal = 12 // an urgent connection has no messages connection to belong to
	RefusedLogin   Refusal = 13 // a login is missing, not enabled, or has failed

	RefusedInstance Refusal = 14 // the dialling side may be a copy of the server that it claims to be
)

// RefusedError is the other side's answer to a handshake that did not fit.
type RefusedError struct {
	Refusal Refusal
	Reason  string // for people
}

// Error is the reason in words.
func (e *RefusedError) Error() string { return "peer: refused: " + e.Reason }

func refuse(r Refusal, format string, args ...any) *RefusedError {
	return &RefusedError{Refusal: r, Reason: fmt.Sprintf(format, args...)}
}

// errNotPeer says that what connected does not speak this protocol at all.
var errNotPeer = errors.New("peer: not a Gopherwood peer")

func appendGreeting(version uint16, body []byte) []byte {
	b := append(make([]byte, 0, greetingHeaderBytes+len(body)+4), greetingMagic...)
	b = binary.LittleEndian.AppendUint16(b, version)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(body)))
	b = append(b, body...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// readGreeting reads no further than the greeting's last byte.
func readGreeting(r io.Reader) (version uint16, body []byte, err error) {
	var header [greetingHeaderBytes]byte
	if _, err := io.ReadFull(r, header[:len(greetingMagic)]); err != nil {
		return 0, nil, err
	}
	if string(header[:len(greetingMagic)]) != greetingMagic {
		if certs.IsTLS(header[:]) {
			return 0, nil, fmt.Errorf("%w: it uses TLS, which is not configured here for connections between servers (sslQuorum, portUnification)", errNotPeer)
		}
		return 0, nil, fmt.Errorf("%w: it begins with %q", errNotPeer, header[:len(greetingMagic)])
	}
	rest := header[len(greetingMagic):]
	if _, err := io.ReadFull(r, rest); err != nil {
		return 0, nil, err
	}
	version = binary.LittleEndian.Uint16(rest)
	length := int(binary.LittleEndian.Uint16(rest[2:]))
	if length > maxGreetingBytes {
		return 0, nil, fmt.Errorf("%w: handshake of %d bytes", errNotPeer, length)
	}
	body = make([]byte, length+4)
	if _, err := io.ReadFull(r, body); err != nil {
		return 0, nil, err
	}
	sum := crc32.Update(crc32.Checksum(header[:], castagnoli), castagnoli, body[:length])
	if binary.LittleEndian.Uint32(body[length:]) != sum {
		return 0, nil, fmt.Errorf("%w: in the handshake", errChecksum)
	}
	return version, body[:length], nil
}

func appendHello(h hello) []byte {
	b := append(make([]byte, 0, helloBytes), uint8(h.purpose))
	b = binary.LittleEndian.AppendUint16(b, h.from)
	b = binary.LittleEndian.AppendUint16(b, h.to)
	b = appendID(b, h.raftID)
	b = binary.LittleEndian.AppendUint64(b, h.clusterID)
	if h.instance.ID == 0 {
		return appendGreeting(greetingVersion, b)
	}
	b = appendBool(appendBytes(appendBytes(b, h.service.Program), h.service.Name), h.member)
	b = appendBytes(b, h.lineage)
	for _, v := range []uint64{h.instance.ID, h.instance.Start, h.instance.Previous} {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	b = appendBool(appendBool(b, h.instance.Moving), h.unlisted)
	return appendGreeting(instanceVersion, appendBytes(b, string(h.list)))
}

// readHello reads the dialling side's hello. A *RefusedError is one to answer with.
func readHello(r io.Reader) (h hello, err error) {
	version, body, err := readGreeting(r)
	if err != nil {
		return h, err
	}
	return parseHello(version, body)
}

func parseHello(version uint16, body []byte) (h hello, err error) {
	if version > instanceVersion {
		return h, refuse(RefusedVersion, "peer format version %d; this server speaks %d", version, instanceVersion)
	}
	d := decoder{b: body}
	h.purpose, h.from, h.to = purpose(d.uint8()), d.uint16(), d.uint16()
	h.raftID, h.clusterID = d.id(), d.uint64()
	if version < instanceVersion {
		if d.err == nil && (version != greetingVersion || h != versionQuery(h.from, h.to)) {
			return h, refuse(RefusedVersion, "the caller runs Gopherwood 0.4.0 or older; %s", upgradeStep)
		}
		return h, d.finish()
	}
	h.service, h.member = Service{d.string(MaxServiceBytes), d.string(MaxServiceBytes)}, d.bool()
	h.lineage = d.string(maxReasonBytes)
	h.instance, h.unlisted = Instance{d.uint64(), d.uint64(), d.uint64(), d.bool()}, d.bool()
	h.list = listDigest(d.string(maxDigestEntries * digestEntryBytes))
	if h.instance.ID == 0 {
		return h, fmt.Errorf("%w: a hello without an instance", ErrMalformed)
	}
	return h, d.finish()
}

// check says why a server, which is server and own, does not take a connection that begins with h; nil if it does.
func (h hello) check(server uint16, own identity) *RefusedError {
	switch {
	case h.purpose < purposeMessages || h.purpose > purposeEcho:
		return refuse(RefusedPurpose, "unknown %v", h.purpose)
	case h.to != server:
		return refuse(RefusedServer, "this is server %d, not %d: the address of server %d is wrong", member.Number(server), member.Number(h.to), member.Number(h.to))
	case h.from == 0 || h.raftID != 0 && h.raftID.Server() != h.from:
		return refuse(RefusedIdentity, "raft id %x does not belong to server %d", h.raftID, member.Number(h.from))
	case h.from == server:
		return refuse(RefusedIdentity, "this is also server %d: two servers have the same id; give each a unique id", member.Number(server))
	case !own.fits(h.identity):
		return refuse(RefusedCluster, "this server belongs to ensemble %x, and server %d to ensemble %x; check the server list", own.clusterID, member.Number(h.from), h.clusterID)
	}
	return nil
}

// appendAnswer is the accepting side's greeting, with refusal 0 if it accepts.
func appendAnswer(refusal Refusal, reason string) []byte {
	return appendGreeting(greetingVersion, appendBytes([]byte{uint8(refusal)}, reason))
}

// readAnswer returns a *RefusedError if the other side does not accept.
func readAnswer(r io.Reader) (offer, error) {
	version, body, err := readGreeting(r)
	if err != nil {
		return offer{}, err
	}
	if version != greetingVersion && version != instanceVersion {
		reason := fmt.Sprintf("it speaks peer format version %d; this server speaks %d", version, greetingVersion)
		return offer{}, &RefusedError{Refusal: RefusedVersion, Reason: reason}
	}
	d := decoder{b: body}
	refusal, reason := Refusal(d.uint8()), d.string(maxReasonBytes)
	reason, o := cutOffer(reason)
	if version == instanceVersion {
		o.instance = d.uint64()
	}
	if err := d.finish(); err != nil {
		return offer{}, err
	}
	if refusal != 0 {
		return o, &RefusedError{Refusal: refusal, Reason: reason}
	}
	return o, nil
}

// exchange does the dialling side's handshake, within timeout. A refusal comes with an offer, too.
func exchange(conn net.Conn, h hello, timeout time.Duration) (offer, error) {
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return offer{}, err
	}
	if _, err := conn.Write(appendHello(h)); err != nil {
		return offer{}, err
	}
	o, err := readAnswer(conn)
	if err == io.EOF {
		err = fmt.Errorf("peer: connection closed without a response: %w", io.ErrUnexpectedEOF)
	}
	if err != nil {
		return o, explainAlert(err)
	}
	return o, conn.SetDeadline(time.Time{})
}

// greet is exchange for a connection beside the main one, whose handshake has dealt with the offer.
func greet(conn net.Conn, h hello, timeout time.Duration) error {
	_, err := exchange(conn, h, timeout)
	return err
}
