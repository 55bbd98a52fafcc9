package api

// PresenceStatus counts the presences whose connections one instance has, or has had last; see entity.Join.
type PresenceStatus struct {
	Connected int
	InGrace   int // have lost their connections, and can still be resumed
	Entities  int // that have any of these
}
