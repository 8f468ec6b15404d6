#!/bin/sh
# Creates, starts or checks the database in a node's folder. cluster.yaml calls this with init, start or ready.
set -eu

# Debian keeps the server's programs outside the PATH. Take the newest version.
if ! command -v initdb >/dev/null; then
    initdb=$(printf '%s\n' /usr/lib/postgresql/*/bin/initdb | sort -V | tail -n 1)
    [ -x "$initdb" ] || { echo "PostgreSQL is missing; install it, or add the folder of initdb to your PATH" >&2; exit 1; }
    PATH=${initdb%/*}:$PATH
fi

# PostgreSQL refuses to run as root.
as_user=
if [ "$(id -u)" = 0 ]; then
    as_user="setpriv --reuid nobody --regid $(id -g nobody) --clear-groups"
    # Inside a private folder such as /root, the server has to keep root's access to files to reach its data.
    $as_user test -x "$(pwd -P)" || as_user="$as_user --inh-caps +dac_override --ambient-caps +dac_override"
fi

case $1 in
init)
    rm -rf data   # an interrupted hook runs again
    mkdir data
    [ -z "$as_user" ] || chown nobody: data
    # Without a password, each user of this machine could run commands as the server.
    password=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')
    (umask 077 && echo "*:*:*:*:$password" >pgpass)
    $as_user initdb -D data -U postgres --auth reject --no-locale -E UTF8 --no-sync --wal-segsize 1 >/dev/null
    echo "host all all 127.0.0.1/32 scram-sha-256" >data/pg_hba.conf
    cat >>data/postgresql.conf <<'SETTINGS'
listen_addresses = '127.0.0.1'
unix_socket_directories = ''        # a hunt's copies would all use the same socket
dynamic_shared_memory_type = mmap   # kill -9 would leave files in /dev/shm
shared_buffers = 8MB
deadlock_timeout = 10ms             # transactions on a few keys often deadlock
SETTINGS
    # The templates hold two thirds of the files, which each life copies and each recovery synchronises.
    # Keep them if you need `create database`.
    $as_user postgres --single -D data -c exit_on_error=on -c log_checkpoints=off postgres >/dev/null <<SQL
alter role postgres password '$password'
create table lists (key text primary key, items text[] not null)
update pg_database set datistemplate = false
drop database template0
drop database template1
SQL
    echo "$NODE_ID"   # this hook has to print an id
    ;;
start)
    rm -f data/postmaster.pid   # a kill during the start can leave it empty, and the server would then refuse to start
    exec $as_user postgres -D data -p "$PORT"
    ;;
ready)
    exec pg_isready
    ;;
esac
