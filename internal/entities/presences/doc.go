// Package presences keeps the connections of one member to entities.
//
// An entity stores each presence with its link, which names the member that has the connection: its host. All else
// follows from that list, which each host watches. Nothing is renewed, so an idle presence causes no write (I36).
//
//	Join ─▶ entity ─▶ its list ─▶ room ─┬─ a link is gone ─▶ the presence has ended, or has moved
//	                                    └─ the other hosts ─▶ couriers ┄┄▶ their rooms
//	Show ─▶ the room's values ─▶ pump ─▶ board ─▶ Reader
//
// A [Keeper] has a room for each entity with a presence on its member. A room has the newest value of each presence,
// and no queue: a slow reader and a slow member get the difference to what they have.
//
// A presence ends by an order that names its link, so a late or repeated order changes nothing. The keeper gives that
// order a grace after the connection has ended. If the host itself is lost, the coordinator gives it; see package
// dispatch.
package presences
