// Package placement decides which member owns each vnode, and which one reads each source. In a static cluster, the
// claims of the members' configurations decide.
package placement
