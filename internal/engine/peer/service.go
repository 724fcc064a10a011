package peer

import (
	"encoding/binary"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"gopherwood/internal/platform/member"
)

// Service is what an ensemble is for. Servers of different services never connect. An empty part fits every other.
type Service struct {
	Program string // the kind of server, such as "ark"
	Name    string // given by its operator
}

// CheckName refuses what can't be a Service's name. The error continues a sentence that begins with the setting.
func CheckName(name string) error {
	if len(name) > MaxServiceBytes || !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return fmt.Errorf("%.140q is not valid; use up to %d bytes of printable text", name, MaxServiceBytes)
	}
	return nil
}

func (s Service) fits(o Service) bool {
	same := func(a, b string) bool { return a == "" || b == "" || a == b }
	return same(s.Program, o.Program) && same(s.Name, o.Name)
}

// String is for messages.
func (s Service) String() string {
	if s.Name == "" {
		return fmt.Sprintf("an unnamed %+q service", s.Program)
	}
	return fmt.Sprintf("the %+q service %q", s.Program, s.Name)
}

func refuseService(accepting uint16, its Service, dialling uint16, theirs Service) *RefusedError {
	return &RefusedError{Refusal: RefusedService, Reason: fmt.Sprintf("server %d belongs to %v, and server %d to %v; check the ports in the server list, and the names",
		member.Number(accepting), its, member.Number(dialling), theirs)}
}

// offer is what an answer says of its sender. It ends the reason, which is the only part of a handshake that older versions
// don't check: they ignore it after an acceptance, and log it after a refusal.
type offer struct {
	service  Service
	lineage  string
	instance uint64 // follows the reason, in the answer to a hello that has one
}

var offerPattern = regexp.MustCompile(` \[version 2 (\S*)/(\S*)(?: (\S+))?\]$`)

// appendExtendedAnswer is an answer with an offer; refused is nil for an acceptance.
func appendExtendedAnswer(refused *RefusedError, o offer) []byte {
	text := fmt.Sprintf(" [version 2 %s/%s", url.QueryEscape(o.service.Program), url.QueryEscape(o.service.Name))
	if o.lineage != "" && len(text)+len(o.lineage)+2 <= maxReasonBytes {
		text += " " + o.lineage
	}
	text += "]"
	var refusal Refusal
	if refused != nil {
		refusal, text = refused.Refusal, refused.Reason[:min(len(refused.Reason), maxReasonBytes-len(text))]+text
	}
	if o.instance == 0 {
		return appendAnswer(refusal, text)
	}
	body := appendBytes([]byte{uint8(refusal)}, text)
	return appendGreeting(instanceVersion, binary.LittleEndian.AppendUint64(body, o.instance))
}

// cutOffer takes the offer off an answer's reason.
func cutOffer(reason string) (string, offer) {
	m := offerPattern.FindStringSubmatch(reason)
	if m == nil {
		return reason, offer{}
	}
	program, err1 := url.QueryUnescape(m[1])
	name, err2 := url.QueryUnescape(m[2])
	if err1 != nil || err2 != nil {
		return reason, offer{}
	}
	return reason[:len(reason)-len(m[0])], offer{service: Service{program, name}, lineage: m[3]}
}
