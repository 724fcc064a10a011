package namespace

const (
	initialRootMode = 0o755
	// SharedRootMode lets every user create entries in the root, and remove only their own.
	SharedRootMode = 0o1777
)

// IsInitialRoot reports whether a is the root, with the mode and the owner that it has in an empty tree.
func (a *Attr) IsInitialRoot() bool { return a.ID == Root && a.owner() == Owner{Mode: initialRootMode} }
