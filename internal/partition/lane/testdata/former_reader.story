# Dealer a reads s and t. Then s moves to b, and r comes, which changes the indexes of both.
table s:a:0 t:a:0 version=1
batch a s:1 t:1 version=1 round=0 from=0
    applies s:1
    applies t:1
table r:b:0 s:b:0 t:a:0 version=2

# A late batch counts if its dealer still reads all its sources.
batch a t:2 version=1 round=0 from=2
    applies t:2

# Otherwise none of it counts.
batch a t:3 s:2 version=1 round=0 from=3
    stale
positions a
    above their cuts: t:2
positions b
    above their cuts: s:1

# The new reader starts at the cut, and the vnode skips what it has from the old one.
batch b s:1 s:2 version=2 round=0 from=0
    skips s:1
    applies s:2

# After a seal, the vnode forgets the older tables.
table r:b:0 s:b:2 t:a:2 version=2 epoch=1
batch a t:3 version=1 round=0 from=3
    stale
