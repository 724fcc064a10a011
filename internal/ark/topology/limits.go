package topology

// MaxDisks is how many disks a server has at most.
const MaxDisks = 128
