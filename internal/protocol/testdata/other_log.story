# A dealer begins a source only if the record names it as the reader of that log, and only once.
record 1 s:a:5:monday t:b:0 version=1 epoch=1
learn 1 a
begin a s log=tuesday
    refused
begin a t
    refused
begin a u
    refused
begin a s log=monday
    starts after 5
begin a s log=monday
    refused
