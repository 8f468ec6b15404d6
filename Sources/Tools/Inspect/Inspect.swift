// The verbs that look into a running cluster. Each has a file or a folder of its name.
//
//     Status, Events, Logs, Messages   print what there is, and follow it on request
//     Transactions/                    prints the transactions that the nodes have stored
//     Top/                             shows nodes, messages and logs together in a terminal
//     UI                               prints or opens the address of the page
//     Record/                          saves a run as a page
