# After a repair, vnodes and dealers go back to the seal.
record 1 s:a:1 version=1 epoch=1
learn 1 a v0
begin a s
    starts after 1
read a s 4
sync a v0
    m1: a to v0: round 0 (0,3] [s:2 s:3 s:4], asks
    v0 applies [s:2 s:3 s:4]
    m2: v0 to a: took, has []
record 2 s:a:1 version=2 epoch=1 repaired=2
learn 2 a v0
    v0 ends its activation
restart v0 2
    m3: v0 to a: gap, has []
deliver m3
    a begins a new round for v0

# The cut will be s:4. The dealer does not know its time until it has read that far again.
open a 2
read a s 3
cuts a
    none yet
read a s 4
cuts a
    s:4 with time 40
sync a v0
    m4: a to v0: round 2 (0,4] [s:2 s:3 s:4], asks, barrier 2
    v0 applies [s:2 s:3 s:4]
    v0 captures epoch 2
    m5: v0 to a: took, has []
