# The client opens a session for each request. Unless that session is local, it is a write, and brings the server up to date.
name: zk
nodes: 3
template: none
worker:
  ports: [quorum, vote]
  env: {CLASSPATH: "${CLASSPATH:-/usr/share/java/zookeeper.jar}"}
  command:
    - sh
    - -ec
    - |
      mkdir -p data; echo {{number}} > data/myid
      printf '%s\n' tickTime=500 initLimit=10 syncLimit=5 dataDir=data admin.enableServer=false \
        localSessionsEnabled=true \
        clientPortAddress=127.0.0.1 clientPort={{port}} {{list.servers}} > zoo.cfg
      exec java -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData org.apache.zookeeper.server.quorum.QuorumPeerMain ./zoo.cfg
lists:
  servers: {each: "server.{{number}}=127.0.0.1:{{port.quorum}}:{{port.vote}}", join: " "}
mesh: {start: independent}
stop: {signal: KILL}
