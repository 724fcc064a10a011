package memlimit

// Sockets is the part of the limit for the kernel's buffers of client connections, in each direction; 0 without a
// limit. cgroup v2 charges them to the process.
func (p Plan) Sockets() int64 { return (p.Limit - p.Runtime) / socketShare }
