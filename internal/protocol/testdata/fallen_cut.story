# The dealer misses the records in which it lost s and an operator had s forgotten. It sees only that the cut has fallen.
record 1 s:a:5 t:a:5 version=1 epoch=1
learn 1 a
begin a s
    starts after 5
begin a t
    starts after 5
record 5 s:a:0 t:a:5 version=5 epoch=1 repaired=3

# It stops, since it would count the events up to 5 a second time.
learn 5 a
    a stops reading s
