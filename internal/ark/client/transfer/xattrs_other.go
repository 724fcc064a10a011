//go:build !linux

package transfer

import "errors"

// Extended attributes and ACLs are handled only on Linux.

func (localName) xattrs() xattrFile { return xattrFile{} }

func (xattrFile) list() ([]string, error)    { return nil, nil }
func (xattrFile) get(string) ([]byte, error) { return nil, errors.ErrUnsupported }
func (xattrFile) set(string, []byte) error   { return errors.ErrUnsupported }
func (xattrFile) removeACL() error           { return nil }
func (xattrFile) remove(string) error        { return errors.ErrUnsupported }
