#!/bin/sh
# Builds the C client with TLS in the current folder, from Debian's source package, because Debian's
# own build lacks OpenSSL. Argument: class path of a Java server, whose Jute compiler writes the C
# code of the records. OpenSSL 3 lacks FIPS_mode, which the client only logs.
set -eu
classpath=$1

sh "$(dirname "$0")/../debian_source.sh" zookeeper
mv zookeeper-*/ source
mkdir records
touch records/config.h
(cd records && java -cp "$classpath" org.apache.jute.compiler.generated.Rcc -l c \
  ../source/zookeeper-jute/src/main/resources/zookeeper.jute)
client=source/zookeeper-client/zookeeper-client-c
headers="-I$client/include -I$client/src -Irecords"
has=
for name in POLL GETUID GETPWUID_R GETLOGIN STRING_H UNISTD_H SYS_SOCKET_H NETINET_IN_H NETDB_H \
  ARPA_INET_H SYS_TIME_H GETHOSTNAME GETCWD SYS_UTSNAME_H OPENSSL_H; do has="$has -DHAVE_$name"; done
cc -std=gnu11 -w -shared -fPIC -o libzookeeper_tls.so -DTHREADED $has \
  '-DPACKAGE_STRING="zookeeper with TLS"' '-DFIPS_mode()=0' $headers \
  "$client"/src/zookeeper.c "$client"/src/recordio.c "$client"/src/zk_log.c \
  "$client"/src/zk_hashtable.c "$client"/src/addrvec.c "$client"/src/mt_adaptor.c \
  "$client"/src/hashtable/hashtable*.c records/zookeeper.jute.c -lssl -lcrypto -lpthread -lm
cc -std=gnu11 -Wall -Wextra -Werror -DTHREADED -DHAVE_OPENSSL_H $headers -o tls \
  "$(dirname "$0")/tls.c" -L. -lzookeeper_tls "-Wl,-rpath,$PWD"
