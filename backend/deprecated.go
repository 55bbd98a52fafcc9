package backend

// SetTypes writes the version and the types of a program into the record. From then on, programs that lack one of their
// fields are refused. It fails as [Record.CheckTypes] does for a program that is alone. If the version
// is new, the record keeps the type of the sealed states until [Record.SetStates].
//
// Deprecated: Use sheaf.Open, whose coordinator writes the types when it begins its term.
func (r *Record) SetTypes(program Program) error {
	if err := r.CheckTypes(program, true); err != nil {
		return err
	}
	r.Identity.AppVersion = program.AppVersion
	if r.Epoch == 0 || program.AppVersion == r.StateVersion {
		r.SetStates(program)
	}
	return nil
}
