#include "CExamples.h"

// Clang supports #embed in all versions of C, but warns about it in those before C23.
#pragma clang diagnostic ignored "-Wc23-extensions"

// The paths start at entry.h, which embeds them.
#define FOLDER "../../../../Examples/Lesson"
static const struct example_file nodes[] = {
#define EMBEDDED "../../../../Examples/Lesson/my-node.py"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/Lesson/my-node.mjs"
#include "../Page/CPage/entry.h"
};

const struct example_file *lesson_python_node(void) { return &nodes[0]; }

const struct example_file *lesson_javascript_node(void) { return &nodes[1]; }
