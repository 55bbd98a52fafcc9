package disk

import "errors"

// Options say how a directory is opened. The zero value opens it for writing, without a lock.
type Options struct {
	ReadOnly bool   // nothing is created, and no lock is taken
	Owner    *Owner // takes a lock until Close
	Spends   bool   // writes may use up the reserve of a full disk
	Steps    *Steps // nil for those of the operating system
}

// Owner is a process that locks a store.
type Owner struct {
	Instance string // no other process may use this id
	Alone    bool   // no other owner may use the store
}

// Open opens the store in an absolute directory. For writing, it creates a missing directory. If another owner is in the way, the error is a
// [LockedError].
func Open(root string, o Options) (*Driver, error) {
	d := &Driver{root: root, disk: OS(), spends: o.Spends}
	if o.Steps != nil {
		d.disk = *o.Steps
	}
	if err := mustBeOpenToUser(root); err != nil {
		return nil, err
	}
	if o.ReadOnly {
		if err := mustBeDir(root); err != nil {
			return nil, err
		}
		return d, nil
	}
	err := named(d.disk.makeDir(root))
	if err == nil && o.Owner != nil {
		d.lock, err = lockStore(root, o.Owner.Instance, o.Owner.Alone)
	}
	if err != nil {
		return nil, err
	}
	err = d.WithRoom(func() (err error) {
		d.temp, err = openTempDir(root)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	if o.Owner != nil {
		reserveOf(root).fill()
	}
	return d, nil
}

// Close removes the unfinished files, replaces what was spent of the reserve, and frees the lock.
func (d *Driver) Close() (err error) {
	if d.temp != nil {
		err = d.temp.close()
	}
	if d.spends {
		reserveOf(d.root).fill() // from the room that was freed
	}
	if d.lock != nil {
		err = errors.Join(err, d.lock.release())
	}
	return err
}
