// Small values that every other target may use. None of them makes a system call.
//
//     Instant           a point in time on a monotonic clock, which state machines take as a parameter
//     SeededGenerator   random numbers that a seed repeats
//     Signal            a Linux signal by number and name; ExitStatus says how a process ended
//     FIFOQueue         a first-in, first-out queue
//     Sequence+Sorting  sorts by a key
//     Text/             TextDecoder converts encodings and line ends; DotEnv parses `.env` files;
//                       ReadableText formats numbers and lists for messages
