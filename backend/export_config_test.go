package backend

import "reflect"

// Equal reports whether c and other have the same settings. Lists of vnodes are compared as sets.
func (c Config) Equal(other Config) bool {
	for _, x := range []*Config{&c, &other} {
		x.SeedPeers = append([]string{}, x.SeedPeers...) // no list equals an empty one
		if x.Vnodes != nil {
			x.Vnodes = ListVnodes(x.Vnodes.Normal()...)
		}
	}
	return reflect.DeepEqual(c, other)
}
