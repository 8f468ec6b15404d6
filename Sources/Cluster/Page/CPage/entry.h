// An entry of a table of embedded files: the file EMBEDDED, whose name in the table is its path below FOLDER.
{
    &EMBEDDED[sizeof FOLDER],
    (const unsigned char[]) {
#embed EMBEDDED suffix(, 0)
    },
},
#undef EMBEDDED
