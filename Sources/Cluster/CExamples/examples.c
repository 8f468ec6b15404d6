#include "CExamples.h"

#include <stddef.h>

// Clang supports #embed in all versions of C, but warns about it in those before C23.
#pragma clang diagnostic ignored "-Wc23-extensions"

// The paths start at entry.h, which embeds them.
// The files of an example stand together, cluster.yaml first. test_example_clusters.py finds a missing one.
#define FOLDER "../../../../Examples"
static const struct example_file files[] = {
#define EMBEDDED "../../../../Examples/etcd/cluster.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/etcd/hunt.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/nats/cluster.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/redis-cluster/cluster.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/redis-cluster/hunt.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/serf/cluster.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/serf/hunt.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/node-js/cluster.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/node-js/hunt.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/node-js/node.js"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/node-js/package.json"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/python/cluster.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/python/hunt.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/python/node.py"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/go/cluster.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/go/hunt.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/go/go.mod"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/go/node.go"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/go/websocket.go"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/backup/cluster.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/backup/hunt.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/backup/node.py"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/swim/cluster.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/swim/hunt.yaml"
#include "../Page/CPage/entry.h"
#define EMBEDDED "../../../../Examples/swim/node.py"
#include "../Page/CPage/entry.h"
};

const struct example_file *example_file(unsigned long index) {
    return index < sizeof files / sizeof files[0] ? &files[index] : NULL;
}
