#!/bin/sh
# Starts a JournalNode, a DataNode, or a NameNode with its failover controller, on the volume "data". It starts Java
# directly, so that Hadoop's jars work without its scripts. Nothing here formats storage that holds data.
set -eu
[ "$DAEMON" != name ] || : "${PADDOCK_STORE_RELAY:?the agent on $HOST has no relay to the store: upgrade it}"
cd "$MESOS_SANDBOX"
missing() {
	echo "$1 on $HOST: install it on every agent$2." >&2
	exit 1
}
command -v java >/dev/null || missing "Java is not installed" ""
command -v curl >/dev/null || missing "curl is not installed" ""
ls "$JARS"/hadoop-hdfs*.jar >/dev/null 2>&1 || missing "Hadoop is not in $JARS" ", or set the option hdfs.jars"

domain=${PADDOCK_INSTANCE_NAME#*.} volume=$PWD/data
mem=${MARATHON_APP_RESOURCE_MEM%.*}
PORT_HTTP=${PORT_HTTP:-$NAME_HTTP_PORT} # A NameNode has only fixed ports.
export HADOOP_USER_NAME=hdfs

# Writes the lines NAME=VALUE of its input as a configuration file. A later line wins.
as_xml() {
	echo '<configuration>'
	sed '/^$/d; s/&/\&amp;/g; s/</\&lt;/g; s|^\([^=]*\)=\(.*\)|<property><name>\1</name><value>\2</value></property>|'
	echo '</configuration>'
}

# Without the timeouts, a call to a machine that has lost power would never end.
for_clients() {
	cat <<END
dfs.nameservices=hdfs
dfs.ha.namenodes.hdfs=name0,name1
dfs.namenode.rpc-address.hdfs.name0=name-0.$domain:$NAME_PORT
dfs.namenode.rpc-address.hdfs.name1=name-1.$domain:$NAME_PORT
dfs.client.failover.proxy.provider.hdfs=org.apache.hadoop.hdfs.server.namenode.ha.ConfiguredFailoverProxyProvider
dfs.client.block.write.replace-datanode-on-failure.best-effort=true
ipc.client.rpc-timeout.ms=20000
ipc.client.connect.timeout=5000
END
}

# The JournalNodes accept one writer only, so the former active NameNode needs no other fencing.
for_servers() {
	cat <<END
dfs.namenode.http-address.hdfs.name0=name-0.$domain:$NAME_HTTP_PORT
dfs.namenode.http-address.hdfs.name1=name-1.$domain:$NAME_HTTP_PORT
dfs.namenode.shared.edits.dir=qjournal://journal-0.$domain:$JOURNAL_PORT;journal-1.$domain:$JOURNAL_PORT;journal-2.$domain:$JOURNAL_PORT/hdfs
dfs.namenode.datanode.registration.ip-hostname-check=false
dfs.namenode.avoid.read.stale.datanode=true
dfs.namenode.avoid.write.stale.datanode=true
dfs.namenode.safemode.extension=5000
dfs.ha.automatic-failover.enabled=true
dfs.ha.fencing.methods=shell(true)
dfs.ha.log-roll.period=60
dfs.ha.zkfc.port=$FAILOVER_PORT
ha.zookeeper.quorum=${PADDOCK_STORE_RELAY:-}
ha.zookeeper.parent-znode=$ZNODE
ha.zookeeper.session-timeout.ms=15000
dfs.journalnode.edits.dir=$volume
dfs.journalnode.rpc-address=$HOST:$JOURNAL_PORT
dfs.journalnode.http-address=$HOST:$PORT_HTTP
dfs.datanode.data.dir=$volume/blocks
dfs.datanode.hostname=$HOST
dfs.datanode.ipc.address=$HOST:${PORT_RPC:-0}
dfs.datanode.http.address=$HOST:$PORT_HTTP
dfs.datanode.address=$HOST:${PORT_BLOCKS:-0}
dfs.datanode.synconclose=true
dfs.permissions.enabled=false
dfs.webhdfs.enabled=false
hadoop.security.group.mapping=org.apache.hadoop.security.ShellBasedUnixGroupsMapping
hadoop.user.group.static.mapping.overrides=hdfs=supergroup
hadoop.tmp.dir=$PWD/tmp
END
}

# hadoop HEAP_MIB CLASS WORDS...
hadoop() {
	heap=$1 class=org.apache.hadoop.hdfs.$2
	shift 2
	exec java -Xmx"$heap"m -XX:+UseSerialGC -XX:+ExitOnOutOfMemoryError -Dsun.net.inetaddr.ttl=5 -Djava.io.tmpdir="$PWD/tmp" \
		-Djava.net.preferIPv4Stack=true -cp "$PWD/conf:$JARS/*" "$class" "$@"
}

name_node() {
	folder=$1
	shift
	hadoop $((mem / 2 - 64)) server.namenode.NameNode -Ddfs.namenode.name.dir="$volume/$folder" \
		-Ddfs.ha.namenode.id="name$PADDOCK_INSTANCE" "$@"
}

controller() {
	hadoop 48 tools.DFSZKFailoverController -Ddfs.ha.namenode.id="name$PADDOCK_INSTANCE" "$@"
}

# Ends the task when one of the two processes ends, so that neither runs without the other.
supervise() {
	trap 'kill $1 $2 2>/dev/null; wait; exit' TERM INT
	while kill -0 "$1" && kill -0 "$2"; do
		sleep 1
	done 2>/dev/null
	kill "$1" "$2" 2>/dev/null || true
	wait
	exit 1
}

ready_when() {
	echo "curl -fsS --noproxy '*' 'http://$HOST:$PORT_HTTP/jmx?get=Hadoop:$1' | grep -q '$2'" >ready.sh
}

# A new NameNode copies the other one. The first one formats instead, which Hadoop refuses if a journal exists.
# The folder gets its name only when it is complete.
start_name() {
	ready_when service=NameNode,name=NameNodeInfo::Safemode '"Safemode" : ""'
	while [ ! -d "$volume/name" ]; do
		rm -rf "$volume/new"
		if { has_name_node && (name_node new -bootstrapStandby -nonInteractive); } ||
			{ [ "$PADDOCK_INSTANCE" = 0 ] && ! has_name_node && (name_node new -format -nonInteractive); }; then
			sync -f "$volume/new"
			mv "$volume/new" "$volume/name"
		else
			echo "This NameNode has no data yet. It waits for the JournalNodes or the other NameNode." >&2
			sleep 3
		fi
	done
	grep -E '^(namespaceID|clusterID|cTime|layoutVersion)=' "$volume/name/current/VERSION" >conf/webapps/static/VERSION
	(controller -formatZK -nonInteractive) || true # It refuses if the znode exists.
	name_node name &
	server=$!
	controller &
	supervise $server $!
}

# Writes the file system's identity to the file "identity", if a NameNode runs.
has_name_node() {
	for number in 0 1; do
		curl -fs -m 5 --noproxy '*' -o identity "http://name-$number.$domain:$NAME_HTTP_PORT/static/VERSION" && return
	done
}

# jmx_says HOST:PORT QUERY PATTERN
jmx_says() {
	curl -fs -m 20 --noproxy '*' --connect-timeout 5 "http://$1/jmx?$2" | grep -q "$3"
}

has_active_name_node() {
	for number in 0 1; do
		jmx_says "name-$number.$domain:$NAME_HTTP_PORT" get=Hadoop:service=NameNode,name=NameNodeStatus::State '"active"' && return
	done
}

# A JournalNode that has restarted takes no edits until the next segment begins. If it were ready before that, a rolling
# restart would stop the second one, and the active NameNode would end for lack of a quorum.
join_quorum() {
	until jmx_says "$HOST:$PORT_HTTP" "qry=Hadoop:service=JournalNode,name=RpcActivityForPort$JOURNAL_PORT" RpcActivity; do
		sleep 2
	done
	while has_active_name_node && ! (hadoop 32 tools.DFSAdmin -Ddfs.client.failover.max.attempts=2 -rollEdits); do
		echo "This JournalNode is not ready until the active NameNode begins a new segment, which safe mode prevents." >&2
		sleep 10
	done
	touch joined
}

# The first format reaches all JournalNodes before a NameNode runs. A later replacement has missed it, so it takes
# the identity from a NameNode, and gets the edits from the next segment on.
start_journal() {
	echo "[ -e joined ] && [ -e data/hdfs/current/VERSION ] && curl -fs --noproxy '*' -o /dev/null http://$HOST:$PORT_HTTP/static/core-site.xml" >ready.sh
	if [ ! -e "$volume/hdfs/current/VERSION" ] && has_name_node; then
		mkdir -p "$volume/hdfs/current/paxos"
		echo storageType=JOURNAL_NODE | cat identity - >"$volume/hdfs/VERSION.new"
		sync -f "$volume/hdfs"
		mv "$volume/hdfs/VERSION.new" "$volume/hdfs/current/VERSION"
	fi
	hadoop $((mem / 2)) qjournal.server.JournalNode &
	server=$!
	(
		until has_name_node && [ ! -e "$volume/hdfs/current/VERSION" ]; do
			if [ -e "$volume/hdfs/current/VERSION" ]; then
				join_quorum
				exec sleep infinity
			fi
			sleep 3
		done
	) &
	supervise $server $!
}

has_address() {
	getent ahostsv4 "name-$1.$domain" >/dev/null
}

has_missed_name_node() {
	[ -s resolver.log ] || return 1
	for number in 0 1; do
		grep -q "unresolved for ID name$number" resolver.log && has_address $number && return
	done
}

# A DataNode never looks up a name again that had no address at its start, as that of a stopped NameNode. It is
# therefore restarted when such a name gets an address.
start_data() {
	ready_when service=DataNode,name=DataNodeInfo::NamenodeAddresses '"NamenodeAddresses" : ".*BP-'
	until has_address 0 || has_address 1; do
		echo "This DataNode waits for a NameNode." >&2
		sleep 3
	done
	while :; do
		rm -f resolver.log
		hadoop $((mem / 2)) server.datanode.DataNode &
		server=$!
		trap 'kill $server 2>/dev/null || true; wait; exit' TERM INT
		until has_missed_name_node; do
			kill -0 $server 2>/dev/null || exit 1
			sleep 2
		done
		echo "This DataNode restarts, because another NameNode has got an address." >&2
		kill $server
		wait $server || true
	done
}

# Hadoop's web server needs its folders on the class path. The JournalNodes serve the clients' settings from one of them.
mkdir -p tmp conf/webapps/hdfs conf/webapps/journal conf/webapps/datanode conf/webapps/static
echo fs.defaultFS=hdfs://hdfs | as_xml | tee conf/core-site.xml >conf/webapps/static/core-site.xml
for_clients | as_xml >conf/webapps/static/hdfs-site.xml
{ for_clients && for_servers && printf %s "$HDFS_SETTINGS"; } | as_xml >conf/hdfs-site.xml
cat >conf/log4j.properties <<'END'
log4j.rootLogger=INFO,console
log4j.logger.org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit=WARN
log4j.appender.console=org.apache.log4j.ConsoleAppender
log4j.appender.console.layout=org.apache.log4j.PatternLayout
log4j.appender.console.layout.ConversionPattern=%d %-5p %c{1} %m%n
log4j.logger.org.apache.hadoop.hdfs.DFSUtil=WARN,resolver
log4j.logger.org.apache.hadoop.hdfs.DFSUtilClient=WARN,resolver
log4j.appender.resolver=org.apache.log4j.RollingFileAppender
log4j.appender.resolver.File=resolver.log
log4j.appender.resolver.layout=org.apache.log4j.SimpleLayout
END
"start_$DAEMON"
