// The example clusters for `supervisor init --example`, and the node that `supervisor lesson` gives to the learner.
// The files are in Examples/, and are compiled into the program.
#pragma once

struct example_file {
    /// The path below Examples/, such as serf/cluster.yaml; for the lesson, the name of the file.
    const char *_Nonnull path;
    /// The content, which ends with a zero byte.
    const unsigned char *_Nonnull text;
};

/// Returns the example clusters' file with this index, or NULL behind the last one.
const struct example_file *_Nullable example_file(unsigned long index);

/// Return the learner's node in each of its languages.
const struct example_file *_Nonnull lesson_python_node(void);
const struct example_file *_Nonnull lesson_javascript_node(void);
