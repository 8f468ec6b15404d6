// The example clusters for `supervisor init --example`. The files are in Examples/, and are compiled into the program.
#pragma once

struct example_file {
    /// The path below Examples/, such as serf/cluster.yaml.
    const char *_Nonnull path;
    /// The content, which ends with a zero byte.
    const unsigned char *_Nonnull text;
};

/// Returns the file with this index, or NULL behind the last one.
const struct example_file *_Nullable example_file(unsigned long index);
