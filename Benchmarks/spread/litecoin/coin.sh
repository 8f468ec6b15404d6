#!/bin/sh
# Starts a node, and is its client. The wallet of node-1 pays for all transactions.
set -eu

ask() {
    host=$1
    shift
    litecoin-cli -regtest -datadir=node-1 -rpcconnect="$host" -rpcuser=bench -rpcpassword=bench "$@"
}
hex() { sed -n 's/.*"hex": "\([0-9a-f]*\)".*/\1/p'; }

step=$1
shift
[ "$step" = start ] || cd "$(dirname "$0")"
case $step in
start)
    number=$1
    set --
    for back in 1 2 4; do
        [ "$number" -le "$back" ] || set -- "$@" "-addnode=node-$((number - back))"
    done
    exec litecoind -regtest -datadir=. -dnsseed=0 -listenonion=0 -bind=0.0.0.0 -rpcbind=0.0.0.0 -rpcallowip=127.0.0.0/8 \
        -rpcuser=bench -rpcpassword=bench -fallbackfee=0.001 -datacarriersize=1000 -keypool=10 -maxsigcachesize=1 \
        -maxtipage=2000000000 "$@"
    ;;
ready) ask "$1" getblockcount ;;
mine)
    # A reward can be spent after 100 blocks. Each value spends its own, so that none waits for another.
    ask node-1 createwallet bench >/dev/null
    ask node-1 generatetoaddress 220 "$(ask node-1 getnewaddress)" >/dev/null
    : >node-1/values
    for node in "$@"; do
        until [ "$(ask "$node" getblockcount)" = 220 ]; do sleep 0.5; done
    done
    ;;
write)
    data=$(printf %s "$2" | od -An -v -tx1 | tr -d ' \n')
    raw=$(ask node-1 createrawtransaction '[]' "{\"data\":\"$data\"}")
    raw=$(ask node-1 fundrawtransaction "$raw" '{"lockUnspents":true}' | hex)
    raw=$(ask node-1 signrawtransactionwithwallet "$raw" | hex)
    id=$(ask "$1" sendrawtransaction "$raw")
    echo "$id $2" >>node-1/values
    ;;
read)
    # A mempool lists only the ids.
    ids=$(ask "$1" getrawmempool)
    while read -r id value; do
        case $ids in *"$id"*) echo "$value" ;; esac
    done <node-1/values
    ;;
esac
