# A barrier counts only if the vnode has no event after the cuts of its dealer.
table r:b:0 s:a:5 t:a:0 version=1
batch a s:6 s:7 version=1 round=0 from=0
    applies s:6
    applies s:7
batch b r:1 version=1 round=0 from=0
    applies r:1
barrier a s:6
    refused: the vnode is beyond a cut

# A source that the barrier does not list is cut at its sealed position.
barrier a t:3
    refused: the vnode is beyond a cut

# The events of r are the concern of another dealer.
barrier a s:7
    counts
barrier a s:9 t:3
    counts
