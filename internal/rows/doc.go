// Package rows keeps the collections of an entity as B+ trees of encoded rows. It does no I/O, and
// knows no type of the app.
//
// The roots are in the entity's own state, in its [Head], so a small collection needs no other key.
// Every other node is a page: a key of the entity's vnode, whose state has only that node. So
// whatever stores, copies or moves keys does the same for pages, and one capture or note takes an
// entity together with its pages (I28).
//
//	Room/lobby        the state, and the head: root of messages, root of members
//	#Room/lobby#3       an inner node
//	#Room/lobby#1         a leaf
//	#Room/lobby#2         a leaf
//
// No node is ever changed. A turn makes new ones in an [Edit], and is undone by dropping that. A page
// is freed when it is empty, and never merged with another.
//
// Package paging has the vnode's side of a turn, and package readers reads and follows durable rows.
// To follow a map, a member keeps a [Picture] of it, and the owner a [Trail]; patch.go says how they meet.
//
// # Format
//
// A number is an unsigned varint, and a text is a number of bytes followed by these. A node:
//
//	1 byte    its height; 0 for a leaf
//	1 byte    the type of its keys; see [KeyType]
//	text      the name of its collection, such as Room.messages
//	varint    signed: the bytes by which migrations have grown it since a turn wrote it
//	entries   two texts each, by ascending key: a row's key and value in a leaf,
//	          and otherwise the first key of a child and the number of its page
//
// So a page can be migrated or printed without any other key. A head:
//
//	1 byte    0xff
//	number    the last page that was taken
//	trees     each a text with its root, the numbers Len, Pages, Bytes, Last and Trimmed,
//	          a number of eras, and for each of these the numbers Lineage, Tag and First
package rows
