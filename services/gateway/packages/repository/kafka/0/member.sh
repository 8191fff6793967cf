#!/bin/bash
# One member of Kafka, as ./kafka in its sandbox. Paddock runs it with "serve", "ready" and "leave". Any other first word
# names one of Kafka's tools, which then runs with all rights.
set -euo pipefail
cd "$MESOS_SANDBOX"
me=$PADDOCK_INSTANCE voters=5
read -ra flags <<<"$JVM_FLAGS"
java=(java -cp "$KAFKA_HOME/libs/*" -Dsun.net.inetaddr.ttl=5 -Dsun.net.inetaddr.negative.ttl=1)
brief_java=("${java[@]}" -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC)

fail() { echo "$*" >&2 && exit 1; }
listens() { timeout 3 bash -c ": </dev/tcp/$1/$2" 2>/dev/null; }
member() {
	local label=${PADDOCK_INSTANCE_NAME%%.*}
	echo "${label%-*}-$1.${PADDOCK_INSTANCE_NAME#*.}"
}
first_three() { echo "$(member 0):$1,$(member 1):$1,$(member 2):$1"; }

tool() {
	local class options=(--bootstrap-server "$(first_three "$PORT2")" --command-config tool.properties)
	case $1 in
	acls) class=AclCommand ;;
	cluster) class=ClusterTool && set -- "$@" "${options[@]}" && options=() ;;
	configs) class=ConfigCommand ;;
	consumer-groups) class=consumer.group.ConsumerGroupCommand ;;
	features) class=FeatureCommand ;;
	metadata-quorum) class=MetadataQuorumCommand ;;
	reassign-partitions) class=reassign.ReassignPartitionsCommand ;;
	topics) class=TopicCommand ;;
	*) fail "The tools are acls, cluster, configs, consumer-groups, features, metadata-quorum, reassign-partitions and topics." ;;
	esac
	"${brief_java[@]}" "org.apache.kafka.tools.$class" "${options[@]}" "${@:2}"
}

# Clients log in by SCRAM. Members and tools show the service's certificate, which stays in the environment.
configure() {
	local roles=broker listeners=CLIENT://@:$PORT0,MEMBER://@:$PORT2
	((me >= voters)) || roles+=,controller listeners+=,CONTROLLER://@:$PORT1
	local advertised=${listeners/@/$HOST}
	cat >server.properties <<-END
		node.id=$me
		process.roles=$roles
		${PADDOCK_ZONE:+broker.rack=$PADDOCK_ZONE}
		log.dirs=data/log
		listeners=${listeners//@/$LIBPROCESS_IP}
		advertised.listeners=${advertised//@/$PADDOCK_INSTANCE_NAME}
		listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,MEMBER:SSL,CONTROLLER:SSL
		inter.broker.listener.name=MEMBER
		controller.listener.names=CONTROLLER
		controller.quorum.bootstrap.servers=$(first_three "$PORT1")
		config.providers=env
		config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
		config.providers.env.param.allowlist.pattern=MEMBER_CERTIFICATE
		ssl.keystore.type=PEM
		ssl.keystore.key=\${env:MEMBER_CERTIFICATE}
		ssl.keystore.certificate.chain=\${env:MEMBER_CERTIFICATE}
		ssl.truststore.type=PEM
		ssl.truststore.certificates=\${env:MEMBER_CERTIFICATE}
		ssl.client.auth=required
		ssl.endpoint.identification.algorithm=
		sasl.enabled.mechanisms=SCRAM-SHA-512
		listener.name.client.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
		super.users=User:admin;User:CN=service
		default.replication.factor=3
		min.insync.replicas=2
	END
	{ cat server.properties && echo security.protocol=SSL; } >tool.properties
	printf %s "$SETTINGS" >>server.properties
}

# Members 0 to 2 of a new service are its first voters, so no member can found a cluster alone. Any other empty member
# begins without a vote, and can only copy from the others.
format() {
	local n start=--initial-controllers=
	for n in 0 1 2; do
		start+=$n@$(member $n):$PORT1:PaddockFirstVoter${n}AAAA,
	done
	start=${start%,}
	if ((me > 2)) || [ "$PADDOCK_REPLACEMENT" = true ] || listens "$(member $(((me + 1) % 3)))" "$PORT2" ||
		listens "$(member $(((me + 2) % 3)))" "$PORT2"; then
		start=--no-initial-controllers
	fi
	echo "Formatting the empty volume with $start"
	rm -rf data/new
	{ cat server.properties && echo log.dirs=data/new; } >format.properties
	"${brief_java[@]}" kafka.tools.StorageTool format --config format.properties "$start" \
		--cluster-id "$(md5sum <<<"$MARATHON_APP_ID" | cut -c -21)A"
	find data/new -exec sync {} +
	mv data/new data/log
}

# The task outlives a server that "leave" has stopped.
serve() {
	if ! command -v java >/dev/null || ! compgen -G "$KAFKA_HOME/libs/kafka_*.jar" >/dev/null; then
		fail "Kafka is not installed on $HOST: it needs Java and $KAFKA_HOME/libs there, or the option service.image."
	fi
	configure
	[ -d data/log ] || format
	"${java[@]}" "-Xmx$((${MARATHON_APP_RESOURCE_MEM%.*} / 2))m" -XX:+ExitOnOutOfMemoryError -Dlog4j2.level=INFO \
		"${flags[@]}" kafka.Kafka server.properties &
	echo $! >server.pid
	trap 'kill $! 2>/dev/null; wait; exit' TERM INT
	wait $! || [ -e leaving ]
	trap exit TERM INT
	while [ -e leaving ]; do sleep 1; done
}

# Prints the directory id with which this member's number votes, if it does.
voting_directory() {
	tool metadata-quorum describe --replication | awk -v me="$me" '$1 == me && $NF != "Observer" { print $2 }'
}

remove_voter() { tool metadata-quorum remove-controller --controller-id "$me" "--controller-directory-id=$1"; }

# Prints "TOPIC PARTITION REPLICAS IN-SYNC MOVING" for each partition. The lists of members are enclosed in commas.
partitions() {
	tool topics --describe "$@" | awk -F '\t' '$3 ~ /^Partition: / {
		print substr($2, 8), substr($3, 12), "," substr($5, 11) ",", "," substr($6, 6) ",", /Adding Replicas/ }'
}

# A member is ready when it votes, and all its replicas are in sync. Member 0 also sets the password after a change.
ready() {
	local directory digest
	listens "$LIBPROCESS_IP" "$PORT0"
	if ((me < voters)) && [ ! -e votes ]; then
		directory=$(voting_directory)
		if ! grep -qxF "directory.id=$directory" data/log/meta.properties; then
			[ -z "$directory" ] || remove_voter "$directory"
			tool metadata-quorum add-controller
		fi
		touch votes
	fi
	digest=$(sha256sum <<<"$MEMBER_CERTIFICATE$PASSWORD")
	if ((me == 0)) && [ "$digest" != "$(cat data/password-digest 2>/dev/null)" ]; then
		tool configs --alter --user admin --add-config-file /dev/stdin <<<"SCRAM-SHA-512=password=${PASSWORD//\\/\\\\}"
		echo "$digest" >data/password-digest
	fi
	partitions --under-replicated-partitions | awk -v me=",$me," 'index($3, me) && !index($4, me) { exit 1 }'
}

# Prints the plan that gives each of this member's replicas to the member with the fewest, if possible in a rack that
# has no other replica of the partition.
plan() {
	tool cluster list-endpoints >brokers
	awk -v me="$me" '
		FILENAME == "brokers" { if ($1 ~ /^[0-9]+$/ && $1 < me) { rack[$1] = $4; load[$1] = 0 }; next }
		{ n = split($3, ids, ","); for (i = 2; i < n; i++) if (ids[i] in load) load[ids[i]]++ }
		index($3, "," me ",") && !$5 { own[++count] = $0 }
		END {
			for (k = 1; k <= count; k++) {
				$0 = own[k]; best = ""
				for (id in rack) {
					cost = load[id]
					for (other in rack) if (rack[other] == rack[id] && index($3, "," other ",")) cost += 1e6
					if (!index($3, "," id ",") && (best == "" || cost < least)) { best = id; least = cost }
				}
				if (best == "") {
					print "The topic " $1 " has more replicas than members would remain." >"/dev/stderr"
					exit 1
				}
				load[best]++; list = $3; sub("," me ",", "," best ",", list)
				printf "%s{\"topic\": \"%s\", \"partition\": %d, \"replicas\": [%s]}", (k > 1 ? "," : ""), $1, $2,
					substr(list, 2, length(list) - 2)
			}
		}' brokers placement
}

has_replicas() {
	partitions >placement || exit
	awk -v me=",$me," 'index($3, me) { found = 1 } END { exit !found }' placement
}

# A running server would register again, so it stops first. After a failure from then on, the task ends and starts anew.
leave() {
	local moves directory
	((me > 2)) || fail "Kafka needs three members."
	while has_replicas; do
		moves=$(plan)
		if [ -n "$moves" ]; then
			echo "{\"version\": 1, \"partitions\": [$moves]}" >plan.json
			tool reassign-partitions --execute --additional --reassignment-json-file plan.json
		fi
		sleep 5
	done
	directory=$(voting_directory)
	[ -z "$directory" ] || remove_voter "$directory"
	touch leaving
	trap 'rm leaving' EXIT
	kill "$(<server.pid)"
	while kill -0 "$(<server.pid)" 2>/dev/null; do sleep 1; done
	tool cluster unregister --id "$me"
	((me >= voters)) || tool cluster unregister-controller --id "$me"
	! has_replicas || fail "A new partition has got a replica on member $me."
	trap - EXIT
}

case ${1:-} in
serve | ready | leave) "$1" ;;
*) tool "${@:-}" ;;
esac
