# A batch is lost. The dealer reads the events again, and only the vnode that lacks them gets them.
record 1 s:a:0 version=1 vnodes=2
learn 1 a v0 v1
begin a s
    starts after 0
read a s 2
sync a v0
    m1: a to v0: round 0 (0,1] [s:2], asks
    v0 applies [s:2]
    m2: v0 to a: took, has []
sync a v1
    m3: a to v1: round 0 (0,1] [s:1], asks
    v1 applies [s:1]
    m4: v1 to a: took, has []
read a s 4
send a v0
    m5: a to v0: round 0 (1,2] [s:4]
sync a v1
    m6: a to v1: round 0 (1,2] [s:3]
    v1 applies [s:3]
    m7: v1 to a: took
read a s 6
sync a v0
    m8: a to v0: round 0 (2,3] [s:6]
    m9: v0 to a: gap, has [s:2]
    a begins a new round for v0

# v1 gets s:5, which is still in its buffer, and nothing twice.
read a s 6
sync a v0
    m10: a to v0: round 1 (0,2] [s:4 s:6], assumes [s:2], asks
    v0 applies [s:4 s:6]
    m11: v0 to a: took, has [s:2]
sync a v1
    m12: a to v1: round 0 (2,3] [s:5]
    v1 applies [s:5]
    m13: v1 to a: took
