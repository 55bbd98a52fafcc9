# A batch of a is late. Meanwhile s moves to b, while a goes on with t.
record 1 s:a:0 t:a:0 version=1
learn 1 a v0
begin a s
    starts after 0
begin a t
    starts after 0
read a s 3
send a v0
    m1: a to v0: round 0 (0,3] [s:1 s:2 s:3], asks
record 2 s:b:0 t:a:0 version=2
learn 2 a b v0
    a stops reading s

# The vnode counts the barrier of b, with the cut s:1.
begin b s
    starts after 0
read b s 1
sync b v0
    m2: b to v0: round 0 (0,1] [s:1], asks
    v0 applies [s:1]
    m3: v0 to b: took, has []
open b 1
cuts b
    s:1 with time 10
sync b v0
    m4: b to v0: round 0 (1,2] [], barrier 1
    m5: v0 to b: took

# If it took the late batch now, its capture would hold s:2 and s:3.
deliver m1
    m6: v0 to a: stale, has []
deliver m6
    a begins a new round for v0
open a 1
sync a v0
    m7: a to v0: round 1 (0,1] [], asks, barrier 1
    v0 captures epoch 1
    m8: v0 to a: took, has []
