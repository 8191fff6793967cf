#!/bin/bash
# One member of Cassandra, as ./cassandra in its sandbox. Paddock runs it with "serve", "ready" and "leave". With
# "nodetool" it runs that program on this member.
set -euo pipefail
cd "$MESOS_SANDBOX"
me=$PADDOCK_INSTANCE
read -ra flags <<<"$JVM_FLAGS"
java=(java -cp "conf:$CASSANDRA_HOME/lib/*" -Dsun.net.inetaddr.ttl=5 -Dsun.net.inetaddr.negative.ttl=1
	-Dcassandra.storagedir=data)
for package in java.base/java.{io,lang,lang.module,lang.reflect,math,net,nio,util,util.concurrent,util.concurrent.atomic} \
	java.base/jdk.internal.{loader,math,misc,module,ref,reflect,util.jar} java.base/sun.nio.ch java.sql/java.sql \
	java.rmi/sun.rmi.{registry,server} java.management.rmi/com.sun.jmx.remote.internal.rmi \
	java.management/com.sun.jmx.remote.security jdk.management/com.sun.management.internal; do
	java+=("--add-opens=$package=ALL-UNNAMED")
done
brief_java=("${java[@]}" -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC)
jmx_login="member $(sha256sum <<<"$MEMBER_CERTIFICATE" | cut -c -64)"

fail() { echo "$*" >&2 && exit 1; }
wait_for() { echo "This member is not in the ring yet, and waits for $1." && sleep 5; }
member() {
	local label=${PADDOCK_INSTANCE_NAME%%.*}
	echo "${label%-*}-$1.${PADDOCK_INSTANCE_NAME#*.}"
}
serves() { timeout 3 bash -c ": </dev/tcp/$(member "$1")/$PORT0" 2>/dev/null; }
is_empty() { [ "$(timeout 3 bash -c "head -n 1 </dev/tcp/$(member "$1")/$PORT2" 2>/dev/null)" = empty ]; }
nodetool() { "${brief_java[@]}" org.apache.cassandra.tools.NodeTool -p "$PORT2" -u member -pwf /dev/stdin "$@" <<<"$jmx_login"; }

# Cassandra refuses a replacement for a member that never got into the ring. Such a member joins as a new one.
replaces() {
	! grep -qs "Cannot replace_address .* doesn't exist in gossip" data/last-errors.log || touch data/replaces-nobody
	[ "$PADDOCK_REPLACEMENT" = true ] && [ ! -e data/replaces-nobody ]
}

# Waits until this member may enter the ring; new members do so in the order of their numbers. Member 0 founds the ring
# only when members 1 and 2 have said that they are empty, because silence may mean that they are away with their data.
# They say it on the JMX port, because Cassandra logs an error for each such answer on the port between members.
await_turn() {
	local announcer=
	if ((me == 1 || me == 2)) && [ "$PADDOCK_REPLACEMENT" = false ] && [ ! -d data/data ]; then
		"${brief_java[@]}" Empty "$PORT2" &
		announcer=$!
	fi
	if ((me > 0)) && [ "$PADDOCK_REPLACEMENT" = false ]; then
		until serves $((me - 1)); do wait_for "member $((me - 1))"; done
	else
		until serves 0 || serves 1 || serves 2; do
			if [ "$PADDOCK_REPLACEMENT" = false ] && is_empty 1 && is_empty 2; then
				is_seed=true
				break
			fi
			wait_for "the other members"
		done
	fi
	[ -z "$announcer" ] || { kill "$announcer" && wait "$announcer"; } || true
}

# A seed copies no data when it joins, so a member is its own seed only if it founds the ring or is in it.
configure() {
	local n seeds=
	for n in 0 1 2; do
		((n == me)) || seeds+=$(member $n),
	done
	! $is_seed || seeds+=$HOST
	# A member keeps its first rack, since the rack decides which data it has.
	[ -s data/rack ] || echo "${PADDOCK_ZONE:-rack1}" >data/rack
	printf 'dc=datacenter1\nrack=%s\n' "$(<data/rack)" >conf/cassandra-rackdc.properties
	cat >conf/cassandra.yaml <<-END
		cluster_name: $MARATHON_APP_ID
		num_tokens: 16
		$([ -n "${PADDOCK_ZONE:-}" ] || echo allocate_tokens_for_local_replication_factor: 3)
		partitioner: org.apache.cassandra.dht.Murmur3Partitioner
		endpoint_snitch: GossipingPropertyFileSnitch
		storage_compatibility_mode: NONE
		default_keyspace_rf: 3
		commitlog_sync: batch
		commitlog_total_space: $((VOLUME_MIB < 65536 ? VOLUME_MIB / 8 : 8192))MiB
		disk_failure_policy: die
		commit_failure_policy: die
		listen_address: $HOST
		rpc_address: $LIBPROCESS_IP
		broadcast_rpc_address: $HOST
		native_transport_port: $PORT0
		start_native_transport: false
		storage_port: $PORT1
		seed_provider: [{class_name: org.apache.cassandra.locator.SimpleSeedProvider, parameters: [{seeds: "${seeds%,}"}]}]
		crypto_provider: {class_name: org.apache.cassandra.security.JREProvider}
		authenticator: PasswordAuthenticator
		authorizer: CassandraAuthorizer
		server_encryption_options: {internode_encryption: all, optional: false, require_client_auth: true,
		  ssl_context_factory: {class_name: org.apache.cassandra.security.PEMBasedSslContextFactory},
		  keystore: $private/members.pem, truststore: $private/members.pem}
	END
	printf %s "$SETTINGS" >>conf/cassandra.yaml
	cat >conf/server-log.xml <<-END
		<configuration>
		<appender name="all" class="ch.qos.logback.core.ConsoleAppender"><encoder><pattern>%d %p %c{0} %m%n</pattern></encoder></appender>
		<appender name="errors" class="ch.qos.logback.core.FileAppender"><file>data/last-errors.log</file><append>false</append>
		<filter class="ch.qos.logback.classic.filter.ThresholdFilter"><level>ERROR</level></filter><encoder><pattern>%m%n</pattern></encoder></appender>
		<logger name="org.apache.cassandra.service.CassandraDaemon"><appender-ref ref="errors"/></logger>
		<root level="INFO"><appender-ref ref="all"/></root>
		</configuration>
	END
}

serve() {
	local is_seed=true private heap=$((${MARATHON_APP_RESOURCE_MEM%.*} / 2))m jars=("$CASSANDRA_HOME"/lib/*.jar)
	if ! command -v java >/dev/null || ! compgen -G "$CASSANDRA_HOME/lib/jamm-*.jar" >/dev/null; then
		fail "Cassandra is not installed on $HOST: it needs Java 17 and $CASSANDRA_HOME/lib there, or the option service.image."
	fi
	mkdir -p conf/triggers
	echo '<configuration><root level="OFF"/></configuration>' >conf/logback.xml
	printf %s "$MEMBER_CLASS" >Member.java
	# Cassandra brings this compiler for its user-defined functions. Its jars do not pass the module checks after Java 8.
	"${brief_java[@]}" org.eclipse.jdt.internal.compiler.batch.Main -8 -proc:none -nowarn -d conf \
		-cp "$(IFS=: && echo "${jars[*]}")" Member.java
	if [ ! -e data/joined ]; then
		is_seed=false
		await_turn
		if replaces; then
			flags+=("-Dcassandra.replace_address_first_boot=$PADDOCK_REPLACED_ADDRESS:$PORT1")
			touch data/needs-repair
		fi
	fi
	# Viewers of the group can read the sandbox, so the secrets lie elsewhere.
	private=$(mktemp -d)
	echo "$MEMBER_CERTIFICATE" >"$private/members.pem"
	echo "$jmx_login" >"$private/jmx.password"
	configure
	exec "${java[@]}" "-Xms$heap" "-Xmx$heap" -XX:+ExitOnOutOfMemoryError "-javaagent:$(compgen -G "$CASSANDRA_HOME/lib/jamm-*.jar")" \
		-Dcassandra-foreground=yes -Dlogback.configurationFile=conf/server-log.xml "-Dcassandra.jmx.local.port=$PORT2" \
		"-Dcom.sun.management.jmxremote.rmi.port=$PORT2" -Dcom.sun.management.jmxremote.authenticate=true \
		"-Dcom.sun.management.jmxremote.password.file=$private/jmx.password" "${flags[@]}" Member
}

# A replacement copies each row from only one of the others, which may have missed a write. A repair compares all copies.
ready() {
	timeout 3 bash -c ": </dev/tcp/$LIBPROCESS_IP/$PORT0" 2>/dev/null
	if [ -e data/needs-repair ]; then
		nodetool repair --full
		rm data/needs-repair
	fi
}

# "decommission" also succeeds while an earlier one is still at work.
leave() {
	((me > 2)) || fail "Cassandra needs three members."
	nodetool decommission
	[[ $(nodetool netstats) = *"Mode: DECOMMISSIONED"* ]]
}

case ${1:-} in
serve | ready | leave | nodetool) "$@" ;;
*) fail "Usage: ./cassandra nodetool COMMAND" ;;
esac
