package sock

import (
	"time"

	"golang.org/x/sys/unix"
)

// FlowOf returns the progress of a TCP connection.
func FlowOf(fd uintptr) Flow {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return Flow{}
	}
	return Flow{
		Sent:       info.Bytes_acked + uint64(info.Delivered),
		Received:   uint64(info.Data_segs_in),
		WindowOpen: info.Snd_wnd > 0 && info.Snd_wnd >= info.Snd_mss, // reported since Linux 5.4
		RoundTrip:  time.Duration(info.Min_rtt) * time.Microsecond,
	}
}

// LimitUnsent makes a TCP socket refuse writes while it holds n bytes that it has not sent yet, if the system allows
// that. Unlike a small send buffer, this does not limit the bytes in flight, which a long link needs.
func LimitUnsent(fd uintptr, n int) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, n)
}

// Queued returns how many received bytes a socket holds, or 0 if the system does not report that.
func Queued(fd uintptr) int {
	n, _ := unix.IoctlGetInt(int(fd), unix.SIOCINQ)
	return n
}
