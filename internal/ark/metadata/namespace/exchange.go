package namespace

// Exchange swaps the inodes of two entries, like RENAME_EXCHANGE.
func Exchange(t *Tree, now int64, dir Inode, name string, to Inode, toName string) error {
	a, err := t.Lookup(dir, name)
	if err != nil {
		return err
	}
	b, err := t.Lookup(to, toName)
	switch {
	case err != nil:
		return err
	case !t.Inside(dir, Root) || !t.Inside(to, Root):
		return NotFound
	case a.ReadOnly || b.ReadOnly:
		return ReadOnly
	case a.ID == b.ID:
		return nil
	case a.Kind == Dir && t.Inside(to, a.ID), b.Kind == Dir && t.Inside(dir, b.ID):
		return Invalid
	case CachesOf(t).endangers(&a, to), CachesOf(t).endangers(&b, dir):
		return IntoCache
	case QuotasOf(t).admitInode(a.ID, dir, to, toName) != nil, QuotasOf(t).admitInode(b.ID, to, dir, name) != nil:
		return OverQuota
	}
	t.removeEntry(now, dir, name, a.ID)
	t.removeEntry(now, to, toName, b.ID)
	t.addEntry(now, dir, name, b.ID)
	t.addEntry(now, to, toName, a.ID)
	return nil
}
