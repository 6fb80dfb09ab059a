# Points this shell at the cluster of docker-compose.yml. In the root of the clone: `. examples/compose/host.sh`
export PATH="$PWD/node_modules/.bin:$PATH"
export HERALD_JOIN="127.0.0.1:${HERALD_PORT:-7410}"
export HERALD_KEYS="$PWD/keys/compose/operator"
export HERALD_ELECTION=payments

# Each address that a container advertises, and the port at which this machine reaches it.
at=127.0.0.1:${HERALD_PORT_PREFIX:-174}
export HERALD_ADDRESS_MAP="\
elector-1:7400=${at}01,payments-1:8080=${at}81,\
elector-2:7400=${at}02,payments-2:8080=${at}82,\
elector-3:7400=${at}03,payments-3:8080=${at}83,\
orders-1:7400=${at}04,orders-1:8080=${at}84,\
orders-2:7400=${at}05,orders-2:8080=${at}85"
unset at
