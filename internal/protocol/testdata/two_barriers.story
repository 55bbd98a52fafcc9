# A vnode captures when the barriers of all dealers have arrived, and holds back the events that follow a barrier until then.
record 1 s:a:0 t:b:0 version=1
learn 1 a b v0
begin a s
    starts after 0
begin b t
    starts after 0
sync a v0
    m1: a to v0: round 0 (0,0] [], asks
    m2: v0 to a: took, has []
sync b v0
    m3: b to v0: round 0 (0,0] [], asks
    m4: v0 to b: took, has []
read a s 2
open a 1
cuts a
    s:2 with time 20

# No event after the cut may come before the barrier.
read a s 3
    waits at 2 until the barriers are sent
sync a v0
    m5: a to v0: round 0 (0,3] [s:1 s:2], barrier 1
    v0 applies [s:1 s:2]
    m6: v0 to a: took
read a s 3
sync a v0
    m7: a to v0: round 0 (3,4] [s:3]
    v0 holds the batch back

read b t 1
open b 1
sync b v0
    m8: b to v0: round 0 (0,2] [t:1], barrier 1
    v0 applies [t:1]
    v0 captures epoch 1
    m9: v0 to b: took
    v0 applies [s:3]
    m10: v0 to a: took
