module gossip

go 1.18
