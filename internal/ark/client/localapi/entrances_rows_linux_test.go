package localapi_test

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"time"

	"gopherwood/ark"
)

// row is a way to use an entrance on the owner's files.
type row struct {
	entrance string
	traits   traits
	run      func(v *visitor) (revealed any, err error)
}

// traits say what a row does. Unless it looks or filters, all but the owner and the operators are refused.
type traits int

const (
	reveals    traits = 1 << iota // the secret, to those who may know it
	changes                       // something
	looks                         // needs only the directories on its way
	filters                       // leaves out what the caller may not know
	needsAdmin                    // where certificates have roles
)

// withoutFiles are the entrances that take no path and show no name.
var withoutFiles = []string{
	// They give access to other entrances.
	"Client.Admin", "Client.Quotas", "Client.Sessions", "Client.Trash", "ark agent", "ark mount", "ark serve", "ark dev",
	"Client.Snapshots", "Client.Caches",
	// They use what an open request has checked; see Request.
	"api buffer", "api write", "api close",
	// They concern the cluster, and roles govern them.
	"Client.Close", "Client.StatFS", "Client.Status", "Sessions.Evict", "ark status",
	"ark recover", "ark drain", "ark remove", "ark rebalance", "ark maintenance", "ark config", "ark certs", "ark evict",
	"ark deny",
	// It uses only files that it has created, through the Go client.
	"ark bench",
}

var rows = []row{
	{"Client.Stat", looks, func(v *visitor) (any, error) { return v.Stat(v.ctx, v.file) }},
	{"Client.Lstat", looks, func(v *visitor) (any, error) { return v.Lstat(v.ctx, v.link) }},
	{"Client.Readlink", looks, func(v *visitor) (any, error) { return v.Readlink(v.ctx, v.link) }},
	{"Client.Listxattr", looks, func(v *visitor) (any, error) { return v.Listxattr(v.ctx, v.file) }},
	{"Client.StatFiles", looks, func(v *visitor) (any, error) {
		r := v.StatFiles(v.ctx, []string{v.file})[0]
		return r.Value, r.Err
	}},
	{"Client.Open", reveals, func(v *visitor) (any, error) { return drain(v.Open(v.ctx, v.link)) }},
	{"Client.Edit", reveals, func(v *visitor) (any, error) { return drain(v.Edit(v.ctx, v.file)) }},
	{"Client.OpenFile", reveals, func(v *visitor) (any, error) {
		return drain(v.OpenFile(v.ctx, v.file, os.O_RDONLY|os.O_CREATE, 0o666))
	}},
	{"Client.OpenFile", changes, func(v *visitor) (any, error) {
		return drain(v.OpenFile(v.ctx, v.file, os.O_RDWR|os.O_TRUNC, 0))
	}},
	{"Client.OpenFile", changes, func(v *visitor) (any, error) {
		return drain(v.OpenFile(v.ctx, v.fresh, os.O_RDWR|os.O_CREATE, 0o666))
	}},
	{"Client.ReadFile", reveals, func(v *visitor) (any, error) { return text(v.ReadFile(v.ctx, v.file)) }},
	{"Client.ReadFiles", reveals, func(v *visitor) (any, error) {
		r := v.ReadFiles(v.ctx, []string{v.file})[0]
		return text(r.Value, r.Err)
	}},
	{"Client.ReadRanges", reveals, func(v *visitor) (any, error) {
		data := make([]byte, 100)
		return text(data, v.ReadRanges(v.ctx, []ark.FileRange{{Name: v.file, Range: ark.Range{Data: data}}}))
	}},
	{"Client.GetValues", reveals, func(v *visitor) (any, error) {
		data := make([]byte, 100)
		return text(data, v.GetValues(v.ctx, []ark.Value{{Name: v.file, Data: data}}))
	}},
	{"Client.HasValues", looks, func(v *visitor) (any, error) { return v.HasValues(v.ctx, []string{v.file}) }},
	{"Client.Get", reveals, func(v *visitor) (any, error) {
		var data strings.Builder
		_, err := v.Get(v.ctx, v.file, &data)
		return data.String(), err
	}},
	{"Client.Getxattr", reveals, func(v *visitor) (any, error) { return text(v.Getxattr(v.ctx, v.file, "user.note")) }},
	{"Client.ReadDir", reveals, func(v *visitor) (any, error) { return v.ReadDir(v.ctx, v.sub) }},
	{"Client.List", reveals, func(v *visitor) (any, error) {
		for entry, err := range v.List(v.ctx, v.sub, ark.ListOptions{NamesOnly: true}) {
			return entry, err
		}
		return nil, nil
	}},
	{"Client.FS", reveals, func(v *visitor) (any, error) { return drain(v.FS(v.own).Open("file")) }},
	{"Client.FS", reveals, func(v *visitor) (any, error) { return text(fs.ReadFile(v.FS(v.own), "file")) }},
	{"Client.FS", reveals, func(v *visitor) (any, error) { return fs.ReadDir(v.FS(v.own), "sub") }},
	{"Client.Create", changes, func(v *visitor) (any, error) { return drain(v.Create(v.ctx, v.file, 0o666)) }},
	{"Client.Put", changes, func(v *visitor) (any, error) { return v.Put(v.ctx, v.file, strings.NewReader("new")) }},
	{"Client.PutWith", changes, func(v *visitor) (any, error) {
		return v.PutWith(v.ctx, v.fresh, strings.NewReader("new"), public)
	}},
	{"Client.PutSparse", changes, func(v *visitor) (any, error) {
		return v.PutSparse(v.ctx, v.fresh, strings.NewReader(""), &ark.Sparse{Size: 9}, public)
	}},
	change("Client.WriteFile", func(v *visitor) error { return v.WriteFile(v.ctx, v.file, nil) }),
	change("Client.PutValues", func(v *visitor) error { return v.PutValues(v.ctx, []ark.Value{{Name: v.file}}) }),
	change("Client.Truncate", func(v *visitor) error { return v.Truncate(v.ctx, v.file, 1) }),
	change("Client.Mkdir", func(v *visitor) error { return v.Mkdir(v.ctx, v.fresh, 0o777) }),
	change("Client.MkdirAll", func(v *visitor) error { return v.MkdirAll(v.ctx, v.fresh+"/a/b", 0o777) }),
	change("Client.Mknod", func(v *visitor) error {
		return v.Mknod(v.ctx, v.file, ark.Node{Type: fs.ModeNamedPipe, Replace: true})
	}),
	change("Client.Symlink", func(v *visitor) error { return v.Symlink(v.ctx, "file", v.fresh) }),
	change("Client.Link", func(v *visitor) error { return v.Link(v.ctx, v.file, v.drop) }),
	change("Client.ReplaceWithLink", func(v *visitor) error { return v.ReplaceWithLink(v.ctx, v.file, v.link) }),
	change("Client.Rename", func(v *visitor) error { return v.Rename(v.ctx, v.file, v.drop) }),
	change("Client.RenameNoReplace", func(v *visitor) error { return v.RenameNoReplace(v.ctx, v.file, v.drop) }),
	change("Client.Remove", func(v *visitor) error { return v.Remove(v.ctx, v.file) }),
	change("Client.RemoveAll", func(v *visitor) error { return v.RemoveAll(v.ctx, v.sub) }),
	{"Client.CheckRemoveAll", 0, func(v *visitor) (any, error) { return nil, v.CheckRemoveAll(v.ctx, v.sub) }},
	{"Client.CheckAttributes", 0, func(v *visitor) (any, error) {
		info, err := v.Stat(v.ctx, v.own)
		return nil, errors.Join(err, v.CheckAttributes(info, public))
	}},
	change("Client.Chmod", func(v *visitor) error { return v.Chmod(v.ctx, v.file, 0o777) }),
	change("Client.Chown", func(v *visitor) error { return v.Chown(v.ctx, v.file, v.user.UID, v.user.GID) }),
	change("Client.Chtimes", func(v *visitor) error { return v.Chtimes(v.ctx, v.file, time.Unix(1, 0)) }),
	change("Client.SetAttributes", func(v *visitor) error { return v.SetAttributes(v.ctx, v.link, public) }),
	change("Client.LsetAttributes", func(v *visitor) error { return v.LsetAttributes(v.ctx, v.file, public) }),
	change("Client.Setxattr", func(v *visitor) error { return v.Setxattr(v.ctx, v.file, "user.note", nil, 0) }),
	change("Client.Removexattr", func(v *visitor) error { return v.Removexattr(v.ctx, v.file, "user.note") }),
	{"Client.Check", filters | needsAdmin, func(v *visitor) (any, error) {
		return v.Check(v.ctx, ark.CheckOptions{Quick: true})
	}},
	{"Client.Promote", filters | needsAdmin, func(v *visitor) (any, error) {
		return v.Promote(v.ctx, ark.PromoteOptions{})
	}},

	{"Trash.Walk", filters | reveals, func(v *visitor) (any, error) {
		var all []ark.TrashEntry
		_, err := v.Trash().Walk(v.ctx, ark.TrashFilter{Path: v.dir}, func(e ark.TrashEntry) error {
			all = append(all, e)
			return nil
		})
		return all, err
	}},
	{"Trash.Removals", filters | reveals, func(v *visitor) (any, error) {
		all, _, err := v.Trash().Removals(v.ctx, ark.TrashFilter{Path: v.dir})
		return all, err
	}},
	{"Trash.Restore", filters | changes, func(v *visitor) (any, error) {
		return v.Trash().Restore(v.ctx, ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: v.sub}, Into: v.drop})
	}},
	{"Trash.Empty", filters | changes | needsAdmin, func(v *visitor) (any, error) {
		_, _, err := v.Trash().Empty(v.ctx, ark.TrashFilter{Path: v.dir})
		return nil, err
	}},
	{"Trash.SetKept", changes, func(v *visitor) (any, error) { return nil, v.Trash().SetKept(v.ctx, v.sub, false) }},
	{"Trash.CheckEmpty", filters, func(v *visitor) (any, error) {
		return nil, v.Trash().CheckEmpty(v.ctx, ark.TrashFilter{Path: v.dir})
	}},
	{"Quotas.All", filters | reveals, func(v *visitor) (any, error) { return v.Quotas().All(v.ctx) }},
	{"Quotas.Of", looks, func(v *visitor) (any, error) { return v.Quotas().Of(v.ctx, v.empty) }},
	{"Quotas.Set", changes | needsAdmin, func(v *visitor) (any, error) {
		_, err := v.Quotas().Set(v.ctx, v.sub+"/"+secret, ark.Limits{Files: new(int64(7))})
		if named, ok := err.(*fs.PathError); ok { //nolint:errorlint // it repeats the path that the caller has given
			err = named.Err
		}
		return nil, err
	}},
	{"Snapshots.Create", changes, func(v *visitor) (any, error) { return v.Snapshots().Create(v.ctx, v.own, v.drop) }},
	change("Snapshots.Clone", func(v *visitor) error { return v.Snapshots().Clone(v.ctx, v.dir+"/old", v.drop) }),
	change("Snapshots.Delete", func(v *visitor) error { return v.Snapshots().Delete(v.ctx, v.dir+"/old") }),
	{"Snapshots.All", filters | reveals, func(v *visitor) (any, error) { return v.Snapshots().All(v.ctx) }},
	{"Snapshots.Diff", reveals, func(v *visitor) (any, error) {
		var all []ark.Difference
		err := v.Snapshots().Diff(v.ctx, v.dir+"/drop", v.dir+"/old", func(d ark.Difference) error {
			all = append(all, d)
			return nil
		})
		return all, err
	}},
	change("Caches.Set", func(v *visitor) error {
		return v.Caches().Set(v.ctx, ark.Cache{Path: v.empty, MaxAge: time.Hour}, false)
	}),
	{"Caches.All", filters | reveals, func(v *visitor) (any, error) { return v.Caches().All(v.ctx) }},
	{"Caches.Of", looks, func(v *visitor) (any, error) { return v.Caches().Of(v.ctx, v.empty) }},
	{"Sessions.All", filters, func(v *visitor) (any, error) { return v.Sessions().All(v.ctx) }},
	{"Sessions.Get", filters | reveals, func(v *visitor) (any, error) {
		return v.Sessions().Get(v.ctx, v.cluster.holder)
	}},

	command("ark cat", "@/own/file", reveals),
	command("ark get", "@/own/file -", reveals),
	command("ark ls", "-l @/own/sub", reveals),
	command("ark stat", "@/own/file", looks),
	command("ark put", "- @/own/file", changes),
	command("ark cp", "@/own/file @/drop", changes),
	command("ark mv", "@/own/file @/drop", changes),
	command("ark rm", "-r @/own", changes),
	command("ark rm", "--dry-run @/own/file", 0),
	command("ark mkdir", "@/own/fresh", changes),
	command("ark chmod", "777 @/own/file", changes),
	command("ark chown", "-R :4001 @/own/sub", changes),
	command("ark chmod", "--dry-run 777 @/own/file", 0),
	command("ark trash list", "@ --files", filters|reveals),
	command("ark trash restore", "@/own/sub --into @/drop/taken", filters|changes),
	command("ark trash off", "@/own/sub", changes),
	command("ark trash on", "@/own/sub", changes),
	command("ark trash empty", "@", filters|changes|needsAdmin),
	command("ark quota", "", filters|reveals),
	command("ark snapshot create", "@/own @/drop/taken", changes),
	command("ark snapshot clone", "@/old @/drop/taken", changes),
	command("ark snapshot delete", "@/old", changes),
	command("ark snapshot diff", "@/drop @/old", reveals),
	command("ark snapshot list", "", filters|reveals),
	command("ark cache", "", filters|reveals),
	command("ark cache", "@/own/empty --max-age 1h --force", changes),
	command("ark clients", "HOLDER", filters|reveals),
	command("ark fsck", "--quick", filters|needsAdmin),
	command("ark promote", "", filters|needsAdmin),

	request("stat", "", "@/own/file", looks),
	request("list", "", "@/own/sub !", reveals),
	request("read", "", "@/own/file", reveals),
	request("open", "r", "@/own/link", reveals),
	request("open", "w", "@/own/file", changes),
	request("open", "w", "@/own/link", changes),
	request("put", "w", "@/own/link", changes),
	request("open", "a", "@/own/file", changes),
	request("open", "x", "@/own/fresh", changes),
	request("put", "w", "@/own/file", changes),
	request("touch", "", "@/own/file", changes),
	request("mkdir", "", "@/own/fresh", changes),
	request("unlink", "", "@/own/file", changes),
	request("unlink_all", "", "@/own/file", changes),
	request("rmdir", "", "@/own/empty", changes),
	request("rename", "", "@/own/file @/drop/taken", changes),
	request("remove_tree", "", "@/own/sub", changes),
}

var public = ark.Attributes{Mode: new(fs.FileMode(0o777))}

func change(entrance string, run func(*visitor) error) row {
	return row{entrance, changes, func(v *visitor) (any, error) { return nil, run(v) }}
}

func command(entrance, args string, t traits) row {
	return row{entrance, t, func(v *visitor) (any, error) { return v.command(entrance + " " + args) }}
}

func request(op, mode, names string, t traits) row {
	return row{"api " + op, t, func(v *visitor) (any, error) {
		h := map[string]any{"op": op, "mode": mode, "perm": 0o666, "sizes": []int{1}}
		revealed, errno := v.cluster.connect(v.t, v.user)(h, v.expand(names)...)
		if errno == 0 || errno == syscall.ENOTSUP && v.user.UID == owner.UID { // who has to remove a tree singly
			return revealed, nil
		}
		return revealed, errno
	}}
}

func text(data []byte, err error) (any, error) { return string(data), err }

func drain(f io.ReadCloser, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return text(io.ReadAll(f))
}
