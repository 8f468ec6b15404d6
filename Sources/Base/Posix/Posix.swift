// Linux's system calls as Swift values. A FileDescriptor closes itself, and a failed call throws SystemCallError.
// CLinux has the calls that Swift cannot make itself.
//
//     Files/       reading, atomic replacement, deletion of trees, locks, and watching for changes
//     Processes/   SpawnRequest starts a process, ProcessHandle holds it by its pidfd, ProcessStat reads /proc
//     Sockets/     addresses, stream and packet sockets, host names, and the kernel's tables of connections
//     Time/        MonotonicClock for deadlines, Timestamp for output
//     Machine      the idle processor time and the available memory
//     Matching/    regular expressions, by the C library
