#!/bin/sh
# Creates or starts the database in a node's folder. cluster.yaml calls this with init or start.
set -eu
PATH=$PATH:/usr/sbin

server() {
    exec mariadbd --no-defaults --datadir="$PWD/data" --user="$(id -un)" --innodb-log-file-size=4M --innodb-buffer-pool-size=16M "$@"
}

case $1 in
init)
    rm -rf data   # an interrupted hook runs again
    mkdir -m 700 data   # the server checks no passwords, so only this folder protects its socket
    echo "$NODE_ID"   # this hook has to print an id
    server --bootstrap <<'SQL'
create database test;
create table test.lists (name varchar(64) primary key, items mediumtext not null) stats_persistent = 0;
SQL
    ;;
start)
    # Without a synced binary log, clients can read a commit that a crash still undoes.
    server --skip-networking --skip-grant-tables --socket=socket --log-bin=bin --sync-binlog=1
    ;;
esac
