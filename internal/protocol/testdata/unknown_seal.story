# A vnode restarts between its capture and the seal, so it lacks the events that epoch 1 holds.
record 1 s:a:0 version=1
learn 1 a v0
begin a s
    starts after 0
read a s 2
sync a v0
    m1: a to v0: round 0 (0,2] [s:1 s:2], asks
    v0 applies [s:1 s:2]
    m2: v0 to a: took, has []
open a 1
sync a v0
    m3: a to v0: round 0 (2,3] [], barrier 1
    v0 captures epoch 1
    m4: v0 to a: took
restart v0 1
    m5: v0 to a: gap, has []
record 2 s:a:2 version=1 epoch=1

# The dealer knows the seal, and never sends sealed events again.
learn 2 a
deliver m5
    a begins a new round for v0
read a s 3

# If the vnode took this batch, it would have s:3 without s:1 and s:2.
sync a v0
    m6: a to v0: round 1 (0,1] [s:3]
    v0 holds the batch back
learn 2 v0
    v0 ends its activation
restart v0 2
    m7: v0 to a: gap, has []
deliver m7
    a begins a new round for v0
read a s 3
sync a v0
    m8: a to v0: round 2 (0,1] [s:3]
    v0 applies [s:3]
    m9: v0 to a: took
