import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;

import org.apache.cassandra.cql3.QueryProcessor;
import org.apache.cassandra.cql3.UntypedResultSet;
import org.apache.cassandra.db.ConsistencyLevel;
import org.apache.cassandra.exceptions.RequestExecutionException;
import org.apache.cassandra.service.CassandraDaemon;
import org.apache.cassandra.service.StorageService;
import org.mindrot.jbcrypt.BCrypt;

/**
 * Starts Cassandra, and admits clients only when the superuser has the service's password. Cassandra has no setting for
 * that: it would begin with a password that everybody knows, and only a client could change it.
 */
public class Member {
	public static void main(String[] args) throws Exception {
		CassandraDaemon.main(args);
		if (!StorageService.instance.getOperationMode().equals("NORMAL")) {
			System.err.println("The member has not joined the ring, and will try again.");
			System.exit(1);
		}
		Files.writeString(Path.of("data/joined"), "");
		while (!setPassword(System.getenv("PASSWORD")))
			Thread.sleep(2000);
		StorageService.instance.startNativeTransport();
		StorageService.instance.setRpcReady(true);
	}

	private static boolean setPassword(String password) {
		boolean isAlone = StorageService.instance.getTokenMetadata().getAllEndpoints().size() == 1;
		try {
			UntypedResultSet rows = QueryProcessor.process(
				"SELECT salted_hash FROM system_auth.roles WHERE role = 'cassandra'", ConsistencyLevel.ONE);
			if (rows.isEmpty() || !rows.one().has("salted_hash") ||
			    !BCrypt.checkpw(password, rows.one().getString("salted_hash")))
				QueryProcessor.process(
					"UPDATE system_auth.roles SET is_superuser = true, can_login = true, salted_hash = '" +
						BCrypt.hashpw(password, BCrypt.gensalt()) + "' WHERE role = 'cassandra'",
					isAlone ? ConsistencyLevel.ONE : ConsistencyLevel.QUORUM);
			return true;
		} catch (RequestExecutionException error) {
			System.err.println("The password is not set yet: " + error.getMessage());
			return false;
		}
	}
}

/** Tells whoever connects to the port that this member has no data. */
class Empty {
	public static void main(String[] args) throws Exception {
		try (ServerSocket server = new ServerSocket(Integer.parseInt(args[0]))) {
			while (true)
				try (Socket peer = server.accept()) {
					peer.getOutputStream().write("empty\n".getBytes());
				} catch (java.io.IOException gone) {
					// The peer asks again.
				}
		}
	}
}
