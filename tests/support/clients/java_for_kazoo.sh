#!/bin/bash
# kazoo's harness starts a server with `java -cp JARS -DFLAG... CLASS zoo.cfg`. This script takes
# the place of `java`, and gives the same flags and file to zkServer.sh in ZOOKEEPER_PATH.
export SERVER_JVMFLAGS=
for word in "$@"; do [[ $word != -D* ]] || SERVER_JVMFLAGS+=" $word"; done
exec "$ZOOKEEPER_PATH/zkServer.sh" start-foreground "${@: -1}"
