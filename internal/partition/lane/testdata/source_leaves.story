# A source may leave if the vnode has only sealed events of it.
table r:a:0 s:a:0 t:a:0 version=1
batch a r:1 s:1 t:1 version=1 round=0 from=0
    applies r:1
    applies s:1
    applies t:1
table r:a:1 s:a:0 t:a:0 version=1 epoch=1
table s:a:0 t:a:0 version=2 epoch=1

# The event of s is not sealed.
table t:a:0 version=3 epoch=1
    void: the vnode holds events that no cut will cover
