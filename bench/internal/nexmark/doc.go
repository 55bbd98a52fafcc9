// Package nexmark holds three queries of the Nexmark benchmark, each as an app of Sheaf and as a plain loop:
//
//	q5   hot items      the auction with the most bids in each window of 10 s, which slides by 2 s
//	q7   highest bid    the highest bid in each tumbling window of 10 s
//	q11  user sessions  the number of bids in each session of a bidder, which ends after 10 s without a bid
//
// Nexmark models an auction site. Of every 50 events, one is a new person, three are new auctions, and 46 are bids. These
// queries read only bids, so [Bids] leaves the others out. Bids come in the order of their times.
//
// Both forms of a query add rows to [Results]. Of several rows that are best in a window, that with the least key counts.
package nexmark
