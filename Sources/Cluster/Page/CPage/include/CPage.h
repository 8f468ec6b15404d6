// The files of the page that shows a mesh, compiled into the program. They are edited in files/.
#pragma once

struct page_file {
    const char *_Nonnull name;
    /// The content, which ends with a zero byte.
    const unsigned char *_Nonnull text;
};

/// Returns the file with this index, or NULL behind the last one.
const struct page_file *_Nullable page_file(unsigned long index);
