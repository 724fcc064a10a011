package lan

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Bridge is a second network between hosts, whose links can be limited. The kernel carries it, because a benchmark
// would otherwise measure the LAN's switch. It needs iproute2, and a kernel with bridge, veth and tbf. A process
// can have one at a time.
type Bridge struct {
	own   *Host // for the test's own namespace, which has the bridge
	hosts []*Host
}

// NewBridge connects hosts, whose addresses must differ in their last byte.
func NewBridge(hosts []*Host) (*Bridge, error) {
	b := &Bridge{own: &Host{}}
	err := b.own.batch("ip", "link add lanbridge up type bridge", "address add "+bridgeNet+"254/24 dev lanbridge")
	if err != nil {
		return nil, err
	}
	for _, h := range hosts {
		if err := b.connect(h, hosts); err != nil {
			_ = b.Close() // the first error is the cause
			return nil, err
		}
	}
	return b, nil
}

func (b *Bridge) connect(h *Host, peers []*Host) error {
	far := fmt.Sprintf("name eth0 mtu %d address %s netns /proc/%d/fd/%d", bridgeMTU, h.mac(), os.Getpid(), h.ns.Fd())
	near := fmt.Sprintf("%s up mtu %d master lanbridge", h.port(), bridgeMTU)
	err := b.own.batch("ip", "link add "+near+" type veth peer "+far)
	if err != nil {
		return err
	}
	b.hosts = append(b.hosts, h)
	commands := []string{
		"link set eth0 addrgenmode none", "link set eth0 up", "address add " + h.BridgeAddress() + "/32 dev eth0",
		"route add " + bridgeNet + "0/24 dev eth0 congctl cubic",
	}
	for _, peer := range peers { // all namespaces share one small table of learned neighbors
		commands = append(commands, fmt.Sprintf("neighbor add %s lladdr %s dev eth0", peer.BridgeAddress(), peer.mac()))
	}
	return h.batch("ip", commands...)
}

// Limit sets the rate of the hosts' links in each direction; 0 removes the limit.
func (b *Bridge) Limit(bytesPerSecond int, hosts []*Host) error {
	queue := func(device string, bytes int) string {
		if bytesPerSecond == 0 {
			return "qdisc replace dev " + device + " root pfifo limit 10000"
		}
		return fmt.Sprintf("qdisc replace dev %s root tbf rate %dbps burst %d limit %d",
			device, bytesPerSecond, max(bytesPerSecond/burstsPerSecond, 2*bridgeMTU+64), bytes)
	}
	var ports []string
	for _, h := range hosts {
		if err := h.batch("tc", queue("eth0", hostQueueBytes)); err != nil {
			return err
		}
		ports = append(ports, queue(h.port(), max(portQueueBytes, bytesPerSecond/10)))
	}
	return b.own.batch("tc", ports...)
}

// Close removes the bridge and its links.
func (b *Bridge) Close() error {
	commands := []string{"link delete lanbridge"}
	for _, h := range b.hosts {
		commands = append(commands, "link delete "+h.port())
	}
	return b.own.batch("ip", commands...)
}

// BridgeAddress is the host's address on a Bridge.
func (h *Host) BridgeAddress() string { return fmt.Sprint(bridgeNet, h.addr.As4()[3]) }

func (h *Host) port() string { return fmt.Sprint("port", h.addr.As4()[3]) }

func (h *Host) mac() string { return fmt.Sprintf("02:00:00:00:00:%02x", h.addr.As4()[3]) }

// batch runs commands of ip or tc on the host.
func (h *Host) batch(program string, commands ...string) error {
	return h.Enter(func() error {
		cmd := exec.Command(program, "-batch", "-")
		cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("lan: %s %q: %w: %s", program, commands, err, out)
		}
		return nil
	})
}
