// What the daemon, the commands and the nodes say to each other. The documents are values that declare their JSON
// fields; FieldReader checks what they read, and APIError is the body of every error.
//
//     Fields/         how a document's reader, writer and schema follow from its declarations
//     Route           the operations, each with its method and path; APIDescription describes them for other programs
//     APICall         a request to one of these operations, as a caller names it
//     APIQuery        the query parameters of each operation
//     Status/         the status of the cluster and of its nodes, and the events that change it
//     Requests/       the bodies and responses of the other operations
//     Faults/         the faults of links, and each worker's share of them
//     Messages/       the observed messages between nodes
//     WorkerMessage   the protocol of the node link, which has its own readers and writers
