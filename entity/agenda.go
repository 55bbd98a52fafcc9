package entity

// maxCalls is the number of calls of one type that a caller has in progress or lets wait. It drops the notices of further ones. With one bound for
// all types, a service that is down would take the room of the others.
const maxCalls = 1 << 16

// agenda holds the calls that a caller has in progress or lets wait.
type agenda struct {
	types  map[string]partName // by id
	counts map[partName]int
}

func newAgenda() agenda { return agenda{map[string]partName{}, map[partName]int{}} }

func (a agenda) has(id string) bool {
	_, found := a.types[id]
	return found
}

// admit adds a call that the agenda lacks, if its type has room.
func (a agenda) admit(n notice) bool {
	name := partName{kindIn(n.Key), n.Name}
	if a.counts[name] >= maxCalls {
		return false
	}
	a.types[n.Call] = name
	a.counts[name]++
	return true
}

func (a agenda) remove(id string) {
	a.counts[a.types[id]]--
	delete(a.types, id)
}
