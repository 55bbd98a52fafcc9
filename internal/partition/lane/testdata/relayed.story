# Source s brings the events that keys have sent. Event 1 was relayed, and its batch is slow.
table s:a:0:sheaf:sent t:a:0 version=1
batch a t:1 version=1 round=0 from=0
    applies t:1

# A repair has lost that event, and another one will get its position. Dealer a still reads s.
table s:a:0:sheaf:sent t:a:0 version=2

# A late batch of another source counts, and one of sent events does not.
batch a t:2 version=1 round=0 from=1
    applies t:2
batch a s:1 version=1 round=0 from=2
    stale
batch a s:1 version=2 round=1 from=0
    applies s:1
