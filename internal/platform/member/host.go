package member

import (
	"encoding/binary"
	"net/netip"
	"strconv"
	"strings"
)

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
