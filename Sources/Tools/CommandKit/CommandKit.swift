// What all verbs share. A verb gets an Invocation, talks to the daemon, prints on the Console, and throws a Failure.
//
//     Arguments/   Verb declares a verb; ArgumentParser reads the command line
//     Control/     finds or starts the daemon, sends requests, and subscribes to events
//     Formation/   waits for the mesh, and explains what is missing
//     Output/      the console, tables and output files
//     Status/      the table of nodes that `status`, `up` and `top` print
