package member

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// Line is a server.N line: server.N=host:peerPort[:electionPort][:role][;[clientAddress:]clientPort]. It says where a
// member is; configuration files, /zookeeper/config and reconfig requests consist of such lines.
type Line struct {
	ID         uint64 // the server's number
	Host       string
	PeerPort   int
	ElectPort  int    // 0: not given
	ClientHost string // "" or a wildcard: not given
	ClientPort int    // 0: not given
	Observer   bool
}

// PeerAddr is "host:port" on which the members talk to each other.
func (l Line) PeerAddr() string { return net.JoinHostPort(l.Host, strconv.Itoa(l.PeerPort)) }

// Unspecified says that the host is 0.0.0.0 or [::]: an address to listen on, at which nobody can be reached.
func (l Line) Unspecified() bool { return unspecified(l.Host) }

// Nowhere says that "host:port" is an address to listen on, or none at all: nobody can be reached there.
func Nowhere(addr string) bool {
	host, _ := splitAddr(addr)
	return host == "" || unspecified(host)
}

// IsIP says that "host:port" has no name in it, but an address, which a restart may change.
func IsIP(addr string) bool {
	host, _ := splitAddr(addr)
	return net.ParseIP(host) != nil
}

func unspecified(host string) bool {
	ip := net.ParseIP(host)
	return ip != nil && ip.IsUnspecified()
}

// ClientAddr is "host:port" where clients reach the server; "" if the line does not say the port.
func (l Line) ClientAddr() string {
	if l.ClientHost == "" || unspecified(l.ClientHost) {
		l.ClientHost = l.Host
	}
	return l.ClientListen()
}

// ClientListen is the clients' "host:port" as the line has it, which may be a wildcard; "" if it has none.
func (l Line) ClientListen() string {
	if l.ClientPort == 0 {
		return ""
	}
	return net.JoinHostPort(l.ClientHost, strconv.Itoa(l.ClientPort))
}

// ElectionPort is the second port of the line. Gopherwood has none, but ZooKeeper's classes, which Curator reads the
// line with, want one that differs from the first (QuorumServer.initializeWithAddressString).
func (l Line) ElectionPort() int {
	if l.ElectPort != 0 {
		return l.ElectPort
	}
	const usual = 3888 - 2888
	if port := l.PeerPort + usual; port <= maxPort {
		return port
	}
	return l.PeerPort - usual
}

// ElectionAddr is "host:port" of the election port.
func (l Line) ElectionAddr() string { return net.JoinHostPort(l.Host, strconv.Itoa(l.ElectionPort())) }

// SetPeerAddr puts in "host:port"; without a port the port is 0.
func (l *Line) SetPeerAddr(addr string) { l.Host, l.PeerPort = splitAddr(addr) }

// SetClientAddr is SetPeerAddr for the clients' address.
func (l *Line) SetClientAddr(addr string) { l.ClientHost, l.ClientPort = splitAddr(addr) }

func splitAddr(addr string) (host string, port int) {
	h, p, err := net.SplitHostPort(addr)
	if err != nil {
		return addr, 0
	}
	port, _ = strconv.Atoi(p) // 0: none
	return h, port
}

// ParseLine reads what follows "server." in a server.N line, as a file or a reconfig request has it. The error is the
// rest of a sentence that begins with the line.
func ParseLine(number, value string) (Line, error) {
	id, ok := ParseNumber(strings.TrimSpace(number))
	if !ok {
		return Line{}, errors.New("has no server ID from 0 to 65534 after the dot")
	}
	peer, client, _ := strings.Cut(value, ";")
	if strings.Contains(peer, "|") {
		return Line{}, errors.New("has several addresses, of which only one is used here")
	}
	l := Line{ID: id}
	rest := ""
	if l.Host, rest, ok = cutHost(strings.TrimSpace(peer)); !ok {
		return Line{}, errors.New("has no host and port")
	}
	parts := strings.Split(strings.TrimRight(rest, ":"), ":")
	if last := parts[len(parts)-1]; len(parts) > 1 && !isDigits(last) {
		switch strings.ToLower(last) {
		case "observer":
			l.Observer = true
		case "participant":
		default:
			return Line{}, errors.New("has a role that is neither participant nor observer")
		}
		parts = parts[:len(parts)-1]
	}
	if len(parts) > 2 {
		return Line{}, errors.New("has too many ports")
	}
	for i, dst := range []*int{&l.PeerPort, &l.ElectPort}[:len(parts)] {
		if *dst, ok = ParsePort(parts[i]); !ok {
			return Line{}, fmt.Errorf("has %q instead of a port from 1 to 65535", parts[i])
		}
	}
	if client = strings.TrimSpace(client); client != "" { // nothing behind the semicolon is as good as no semicolon
		if err := l.parseClient(client); err != nil {
			return Line{}, err
		}
	}
	return l, nil
}

func (l *Line) parseClient(addr string) error {
	port := addr
	if strings.Contains(addr, ":") {
		host, p, err := net.SplitHostPort(addr)
		if err != nil {
			return errors.New("has an invalid client address after the semicolon")
		}
		l.ClientHost, port = Host(host), p
	}
	n, ok := ParsePort(port)
	if !ok {
		return errors.New("has no client port after the semicolon")
	}
	l.ClientPort = n
	return nil
}

const maxPort = 65535

// ParsePort reads the number of a port.
func ParsePort(s string) (port int, ok bool) {
	n, err := strconv.Atoi(s)
	return n, err == nil && n >= 1 && n <= maxPort
}

// cutHost cuts "host:rest" or "[host]:rest", and makes the host one that Go takes.
func cutHost(s string) (host, rest string, ok bool) {
	if inner, found := strings.CutPrefix(s, "["); found {
		host, rest, ok = strings.Cut(inner, "]:")
	} else {
		host, rest, ok = strings.Cut(s, ":")
	}
	return Host(host), rest, ok && host != "" && rest != "" && !strings.ContainsAny(host, "[]")
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

// Host is a host as Java takes it (InetAddress.getByName), in the form that Go takes: without the brackets of IPv6, and
// an IPv4 address as four numbers without leading zeros, of which Java lets one leave out all but the last ("127.1").
// Names and zones ("fe80::1%eth0") stay as they are.
func Host(s string) string {
	if v6, ok := strings.CutPrefix(s, "["); ok && strings.HasSuffix(v6, "]") {
		return strings.TrimSuffix(v6, "]")
	}
	parts := strings.Split(s, ".")
	if len(parts) > 4 {
		return s
	}
	var ip uint32
	for i, part := range parts {
		bits := 8
		if i == len(parts)-1 {
			bits = 8 * (4 - i) // the last number fills what is left
		}
		n, err := strconv.ParseUint(part, 10, bits)
		if err != nil || !isDigits(part) {
			return s
		}
		ip = uint32(uint64(ip)<<bits | n)
	}
	return netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, ip))).String()
}
