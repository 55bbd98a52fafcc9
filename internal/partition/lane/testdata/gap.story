# A vnode takes the batches of a round without a gap, and each event once.
table s:a:0 version=1
batch a s:1 s:2 version=1 round=0 from=0
    applies s:1
    applies s:2

# The batch with s:3 is late, so the next one is refused.
batch a s:4 version=1 round=0 from=3
    gap
positions a
    above their cuts: s:2

# The dealer begins a new round, which may repeat events.
batch a s:2 s:3 s:4 version=1 round=1 from=0
    skips s:2
    applies s:3
    applies s:4

# The late batch belongs to a round that is over.
batch a s:3 version=1 round=0 from=2
    gap

# A batch that arrives twice changes nothing.
batch a s:2 s:3 s:4 version=1 round=1 from=0
    skips s:2
    skips s:3
    skips s:4
