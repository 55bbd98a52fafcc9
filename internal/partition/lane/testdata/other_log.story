# A name that stands for another log is another source.
table s:a:0 t:a:0 version=1
batch a t:1 version=1 round=0 from=0
    applies t:1
table s:a:0:new t:a:0 version=2
batch a s:1 version=1 round=0 from=1
    stale

# So the unsealed event of the old t belongs to a source that has left.
table s:a:0:new t:a:0:new version=3
    void: the vnode holds events that no cut will cover
