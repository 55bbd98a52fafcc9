# An earlier activation told the dealer that it had s up to 8. This one has only the sealed state, up to 5.
table s:a:5 version=1 epoch=1
batch a s:9 version=1 round=1 from=0 assumes=s:8
    gap
positions a
    above their cuts:

# The next round starts at the cut. Sealed events are never applied again.
batch a s:5 s:6 version=1 round=2 from=0
    skips s:5
    applies s:6
