# A source moves to b, and the vnode has unsealed events from a. The new reader names no cut below them.
record 1 s:a:0 version=1
learn 1 a v0
begin a s
    starts after 0
read a s 3
sync a v0
    m1: a to v0: round 0 (0,3] [s:1 s:2 s:3], asks
    v0 applies [s:1 s:2 s:3]
    m2: v0 to a: took, has []
record 2 s:b:0 version=2
learn 2 a b v0
    a stops reading s
begin b s
    starts after 0
read b s 1
open b 1
cuts b
    none yet
sync b v0
    m3: b to v0: round 0 (0,1] [s:1], asks
    m4: v0 to b: took, has [s:3]
cuts b
    none yet
read b s 3
cuts b
    s:3 with time 30
sync b v0
    m5: b to v0: round 0 (1,4] [s:2 s:3], barrier 1
    v0 captures epoch 1
    m6: v0 to b: took
